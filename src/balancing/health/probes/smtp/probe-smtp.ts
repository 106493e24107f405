import type { Duplex } from 'node:stream';
import { misconfiguredProbe, type ProbeFunction, type ProbeEnvironment } from '../attempt.ts';
import { failed, failedWithStatus, passed, type ProbeOutcome } from '../../policy/outcome.ts';
import type { ProbeSpecOf, Target } from '../../probe-spec.ts';
import { SmtpReplyReader, type SmtpReply } from './smtp-reply.ts';
import { StreamAttempt, type ProbeConnection } from '../stream-attempt.ts';
import { prepareTls, startTls, type PreparedTls } from '../tls.ts';

/** The limit on the total size of all replies. */
const maxReplyBytes = 64 * 1024;

/**
 * Waits for 220, sends EHLO and waits for 250; with STARTTLS, sends EHLO again over TLS. A final QUIT keeps errors out
 * of the server's log; its reply is not awaited.
 */
export function prepareSmtp(spec: ProbeSpecOf<'smtp'>, environment: ProbeEnvironment): ProbeFunction {
  const tls = spec.tls && prepareTls(spec.tls, []);
  if (spec.tls !== undefined && tls === undefined) return misconfiguredProbe;
  return (target, timeoutMs, onOutcome) =>
    new StreamAttempt({
      target,
      timeoutMs,
      environment,
      onOutcome,
      onConnect: (connection) => startSession(connection, target, spec.settings.heloName, tls),
    });
}

function startSession(
  connection: ProbeConnection,
  target: Target,
  heloName: string,
  tls: PreparedTls | undefined,
): void {
  const { socket, finish } = connection;
  const steps: Step[] = [
    { code: 220, proceed: () => socket.write(`EHLO ${heloName}\r\n`) },
    {
      code: 250,
      proceed: ({ hasStartTls }) => {
        if (tls === undefined) quit(socket, finish, passed);
        else if (hasStartTls) socket.write('STARTTLS\r\n');
        else finish(failed('TlsFailed'));
      },
    },
    {
      code: 220,
      proceed: () => {
        if (tls === undefined) return;
        socket.removeAllListeners('data');
        startTls(connection, target, tls, ({ socket: tlsSocket, certificateEndsMs }) => {
          tlsSocket.write(`EHLO ${heloName}\r\n`);
          const done = () => quit(tlsSocket, finish, { kind: 'passed', certificateEndsMs });
          runSteps(tlsSocket, [{ code: 250, proceed: done }], finish);
        });
      },
    },
  ];
  runSteps(socket, steps, finish);
}

interface Step {
  /** The reply that is expected. */
  readonly code: number;
  readonly proceed: (reply: Extract<SmtpReply, { kind: 'reply' }>) => void;
}

function runSteps(socket: Duplex, steps: readonly Step[], finish: (outcome: ProbeOutcome) => void): void {
  const reader = new SmtpReplyReader();
  let stepIndex = 0;
  let total = 0;
  socket.on('data', (bytes: Buffer) => {
    total += bytes.length;
    if (total > maxReplyBytes) return finish(failed('AnswerTooLarge'));
    const reply = reader.push(bytes);
    if (reply.kind === 'malformed') return finish(failed('AnswerMalformed'));
    if (reply.kind === 'reading') return;
    const step = steps[stepIndex++];
    if (step === undefined) return finish(failedWithStatus(`${reply.code}, expected no further reply`));
    if (reply.code !== step.code) return finish(failedWithStatus(`${reply.code}, expected ${step.code}`));
    step.proceed(reply);
  });
  socket.once('end', () => finish(failed('ClosedEarly')));
}

/** Writes QUIT before the probe ends, because the reset at its end would discard it. */
function quit(socket: Duplex, finish: (outcome: ProbeOutcome) => void, outcome: ProbeOutcome): void {
  socket.write('QUIT\r\n', () => finish(outcome));
}

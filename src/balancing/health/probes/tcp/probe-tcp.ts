import type { ProbeFunction, ProbeEnvironment } from '../attempt.ts';
import { bytesOf, prepareByteSearch, type StreamSearch } from '../byte-search.ts';
import { failed, passed } from '../../policy/outcome.ts';
import type { ProbeSpecOf } from '../../probe-spec.ts';
import { StreamAttempt, type ProbeConnection } from '../stream-attempt.ts';

/** The probe fails if the expected bytes are not within this many bytes of the response. */
const maxResponseBytes = 64 * 1024;

export function prepareTcp(
  { settings: { send, expect } }: ProbeSpecOf<'tcp'>,
  environment: ProbeEnvironment,
): ProbeFunction {
  const bytes = send && bytesOf(send);
  const startSearch = expect && prepareByteSearch(bytesOf(expect));
  const onConnect = (connection: ProbeConnection) => {
    if (bytes !== undefined) connection.socket.write(bytes);
    if (startSearch === undefined) connection.finish(passed);
    else awaitExpectedBytes(connection, startSearch());
  };
  return (target, timeoutMs, onOutcome) =>
    new StreamAttempt({
      target,
      timeoutMs,
      environment,
      onOutcome,
      onConnect,
      closesWithFin: expect === undefined,
    });
}

function awaitExpectedBytes({ socket, finish }: ProbeConnection, search: StreamSearch): void {
  let total = 0;
  socket.on('data', (bytes: Buffer) => {
    total += bytes.length;
    if (search.push(bytes.subarray(0, maxResponseBytes - (total - bytes.length)))) finish(passed);
    else if (total >= maxResponseBytes) finish(failed('AnswerUnexpected'));
  });
  socket.once('end', () => finish(failed(total === 0 ? 'ClosedEarly' : 'AnswerUnexpected')));
}

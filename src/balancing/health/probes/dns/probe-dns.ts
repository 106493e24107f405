import type { ProbeFunction, ProbeEnvironment } from '../attempt.ts';
import { DatagramAttempt } from '../datagram-attempt.ts';
import { decodeDnsResponse, encodeDnsQuery, type DecodedDnsResponse } from './dns-codec.ts';
import { formatRecord } from './dns-record.ts';
import { failed, passed, type ProbeOutcome } from '../../policy/outcome.ts';
import type { ProbeSpecOf } from '../../probe-spec.ts';
import { StreamAttempt, type ProbeConnection } from '../stream-attempt.ts';

export function prepareDns({ settings }: ProbeSpecOf<'dns'>, environment: ProbeEnvironment): ProbeFunction {
  const expected = settings.expect.map((record) => formatRecord(settings.type, record));
  return (target, timeoutMs, onOutcome) => {
    const id = Math.floor(environment.random() * 0x1_0000);
    const payload = encodeDnsQuery(settings, id);
    const evaluate = (response: Uint8Array) =>
      evaluateResponse(decodeDnsResponse(response, settings, id), expected);
    const common = { target, timeoutMs, environment, onOutcome };
    return settings.transport === 'UDP'
      ? new DatagramAttempt({ ...common, payload, evaluate })
      : new StreamAttempt({
          ...common,
          onConnect: (connection) => exchangeOverTcp(connection, payload, evaluate),
        });
  };
}

/** Returns undefined if the message is not a response to our query. */
function evaluateResponse(
  response: DecodedDnsResponse,
  expected: readonly string[],
): ProbeOutcome | undefined {
  switch (response.kind) {
    case 'foreign':
      return undefined;
    case 'failed':
      return response;
    case 'answers': {
      const isComplete = expected.every((record) => response.records.includes(record));
      return isComplete ? passed : failed('AnswerUnexpected');
    }
  }
}

/** Over TCP, each message has a length prefix (RFC 1035, section 4.2.2). */
function exchangeOverTcp(
  { socket, finish }: ProbeConnection,
  payload: Uint8Array,
  evaluate: (response: Uint8Array) => ProbeOutcome | undefined,
): void {
  const frame = Buffer.alloc(2 + payload.length);
  frame.writeUInt16BE(payload.length);
  frame.set(payload, 2);
  socket.write(frame);
  let received = Buffer.alloc(0);
  socket.on('data', (bytes: Buffer) => {
    received = Buffer.concat([received, bytes]);
    if (received.length < 2 || received.length < 2 + received.readUInt16BE()) return;
    finish(evaluate(received.subarray(2, 2 + received.readUInt16BE())) ?? failed('AnswerUnexpected'));
  });
  socket.once('end', () => finish(failed('ClosedEarly')));
}

import type { ProbeFunction, ProbeEnvironment } from '../attempt.ts';
import { bytesOf, prepareByteSearch } from '../byte-search.ts';
import { DatagramAttempt } from '../datagram-attempt.ts';
import { failed, passed } from '../../policy/outcome.ts';
import type { ProbeSpecOf } from '../../probe-spec.ts';

export function prepareUdp({ settings }: ProbeSpecOf<'udp'>, environment: ProbeEnvironment): ProbeFunction {
  const payload = bytesOf(settings.payload ?? {});
  // Without `expect`, the probe passes with any response, and also with none.
  const passesInSilence = settings.expect === undefined;
  const startSearch = prepareByteSearch(bytesOf(settings.expect ?? {}));
  const evaluate = (response: Uint8Array) =>
    passesInSilence || startSearch().push(response) ? passed : failed('AnswerUnexpected');
  return (target, timeoutMs, onOutcome) =>
    new DatagramAttempt({ target, timeoutMs, environment, onOutcome, payload, evaluate, passesInSilence });
}

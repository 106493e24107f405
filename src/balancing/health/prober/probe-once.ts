import { randomInt } from 'node:crypto';
import type { Timers } from '#base';
import { loadLibc } from '#netlink';
import { voidOutcome, type ProbeOutcome } from '../policy/outcome.ts';
import type { ProbeSpec, Target } from '../probe-spec.ts';
import { EchoSockets } from '../probes/icmp/echo-sockets.ts';
import { prepareProbe } from '../probes/prepare-probe.ts';
import { isForbiddenTarget } from '../probes/target-guard.ts';
import { GracefulCloser } from '../probes/graceful-closer.ts';

/**
 * Sends one probe of a check that needs no script or Secret, on this thread. The outcome is void, which says nothing
 * about the server, if the target must not be probed.
 */
export async function probeOnce(
  spec: ProbeSpec,
  target: Target,
  timeoutMs: number,
  timers: Timers,
): Promise<ProbeOutcome> {
  if (isForbiddenTarget(target.ip)) return voidOutcome('TargetForbidden');
  const echoSockets = new EchoSockets(loadLibc, timers);
  const random = (): number => randomInt(2 ** 32) / 2 ** 32;
  const probe = prepareProbe(spec, {
    timers,
    random,
    libc: loadLibc,
    echoSockets,
    closer: new GracefulCloser(),
  });
  const { promise, resolve } = Promise.withResolvers<ProbeOutcome>();
  const attempt = probe(target, timeoutMs, resolve);
  return promise.finally(timers.after(timeoutMs, () => resolve(attempt.abandon())));
}

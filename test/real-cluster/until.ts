import { setTimeout as sleep } from 'node:timers/promises';
import { type Condition, until } from '../support/until.ts';

/** Long enough for nodes that get a fifth of a processor. Only a failing test waits this long. */
export const limitSeconds = 420;

/** A command on a cluster is dear, and fails until the cluster is ready for it. */
export function untilPasses<T>(what: string, check: Condition<T>): Promise<T> {
  // The timer does not keep the process alive once its cluster is gone.
  const pause = () => sleep(1000, undefined, { ref: false });
  return until(what, check, { timeoutMs: limitSeconds * 1000, retriesErrors: true, pause });
}

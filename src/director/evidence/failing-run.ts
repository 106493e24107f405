import { isFault, type Outcome } from './outcome.ts';

export interface Trial {
  readonly outcome: Outcome;
  /** Monotonic. */
  readonly atMs: number;
}

/** Failures must outlast a port scan, the restart of a server and a failover. */
const leastSpanMs = 9000;
/** Without its longest gap, so that a stray failure does not prolong a short outage. */
const leastDenseSpanMs = 6000;
const leastInRow = 3;
const leastAmongOthers = 5;
/** A report needs this share of failures, and then lasts down to half of it. */
export const leastShare = 0.25;
/** Successes end a fault once they would be this unlikely while it lasts. */
const recoveryChance = 0.00002;
const leastRecoveryMs = 3000;

/** Failures are known later than successes, so nothing counts from the first pending trial on. */
export function listSettled<T extends Trial>(trials: readonly T[]): readonly T[] {
  const sorted = trials.filter(({ outcome }) => outcome !== 'unclear').toSorted((a, b) => a.atMs - b.atMs);
  const pending = sorted.findIndex(({ outcome }) => outcome === 'pending');
  return pending < 0 ? sorted : sorted.slice(0, pending);
}

export function listFailed<T extends Trial>(trials: readonly T[]): readonly T[] {
  return trials.filter(({ outcome }) => isFault(outcome));
}

function spanOf(trials: readonly Trial[]): number {
  return (trials.at(-1)?.atMs ?? 0) - (trials[0]?.atMs ?? 0);
}

function isLasting(failed: readonly Trial[]): boolean {
  const gapMs = failed.reduce(
    (most, { atMs }, at) => Math.max(most, atMs - (failed[at - 1]?.atMs ?? atMs)),
    0,
  );
  return spanOf(failed) >= Math.max(leastSpanMs, leastDenseSpanMs + gapMs);
}

/** Returns the failures since the last success, if they are enough for a report. */
export function findTotalRun<T extends Trial>(settled: readonly T[]): readonly T[] | undefined {
  const run = settled.slice(settled.findLastIndex(({ outcome }) => outcome === 'served') + 1);
  return run.length >= leastInRow && spanOf(run) >= leastSpanMs ? run : undefined;
}

/** Returns the trials since failures began to exceed `share` (Page's CUSUM), if they are enough for a report. */
export function findPartialRun<T extends Trial>(
  settled: readonly T[],
  share: number,
): readonly T[] | undefined {
  let [start, excess] = [0, 0];
  for (const [at, { outcome }] of settled.entries()) {
    excess += Number(isFault(outcome)) - share / 2;
    if (excess < 0) [start, excess] = [at + 1, 0];
  }
  const run = settled.slice(start);
  const failed = listFailed(run);
  const during = run.findLastIndex(({ outcome }) => isFault(outcome)) + 1;
  const isEnough = failed.length >= Math.max(leastAmongOthers, share * run.length);
  return isEnough && isLasting(failed) && !hasRecovered(run, failed.length / during) ? run : undefined;
}

/** @param share of the trials that failed during the fault */
export function hasRecovered(settled: readonly Trial[], share: number): boolean {
  const since = settled.slice(settled.findLastIndex(({ outcome }) => isFault(outcome)) + 1);
  if (since.length > 0 && since.length === settled.length) return true;
  if (share === 1) return since.length >= leastInRow;
  // A small sample may overstate the share.
  return spanOf(since) >= leastRecoveryMs && Math.max(0.5, 1 - share) ** since.length < recoveryChance;
}

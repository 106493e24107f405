import { isFault, type Outcome } from './outcome.ts';

/**
 * The outcome of one connection or request to a real server. This file decides when a series of them (a run) has enough
 * failures to report the server, and when the server has recovered.
 */
export interface Trial {
  readonly outcome: Outcome;
  /** Monotonic. */
  readonly atMs: number;
}

/**
 * Failures are reported only if they span this time, so that a port scan, the restart of a server or a failover causes
 * no report.
 */
const minSpanMs = 9000;
/**
 * The minimum span of the failures without their longest gap, so that one isolated failure does not make a short outage
 * look long.
 */
const minDenseSpanMs = 6000;
/** The failures in a row that a report needs, and the successes in a row that end a total failure. */
const minInRow = 3;
/** The failures that a report needs if other trials succeed in between. */
const minMixedFailures = 5;
/** A report begins at this share of failures, and lasts until the share falls below half of it. */
export const minFailureShare = 0.25;
/** A series of successes ends a fault once it would be less likely than this if the fault still lasted. */
const recoveryChance = 0.00002;
const minRecoveryMs = 3000;

/**
 * Returns the trials with a known outcome, in order of time. The list ends before the first pending trial, because
 * failures become known later than successes, and the rest would look too good.
 */
export function listSettledTrials<T extends Trial>(trials: readonly T[]): readonly T[] {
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

/** Whether the failures span enough time for a report. */
function isLasting(failed: readonly Trial[]): boolean {
  const gapMs = failed.reduce(
    (maxGapMs, { atMs }, at) => Math.max(maxGapMs, atMs - (failed[at - 1]?.atMs ?? atMs)),
    0,
  );
  return spanOf(failed) >= Math.max(minSpanMs, minDenseSpanMs + gapMs);
}

/**
 * Returns the failures since the last success, if they are enough for a report.
 * @param settled the result of `listSettledTrials`
 */
export function findTotalFailure<T extends Trial>(settled: readonly T[]): readonly T[] | undefined {
  const run = settled.slice(settled.findLastIndex(({ outcome }) => outcome === 'served') + 1);
  return run.length >= minInRow && spanOf(run) >= minSpanMs ? run : undefined;
}

/** Returns the trials since failures began to exceed `share` (Page's CUSUM), if they are enough for a report. */
export function findPartialFailure<T extends Trial>(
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
  const trialsDuringFault = run.findLastIndex(({ outcome }) => isFault(outcome)) + 1;
  const isEnough = failed.length >= Math.max(minMixedFailures, share * run.length);
  return isEnough && isLasting(failed) && !hasRecovered(run, failed.length / trialsDuringFault)
    ? run
    : undefined;
}

/**
 * Whether enough trials have succeeded since the last failure to end a fault.
 * @param share the share of trials that failed during the fault
 */
export function hasRecovered(settled: readonly Trial[], share: number): boolean {
  const successes = settled.slice(settled.findLastIndex(({ outcome }) => isFault(outcome)) + 1);
  if (successes.length > 0 && successes.length === settled.length) return true;
  if (share === 1) return successes.length >= minInRow;
  // A small sample may overstate the share.
  return spanOf(successes) >= minRecoveryMs && Math.max(0.5, 1 - share) ** successes.length < recoveryChance;
}

import { believeEstimates } from './believe-estimates.ts';
import type { Pool } from '../member/member.ts';
import { toShares } from '../member/start-shares.ts';
import type { WorkUnit } from './take-metrics.ts';

/**
 * What each server can do, relative to the mean of the pool. A server without an estimate keeps its start share, or is taken
 * for a typical one of its size.
 */
export function setRelatives({ members, shares }: Pool, nowMs: number, unit: WorkUnit): void {
  const believed = believeEstimates({ members, shares });
  const usable = findUsableParts(
    { members, shares },
    believed.map(({ hidden = 1 }) => hidden),
  );
  // Open connections are a restless measure of work. That is no reason to distrust what health checks say about cores.
  const priors =
    unit === 'Completions'
      ? shares.start
      : toShares(shares.start.map((start, index) => start * (usable[index] ?? 1)));
  let estimates = 0;
  let expected = 0;
  for (const [index, { trace, fallback }] of members.entries()) {
    trace.start = shares.start[index] ?? 1;
    trace.configured = shares.configured[index] ?? 1;
    trace.usable = usable[index] ?? 1;
    const estimate = believed[index]?.estimate;
    if (estimate === undefined) continue;
    estimates += estimate * trace.usable;
    expected += fallback ?? trace.start;
  }
  const toShare = (estimate: number | undefined): number | undefined =>
    estimate === undefined || estimates === 0 ? undefined : (estimate / estimates) * expected;
  for (const [index, member] of members.entries()) {
    const { trace, fallback, lastSample, learner, responses } = member;
    const { estimate, assumed, speed, cost = 1 } = believed[index] ?? {};
    trace.estimate = toShare(estimate === undefined ? undefined : estimate * trace.usable);
    const found = trace.estimate ?? fallback ?? toShare(assumed) ?? trace.start;
    trace.speed = speed ?? 1;
    trace.cost = cost;
    const prior = priors[index] ?? 1;
    trace.trust = trace.estimate === undefined ? 1 : trustIn(Math.log(found / prior), learner.unrest);
    const known = found ** trace.trust * prior ** (1 - trace.trust);
    const reported = trace.isFresh ? Math.min(1, lastSample?.failing ?? 0) : 0;
    trace.failing = Math.max(reported, responses.failing(nowMs));
    trace.relative = known ** (1 - trace.fade) * trace.start ** trace.fade * (1 - trace.failing);
  }
}

/**
 * How far an estimate counts that differs from the start share. A difference that is no larger than those between successive
 * values is chance, or the metric jumps.
 */
function trustIn(difference: number, unrest: number): number {
  return difference === 0 ? 1 : difference ** 2 / (difference ** 2 + unrest ** 2);
}

/**
 * @param hidden for each server, how much more CPU it uses than its metric shows
 * @returns for each server the part of its cores that it can use; 1 if nothing speaks against it
 */
function findUsableParts(
  { members, shares: { capacities } }: Pool,
  hidden: readonly number[],
): readonly number[] {
  if (capacities === undefined) return members.map(() => 1);
  const known = members.map(({ coreUse }, index) => ({
    coreUse,
    cores: capacities[index] ?? 1,
    hidden: hidden[index] ?? 1,
  }));
  // Requests also wait for a database, or for slow clients. That is the same everywhere and no fault of a server.
  const waits = known
    .map(({ coreUse, cores, hidden }) => coreUse.waitSeconds(cores, hidden))
    .filter((wait) => wait !== undefined)
    .toSorted((a, b) => a - b);
  const usualWait = waits[Math.floor((waits.length - 1) / 4)] ?? 0;
  return known.map(({ coreUse, cores, hidden }) => {
    const usable = coreUse.usableCores(cores, hidden, mostWait * usualWait);
    return Math.max(usable / cores, leastThread * Math.min(1, 1 / cores));
  });
}

/** Waiting times differ by chance, and between zones. */
const mostWait = 1.25;
/** Every program has a thread, and a busy node leaves it half a core. If it still waits, other cores would not help. */
const leastThread = 0.5;

import { capAtCompletions, drainFactor, saturatedBelow } from '../shares/backlog.ts';
import {
  confirmedWithoutNoise,
  confirmShares,
  noteClaims,
  type PoolResponseTimes,
} from '../shares/confirm-shares.ts';
import { FailingFast } from '../shares/failing-fast.ts';
import { IdleConnections } from '../shares/idle-connections.ts';
import { LimitBelief } from '../shares/limit-belief.ts';
import { measureFreshness } from '../member/freshness.ts';
import type { Member, PolicyEngine, PolicyOutcome, Pool } from '../member/member.ts';
import { clamp, sum } from '../member/statistics.ts';
import type { BasePolicy } from '../policy.ts';
import {
  certaintyOf,
  collectResponseTimes,
  comparePool,
  hasSlowServer,
  hasSpareCapacity,
  isAsFastAsOthers,
  measureResidence,
  timeWithoutBacklog,
  type Residence,
} from '../shares/residence.ts';
import { PoolGuard } from '../shares/pool-guard.ts';
import { takeMetrics, type WorkUnit } from '../shares/take-metrics.ts';
import { setRelativeCapacities } from '../shares/relative-shares.ts';
import { explainOutcome } from '../shares/verdict.ts';
import { chooseWeight, limitStep } from '../shares/whole-weights.ts';

export interface LoadFollowerOptions {
  readonly policy: BasePolicy;
  /** Mean of the weights in the kernels. */
  readonly meanWeight: number;
  /** Whether pod metrics are used at all. */
  readonly hasMetrics: boolean;
  readonly hasKernelChecks: boolean;
  readonly leavesRamp: boolean;
  readonly countsRequests: boolean;
  /** Whether the scheduler counts connections itself, and so sends fewer to a server that falls behind. */
  readonly countsConnections: boolean;
  /** Whether the scheduler also counts closed connections, each as a small fraction of an open one. */
  readonly countsClosed: boolean;
}

/**
 * The policies CapacityEstimate and InFlight. In each step, for each server:
 *
 *   relative   connections completed per CPU, times the cores that count (the start share until that is known)
 *   backoff    at most what the server completed when it had a backlog; rises again slowly
 *   drain      less while there is a backlog (both only under wrr, which does not see a backlog itself)
 *   confirmed  less if the server responds more slowly than the others
 *   wanted     the product, between minPercent and maxPercent of the start weight
 *   level      approaches it as fast as old connections end; one step rises by at most 50 %, or falls to half, or to a
 *              quarter with a backlog
 *   ramp       unless directors ramp, a new server begins with half and has its whole share after a minute, or sooner
 *              if it is fast
 *   weight     a whole number; written when it changed by a tenth, or by less where connections stay long
 *
 * Guarantees: a weight is at least 1. Without new metrics, weights stay and later return to the start weights. No metric
 * can lead outside the limits. If no response time can verify a metric, the start weights are used.
 */
export class LoadFollower implements PolicyEngine {
  readonly periodMs = usualPeriodMs;
  readonly #options: LoadFollowerOptions;
  #unit: WorkUnit = 'Completions';
  readonly #guard = new PoolGuard();
  readonly #failingFast = new FailingFast();
  readonly #idle = new IdleConnections();
  readonly #limits = new LimitBelief();
  #firstStepMs: number | undefined;
  #writtenMs = -Infinity;
  /** Whether the wanted shares react to a backlog or a failure. Those pass, so an idle pool must not keep them. */
  #areSharesTemporary = false;

  constructor(options: LoadFollowerOptions) {
    this.#options = options;
  }

  step(pool: Pool, nowMs: number, elapsedMs: number): PolicyOutcome {
    this.#firstStepMs ??= nowMs;
    const { members } = pool;
    const { hasMetrics, countsConnections, countsClosed } = this.#options;
    if (pool.isEdited === true) followEdit(pool);
    const measured = this.#measure(members, nowMs);
    // After a pause of the controller, a step is at most three usual ones.
    const steps = Math.min(3, elapsedMs / usualPeriodMs);
    const residences = this.#failingFast.evaluate(members, measured, steps);
    this.#chooseUnit(members, residences);
    if (hasMetrics) takeMetrics(pool, nowMs, this.#unit);
    const freshness = measureFreshness(members, nowMs, this.#firstStepMs);
    const responseTimes = collectResponseTimes(members, residences, {
      nowMs,
      areKeptOpen: this.#unit !== 'Completions',
    });
    this.#limits.learn(pool, responseTimes, steps);
    fadeFallbacks(pool, residences, hasMetrics, elapsedMs);
    const ignored = countsClosed && responseTimes.areLong ? ignoredIfLong[this.#unit] : 0;
    setRelativeCapacities(pool, nowMs, this.#limits.usableFractions(pool), ignored);
    noteClaims(members);
    const isHarmful = this.#guard.evaluate(members, nowMs);
    const lastReadingMs = Math.max(...members.map(({ connections }) => connections.lastReadingMs));
    const hasReadings = nowMs - lastReadingMs < silentAfterMs;
    const isIdle = (poolUtilisation(members) ?? 1) < idleUtilisation && !hasSlowServer(residences);
    if (hasReadings) this.#setFactors(members, residences, { nowMs, steps, isIdle, responseTimes });
    else forgetFactors(members);
    const isUntested = hasReadings && this.#isUntested(responseTimes, residences, nowMs);
    if (isHarmful || isUntested) returnToStart(members);
    const catchUpMs = countsConnections ? catchUpTime(residences, countsClosed ? closedMs : 0) : 0;
    this.#setLevels(pool, { nowMs, elapsedMs, steps, isIdle, catchUpMs });
    const least = this.#mayWrite(residences, nowMs) ? minChange(catchUpMs) : Infinity;
    for (const member of members) if (chooseWeight(member, least)) this.#writtenMs = nowMs;
    return explainOutcome(members, { ...freshness, hasReadings, isIdle, isUntested, isHarmful, hasMetrics });
  }

  #measure(members: readonly Member[], nowMs: number): readonly Residence[] {
    const { countsRequests, countsConnections, hasKernelChecks } = this.#options;
    const residences = members.map((member) => measureResidence(member, nowMs));
    if (countsRequests) return residences;
    const probes = hasKernelChecks ? [] : members.map(({ responses }) => responses.meanMs(nowMs));
    return this.#idle.subtract(members, residences, probes, nowMs, countsConnections);
  }

  /**
   * Whether metrics cannot be verified. With long-lived connections, only a health check that the application itself
   * responds to can contradict a metric.
   */
  #isUntested({ probes }: PoolResponseTimes, residences: readonly Residence[], nowMs: number): boolean {
    if (this.#unit === 'Completions' || !areKeptOpen(residences, nowMs - (this.#firstStepMs ?? nowMs)))
      return false;
    return this.#options.hasKernelChecks || probes.every(({ ms }) => ms === undefined);
  }

  /**
   * Under wrr, each write makes the kernel restart its round at the first server. If writes came faster than rounds,
   * the last server would get no connections.
   */
  #mayWrite(residences: readonly Residence[], nowMs: number): boolean {
    if (this.#options.countsConnections) return true;
    const arrivals = sum(residences.map((one) => one.arrivalsPerSecond));
    return (
      nowMs - this.#writtenMs >= (roundsBetweenWrites * 1000 * residences.length) / Math.max(1e-9, arrivals)
    );
  }

  /** With long-lived connections, CPU use follows the open connections and not the completed ones. */
  #chooseUnit(members: readonly Member[], residences: readonly Residence[]): void {
    const completions = sum(residences.map((one) => one.completionsPerSecond));
    const active = sum(residences.map((one) => one.active));
    if (active === 0) return;
    const seconds = active / completions;
    const isLong =
      seconds > longLivedSeconds || (seconds > shortLivedSeconds && this.#unit !== 'Completions');
    const unit = isLong ? 'ConnectionSeconds' : 'Completions';
    if (unit === this.#unit) return;
    this.#unit = unit;
    for (const member of members) {
      // Keeps the estimate in the old unit until there is one in the new unit. Without any, the kernel weights apply.
      if (member.trace.estimate !== undefined) member.fallback = member.trace.relative;
      member.learner.reset();
      member.backoff = 1;
    }
  }

  #setFactors(
    members: readonly Member[],
    residences: readonly Residence[],
    { nowMs, steps, isIdle, responseTimes }: Observed,
  ): void {
    const { countsConnections, countsClosed } = this.#options;
    const pool = comparePool(residences);
    const saturated = new Set<number>();
    // Connections that clients keep open do not show how busy a server is.
    const isLoadHidden = pool === undefined || this.#unit !== 'Completions';
    for (const [index, member] of members.entries()) {
      const { trace } = member;
      const residence = residences[index];
      if (residence === undefined) continue;
      trace.residenceMs = residence.residenceMs;
      trace.typicalResidenceMs = pool?.typicalMs;
      trace.active = residence.active;
      member.isProven ||= !isLoadHidden && isAsFastAsOthers(residence, pool);
      trace.arrivalsPerSecond = residence.arrivalsPerSecond;
      // wlc and sed react to a backlog themselves, with the next connection.
      const needsNoDrain = isLoadHidden || countsConnections;
      trace.drain = needsNoDrain ? 1 : drainFactor(residence, timeWithoutBacklog(pool));
      if (trace.drain < saturatedBelow) saturated.add(index);
      else if (hasTrustedCapacity(member)) member.backoff *= trustedRecovery ** steps;
      else if (!isLoadHidden && hasSpareCapacity(residence.residenceMs, pool))
        member.backoff *= recovery ** (steps * certaintyOf(residence));
    }
    // While a server is new, the others carry more than their share. Idle servers show nothing about their capacity.
    const isSteady = !isIdle && members.every((member) => rampOf(member, nowMs) === 1);
    if (isSteady) {
      const ageMs = nowMs - (this.#firstStepMs ?? nowMs);
      const hasIdle = countsClosed && this.#idle.areMany;
      confirmShares(members, responseTimes, { steps, ageMs, countsConnections, hasIdle });
    }
    // Other schedulers need every correction, and beside a failing server none is chance.
    const ignoresNoise = countsClosed && !members.some(({ isFailingFast }) => isFailingFast);
    for (const member of members)
      member.trace.confirmed = ignoresNoise ? confirmedWithoutNoise(member) : member.confirmed;
    capAtCompletions(members, residences, saturated);
    decayBackoffs(members, pool !== undefined && hasSpareCapacity(pool.typicalMs, pool));
  }

  #setLevels({ members, shares }: Pool, { nowMs, elapsedMs, steps, isIdle, catchUpMs }: Circumstances) {
    const { policy, meanWeight, leavesRamp } = this.#options;
    const { minPercent = 10, maxPercent = 400 } = policy;
    const ramps = members.map((member) => (leavesRamp ? 1 : rampOf(member, nowMs)));
    const highestRamp = Math.max(...ramps);
    const correctionOf = ({ trace }: Member): number => trace.backoff * trace.confirmed;
    // Metrics lag, and may still show an idle pool when the first backlog appears.
    const hasBacklog = members.some(({ trace }) => trace.drain < saturatedBelow);
    const mayHold = isIdle && !hasBacklog && !this.#areSharesTemporary;
    if (!mayHold) this.#areSharesTemporary = hasBacklog || members.some(({ isFailingFast }) => isFailingFast);
    const meanCorrection = sum(members.map(correctionOf)) / members.length;
    for (const member of members) {
      const { trace } = member;
      trace.factor = shares.base === 'Policy' ? trace.configured : 1;
      trace.lower = (trace.start * trace.factor * minPercent) / 100;
      trace.upper = (trace.start * trace.factor * maxPercent) / 100;
      const isHeld = mayHold && member.level !== undefined;
      const product = (trace.relative * trace.factor * trace.drain * correctionOf(member)) / meanCorrection;
      if (!isHeld) trace.wanted = clamp(product, trace.lower, trace.upper);
      const { level = trace.wanted } = member;
      const targetLevel =
        trace.wanted + (level - trace.wanted) * Math.exp(-elapsedMs / Math.max(1, catchUpMs));
      member.level = limitStep(member.level, targetLevel, steps, trace.drain < saturatedBelow);
    }
    for (const [index, member] of members.entries()) {
      const { trace } = member;
      // If all servers are new, none can take load from the others.
      trace.ramp = (ramps[index] ?? 1) / highestRamp;
      trace.level = (member.level ?? 1) * trace.ramp;
      trace.exactWeight = trace.level * meanWeight;
    }
  }
}

/**
 * Returns how long a server would attract nearly every new connection after its share rises. A scheduler that counts
 * connections fills a server up to its share of all counted connections. If shares change this slowly, each server gets
 * the intended fraction of new connections from the start.
 *
 * The result is the time for which a connection is counted, multiplied by how far closed connections outweigh open
 * ones: after short requests, a server would need many times the usual number of open connections to make up for them.
 */
function catchUpTime(residences: readonly Residence[], closedMs: number): number {
  const arrivals = sum(residences.map((one) => one.arrivalsPerSecond));
  const active = sum(residences.map((one) => one.active));
  if (arrivals === 0) return 0;
  const openMs = Math.max(shortestOpenMs, (1000 * active) / arrivals);
  return (openMs + closedMs) ** 2 / openMs;
}

/** The smallest relative change that is written: a tenth, or less if a change attracts new connections for long. */
function minChange(catchUpMs: number): number {
  return Math.min(usualChange, Math.max(minWrittenChange, maxCatchUpMs / catchUpMs));
}

interface Observed {
  readonly nowMs: number;
  /** The time since the last step, in units of the usual period. */
  readonly steps: number;
  readonly isIdle: boolean;
  readonly responseTimes: PoolResponseTimes;
}

interface Circumstances extends Omit<Observed, 'responseTimes'> {
  readonly elapsedMs: number;
  /** How long a server would attract new connections after its share rises; see `catchUpTime`. */
  readonly catchUpMs: number;
}

/**
 * Whether clients really keep connections open. Connections also look long-lived on servers with a backlog, and before
 * the controller has seen any of them close.
 */
function areKeptOpen(residences: readonly Residence[], ageMs: number): boolean {
  const pool = comparePool(residences);
  if (pool !== undefined) return pool.shortMs > 1000 * shortLivedSeconds;
  return ageMs > 1000 * longLivedSeconds && residences.some(({ active }) => active > 1);
}

/** An edited weight is the user's wish, so it needs no confirmation and no small steps. */
function followEdit({ members, shares }: Pool): void {
  for (const member of members) {
    member.level = member.claimed = undefined;
    if (shares.base === 'Policy') continue;
    member.fallback = undefined;
    // Without limits, the CPU use was divided by the old weights.
    if (shares.capacities === undefined) member.learner.reset();
  }
}

/** A weight that was found in the kernel may be that of a ramp, so it must not last while a server can be measured. */
function fadeFallbacks(
  { members, shares }: Pool,
  residences: readonly Residence[],
  hasMetrics: boolean,
  elapsedMs: number,
): void {
  if (comparePool(residences) === undefined) return;
  for (const [index, member] of members.entries()) {
    const { fallback, trace } = member;
    if (fallback === undefined || trace.estimate !== undefined || (hasMetrics && !trace.isFresh)) continue;
    const start = shares.start[index] ?? 1;
    member.fallback = start * (fallback / start) ** Math.exp(-elapsedMs / fallbackMs);
  }
}

/** Resets the shares to the start shares, reduced only by the failure rate. */
function returnToStart(members: readonly Member[]): void {
  for (const { trace } of members) {
    trace.relative = trace.start * (1 - trace.failing);
    trace.confirmed = trace.backoff = trace.drain = 1;
  }
}

/** When no director reports connections, fades the factors derived from them as fast as stale metrics fade. */
function forgetFactors(members: readonly Member[]): void {
  for (const { trace, backoff } of members) {
    if (trace.fade === 0) continue;
    trace.drain = 1;
    trace.backoff = backoff ** (1 - trace.fade);
  }
}

const usualPeriodMs = 5000;
const usualChange = 0.1;
/** Smaller changes would cause too many writes. */
const minWrittenChange = 0.03;
const roundsBetweenWrites = 10;
/** A written change attracts as many connections as the server usually gets in this time. */
const maxCatchUpMs = 500;
/** wlc counts a closed connection for 120 s, as 1/256 of an open one (ip_vs_dest_conn_overhead). */
const closedMs = 120_000 / 256;
/** This floor keeps a share from taking longer to rise than closed connections are counted. */
const shortestOpenMs = 2;
/** With long connections, larger differences are ignored, because a few percent of weight would divert all new ones. */
const ignoredIfLong = { Completions: 0.3, ConnectionSeconds: 0.18 };
const silentAfterMs = 15_000;
/** Two thresholds give hysteresis, so that a pool near one does not keep changing its unit and losing its estimates. */
const longLivedSeconds = 30;
const shortLivedSeconds = 15;
/** Below this, CPU use does not come from requests, and better weights would not help. */
const idleUtilisation = 0.1;
const fallbackMs = 120_000;
const rampMs = 60_000;
/** The ramp time of a server that responds as fast as the others. */
const provenRampMs = 20_000;
/** With a lower start, the other servers would have to carry a rollout, in which many servers are new at once. */
const initialRamp = 0.5;
const smallestBackoff = 0.1;
/** The factor doubles in two minutes, so that a slower server does not get a backlog every minute. */
const recovery = 1.03;
/** The factor doubles in 35 s if metrics also show the capacity. */
const trustedRecovery = 1.1;

/** Whether its metrics show its spare capacity. CPU use in cores does not, unless a limit is declared. */
function hasTrustedCapacity({ trace, lastUtilisation }: Member): boolean {
  return trace.isFresh && trace.estimate !== undefined && lastUtilisation !== undefined;
}

/**
 * Normalizes the backoff factors so that the largest is 1, since only ratios count. Servers with trusted metrics are
 * capped at 1 first.
 *
 * @param isEven whether the typical server has spare capacity. Then all are capped, or small differences would add up.
 */
function decayBackoffs(members: readonly Member[], isEven: boolean): void {
  for (const member of members)
    if (isEven || hasTrustedCapacity(member)) member.backoff = Math.min(1, member.backoff);
  const largest = Math.max(...members.map(({ backoff }) => backoff));
  for (const member of members) {
    member.backoff = clamp(member.backoff / largest, smallestBackoff, 1);
    member.trace.backoff = member.backoff;
  }
}

function rampOf({ rampSinceMs, isProven }: Member, nowMs: number): number {
  const ms = isProven ? provenRampMs : rampMs;
  return rampSinceMs === undefined ? 1 : clamp((nowMs - rampSinceMs) / ms, initialRamp, 1);
}

function poolUtilisation(members: readonly Member[]): number | undefined {
  const known = members.filter(
    ({ trace, lastUtilisation }) => trace.isFresh && lastUtilisation !== undefined,
  );
  if (known.length === 0) return undefined;
  return sum(known.map(({ lastUtilisation }) => lastUtilisation ?? 0)) / known.length;
}

import { capAtCompletions, computeBacklogFactor, saturationThreshold } from '../shares/backlog.ts';
import {
  denoisedConfirmedFraction,
  confirmShares,
  deferUnconfirmedGains,
  type PoolResponseTimes,
} from '../shares/confirm-shares.ts';
import { FastFailureDetector } from '../shares/failing-fast.ts';
import { IdleConnections } from '../shares/idle-connections.ts';
import { CpuLimitTrust } from '../shares/cpu-limit-trust.ts';
import { measureFreshness } from '../member/freshness.ts';
import type { PoolMember, PolicyEngine, PolicyOutcome, Pool } from '../member/member.ts';
import { clamp, sum } from '../member/statistics.ts';
import type { BasePolicy } from '../policy.ts';
import {
  certaintyOf,
  collectResponseTimes,
  summarizeConnectionTimes,
  hasSlowServer,
  hasHeadroom,
  isAsFastAsOthers,
  measureConnections,
  timeWithoutBacklog,
  type ConnectionStats,
} from '../shares/connection-stats.ts';
import { HarmDetector } from '../shares/harm-detector.ts';
import { learnFromMetrics, type WorkUnit } from '../shares/take-metrics.ts';
import { setRelativeCapacities } from '../shares/relative-shares.ts';
import { explainOutcome } from '../shares/weight-reasons.ts';
import { chooseWeight, limitShareStep } from '../shares/whole-weights.ts';

export interface LoadBasedOptions {
  readonly policy: BasePolicy;
  /** Mean of the weights in the kernels. */
  readonly meanWeight: number;
  /** Whether pod metrics are used at all. */
  readonly hasMetrics: boolean;
  /**
   * Whether a server's kernel alone replies to the health check, so that the check says nothing about the program's
   * speed.
   */
  readonly hasKernelChecks: boolean;
  /** Whether the directors ramp up new servers themselves. */
  readonly directorsRamp: boolean;
  /** Whether the readings count requests instead of connections, so that none is idle. */
  readonly countsRequests: boolean;
  /** Whether the scheduler counts connections itself, and so sends fewer to a server that falls behind. */
  readonly countsConnections: boolean;
  /** Whether the scheduler also counts closed connections, each as a small fraction of an open one, as `wlc` does. */
  readonly countsInactive: boolean;
}

/**
 * The policies CapacityEstimate and InFlight. The pool is the servers of one virtual service. A share is a weight
 * relative to the mean of the pool. Each step computes these fields of each server's `weightTrace`:
 *
 * - `start`: the share before any load is known.
 * - `relative`: connections completed per CPU, times the cores that count (the start share until that is known).
 * - `fade`: rises from 0 to 1 while stale metrics make `relative` return to the start share.
 * - `backoff`: a factor that limits the server to what it completed when it had a backlog. It rises again slowly.
 * - `drain`: a factor below 1 while there is a backlog. It and `backoff` apply only under wrr, which does not see a
 *   backlog itself.
 * - `confirmed`: a factor below 1 if the server responds more slowly than the others.
 * - `factor`: the configured share if the policy applies it as a fixed factor (`base: Policy`), and otherwise 1.
 * - `wanted`: the product, between minPercent and maxPercent of the start weight.
 * - `level`: the share in effect, which approaches `wanted` as fast as old connections end. One step rises by at most
 *   50 %, or falls to half, or to a quarter with a backlog.
 * - `ramp`: unless directors ramp, a new server begins with half and has its whole share after a minute, or sooner if
 *   it is fast.
 *
 * The weight is a whole number. It is written when it has changed by a tenth, or by less where connections stay long.
 *
 * Guarantees: a weight is at least 1. Without new metrics, weights stay and later return to the start weights. No
 * metric can lead outside the limits. If no response time can verify a metric, the start weights are used.
 */
export class LoadBasedWeights implements PolicyEngine {
  readonly periodMs = usualPeriodMs;
  readonly #options: LoadBasedOptions;
  /** What counts as the work of a server: completed connections, or for long-lived ones the time that they are open. */
  #unit: WorkUnit = 'Completions';
  readonly #harmDetector = new HarmDetector();
  readonly #fastFailureDetector = new FastFailureDetector();
  readonly #idleConnections = new IdleConnections();
  readonly #cpuLimitTrust = new CpuLimitTrust();
  #firstStepMs: number | undefined;
  #writtenMs = -Infinity;
  /**
   * Whether the wanted shares react to a backlog or a failure. Both are transient, so an idle pool must not keep such
   * shares.
   */
  #areSharesTemporary = false;

  constructor(options: LoadBasedOptions) {
    this.#options = options;
  }

  step(pool: Pool, nowMs: number, elapsedMs: number): PolicyOutcome {
    this.#firstStepMs ??= nowMs;
    const { members } = pool;
    const { hasMetrics, countsConnections, countsInactive } = this.#options;
    if (pool.isEdited === true) applyEditedWeights(pool);
    const measuredStats = this.#measure(members, nowMs);
    // `steps` is the elapsed time in usual periods. After a pause of the controller, it counts as at most three.
    const steps = Math.min(3, elapsedMs / usualPeriodMs);
    const connectionStats = this.#fastFailureDetector.evaluate(members, measuredStats, steps);
    this.#chooseUnit(members, connectionStats);
    if (hasMetrics) learnFromMetrics(pool, nowMs, this.#unit);
    const freshness = measureFreshness(members, nowMs, this.#firstStepMs);
    const responseTimes = collectResponseTimes(members, connectionStats, {
      nowMs,
      areKeptOpen: this.#unit !== 'Completions',
    });
    this.#cpuLimitTrust.learn(pool, responseTimes, steps);
    fadeFallbackShares(pool, connectionStats, hasMetrics, elapsedMs);
    const deadBandLogRatio = countsInactive && responseTimes.areLong ? longConnectionDeadBand[this.#unit] : 0;
    setRelativeCapacities(pool, nowMs, this.#cpuLimitTrust.usableFractions(pool), deadBandLogRatio);
    deferUnconfirmedGains(members);
    const isHarmful = this.#harmDetector.shouldUseStartWeights(members, nowMs);
    const lastReadingMs = Math.max(...members.map(({ connections }) => connections.lastReadingMs));
    const hasConnectionCounts = nowMs - lastReadingMs < readingTimeoutMs;
    const isIdle = (poolUtilisation(members) ?? 1) < idleUtilisation && !hasSlowServer(connectionStats);
    if (hasConnectionCounts)
      this.#setFactors(members, connectionStats, { nowMs, steps, isIdle, responseTimes });
    else forgetFactors(members);
    const isUnverifiable = hasConnectionCounts && this.#isUnverifiable(responseTimes, connectionStats, nowMs);
    if (isHarmful || isUnverifiable) returnToStart(members);
    const catchUpMs = countsConnections
      ? catchUpTime(connectionStats, countsInactive ? closedEquivalentMs : 0)
      : 0;
    this.#setShares(pool, { nowMs, elapsedMs, steps, isIdle, catchUpMs });
    const minRelativeChange = this.#mayWrite(connectionStats, nowMs) ? minChange(catchUpMs) : Infinity;
    for (const member of members) if (chooseWeight(member, minRelativeChange)) this.#writtenMs = nowMs;
    return explainOutcome(members, {
      ...freshness,
      hasConnectionCounts,
      isIdle,
      isUnverifiable,
      isHarmful,
      hasMetrics,
    });
  }

  #measure(members: readonly PoolMember[], nowMs: number): readonly ConnectionStats[] {
    const { countsRequests, countsConnections, hasKernelChecks } = this.#options;
    const connectionStats = members.map((member) => measureConnections(member, nowMs));
    if (countsRequests) return connectionStats;
    const checkTimesMs = hasKernelChecks ? [] : members.map(({ checkTimes }) => checkTimes.meanMs(nowMs));
    return this.#idleConnections.subtract(members, connectionStats, checkTimesMs, nowMs, countsConnections);
  }

  /**
   * Whether metrics cannot be verified. With long-lived connections, only a health check that the application itself
   * responds to can contradict a metric.
   */
  #isUnverifiable(
    { probes }: PoolResponseTimes,
    connectionStats: readonly ConnectionStats[],
    nowMs: number,
  ): boolean {
    if (this.#unit === 'Completions' || !areKeptOpen(connectionStats, nowMs - (this.#firstStepMs ?? nowMs)))
      return false;
    return this.#options.hasKernelChecks || probes.every(({ ms }) => ms === undefined);
  }

  /**
   * Whether enough time has passed to write weights again. Under wrr, each write makes the kernel restart its round at
   * the first server. If writes came faster than rounds, the last server would get no connections.
   */
  #mayWrite(connectionStats: readonly ConnectionStats[], nowMs: number): boolean {
    if (this.#options.countsConnections) return true;
    const arrivals = sum(connectionStats.map((stats) => stats.arrivalsPerSecond));
    return (
      nowMs - this.#writtenMs >=
      (roundsBetweenWrites * 1000 * connectionStats.length) / Math.max(1e-9, arrivals)
    );
  }

  /**
   * Chooses the unit of work. With long-lived connections, CPU use follows the open connections and not the completed
   * ones.
   */
  #chooseUnit(members: readonly PoolMember[], connectionStats: readonly ConnectionStats[]): void {
    const completions = sum(connectionStats.map((stats) => stats.completionsPerSecond));
    const active = sum(connectionStats.map((stats) => stats.active));
    if (active === 0) return;
    const meanConnectionSeconds = active / completions;
    const isLong =
      meanConnectionSeconds > longLivedSeconds ||
      (meanConnectionSeconds > shortLivedSeconds && this.#unit !== 'Completions');
    const unit = isLong ? 'ConnectionSeconds' : 'Completions';
    if (unit === this.#unit) return;
    this.#unit = unit;
    for (const member of members) {
      // The share from the old unit applies until there is an estimate in the new one. A server that had no estimate
      // keeps the share from its weight in the kernels.
      if (member.weightTrace.estimate !== undefined) member.fallbackShare = member.weightTrace.relative;
      member.learner.reset();
      member.backoffFactor = 1;
    }
  }

  /** Sets the factors that lower a server's share for a backlog or for slow responses. */
  #setFactors(
    members: readonly PoolMember[],
    connectionStats: readonly ConnectionStats[],
    { nowMs, steps, isIdle, responseTimes }: StepObservations,
  ): void {
    const { countsConnections, countsInactive } = this.#options;
    const poolTimes = summarizeConnectionTimes(connectionStats);
    const saturated = new Set<number>();
    // Connections that clients keep open do not show how busy a server is.
    const isLoadHidden = poolTimes === undefined || this.#unit !== 'Completions';
    for (const [index, member] of members.entries()) {
      const { weightTrace } = member;
      const stats = connectionStats[index];
      if (stats === undefined) continue;
      weightTrace.connectionTimeMs = stats.connectionTimeMs;
      weightTrace.typicalConnectionTimeMs = poolTimes?.typicalMs;
      weightTrace.active = stats.active;
      member.isProvenFast ||= !isLoadHidden && isAsFastAsOthers(stats, poolTimes);
      weightTrace.arrivalsPerSecond = stats.arrivalsPerSecond;
      // wlc and sed react to a backlog themselves, with the next connection.
      const ignoresBacklog = isLoadHidden || countsConnections;
      weightTrace.drain = ignoresBacklog ? 1 : computeBacklogFactor(stats, timeWithoutBacklog(poolTimes));
      if (weightTrace.drain < saturationThreshold) saturated.add(index);
      else if (hasTrustedCapacity(member)) member.backoffFactor *= trustedRecovery ** steps;
      else if (!isLoadHidden && hasHeadroom(stats.connectionTimeMs, poolTimes))
        member.backoffFactor *= backoffRecovery ** (steps * certaintyOf(stats));
    }
    // While a server is new, the others carry more than their share. Idle servers show nothing about their capacity.
    const isSteady = !isIdle && members.every((member) => rampOf(member, nowMs) === 1);
    if (isSteady) {
      const ageMs = nowMs - (this.#firstStepMs ?? nowMs);
      const hasIdleConnections = countsInactive && this.#idleConnections.hasManyIdle;
      confirmShares(members, responseTimes, { steps, ageMs, countsConnections, hasIdleConnections });
    }
    // Small corrections are ignored as noise only under a scheduler like wlc. Other schedulers need every correction,
    // and while a server fails fast, none of them is due to chance.
    const ignoresNoise = countsInactive && !members.some(({ isFailingFast }) => isFailingFast);
    for (const member of members)
      member.weightTrace.confirmed = ignoresNoise
        ? denoisedConfirmedFraction(member)
        : member.confirmedFraction;
    capAtCompletions(members, connectionStats, saturated);
    normalizeBackoffs(members, poolTimes !== undefined && hasHeadroom(poolTimes.typicalMs, poolTimes));
  }

  /** Multiplies each server's capacity share with its factors, and moves its share towards the result. */
  #setShares({ members, shares }: Pool, { nowMs, elapsedMs, steps, isIdle, catchUpMs }: StepContext) {
    const { policy, meanWeight, directorsRamp } = this.#options;
    const { minPercent = 10, maxPercent = 400 } = policy;
    const ramps = members.map((member) => (directorsRamp ? 1 : rampOf(member, nowMs)));
    const highestRamp = Math.max(...ramps);
    const correctionOf = ({ weightTrace }: PoolMember): number => weightTrace.backoff * weightTrace.confirmed;
    // Metrics lag, and may still show an idle pool when the first backlog appears.
    const hasBacklog = members.some(({ weightTrace }) => weightTrace.drain < saturationThreshold);
    const mayKeepShares = isIdle && !hasBacklog && !this.#areSharesTemporary;
    if (!mayKeepShares)
      this.#areSharesTemporary = hasBacklog || members.some(({ isFailingFast }) => isFailingFast);
    const meanCorrection = sum(members.map(correctionOf)) / members.length;
    for (const member of members) {
      const { weightTrace } = member;
      weightTrace.factor = shares.base === 'Policy' ? weightTrace.configured : 1;
      weightTrace.lowerLimit = (weightTrace.start * weightTrace.factor * minPercent) / 100;
      weightTrace.upperLimit = (weightTrace.start * weightTrace.factor * maxPercent) / 100;
      const isHeld = mayKeepShares && member.currentShare !== undefined;
      const product =
        (weightTrace.relative * weightTrace.factor * weightTrace.drain * correctionOf(member)) /
        meanCorrection;
      if (!isHeld) weightTrace.wanted = clamp(product, weightTrace.lowerLimit, weightTrace.upperLimit);
      const { currentShare = weightTrace.wanted } = member;
      const nextShare =
        weightTrace.wanted +
        (currentShare - weightTrace.wanted) * Math.exp(-elapsedMs / Math.max(1, catchUpMs));
      member.currentShare = limitShareStep(
        member.currentShare,
        nextShare,
        steps,
        weightTrace.drain < saturationThreshold,
      );
    }
    for (const [index, member] of members.entries()) {
      const { weightTrace } = member;
      // If all servers are new, none can take load from the others.
      weightTrace.ramp = (ramps[index] ?? 1) / highestRamp;
      weightTrace.level = (member.currentShare ?? 1) * weightTrace.ramp;
      weightTrace.exactWeight = weightTrace.level * meanWeight;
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
function catchUpTime(connectionStats: readonly ConnectionStats[], closedMs: number): number {
  const arrivals = sum(connectionStats.map((stats) => stats.arrivalsPerSecond));
  const active = sum(connectionStats.map((stats) => stats.active));
  if (arrivals === 0) return 0;
  const openMs = Math.max(minOpenMs, (1000 * active) / arrivals);
  return (openMs + closedMs) ** 2 / openMs;
}

/** The smallest relative change that is written: a tenth, or less if a change attracts new connections for long. */
function minChange(catchUpMs: number): number {
  return Math.min(usualMinChange, Math.max(minWrittenChange, maxCatchUpMs / catchUpMs));
}

interface StepObservations {
  readonly nowMs: number;
  /** The time since the last step, in units of the usual period. */
  readonly steps: number;
  readonly isIdle: boolean;
  readonly responseTimes: PoolResponseTimes;
}

interface StepContext extends Omit<StepObservations, 'responseTimes'> {
  readonly elapsedMs: number;
  /** How long a server would attract new connections after its share rises; see `catchUpTime`. */
  readonly catchUpMs: number;
}

/**
 * Whether clients really keep connections open. Connections also look long-lived on servers with a backlog, and before
 * the controller has seen any of them close.
 */
function areKeptOpen(connectionStats: readonly ConnectionStats[], ageMs: number): boolean {
  const poolTimes = summarizeConnectionTimes(connectionStats);
  if (poolTimes !== undefined) return poolTimes.shortMs > 1000 * shortLivedSeconds;
  return ageMs > 1000 * longLivedSeconds && connectionStats.some(({ active }) => active > 1);
}

/**
 * Makes a configured weight that the user has edited take effect at once, without confirmation by response times and
 * without small steps. `lastUnconfirmedShare` is the share that a server would have without that confirmation.
 */
function applyEditedWeights({ members, shares }: Pool): void {
  for (const member of members) {
    member.currentShare = member.lastUnconfirmedShare = undefined;
    if (shares.base === 'Policy') continue;
    member.fallbackShare = undefined;
    // Without CPU limits, the capacities were learnt from CPU use divided by the old weights, so they are void.
    if (shares.capacities === undefined) member.learner.reset();
  }
}

/**
 * Moves each `fallbackShare` towards the start share. A server uses its fallback share until it has a capacity
 * estimate, and that share may come from its weight in the kernel. The kernel's weight may have been lowered by a ramp,
 * so it must not last once the server can be measured.
 */
function fadeFallbackShares(
  { members, shares }: Pool,
  connectionStats: readonly ConnectionStats[],
  hasMetrics: boolean,
  elapsedMs: number,
): void {
  if (summarizeConnectionTimes(connectionStats) === undefined) return;
  for (const [index, member] of members.entries()) {
    const { fallbackShare, weightTrace } = member;
    if (
      fallbackShare === undefined ||
      weightTrace.estimate !== undefined ||
      (hasMetrics && !weightTrace.isFresh)
    )
      continue;
    const start = shares.start[index] ?? 1;
    member.fallbackShare = start * (fallbackShare / start) ** Math.exp(-elapsedMs / fallbackFadeMs);
  }
}

/**
 * Resets the shares to the start shares, reduced only by the failure rate. It is used when computed weights do harm or
 * cannot be verified.
 */
function returnToStart(members: readonly PoolMember[]): void {
  for (const { weightTrace } of members) {
    weightTrace.relative = weightTrace.start * (1 - weightTrace.failing);
    weightTrace.confirmed = weightTrace.backoff = weightTrace.drain = 1;
  }
}

/** When no director reports connections, fades the factors derived from them as fast as stale metrics fade. */
function forgetFactors(members: readonly PoolMember[]): void {
  for (const { weightTrace, backoffFactor } of members) {
    if (weightTrace.fade === 0) continue;
    weightTrace.drain = 1;
    weightTrace.backoff = backoffFactor ** (1 - weightTrace.fade);
  }
}

const usualPeriodMs = 5000;
const usualMinChange = 0.1;
/** Smaller changes would cause too many writes. */
const minWrittenChange = 0.03;
/** The number of `wrr` rounds that must pass between two writes, counted at one connection for each server. */
const roundsBetweenWrites = 10;
/**
 * A higher weight attracts extra connections until the server has caught up. Weights therefore change in steps so small
 * that each attracts only as many connections as the server usually gets in this time.
 */
const maxCatchUpMs = 500;
/**
 * wlc counts a closed connection for 120 s, as 1/256 of an open one (ip_vs_dest_conn_overhead). That equals an open
 * connection of this duration.
 */
const closedEquivalentMs = 120_000 / 256;
/**
 * The minimum time for which `catchUpTime` takes a connection to be open. With a shorter time, a share would take
 * longer to rise than the 120 s for which closed connections are counted.
 */
const minOpenMs = 2;
/**
 * With long connections, a capacity that differs from the start share by less than this log ratio hardly counts,
 * because a few percent of weight would divert all new connections. The keys are the units of work.
 */
const longConnectionDeadBand = { Completions: 0.3, ConnectionSeconds: 0.18 };
/** Without a reading of connections for this long, no director counts as reporting. */
const readingTimeoutMs = 15_000;
/** Two thresholds give hysteresis, so that a pool near one does not keep changing its unit and losing its estimates. */
const longLivedSeconds = 30;
const shortLivedSeconds = 15;
/**
 * Below this CPU utilisation, a pool counts as idle: its CPU use does not come from requests, and better weights would
 * not help.
 */
const idleUtilisation = 0.1;
const fallbackFadeMs = 120_000;
const rampMs = 60_000;
/** The ramp time of a server that responds as fast as the others. */
const provenRampMs = 20_000;
/**
 * The fraction of its share with which a new server begins. With a lower one, the other servers would have to carry a
 * rollout, in which many servers are new at once.
 */
const initialRamp = 0.5;
const minBackoff = 0.1;
/**
 * The growth of `backoffFactor` in each step. It doubles in two minutes, so that a slower server does not get a backlog
 * every minute.
 */
const backoffRecovery = 1.03;
/** `backoffFactor` doubles in 35 s if metrics also show the capacity. */
const trustedRecovery = 1.1;

/** Whether a server's metrics show its spare capacity. CPU use in cores does not, unless a limit is declared. */
function hasTrustedCapacity({ weightTrace, lastUtilisation }: PoolMember): boolean {
  return weightTrace.isFresh && weightTrace.estimate !== undefined && lastUtilisation !== undefined;
}

/**
 * Normalises the backoff factors so that the largest is 1, since only ratios count. Servers with trusted metrics are
 * capped at 1 first.
 *
 * @param hasHeadroom whether the typical server has spare capacity. Then all are capped, or small differences would add
 * up.
 */
function normalizeBackoffs(members: readonly PoolMember[], hasHeadroom: boolean): void {
  for (const member of members)
    if (hasHeadroom || hasTrustedCapacity(member)) member.backoffFactor = Math.min(1, member.backoffFactor);
  const largest = Math.max(...members.map(({ backoffFactor }) => backoffFactor));
  for (const member of members) {
    member.backoffFactor = clamp(member.backoffFactor / largest, minBackoff, 1);
    member.weightTrace.backoff = member.backoffFactor;
  }
}

function rampOf({ rampSinceMs, isProvenFast }: PoolMember, nowMs: number): number {
  const ms = isProvenFast ? provenRampMs : rampMs;
  return rampSinceMs === undefined ? 1 : clamp((nowMs - rampSinceMs) / ms, initialRamp, 1);
}

function poolUtilisation(members: readonly PoolMember[]): number | undefined {
  const known = members.filter(
    ({ weightTrace, lastUtilisation }) => weightTrace.isFresh && lastUtilisation !== undefined,
  );
  if (known.length === 0) return undefined;
  return sum(known.map(({ lastUtilisation }) => lastUtilisation ?? 0)) / known.length;
}

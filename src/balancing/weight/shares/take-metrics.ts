import type { PoolMember, Pool } from '../member/member.ts';
import { clamp, quantile, sum } from '../member/statistics.ts';
import { isFaultOfSource } from '../member/metric-intake.ts';
import type { ConnectionFlow } from '../member/server-connections.ts';
import type { MetricRejection, MetricSample } from '../types.ts';

/** Unit of the work in a window: completed connections, or the time in which connections are open. */
export type WorkUnit = 'Completions' | 'ConnectionSeconds';

/**
 * Combines each metric sample with the connections of exactly the same window, and passes both to the server's
 * `learner`, which estimates its capacity. A sample waits until the connection totals of its whole window are known,
 * but not for ever: the totals of a server without connections do not change.
 */
export function learnFromMetrics({ members, shares }: Pool, nowMs: number, unit: WorkUnit): void {
  const openSeconds = measureOpenTime(members);
  // The size of a server is its CPU limit, or without limits its relative weight before any load is known.
  const sizes = shares.capacities ?? shares.start;
  const estimatesPerCore = members.map(
    ({ learner: { estimate } }, index) => estimate && estimate / (sizes[index] ?? 1),
  );
  const poolContext = {
    hasTrueCapacities: shares.capacities !== undefined,
    unit,
    openSeconds,
    typicalEstimatePerCore: quantile(estimatesPerCore, 0.5),
  };
  for (const [index, member] of members.entries()) {
    // The scope `Pod` has all connections that use the pod's CPU, also those of other virtual services.
    const { untilMs } = member.connections.knownSpan(nowMs, 'Pod');
    member.metricIntake.take(nowMs, Math.max(untilMs, nowMs - maxWaitMs), (sample, fault) => {
      const rejection = fault ?? learnFrom(member, sample, { ...poolContext, cores: sizes[index] });
      if (rejection !== 'SeenBefore') member.lastRejection = rejection;
      if (rejection !== undefined && rejection !== 'SeenBefore') member.pendingRejections.push(rejection);
      if (!isFaultOfSource(rejection)) member.lastValidSample = sample;
      if (rejection !== undefined) return;
      member.lastSample = sample;
      member.lastSampleEndMs = sample.timestampMs;
    });
  }
}

interface SampleContext {
  readonly cores: number | undefined;
  /** Whether `cores` is a real capacity, or only proportional to one. */
  readonly hasTrueCapacities: boolean;
  readonly unit: WorkUnit;
  readonly openSeconds: number;
  /** The capacity estimate of a typical server for one core, or 0 if there is none. */
  readonly typicalEstimatePerCore: number;
}

function learnFrom(
  member: PoolMember,
  sample: MetricSample,
  { cores, hasTrueCapacities, unit, openSeconds, typicalEstimatePerCore }: SampleContext,
): MetricRejection | undefined {
  const { windowMs, timestampMs, cpuCores } = sample;
  const fromMs = timestampMs - windowMs;
  // For a new server, at least half of the window must be after its first seconds.
  const { rampSinceMs } = member;
  if (rampSinceMs !== undefined && fromMs + windowMs / 2 < rampSinceMs + serverStartupMs) return 'TooYoung';
  const utilisation = sample.utilisation ?? ratio(cpuCores, cores);
  if (utilisation === undefined) return 'NothingToCompareWith';
  const isTrueFraction = hasTrueCapacities || sample.utilisation !== undefined;
  const fractionOfLimit = sample.utilisation ?? ratio(cpuCores, member.server.cpuLimitCores) ?? 0;
  if (fractionOfLimit > maxUtilisation) return 'Huge';
  const flow = member.connections.flowBetween(fromMs, timestampMs, 'Pod');
  if (flow === undefined) return 'NotWatched';
  member.lastUtilisation = isTrueFraction ? utilisation : undefined;
  const seconds = windowMs / 1000;
  const typicalWork = typicalEstimatePerCore * (cores ?? 1) * utilisation * seconds;
  const work = unit === 'Completions' ? flow.completions : longConnectionWork(flow, openSeconds, typicalWork);
  member.learner.learn(work, utilisation, { seconds, isTrueFraction });
  return undefined;
}

/**
 * The work of long-lived connections, in connection seconds. Some cause work when they are new and some all the time,
 * so there are two measures: the time that connections were open, and the new connections times their mean duration. A
 * server differs from the typical one only as far as both agree. Open time alone would mistake a saturated server, or
 * one with idle connections, for a strong one.
 */
function longConnectionWork(
  { meanActive, spanMs, arrivals }: ConnectionFlow,
  openSeconds: number,
  typicalWork: number,
): number {
  const byOpenTime = (meanActive * spanMs) / 1000;
  if (!(openSeconds > 0 && Number.isFinite(openSeconds))) return byOpenTime;
  // A few new connections are only noise.
  const byArrivals =
    byOpenTime +
    (byOpenTime / (byOpenTime + fewArrivals * openSeconds)) * (arrivals * openSeconds - byOpenTime);
  return clamp(
    typicalWork || (byOpenTime + byArrivals) / 2,
    Math.min(byOpenTime, byArrivals),
    Math.max(byOpenTime, byArrivals),
  );
}

/** How long connections stay open in the whole pool, in seconds; not finite if none arrive. */
function measureOpenTime(members: readonly PoolMember[]): number {
  return (
    sum(members.map(({ weightTrace }) => weightTrace.active)) /
    sum(members.map(({ weightTrace }) => weightTrace.arrivalsPerSecond))
  );
}

/** The kernel updates totals every 2 s and directors read them every second, so they are complete after this time. */
const maxWaitMs = 5000;
/**
 * The start-up time of a new server. A sample is rejected if more than half of its window lies before the end of this
 * time.
 */
const serverStartupMs = 10_000;
/**
 * If a window is expected to have this many new connections, the measure by arrivals counts half. Fewer are mostly
 * noise.
 */
const fewArrivals = 2;
/**
 * If a pod uses more than this multiple of its CPU limit, the limit was changed or the sample is wrong. A CPU request
 * is not checked, because it is no upper bound.
 */
const maxUtilisation = 20;

function ratio(part: number | undefined, whole: number | undefined): number | undefined {
  return part === undefined || whole === undefined ? undefined : part / whole;
}

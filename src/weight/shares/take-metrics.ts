import type { Member, Pool } from '../member/member.ts';
import type { Flow } from '../member/server-connections.ts';
import type { MetricRejection, MetricSample } from '../types.ts';

/** Unit of the work in a window: completed connections, or the time in which connections are open. */
export type WorkUnit = 'Completions' | 'ConnectionSeconds';

/**
 * Combines each sample with the connections of exactly the same window and passes both to the learner of the server.
 * A sample waits until the totals of its whole window are known, but not for ever: the totals of a server without
 * connections do not change.
 */
export function takeMetrics({ members, shares }: Pool, nowMs: number, unit: WorkUnit): void {
  const slowness = unit === 'Completions' ? undefined : compareProbes(members, nowMs);
  const openSeconds = measureOpenTime(members);
  for (const [index, member] of members.entries()) {
    const { untilMs } = member.connections.knownSpan(nowMs, 'Pod');
    const cores = (shares.capacities ?? shares.start)[index];
    const comparison = {
      cores,
      isReal: shares.capacities !== undefined,
      unit,
      openSeconds,
      slowness: slowness?.[index],
    };
    member.intake.take(nowMs, Math.max(untilMs, nowMs - longestWaitMs), (sample, fault) => {
      const rejection = fault ?? learnFrom(member, sample, comparison);
      if (rejection !== 'SeenBefore') member.lastRejection = rejection;
      if (rejection !== undefined && rejection !== 'SeenBefore') member.uncounted.push(rejection);
      if (rejection !== undefined) return;
      member.lastSample = sample;
      member.lastSampleEndMs = sample.timestampMs;
    });
  }
}

interface Comparison {
  readonly cores: number | undefined;
  /** Whether these are real capacities, or only proportional to them. */
  readonly isReal: boolean;
  readonly unit: WorkUnit;
  readonly openSeconds: number;
  /** How much longer a health check takes than at an idle server; undefined: connections tell, or nothing. */
  readonly slowness: number | undefined;
}

function learnFrom(
  member: Member,
  sample: MetricSample,
  { cores, isReal, unit, openSeconds, slowness }: Comparison,
): MetricRejection | undefined {
  const { windowMs, timestampMs, cpuCores } = sample;
  const fromMs = timestampMs - windowMs;
  // For a new server, at least half of the window must be after its first seconds.
  const { rampSinceMs } = member;
  if (rampSinceMs !== undefined && fromMs + windowMs / 2 < rampSinceMs + firstSecondsMs) return 'TooYoung';
  const utilisation = sample.utilisation ?? ratio(cpuCores, cores);
  if (utilisation === undefined) return 'NothingToCompareWith';
  const isPart = isReal || sample.utilisation !== undefined;
  if (isPart && utilisation > mostUtilisation) return 'Huge';
  const flow = member.connections.flowBetween(fromMs, timestampMs, 'Pod');
  if (flow === undefined) return 'NotWatched';
  member.lastUtilisation = isPart ? utilisation : undefined;
  const seconds = windowMs / 1000;
  const work = unit === 'Completions' ? flow.completions : workOfOpen(flow, openSeconds);
  if (isReal && cores !== undefined) {
    const used = utilisation * cores;
    const firstHalf = member.connections.flowBetween(fromMs, fromMs + windowMs / 2, 'Pod');
    if (slowness !== undefined)
      member.coreUse.learn({ used, active: used * slowness, perSecond: used, looks: Infinity });
    else if (unit === 'Completions' && isSteady(firstHalf, flow))
      member.coreUse.learn({
        used,
        active: flow.meanActive,
        perSecond: flow.completions / seconds,
        looks: seconds,
      });
  }
  member.learner.learn(work, utilisation, { seconds, isReal: isPart });
  return undefined;
}

/**
 * Whether enough connections came, and about as many in the first half of a window as in the second. Else it is chance how many
 * meet, or means say little.
 */
function isSteady(firstHalf: Flow | undefined, whole: Flow): boolean {
  const part = (firstHalf?.arrivals ?? 0) / whole.arrivals;
  return whole.completions >= enoughCompletions && part > 1 / 3 && part < 2 / 3;
}

/**
 * The work of connections that stay open, in connection seconds. Some work when they are new and some all the time, so both
 * count. Open time alone would take a full server for a strong one, because its connections stay longer.
 */
function workOfOpen({ meanActive, spanMs, arrivals }: Flow, openSeconds: number): number {
  const open = (meanActive * spanMs) / 1000;
  if (!(openSeconds > 0 && Number.isFinite(openSeconds))) return open;
  // A few new connections are chance.
  const part = open / (open + fewArrivals * openSeconds) / 2;
  return open + part * (arrivals * openSeconds - open);
}

/** How long connections stay open in the whole pool, in seconds; not finite if none come. */
function measureOpenTime(members: readonly Member[]): number {
  const active = members.reduce((sum, { trace }) => sum + trace.active, 0);
  return active / members.reduce((sum, { trace }) => sum + trace.arrivalsPerSecond, 0);
}

/**
 * In multiples of the faster quarter, at the same speed of the CPU. A check that is as fast as the others never counts as
 * slow, because some checks need no CPU.
 */
function compareProbes(members: readonly Member[], nowMs: number): readonly (number | undefined)[] {
  const times = members.map(({ responses }) => responses.meanMs(nowMs));
  const atSameSpeed = toFasterQuarter(
    times.map((ms, index) => (ms === undefined ? undefined : ms * (members[index]?.trace.speed ?? 1))),
  );
  return toFasterQuarter(times).map((plain, index) =>
    plain === undefined || plain > alikeUpTo
      ? atSameSpeed[index]
      : Math.min(plain, atSameSpeed[index] ?? plain),
  );
}

function toFasterQuarter(times: readonly (number | undefined)[]): readonly (number | undefined)[] {
  const known = times.filter((ms) => ms !== undefined).toSorted((a, b) => a - b);
  const shortMs = known[Math.floor((known.length - 1) / 4)];
  return times.map((ms) =>
    ms === undefined || shortMs === undefined || shortMs === 0 ? undefined : ms / shortMs,
  );
}

/** The kernel updates totals every 2 s and directors read them every second, so they are complete after this time. */
const longestWaitMs = 5000;
const firstSecondsMs = 10_000;
const alikeUpTo = 1.1;
const fewArrivals = 10;
const enoughCompletions = 20;
/**
 * Above this, the limit was changed or the sample is wrong. Servers may use much more than their CPU request, but
 * more than their limit only for moments.
 */
const mostUtilisation = 20;

function ratio(part: number | undefined, whole: number | undefined): number | undefined {
  return part === undefined || whole === undefined ? undefined : part / whole;
}

import { measureFreshness } from '../member/freshness.ts';
import type { PoolMember, PolicyEngine, PolicyOutcome, Pool } from '../member/member.ts';
import { completeLoadCoefficients, type LoadCoefficients, type LvsDynamicFeedbackPolicy } from '../policy.ts';
import { defaultWeight } from '../member/start-shares.ts';
import { learnFromMetrics } from '../shares/take-metrics.ts';
import { explainOutcome } from '../shares/weight-reasons.ts';
import { toKernelWeight } from '../shares/whole-weights.ts';

/**
 * The formula that the authors of LVS published for their monitor daemon. Each input of a server is scaled so that 1 is
 * full. The aggregate load is the weighted mean of six inputs: new connections, CPU, disk, memory, processes and
 * response time (their coefficients are R1 to R6 in the publication). The weight changes by the cube root of the
 * distance to a target.
 *
 * The formula has a known weakness: the target is absolute. If all servers are less busy than the target, every weight
 * rises to its upper limit, and the ratios are those of the start weights.
 *
 * An input that no source reports is left out, and the others count for more.
 */
export class LvsDynamicFeedback implements PolicyEngine {
  readonly periodMs: number;
  readonly #policy: LvsDynamicFeedbackPolicy;
  readonly #coefficients: LoadCoefficients;
  readonly #fixedMeanWeight: number | undefined;
  #meanWeight = defaultWeight;
  #firstStepMs: number | undefined;
  #lastChangeMs = -Infinity;

  /** @param fixedMean the mean of the start weights; if undefined, the mean of the configured weights */
  constructor(policy: LvsDynamicFeedbackPolicy, fixedMean: number | undefined) {
    this.#policy = policy;
    this.#coefficients = completeLoadCoefficients(policy.shares);
    this.#fixedMeanWeight = fixedMean;
    this.periodMs = policy.periodMs ?? 10_000;
  }

  step(pool: Pool, nowMs: number): PolicyOutcome {
    this.#firstStepMs ??= nowMs;
    const { members, shares } = pool;
    const configured = members.map(({ server }) => server.configuredWeight ?? defaultWeight);
    this.#meanWeight = this.#fixedMeanWeight ?? meanOf(configured) ?? defaultWeight;
    learnFromMetrics(pool, nowMs, 'Completions');
    const freshness = measureFreshness(members, nowMs, this.#firstStepMs);
    const arrivals = members.map((member) => this.#arrivals(member, nowMs));
    const means: PoolMeans = {
      arrivals: meanOf(arrivals),
      responseMs: meanOf(members.map(({ lastSample }) => lastSample?.responseMs)),
    };
    // A server that is added or removed must not change the weights of the others early.
    const isDue = nowMs - this.#lastChangeMs >= this.periodMs;
    if (isDue) this.#lastChangeMs = nowMs;
    for (const [index, member] of members.entries()) {
      // The trace holds the numbers behind the weight, for its explanation. `start` is the server's weight before any
      // load is known, relative to the mean.
      const { weightTrace } = member;
      weightTrace.start = shares.start[index] ?? 1;
      weightTrace.configured = shares.configured[index] ?? 1;
      weightTrace.active = member.connections.activeNow(nowMs);
      weightTrace.arrivalsPerSecond = ((arrivals[index] ?? 0) * 1000) / this.periodMs;
      weightTrace.loads = this.#loads(member, arrivals[index], means);
      weightTrace.aggregateLoad = weightTrace.isFresh ? aggregate(weightTrace.loads) : undefined;
      weightTrace.estimate = weightTrace.aggregateLoad;
      this.#updateWeight(member, isDue);
    }
    const lastReadingMs = Math.max(...members.map(({ connections }) => connections.lastReadingMs));
    const hasConnectionCounts = nowMs - lastReadingMs < 15_000;
    return explainOutcome(members, {
      ...freshness,
      hasConnectionCounts,
      isIdle: false,
      isUnverifiable: false,
      isHarmful: false,
      hasMetrics: true,
      lacksLimits:
        this.#coefficients.cpu > 0 &&
        members.some((member) => member.weightTrace.isFresh && member.lastUtilisation === undefined),
    });
  }

  #arrivals({ connections }: PoolMember, nowMs: number): number | undefined {
    const { untilMs } = connections.knownSpan(nowMs, 'VirtualService');
    return connections.flowBetween(untilMs - this.periodMs, untilMs, 'VirtualService')?.arrivals;
  }

  #loads(
    { lastSample, lastUtilisation, weightTrace }: PoolMember,
    arrivals: number | undefined,
    means: PoolMeans,
  ): LoadInputs {
    const { input, cpu, disk, memory, processes, response } = this.#coefficients;
    if (!weightTrace.isFresh || lastSample === undefined) return [];
    const all: [string, number | undefined, number][] = [
      ['new connections', ratio(arrivals, means.arrivals), input],
      ['CPU', lastUtilisation, cpu],
      ['disk', lastSample.disk, disk],
      ['memory', lastSample.memory, memory],
      ['processes', lastSample.processes, processes],
      ['response time', ratio(lastSample.responseMs, means.responseMs), response],
    ];
    return all.flatMap(([name, value, share]) =>
      value === undefined ? [] : [[name, value, share] as const],
    );
  }

  #updateWeight(member: PoolMember, isDue: boolean): void {
    const { weightTrace } = member;
    const { gain = 5, target = 0.95, scale = 10, floor = 1, threshold = 1 } = this.#policy;
    const startWeight = weightTrace.start * this.#meanWeight;
    weightTrace.lowerLimit = floor * startWeight;
    weightTrace.upperLimit = scale * startWeight;
    // In this policy, `currentShare` holds the unrounded weight.
    const oldWeight = member.currentShare ?? member.server.effectiveWeight ?? startWeight;
    const step =
      weightTrace.aggregateLoad === undefined || !isDue
        ? 0
        : gain * Math.cbrt(target - weightTrace.aggregateLoad);
    if (isDue) weightTrace.weightChange = step;
    const steppedWeight = oldWeight + step;
    // While metrics are stale, `fade` goes from 0 to 1, and the weight returns to the start weight.
    const fadedWeight = steppedWeight + (startWeight - steppedWeight) * weightTrace.fade;
    member.currentShare = Math.min(weightTrace.upperLimit, Math.max(weightTrace.lowerLimit, fadedWeight));
    weightTrace.level = member.currentShare / this.#meanWeight;
    weightTrace.exactWeight = member.currentShare;
    const currentWeight = member.advisedWeight ?? member.server.effectiveWeight;
    const needsNewWeight =
      currentWeight === undefined ||
      currentWeight < 1 ||
      Math.abs(member.currentShare - currentWeight) > threshold;
    member.advisedWeight = needsNewWeight ? toKernelWeight(member.currentShare) : currentWeight;
  }
}

interface PoolMeans {
  readonly arrivals: number | undefined;
  readonly responseMs: number | undefined;
}

type LoadInputs = PoolMember['weightTrace']['loads'];

/** Returns the aggregate load: the mean of the inputs, weighted by their coefficients. */
function aggregate(loads: LoadInputs): number | undefined {
  const shares = loads.reduce((sum, [, , share]) => sum + share, 0);
  if (shares <= 0) return undefined;
  return loads.reduce((sum, [, value, share]) => sum + value * share, 0) / shares;
}

function meanOf(values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter((value) => value !== undefined);
  return known.length === 0 ? undefined : known.reduce((sum, value) => sum + value, 0) / known.length;
}

function ratio(part: number | undefined, whole: number | undefined): number | undefined {
  return part === undefined || whole === undefined || whole <= 0 ? undefined : part / whole;
}

import { greatestCommonDivisor } from '#base';
import { defaultWeight } from '../member/start-shares.ts';
import type { PolicyEngine, PolicyOutcome, Pool } from '../member/member.ts';
import type { WeightedRealServer } from '../types.ts';
import { weightReasons } from '../shares/weight-reasons.ts';
import { toKernelWeight } from '../shares/whole-weights.ts';

/**
 * Sets weights in proportion to the CPU limits of the pods and to the configured weights, without measuring anything.
 * If no pod has a limit, CPU requests are used instead. A server that lacks the value counts as a typical one.
 */
export class CpuLimitWeights implements PolicyEngine {
  readonly periodMs = 5000;
  readonly #meanWeight: number;

  constructor(meanWeight: number) {
    this.#meanWeight = meanWeight;
  }

  step({ members, shares }: Pool): PolicyOutcome {
    const servers = members.map(({ server }) => server);
    const cores = declaredCores(servers);
    const knownCores = cores.filter((value) => value !== undefined).toSorted((a, b) => a - b);
    const typicalCores = knownCores[Math.floor((knownCores.length - 1) / 2)] ?? 1;
    const sizes = servers.map(
      ({ configuredWeight = defaultWeight }, index) => configuredWeight * (cores[index] ?? typicalCores),
    );
    const weights = scaleKeepingRatios(sizes, this.#meanWeight);
    for (const [index, member] of members.entries()) {
      // The trace holds the numbers behind the weight, for its explanation.
      const { weightTrace } = member;
      weightTrace.configured = shares.configured[index] ?? 1;
      weightTrace.start = (cores[index] ?? typicalCores) / typicalCores;
      weightTrace.exactWeight = weights[index] ?? this.#meanWeight;
      weightTrace.reason = cores[index] === undefined ? 'NoCPULimit' : 'CPULimit';
      member.advisedWeight = toKernelWeight(weightTrace.exactWeight);
    }
    const missingCount = members.length - knownCores.length;
    const isKnown = knownCores.length > 0;
    const reason = isKnown ? 'CPULimit' : 'NoCPULimit';
    const missingNote =
      isKnown && missingCount > 0 ? ` ${missingCount} of ${members.length} servers have none.` : '';
    return {
      reason,
      isFromLoad: isKnown,
      hasFewFreshMetrics: false,
      missing: { cpuLimits: !isKnown },
      message: `Weights: ${weightReasons[reason]}.${missingNote}`,
    };
  }
}

function declaredCores(servers: readonly WeightedRealServer[]): readonly (number | undefined)[] {
  const limits = servers.map(({ cpuLimitCores }) => cpuLimitCores || undefined);
  const hasLimits = limits.some((limit) => limit !== undefined);
  return hasLimits ? limits : servers.map(({ cpuRequestCores }) => cpuRequestCores || undefined);
}

/**
 * Returns weights near `mean` with exactly the ratios of the sizes, if small integers can express them: 1, 2 and 4
 * cores become 4, 8 and 16. wrr needs that, because a server that gets 5 % more than it can handle never catches up.
 */
export function scaleKeepingRatios(sizes: readonly number[], mean: number): readonly number[] {
  const parts = sizes.map((size) => Math.max(1, Math.round(size * partsPerUnit)));
  const divisor = parts.reduce(greatestCommonDivisor, 0);
  const sum = parts.reduce((total, part) => total + part, 0);
  const smallestMean = sum / parts.length / divisor;
  if (smallestMean > maxMeanRatio * mean) return parts.map((part) => (part * mean * parts.length) / sum);
  const multiplier = Math.max(1, Math.floor(mean / smallestMean));
  return parts.map((part) => (part / divisor) * multiplier);
}

/** Sizes are cores times weights, and Kubernetes counts thousandths of a core. */
const partsPerUnit = 1000;
/** Exact ratios may raise the mean weight by at most this factor. Beyond that, the weights are scaled and rounded. */
const maxMeanRatio = 1.6;

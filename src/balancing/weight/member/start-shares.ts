import type { WeightedRealServer } from '../types.ts';

/** The shares of the servers before any load is measured. A share is a weight relative to the mean of all servers. */
export interface StartShares {
  /** What a configured weight means. `Prior`: the start weight. `Policy`: a fixed factor on the computed weight. */
  readonly base: 'Prior' | 'Policy';
  /** The configured weights, relative to their mean. */
  readonly configured: readonly number[];
  /** The share before the load is known and after metrics were missing for too long, relative to the mean. */
  readonly start: readonly number[];
  /** What the start shares follow. */
  readonly origin: 'CpuLimits' | 'CpuRequests' | 'ConfiguredWeights' | 'Nothing';
  /**
   * The CPU capacity of each server in cores, by which its CPU use is divided; undefined unless it is known for all.
   */
  readonly capacities: readonly number[] | undefined;
}

/**
 * The shares before any load is measured. They follow the configured weights if these differ. If all are equal, or
 * with `base: Policy`, they follow the CPU limits, if every server has one.
 *
 * CPU use is divided by the same limits, and without them by the start shares.
 *
 * @param usesRequests whether CPU requests stand in for missing limits, although they say nothing about capacity
 */
export function computeStartShares(
  servers: readonly WeightedRealServer[],
  base: 'Prior' | 'Policy',
  usesRequests: boolean,
): StartShares {
  const configured = toShares(servers.map((server) => server.configuredWeight ?? defaultWeight));
  const limits = ifAllPositive(servers.map((server) => server.cpuLimitCores));
  const requests = usesRequests ? ifAllPositive(servers.map((server) => server.cpuRequestCores)) : undefined;
  const capacities = limits ?? requests;
  const followsConfiguredWeights = base === 'Prior' && configured.some((share) => Math.abs(share - 1) > 1e-9);
  if (followsConfiguredWeights || capacities === undefined) {
    const start = base === 'Prior' ? configured : configured.map(() => 1);
    return {
      base,
      configured,
      start,
      origin: base === 'Prior' ? 'ConfiguredWeights' : 'Nothing',
      capacities,
    };
  }
  const origin = limits === undefined ? 'CpuRequests' : 'CpuLimits';
  return { base, configured, start: toShares(capacities), origin, capacities };
}

export const defaultWeight = 100;

/** Divides the values by their mean. */
export function toShares(values: readonly number[]): number[] {
  const mean = values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
  return values.map((value) => (mean > 0 ? value / mean : 1));
}

/** Returns the values if every one is a positive number, and otherwise undefined. */
function ifAllPositive(values: readonly (number | undefined)[]): readonly number[] | undefined {
  const positiveValues = values.filter((value) => value !== undefined && Number.isFinite(value) && value > 0);
  return values.length > 0 && positiveValues.length === values.length
    ? positiveValues.map(Number)
    : undefined;
}

import { schedulerTraits } from '#api';

/** Uses the configured weights. */
export interface StaticPolicy {
  readonly type: 'Static';
}

/** Sets weights in proportion to the CPU limits of the pods and to the configured weights. */
export interface CpuLimitPolicy {
  readonly type: 'CPULimit';
}

/** Limits of the computed weights, and the meaning of the configured ones. */
export interface BasePolicy {
  /**
   * What the configured weight means. `Prior`: the start weight. `Policy`: a fixed factor on the computed weight.
   * @default 'Prior'
   */
  readonly base?: 'Prior' | 'Policy';
  /** Lowest weight, in percent of the start weight. More than 0, at most 100. @default 10 */
  readonly minPercent?: number;
  /** Highest weight, in percent of the start weight. At least 100. @default 400 */
  readonly maxPercent?: number;
}

/**
 * Estimates the capacity of each server as its completed connections per used CPU, from pod metrics, and lowers the
 * weight while it has a backlog. The recommended policy.
 */
export interface CapacityEstimatePolicy extends BasePolicy {
  readonly type: 'CapacityEstimate';
}

/** Uses only the connections that directors count. Needs no pod metrics. */
export interface InFlightPolicy extends BasePolicy {
  readonly type: 'InFlight';
}

/**
 * The coefficients of the inputs in the aggregate load, which the authors of LVS call R1 to R6. They are divided by
 * their sum.
 */
export interface LoadCoefficients {
  /** R1: new connections in the period, relative to the mean of the pool. @default 0.1 */
  readonly input: number;
  /** R2: CPU utilisation. @default 0.4 */
  readonly cpu: number;
  /** R3: disk, 1 is full. @default 0.1 */
  readonly disk: number;
  /** R4: memory, 1 is full. @default 0.1 */
  readonly memory: number;
  /** R5: processes, 1 is as many as there should be. @default 0.1 */
  readonly processes: number;
  /** R6: response time, relative to the mean of the pool. @default 0.2 */
  readonly response: number;
}

/** The formula of the authors of LVS: w += A * cbrt(target - aggregate load), between two limits. */
export interface LvsDynamicFeedbackPolicy {
  readonly type: 'LVSDynamicFeedback';
  readonly shares?: Partial<LoadCoefficients>;
  /** The gain, `A` in the formula. @default 5 */
  readonly gain?: number;
  /** The aggregate load at which a weight stays. @default 0.95 */
  readonly target?: number;
  /** Highest weight, as a multiple of the start weight. @default 10 */
  readonly scale?: number;
  /** Lowest weight, as a multiple of the start weight. @default 1 */
  readonly floor?: number;
  /** A weight is written when it moved by more than this since the last write. @default 1 */
  readonly threshold?: number;
  /** @default 10_000 */
  readonly periodMs?: number;
}

export type WeightPolicy =
  StaticPolicy | CpuLimitPolicy | CapacityEstimatePolicy | InFlightPolicy | LvsDynamicFeedbackPolicy;

export const defaultLoadCoefficients: LoadCoefficients = {
  input: 0.1,
  cpu: 0.4,
  disk: 0.1,
  memory: 0.1,
  processes: 0.1,
  response: 0.2,
};

export function completeLoadCoefficients(shares: Partial<LoadCoefficients> = {}): LoadCoefficients {
  return { ...defaultLoadCoefficients, ...shares };
}

/**
 * The mean of the weights in the kernels. Under wrr a round has as many connections as the sum of the weights, and
 * servers with low weights get theirs in a burst at its end. With a mean of 10, shares are exact to 5 % and rounds are
 * short enough to avoid bursts. The other schedulers compare ratios, so their weights can be finer.
 */
export function meanEffectiveWeight(scheduler: string): number {
  // Only `wrr` reads a weight as a number of turns in a round.
  return schedulerTraits(scheduler)?.weight === 'Turns' ? 10 : 100;
}

import { schedulerTraits } from '#api';
import { greatestCommonDivisor } from '#base';
import { meanEffectiveWeight } from '#weight';

/**
 * Converts configured weights (0..1000) to the numbers that a scheduler needs in the kernel.
 *
 * All schedulers but `sh` get them unchanged: wrr and mh divide by the greatest common divisor themselves, wlc and sed
 * compare ratios, fo looks for the highest, ovf reads the weight as a connection limit. `advisedToKernelWeight` converts
 * weights that follow the load.
 *
 * `sh` fills 256 buckets. Each server in turn gets as many buckets as its weight, until the table is full (ip_vs_sh.c,
 * ip_vs_sh_reassign). With a sum above 256 the later servers get too few, and 100:100 becomes 156:100, because the last
 * round is incomplete. So weights are reduced to small whole numbers if few buckets are left over, and otherwise scaled
 * to a sum of exactly 256. A server with weight 0 still gets one bucket per round.
 */
export function toSchedulerWeights(scheduler: string, weights: readonly number[]): readonly number[] {
  const buckets = schedulerTraits(scheduler)?.tableSize;
  return buckets === undefined ? weights : bucketWeights(weights, buckets);
}

/**
 * Converts a weight that follows the load, with a mean of 100, for the scheduler. `wrr` gets a mean of 10: one of its
 * rounds is as long as the sum of the weights, and in a long round servers with small weights get their connections in
 * one burst (ip_vs_wrr.c goes through all weights from the highest down). Configured weights stay unchanged: the kernel
 * divides them by their greatest common divisor, and users choose their ratio.
 */
export function advisedToKernelWeight(scheduler: string, weight: number): number {
  return weight === 0 ? 0 : Math.max(1, Math.round(weight / advisedWeightUnit(scheduler)));
}

/** The advised weight (mean 100) that corresponds to weight 1 in the kernel. */
export function advisedWeightUnit(scheduler: string): number {
  return 100 / meanEffectiveWeight(scheduler);
}

/** Whether the weight of one real server depends on those of the others. */
export function areWeightsInterdependent(scheduler: string): boolean {
  return schedulerTraits(scheduler)?.tableSize !== undefined;
}

/**
 * A round is one pass over all servers while `sh` fills its table. Rounds of at most this many buckets leave less than
 * 7 % of the table unevenly shared.
 */
const maxSmallRound = 16;

function bucketWeights(weights: readonly number[], buckets: number): readonly number[] {
  const divisor = weights.reduce(greatestCommonDivisor, 0);
  if (divisor === 0) return weights;
  const reduced = weights.map((weight) => weight / divisor);
  const bucketsPerRound = reduced.reduce((sum, weight) => sum + Math.max(weight, 1), 0);
  const isEqual = reduced.every((weight) => weight <= 1);
  const isEven =
    bucketsPerRound <= maxSmallRound || (bucketsPerRound <= buckets && buckets % bucketsPerRound === 0);
  return isEqual || isEven ? reduced : distributeBuckets(weights, buckets);
}

/**
 * Distributes `total` in proportion to the weights by largest remainder, at least 1 for each server with a weight. With
 * more servers than buckets each gets 1; the kernel has no finer division.
 */
function distributeBuckets(weights: readonly number[], total: number): readonly number[] {
  const positiveCount = weights.filter((weight) => weight > 0).length;
  const zeroCount = weights.length - positiveCount;
  // Each server gets one bucket, and the others are distributed as closely to the weights as possible.
  const available = Math.max(total - zeroCount, positiveCount);
  const sum = weights.reduce((left, right) => left + right, 0);
  const exact = weights.map((weight) => (weight * available) / sum);
  const shares = exact.map((share, index) =>
    (weights[index] ?? 0) > 0 ? Math.max(1, Math.floor(share)) : 0,
  );
  let remaining = available - shares.reduce((a, b) => a + b, 0);
  const byRemainder = [...exact.keys()]
    .filter((index) => (weights[index] ?? 0) > 0)
    .toSorted((a, b) => remainder(exact, b) - remainder(exact, a) || a - b);
  for (let i = 0; remaining > 0; i++, remaining--) add(shares, byRemainder[i % byRemainder.length], 1);
  // The minimum of 1 may exceed the total. Then the largest give buckets back.
  while (remaining < 0) {
    const largest = shares.indexOf(Math.max(...shares));
    if ((shares[largest] ?? 0) <= 1) break;
    add(shares, largest, -1);
    remaining++;
  }
  return shares;
}

function remainder(exact: readonly number[], index: number): number {
  const share = exact[index] ?? 0;
  return share - Math.floor(share);
}

function add(shares: number[], index: number | undefined, amount: number): void {
  if (index !== undefined) shares[index] = (shares[index] ?? 0) + amount;
}

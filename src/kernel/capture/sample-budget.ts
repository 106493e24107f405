import { bucketCount, type BucketLimits, type SampleSelection } from './sample-filter.ts';

/**
 * An *endpoint* is a VIP and port, as one number. `control` packets have SYN, FIN or RST, and `plain` ones are the
 * rest. Each connection is hashed into one of `bucketCount` buckets. It is sampled if that number is below the limit of
 * its endpoint, so a lower limit thins the sample. `forwarded` is the limit for handshakes with servers, and `muted`
 * lists the buckets of bulk transfers, whose plain packets never pass.
 */
type Counts = Record<keyof BucketLimits, number>;

/**
 * Packets a second for each of three groups: the endpoints that the caller wants sampled closely (the focus), the
 * busiest ones, and all others.
 */
const groupBudget: Counts = { control: 1500, plain: 3000 };
/**
 * The budget of the third group (all other endpoints) once its sample is thinned. It is lower than `groupBudget`, to
 * leave room for the SYNs that the filter passes only so that `SynRepeatWatch` can count repeats.
 */
const thinnedBudget: Counts = { ...groupBudget, control: 1000 };
/** The budget of a single endpoint, in packets a second. A larger sample of it would show nothing new. */
const endpointBudget: Counts = { control: 400, plain: 3000 };
/** Packets a second of the handshakes between this host and the servers. */
const forwardedBudget = 10_000;
const maxInFocus = 16;
const maxBusy = 24;
const maxMuted = 64;
/** The plain packets a second that make a connection a bulk transfer. */
const bulkRate = 100;
/**
 * Estimates rise at once and fall by this factor, so that bursts do not overflow the ring buffer of the packet socket
 * again and again.
 */
const decay = 0.75;

export function bucketLimitsOf({ endpoints, others }: SampleSelection, endpoint: number): BucketLimits {
  return endpoints.get(endpoint) ?? others;
}

/** Counts the packets that pass the filter, and thins the sample of busy endpoints so that quiet ones keep theirs. */
export class SampleBudget {
  selection: SampleSelection = {
    endpoints: new Map(),
    others: { control: bucketCount, plain: bucketCount },
    muted: [],
    forwarded: bucketCount,
  };
  readonly #counts = new Map<number, Counts>();
  readonly #countsByBucket = new Map<number, number>();
  #forwardedCount = 0;
  /**
   * The estimated packets a second before the filter: of each endpoint with its own limits, of all others, and of the
   * handshakes with servers.
   */
  #rates = new Map<number, Counts>();
  #otherRates: Counts = { control: 0, plain: 0 };
  #forwardedRate = 0;

  count(endpoint: number, bucket: number, kind: keyof BucketLimits): void {
    const counts = this.#counts.getOrInsertComputed(endpoint, () => ({ control: 0, plain: 0 }));
    counts[kind]++;
    if (kind === 'plain') this.#countsByBucket.set(bucket, (this.#countsByBucket.get(bucket) ?? 0) + 1);
  }

  countForwarded(): void {
    this.#forwardedCount++;
  }

  /**
   * Computes a new `selection` from the packets that were counted.
   * @param seconds for how long packets were counted
   * @param focus the endpoints to sample closely, the most urgent first
   */
  adjust(seconds: number, focus: readonly number[]): void {
    const rates = this.#estimate(seconds);
    const inFocus = focus.slice(0, maxInFocus);
    const busy = [...rates]
      .filter(([endpoint, rate]) => shareOfBudget(rate) > 1 / maxBusy && !inFocus.includes(endpoint))
      .toSorted(([, a], [, b]) => shareOfBudget(b) - shareOfBudget(a))
      .slice(0, maxBusy)
      .map(([endpoint]) => endpoint);
    const endpoints = new Map<number, BucketLimits>();
    this.#rates = new Map();
    for (const group of [busy, inFocus]) {
      const budget = mapKinds((kind) => Math.min(endpointBudget[kind], groupBudget[kind] / group.length));
      for (const endpoint of group.toSorted((a, b) => a - b)) {
        const rate = rates.get(endpoint) ?? { control: 0, plain: 0 };
        rates.delete(endpoint);
        this.#rates.set(endpoint, rate);
        endpoints.set(endpoint, fitLimits(rate, budget));
      }
    }
    this.#otherRates = mapKinds((kind) =>
      Math.max(
        decay * this.#otherRates[kind],
        [...rates.values()].reduce((sum, rate) => sum + rate[kind], 0),
      ),
    );
    const { muted, forwarded } = this.selection;
    this.#forwardedRate = Math.max(
      decay * this.#forwardedRate,
      (this.#forwardedCount * bucketCount) / forwarded / seconds,
    );
    const bulk = new Set(muted);
    for (const [bucket, count] of this.#countsByBucket)
      if (count > bulkRate * Math.max(1, seconds)) bulk.add(bucket);
    const isThinned = this.#otherRates.control > groupBudget.control;
    this.selection = {
      endpoints,
      others: fitLimits(this.#otherRates, isThinned ? thinnedBudget : groupBudget),
      muted: [...bulk].slice(-maxMuted),
      forwarded: fitLimit(this.#forwardedRate, forwardedBudget),
    };
    this.#counts.clear();
    this.#countsByBucket.clear();
    this.#forwardedCount = 0;
  }

  #estimate(seconds: number): Map<number, Counts> {
    const rates = new Map(
      [...this.#rates].map(([key, rate]) => [key, mapKinds((kind) => decay * rate[kind])]),
    );
    for (const [endpoint, counts] of this.#counts) {
      const limits = bucketLimitsOf(this.selection, endpoint);
      const before = rates.get(endpoint);
      rates.set(
        endpoint,
        mapKinds((kind) =>
          Math.max(before?.[kind] ?? 0, (counts[kind] * bucketCount) / limits[kind] / seconds),
        ),
      );
    }
    return rates;
  }
}

function mapKinds(valueOf: (kind: keyof BucketLimits) => number): Counts {
  return { control: valueOf('control'), plain: valueOf('plain') };
}

function shareOfBudget({ control, plain }: Counts): number {
  return Math.max(control / groupBudget.control, plain / groupBudget.plain);
}

function fitLimits(rate: Counts, budget: Counts): BucketLimits {
  const control = fitLimit(rate.control, budget.control);
  return { control, plain: Math.min(control, fitLimit(rate.plain, budget.plain)) };
}

/**
 * Returns the bucket limit that keeps this rate within the budget. It is a power of two, so that the filter stays the
 * same while traffic varies a little.
 */
function fitLimit(rate: number, budget: number): number {
  return rate <= budget ? bucketCount : Math.max(1, bucketCount / 2 ** Math.ceil(Math.log2(rate / budget)));
}

import { lots, type Limits, type Selection } from './sample-filter.ts';

type Counts = Record<keyof Limits, number>;

/** Packets a second for each of three groups: the endpoints in focus, the busiest ones, and all others. */
const groupBudget: Counts = { control: 1500, plain: 3000 };
/** Once the others are thinned, the SYNs for the `RepeatWatch` take the rest of their budget. */
const thinnedBudget: Counts = { ...groupBudget, control: 1000 };
/** More connections of one endpoint would tell nothing new. */
const endpointBudget: Counts = { control: 400, plain: 3000 };
const forwardedBudget = 10_000;
const mostInFocus = 16;
const mostBusy = 24;
const mostMuted = 64;
/** The plain packets a second that make a connection a bulk transfer. */
const bulkRate = 100;
/** Estimates rise at once and fall by this factor, so that bursts do not overflow the ring again and again. */
const decay = 0.75;

export function limitsOf({ endpoints, others }: Selection, endpoint: number): Limits {
  return endpoints.get(endpoint) ?? others;
}

/** Counts the packets that pass the filter, and thins the sample of busy endpoints so that quiet ones keep theirs. */
export class SampleBudget {
  selection: Selection = {
    endpoints: new Map(),
    others: { control: lots, plain: lots },
    muted: [],
    forwarded: lots,
  };
  readonly #counts = new Map<number, Counts>();
  readonly #countsOfLots = new Map<number, number>();
  #forwardedCount = 0;
  /** Estimated packets a second before the filter, for the parts of `selection`. */
  #rates = new Map<number, Counts>();
  #otherRates: Counts = { control: 0, plain: 0 };
  #forwardedRate = 0;

  count(endpoint: number, lot: number, kind: keyof Limits): void {
    let counts = this.#counts.get(endpoint);
    if (counts === undefined) this.#counts.set(endpoint, (counts = { control: 0, plain: 0 }));
    counts[kind]++;
    if (kind === 'plain') this.#countsOfLots.set(lot, (this.#countsOfLots.get(lot) ?? 0) + 1);
  }

  countForwarded(): void {
    this.#forwardedCount++;
  }

  /** @param seconds for how long packets were counted @param focus endpoints, the most urgent first */
  adjust(seconds: number, focus: readonly number[]): void {
    const rates = this.#estimate(seconds);
    const inFocus = focus.slice(0, mostInFocus);
    const busy = [...rates]
      .filter(([endpoint, rate]) => loadOf(rate) > 1 / mostBusy && !inFocus.includes(endpoint))
      .toSorted(([, a], [, b]) => loadOf(b) - loadOf(a))
      .slice(0, mostBusy)
      .map(([endpoint]) => endpoint);
    const endpoints = new Map<number, Limits>();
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
      (this.#forwardedCount * lots) / forwarded / seconds,
    );
    const bulk = new Set(muted);
    for (const [lot, count] of this.#countsOfLots) if (count > bulkRate * Math.max(1, seconds)) bulk.add(lot);
    const isThinned = this.#otherRates.control > groupBudget.control;
    this.selection = {
      endpoints,
      others: fitLimits(this.#otherRates, isThinned ? thinnedBudget : groupBudget),
      muted: [...bulk].slice(-mostMuted),
      forwarded: fitLimit(this.#forwardedRate, forwardedBudget),
    };
    this.#counts.clear();
    this.#countsOfLots.clear();
    this.#forwardedCount = 0;
  }

  #estimate(seconds: number): Map<number, Counts> {
    const rates = new Map(
      [...this.#rates].map(([key, rate]) => [key, mapKinds((kind) => decay * rate[kind])]),
    );
    for (const [endpoint, counts] of this.#counts) {
      const limits = limitsOf(this.selection, endpoint);
      const before = rates.get(endpoint);
      rates.set(
        endpoint,
        mapKinds((kind) => Math.max(before?.[kind] ?? 0, (counts[kind] * lots) / limits[kind] / seconds)),
      );
    }
    return rates;
  }
}

function mapKinds(valueOf: (kind: keyof Limits) => number): Counts {
  return { control: valueOf('control'), plain: valueOf('plain') };
}

function loadOf({ control, plain }: Counts): number {
  return Math.max(control / groupBudget.control, plain / groupBudget.plain);
}

function fitLimits(rate: Counts, budget: Counts): Limits {
  const control = fitLimit(rate.control, budget.control);
  return { control, plain: Math.min(control, fitLimit(rate.plain, budget.plain)) };
}

/** Powers of two keep the filter the same while traffic varies a little. */
function fitLimit(rate: number, budget: number): number {
  return rate <= budget ? lots : Math.max(1, lots / 2 ** Math.ceil(Math.log2(rate / budget)));
}

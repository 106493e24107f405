import { bucketOf, bucketCount } from './sample-filter.ts';

/**
 * A SYN that comes again sooner than this is no retransmission. A packet is seen again on each stacked interface, much
 * sooner than a client repeats it.
 */
export const minRepeatMs = 200;
const maxChosenEndpoints = 12;
/** How long a chosen endpoint gets a larger sample: long enough for a server with one client a second to fail again. */
const closeSamplingMs = 10_000;
/** The factor by which the repeat count of an endpoint fades while it waits to be chosen. */
const decay = 0.75;

/**
 * Finds the endpoints (a VIP and port, as one number) whose clients repeat their SYNs. Under load, packet capture
 * follows only a sample of the connections. Counting repeats costs far less than following a connection, so it can
 * cover those that the sample leaves out.
 */
export class SynRepeatWatch {
  /** For each hash bucket, the last SYN and its time, in two adjacent elements. */
  readonly #syns = new Int32Array(2 * bucketCount);
  readonly #repeatCounts = new Map<number, number>();
  readonly #chosenAtMs = new Map<number, number>();

  /** @param syn 32 bits that identify the SYN */
  add(endpoint: number, syn: number, atMs: number): void {
    const at = 2 * bucketOf(syn);
    if (this.#syns[at] === syn && ((atMs - (this.#syns[at + 1] ?? 0)) | 0) >= minRepeatMs)
      this.#repeatCounts.set(endpoint, (this.#repeatCounts.get(endpoint) ?? 0) + 1);
    this.#syns[at] = syn;
    this.#syns[at + 1] = atMs;
  }

  /** Returns the endpoints whose turn it is to be sampled closely. Those with the most repeats go first. */
  choose(nowMs: number): readonly number[] {
    for (const [endpoint, atMs] of this.#chosenAtMs)
      if (nowMs - atMs >= closeSamplingMs) this.#chosenAtMs.delete(endpoint);
    for (const [endpoint, score] of [...this.#repeatCounts].toSorted(([, a], [, b]) => b - a)) {
      const hasRoom = this.#chosenAtMs.size < maxChosenEndpoints;
      if (hasRoom) this.#chosenAtMs.set(endpoint, nowMs);
      if (hasRoom || score < 0.5) this.#repeatCounts.delete(endpoint);
      else this.#repeatCounts.set(endpoint, decay * score);
    }
    return [...this.#chosenAtMs.keys()];
  }
}

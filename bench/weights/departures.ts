/** When each server answers next, and which is the first: a tree in which every node names the earlier of its two. */
export class Departures {
  readonly #leaves: number;
  readonly #times: Float64Array;
  readonly #earliest: Int32Array;

  constructor(servers: number) {
    this.#leaves = 2 ** Math.ceil(Math.log2(Math.max(2, servers)));
    this.#times = new Float64Array(this.#leaves).fill(Infinity);
    this.#earliest = new Int32Array(2 * this.#leaves);
    for (let node = 2 * this.#leaves - 1; node > 0; node--)
      this.#earliest[node] = node < this.#leaves ? (this.#earliest[2 * node] ?? 0) : node - this.#leaves;
  }

  /** @param at Infinity: it has no requests */
  set(server: number, at: number): void {
    const [times, earliest] = [this.#times, this.#earliest];
    times[server] = at;
    for (let node = (server + this.#leaves) >> 1; node > 0; node >>= 1) {
      const left = earliest[2 * node] ?? 0;
      const right = earliest[2 * node + 1] ?? 0;
      earliest[node] = (times[right] ?? Infinity) < (times[left] ?? Infinity) ? right : left;
    }
  }

  get first(): number {
    return this.#earliest[1] ?? 0;
  }

  get firstAt(): number {
    return this.#times[this.first] ?? Infinity;
  }
}

/** What one group of keys has had. */
interface Share {
  /** Turn of its next key. */
  next: number;
  /** How long its last key took. */
  costMs: number;
}

/** So many groups are remembered before those without recent work are forgotten. */
const mostRemembered = 1000;

/**
 * Gives the keys of a queue their turns, so that each group gets the same working time while all of them have work. A turn is
 * a point in a time that counts work only. The next key of a group comes after as much of it as its last key took.
 *
 * This is start-time fair queueing (Goyal, Vin and Cheng, 1996).
 */
export class FairTurns {
  readonly #shares = new Map<string, Share>();
  readonly #leastCostMs: number;
  #now = 0;

  /** @param leastCostMs what a key counts for, however fast its work is */
  constructor(leastCostMs = 1) {
    this.#leastCostMs = leastCostMs;
  }

  /** @returns the turn of another key of this group. Lower turns come first. */
  take(group: string): number {
    const share = this.#shares.get(group) ?? { next: 0, costMs: this.#leastCostMs };
    // Time without work is no credit.
    const turn = Math.max(share.next, this.#now);
    this.#shares.set(group, { ...share, next: turn + share.costMs });
    if (this.#shares.size > mostRemembered) this.#forgetIdle();
    return turn;
  }

  /** The key with this turn is in work now. */
  begin(turn: number): void {
    this.#now = Math.max(this.#now, turn);
  }

  /** A key of this group took so long. */
  end(group: string, workedMs: number): void {
    const share = this.#shares.get(group);
    if (share !== undefined) share.costMs = Math.max(this.#leastCostMs, workedMs);
  }

  #forgetIdle(): void {
    for (const [group, { next }] of this.#shares) if (next <= this.#now) this.#shares.delete(group);
  }
}

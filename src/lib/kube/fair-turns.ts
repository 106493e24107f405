/** The scheduling state of one group of keys. */
interface GroupState {
  /** The turn of the group's next key. */
  nextTurn: number;
  /** How long the group's last key took. */
  costMs: number;
}

/** Above this number of groups, idle ones are forgotten. */
const maxGroups = 1000;

/**
 * Orders the keys of a queue so that all busy groups get the same working time. A turn is a point in virtual time,
 * which counts only work. A group's next key is delayed by as much virtual time as its last key took.
 *
 * This is start-time fair queueing (Goyal, Vin and Cheng, 1996).
 */
export class FairTurns {
  readonly #groups = new Map<string, GroupState>();
  readonly #minCostMs: number;
  #virtualTime = 0;

  /** @param minCostMs the minimum cost of a key, however fast its work is */
  constructor(minCostMs = 1) {
    this.#minCostMs = minCostMs;
  }

  /** @returns the turn of another key of this group. Lower turns come first. */
  take(group: string): number {
    const state = this.#groups.get(group) ?? { nextTurn: 0, costMs: this.#minCostMs };
    // An idle group accumulates no credit.
    const turn = Math.max(state.nextTurn, this.#virtualTime);
    this.#groups.set(group, { ...state, nextTurn: turn + state.costMs });
    if (this.#groups.size > maxGroups) this.#forgetIdle();
    return turn;
  }

  /** Advances virtual time when work on the key with this turn begins. */
  begin(turn: number): void {
    this.#virtualTime = Math.max(this.#virtualTime, turn);
  }

  /** Records how long a key of this group took. */
  end(group: string, workedMs: number): void {
    const state = this.#groups.get(group);
    if (state !== undefined) state.costMs = Math.max(this.#minCostMs, workedMs);
  }

  #forgetIdle(): void {
    for (const [group, { nextTurn }] of this.#groups)
      if (nextTurn <= this.#virtualTime) this.#groups.delete(group);
  }
}

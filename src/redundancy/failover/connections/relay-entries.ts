import { attempt, isLvsError, type LvsError } from '#base';
import { vrrpRelayMarks, type ConntrackTable, type Tuple } from '#host-network';
import { readConntrack } from '#runtime';

/** The kernel searches its whole table, so a large one is swept less often. */
const pauseMs = { least: 3000, perEntry: 0.05 };

/**
 * Deletes the conntrack entries of relayed connections. They see no responses, so they miss the reset that ends a
 * connection, and would capture a client that reconnects from the same port. A connection that lives needs none.
 */
export class RelayEntries {
  readonly #table: ConntrackTable;
  #dueMs = 0;
  /** Whether the last sweep found relayed connections. */
  areInUse = false;
  /** Why the last deletion has failed. */
  problem: LvsError | undefined;

  constructor(table: ConntrackTable) {
    this.#table = table;
  }

  /** Call it before this host's reset leaves, because the client may reconnect at once. */
  forget(reset: Tuple): void {
    this.problem = attempt(() => this.#table.deleteIfMarked(reset, vrrpRelayMarks.onward)) ?? undefined;
  }

  /** Covers the connections that have ended elsewhere. It does nothing unless it is due. */
  async sweep(nowMs: number): Promise<void> {
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + Math.max(pauseMs.least, pauseMs.perEntry * (readConntrack()?.entries ?? 0));
    try {
      this.areInUse = await this.#table.deleteMarked(vrrpRelayMarks.onward);
      this.problem = undefined;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.problem = error;
    }
  }
}

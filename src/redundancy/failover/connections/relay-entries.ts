import { attempt, isLvsError, type LvsError } from '#base';
import { vrrpRelayMarks, type ConntrackTable, type Tuple } from '#host-network';
import { readConntrack } from '#runtime';

/** The pause between sweeps. The kernel searches its whole conntrack table, so a large one is swept less often. */
const pauseMs = { min: 3000, perEntry: 0.05 };

/**
 * Deletes the conntrack entries of the connections that this director relays to another. Responses do not pass this
 * host, so an entry misses the reset that ends its connection, and would capture a client that reconnects from the same
 * port. A live connection is still relayed without its entry.
 */
export class RelayConntrackCleaner {
  readonly #table: ConntrackTable;
  #dueMs = 0;
  /** Whether the last sweep found relayed connections. */
  hasRelayedConnections = false;
  /** Why the last deletion has failed. */
  problem: LvsError | undefined;

  constructor(table: ConntrackTable) {
    this.#table = table;
  }

  /**
   * Deletes the entry of a connection that this host resets, if it has the mark of a connection that is relayed to
   * another director (`onward`). Call it before the reset leaves, because the client may reconnect at once.
   */
  forget(reset: Tuple): void {
    this.problem = attempt(() => this.#table.deleteIfMarked(reset, vrrpRelayMarks.onward)) ?? undefined;
  }

  /**
   * Deletes the entries of all relayed connections, since any of them may have ended on another director. It does
   * nothing unless it is due.
   */
  async sweep(nowMs: number): Promise<void> {
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + Math.max(pauseMs.min, pauseMs.perEntry * (readConntrack()?.entries ?? 0));
    try {
      this.hasRelayedConnections = await this.#table.deleteMarked(vrrpRelayMarks.onward);
      this.problem = undefined;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.problem = error;
    }
  }
}

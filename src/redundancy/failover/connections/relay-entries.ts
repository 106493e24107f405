import { isLvsError, type LvsError } from '#base';
import { passingMarks, type ConntrackTable } from '#host-network';
import { readConntrack } from '#runtime';

/** The kernel searches its whole table, so a large one is swept less often. */
const pauseMs = { least: 3000, perEntry: 0.05 };

/**
 * Deletes the conntrack entries of relayed connections. They see no responses, so they miss the reset that ends a
 * connection, and would capture a client that reconnects from the same port. A connection that lives needs none.
 */
export class RelayEntries {
  readonly #table: Pick<ConntrackTable, 'deleteMarked'>;
  #dueMs = 0;
  /** Why the last sweep has failed. */
  problem: LvsError | undefined;

  constructor(table: Pick<ConntrackTable, 'deleteMarked'>) {
    this.#table = table;
  }

  /** Does nothing unless it is due. */
  async sweep(nowMs: number): Promise<void> {
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + Math.max(pauseMs.least, pauseMs.perEntry * (readConntrack()?.entries ?? 0));
    try {
      await this.#table.deleteMarked(passingMarks.onward);
      this.problem = undefined;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.problem = error;
    }
  }
}

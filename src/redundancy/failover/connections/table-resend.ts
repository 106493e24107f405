import { LvsError, type Clock } from '#base';
import {
  asOpenConnection,
  readConnectionTable,
  readHashSize,
  type OpenConnection,
  type ReadConnectionTable,
  type TableEntry,
} from '#ipvs';

const longestMs = 60_000;

/** Reads the open connections of IPVS for a director that has appeared. */
export class TableResend {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #open: ReadConnectionTable;
  readonly #readSize: () => number;
  #problem: { readonly error: LvsError; readonly untilMs: number } | undefined;

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    open: ReadConnectionTable = readConnectionTable,
    readSize = readHashSize,
  ) {
    this.#readSize = readSize;
    this.#clock = clock;
    this.#open = open;
  }

  /** Why the last reading was incomplete. It ends when each connection that it missed has had a packet or expired. */
  get problem(): LvsError | undefined {
    return this.#clock.monotonicMs() < (this.#problem?.untilMs ?? -Infinity)
      ? this.#problem?.error
      : undefined;
  }

  /**
   * @param take gets each connection, and returns whether to go on
   * @param idleSeconds the IPVS timeout of TCP connections
   */
  async read(take: (connection: OpenConnection) => boolean, idleSeconds: number): Promise<void> {
    const startMs = this.#clock.monotonicMs();
    const fail = (message: string, options: { readonly cause?: unknown; readonly hint?: string }): void => {
      const error = new LvsError('LVS_SYNC_FAILED', message, options);
      this.#problem = { error, untilMs: startMs + 1000 * idleSeconds };
    };
    try {
      for await (const entry of this.#readEntries()) {
        const connection = asOpenConnection(entry);
        if (connection !== undefined && !take(connection)) return;
        if (this.#clock.monotonicMs() - startMs > longestMs)
          return fail(
            `The kernel did not list all connections within ${longestMs / 1000} s, so a new director learns some ` +
              'of them only with their next packet. Those that stay idle would be lost in a failover.',
            {
              hint: 'Wait until this warning ends before you drain this director. Newer kernels list them faster.',
            },
          );
      }
      this.#problem = undefined;
    } catch (cause) {
      fail('/proc/net/ip_vs_conn could not be read, so a new director does not learn idle connections.', {
        cause,
      });
    }
  }

  /** @param take gets each entry of the kernel's list, and returns whether to go on */
  async scan(take: (entry: TableEntry) => boolean): Promise<void> {
    try {
      for await (const entry of this.#readEntries()) if (!take(entry)) return;
    } catch {
      // `read` reports a file that cannot be read.
    }
  }

  /** A kernel that resizes the table moves entries behind the reader, so the reading starts again then. */
  async *#readEntries(): AsyncGenerator<TableEntry> {
    let size: number;
    do {
      size = this.#readSize();
      for await (const entries of this.#open()) yield* entries;
    } while (this.#readSize() !== size);
  }
}

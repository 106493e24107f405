import { LvsError, type Clock } from '#base';
import {
  asOpenConnection,
  readConnectionTable,
  readHashBucketCount,
  type OpenConnection,
  type ReadConnectionTable,
  type ConnectionTableEntry,
} from '#ipvs';

const maxReadMs = 60_000;

/**
 * Reads the connection table of IPVS, so that it can be sent to another director, such as one that has just started.
 */
export class ConnectionTableReader {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #readTable: ReadConnectionTable;
  readonly #readBucketCount: () => number;
  #problem: { readonly error: LvsError; readonly untilMs: number } | undefined;

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    readTable: ReadConnectionTable = readConnectionTable,
    readBucketCount = readHashBucketCount,
  ) {
    this.#readBucketCount = readBucketCount;
    this.#clock = clock;
    this.#readTable = readTable;
  }

  /**
   * Why the last reading was incomplete. The problem ends after the idle timeout, when each missed connection has had a
   * packet or has expired.
   */
  get problem(): LvsError | undefined {
    return this.#clock.monotonicMs() < (this.#problem?.untilMs ?? -Infinity)
      ? this.#problem?.error
      : undefined;
  }

  /**
   * Reads the established connections, within a time limit.
   * @param onConnection gets each connection, and returns whether to go on
   * @param idleSeconds the IPVS timeout of TCP connections
   */
  async read(onConnection: (connection: OpenConnection) => boolean, idleSeconds: number): Promise<void> {
    const startMs = this.#clock.monotonicMs();
    const fail = (message: string, options: { readonly cause?: unknown; readonly hint?: string }): void => {
      const error = new LvsError('LVS_SYNC_FAILED', message, options);
      this.#problem = { error, untilMs: startMs + 1000 * idleSeconds };
    };
    try {
      for await (const entry of this.#readEntries()) {
        const connection = asOpenConnection(entry);
        if (connection !== undefined && !onConnection(connection)) return;
        if (this.#clock.monotonicMs() - startMs > maxReadMs)
          return fail(
            `The kernel did not list all connections within ${maxReadMs / 1000} s, so a new director learns some ` +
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

  /**
   * Reads the entries in any state, without a time limit, and ignores errors.
   * @param onEntry gets each entry of the kernel's list, and returns whether to go on
   */
  async scan(onEntry: (entry: ConnectionTableEntry) => boolean): Promise<void> {
    try {
      for await (const entry of this.#readEntries()) if (!onEntry(entry)) return;
    } catch {
      // `read` reports a file that cannot be read.
    }
  }

  /**
   * Starts again if the kernel has resized the hash table meanwhile, because that can move unread entries to buckets
   * that were already read.
   */
  async *#readEntries(): AsyncGenerator<ConnectionTableEntry> {
    let size: number;
    do {
      size = this.#readBucketCount();
      for await (const entries of this.#readTable()) yield* entries;
    } while (this.#readBucketCount() !== size);
  }
}

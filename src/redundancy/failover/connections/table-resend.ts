import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { LvsError, type Clock } from '#base';
import { readHashSize, readOpenConnection, type OpenConnection } from '#ipvs';

const path = '/proc/net/ip_vs_conn';
/**
 * No other interface lists the connections of IPVS, and Linux 6.1 walks its table from the start for each page of this
 * file. A million entries would take a core for over half an hour, so a reading ends after this time.
 */
const longestMs = 60_000;

/** Reads the open connections of IPVS for a director that has appeared. */
export class TableResend {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #open: () => NodeJS.ReadableStream & { destroy(): void };
  readonly #readSize: () => number;
  #problem: { readonly error: LvsError; readonly untilMs: number } | undefined;

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    open: () => NodeJS.ReadableStream & { destroy(): void } = () => createReadStream(path, 'latin1'),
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
      for await (const line of this.#readLines()) {
        const connection = readOpenConnection(line);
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
      fail(`${path} could not be read, so a new director does not learn idle connections.`, { cause });
    }
  }

  /** @param take gets each line of the kernel's list, and returns whether to go on */
  async scan(take: (line: string) => boolean): Promise<void> {
    try {
      for await (const line of this.#readLines()) if (!take(line)) return;
    } catch {
      // `read` reports a file that cannot be read.
    }
  }

  /** A kernel that resizes the table moves entries behind the reader, so the reading starts again then. */
  async *#readLines(): AsyncGenerator<string> {
    let size: number;
    do {
      size = this.#readSize();
      const input = this.#open();
      try {
        yield* createInterface({ input });
      } finally {
        input.destroy();
      }
    } while (this.#readSize() !== size);
  }
}

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Logger, Timers } from '#base';
import { readText } from '#runtime';
import type { ProcessSettings } from '../configuration/listener.ts';
import { findLogPort, logToken, parseLogLine } from '../configuration/log-format.ts';
import type { RuleIdentity } from '../desired/backends.ts';
import { configurationFile, currentFolder, readHandOverKey } from '../haproxy/files.ts';
import { describeRequest, type AccessEntry, type LogNames } from './entry.ts';
import { isError } from './reasons.ts';

export interface AccessLogOptions {
  readonly stateDirectory: string;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Where all requests are logged. Without it, only errors are logged, by `logger` and with a rate limit. */
  readonly accessLogger?: Logger | undefined;
}

const maxEarlierRules = 1000;
const windowMs = 10_000;
/**
 * How many errors are logged per window: for each pair of reason and route (`perKind`), and in total. Floods, such as a
 * scanner's 404s, must not hide the errors of other routes, so the first error of each pair is logged up to a higher
 * total (`totalWithFirsts`).
 */
const logLimits = { perKind: 20, total: 200, totalWithFirsts: 2000 };
/** Lines wait here while a reconcile blocks this process. The kernel caps it at net.core.rmem_max. */
const bufferBytes = 4 * 1024 * 1024;

/**
 * Logs the requests that HAProxy reports. The lines come by UDP on loopback, so HAProxy never waits for this process,
 * and workers from before a reload can still send theirs.
 */
export class AccessLog {
  readonly #options: AccessLogOptions;
  readonly #socket: Socket;
  #names: LogNames | undefined;
  /**
   * A request may end after its rule was removed. The most recently removed rules are kept here, so that its line can
   * name the route.
   */
  readonly #earlierRules = new Map<string, RuleIdentity>();
  /** The errors of this window by reason and route. */
  readonly #counts = new Map<string, number>();
  #loggedCount = 0;
  #omittedByReason: Record<string, number> = {};
  #droppedDatagrams = 0;
  #cancelWindowTimer: (() => void) | undefined;

  /** Returns undefined if there is no loopback interface. Requests are served without a log then. */
  static async open(options: AccessLogOptions): Promise<AccessLog | undefined> {
    // The token is derived from a secret in the state directory, so other programs cannot forge lines.
    const token = logToken(readHandOverKey(options.stateDirectory));
    const configuration = readText(join(currentFolder(options.stateDirectory), configurationFile));
    try {
      // The port that the running HAProxy sends to is tried first, because changing it needs a reload.
      const socket = await bind(findLogPort(configuration ?? '') ?? 0).catch(() => bind(0));
      return new AccessLog(options, socket, token);
    } catch (error) {
      options.logger.warn('requests are not logged', { error });
      return undefined;
    }
  }

  private constructor(options: AccessLogOptions, socket: Socket, token: string) {
    this.#options = options;
    this.#socket = socket;
    socket.on('error', (error) => options.logger.warn('a request was not logged', { error }));
    socket.on('message', (bytes) => {
      const line = parseLogLine(bytes.toString('latin1'), token);
      const entry = line && describeRequest(line, this.#names, this.#earlierRules);
      if (entry !== undefined) this.#write(entry);
    });
  }

  get settings(): NonNullable<ProcessSettings['log']> {
    return { port: this.#socket.address().port, hasAll: this.#options.accessLogger !== undefined };
  }

  /** Sets the names for the numbers and tags in HAProxy's lines. A tag is the short identifier of a rule. */
  setNames({ configuration, allocations, rules }: LogNames): void {
    const last = this.#names?.rules;
    if (last !== rules)
      last?.forEach((rule, tag) => {
        if (!rules.has(tag)) this.#earlierRules.set(tag, rule);
      });
    const surplus = Math.max(0, this.#earlierRules.size - maxEarlierRules);
    for (const tag of [...this.#earlierRules.keys()].slice(0, surplus)) this.#earlierRules.delete(tag);
    this.#names = { configuration, allocations, rules };
  }

  close(): void {
    this.#cancelWindowTimer?.();
    this.#endWindow();
    this.#socket.close();
  }

  #write(entry: AccessEntry): void {
    const { accessLogger, logger, timers } = this.#options;
    const { reason } = entry;
    this.#cancelWindowTimer ??= timers.after(windowMs, () => this.#endWindow());
    accessLogger?.info('request', entry);
    if (accessLogger !== undefined || !isError(reason)) return;
    const kind = `${reason} ${entry['route']}`;
    const count = (this.#counts.get(kind) ?? 0) + 1;
    this.#counts.set(kind, count);
    if (
      count <= logLimits.perKind &&
      this.#loggedCount < (count === 1 ? logLimits.totalWithFirsts : logLimits.total)
    ) {
      this.#loggedCount++;
      logger.warn('a request failed', entry);
    } else this.#omittedByReason[reason] = (this.#omittedByReason[reason] ?? 0) + 1;
  }

  #endWindow(): void {
    const { logger } = this.#options;
    if (Object.keys(this.#omittedByReason).length > 0)
      logger.warn('more requests failed than were logged', this.#omittedByReason);
    const dropped = readDrops(this.#socket.address().port);
    if (dropped > this.#droppedDatagrams)
      logger.warn('requests came faster than they could be logged', {
        lost: dropped - this.#droppedDatagrams,
      });
    this.#counts.clear();
    [this.#loggedCount, this.#omittedByReason, this.#droppedDatagrams, this.#cancelWindowTimer] = [
      0,
      {},
      dropped,
      undefined,
    ];
  }
}

async function bind(port: number): Promise<Socket> {
  const socket = createSocket({ type: 'udp4', recvBufferSize: bufferBytes }).unref();
  try {
    await once(socket.bind(port, '127.0.0.1'), 'listening');
    return socket;
  } catch (error) {
    socket.close();
    throw error;
  }
}

/** The last column of /proc/net/udp counts the datagrams that found the socket's buffer full. */
function readDrops(port: number): number {
  const hex = port.toString(16).toUpperCase().padStart(4, '0');
  const row = new RegExp(`^ *\\d+: (?:0100007F|7F000001):${hex} .* (\\d+) *$`, 'm');
  return Number(row.exec(readText('/proc/net/udp') ?? '')?.[1] ?? 0);
}

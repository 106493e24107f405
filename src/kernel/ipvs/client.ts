import { isLvsError, LvsError } from '#base';
import {
  defaultBatchSize,
  errno,
  NETLINK_GENERIC,
  NetlinkConnection,
  type Libc,
  type NetlinkCounters,
} from '#netlink';
import { orderRequests } from './bulk-load.ts';
import { decodeInfo, decodeTimeouts, encodeTimeouts } from './codec/config-codec.ts';
import { decodeSyncDaemon, encodeSyncDaemon, encodeSyncDaemonKey } from './codec/daemon-codec.ts';
import { ipvsNames } from './codec/debug-names.ts';
import { IpvsNetlinkFamily } from './family.ts';
import { dumpVirtualServices, observeRealServers, observeTable } from './observe.ts';
import { isSchedulerAvailable } from './scheduler-probe.ts';
import { explainMissingScheduler } from './explain-rejection.ts';
import { retryRejected, type OperationOutcome } from './retry-rejected.ts';
import {
  formatVirtualServiceKey,
  type IpvsInfo,
  type IpvsOperation,
  type IpvsTable,
  type IpvsTimeouts,
  type ObservedRealServer,
  type ObservedVirtualService,
  type SyncDaemon,
  type SyncDaemonState,
  type TrafficStats,
  type VirtualServiceKey,
} from './types.ts';
import {
  IPVS_CMD_ATTR_DAEMON,
  IPVS_CMD_DEL_DAEMON,
  IPVS_CMD_GET_CONFIG,
  IPVS_CMD_GET_DAEMON,
  IPVS_CMD_GET_INFO,
  IPVS_CMD_GET_SERVICE,
  IPVS_CMD_NEW_DAEMON,
  IPVS_CMD_SET_CONFIG,
  IPVS_CMD_ZERO,
} from './codec/uapi.ts';
import { encodeVirtualServiceKey } from './codec/virtual-service-codec.ts';

export interface IpvsClientOptions {
  readonly libc: Libc;
  /** Path of the network namespace that has the table. @default the one of this process */
  readonly netns?: string;
  /** Receives decoded requests and replies, one line each (NETLINK_DEBUG=1). @default nothing is printed */
  readonly debug?: (line: string) => void;
}

export interface ApplyOptions {
  /** Operations per datagram, 1..200. @default 64, the fastest with real requests */
  readonly batchSize?: number;
}

/**
 * The IPVS table of one network namespace. All calls are synchronous and short, except `applyYielding`, which yields to
 * the event loop between batches. Each director has one instance, which is its only writer.
 */
export class IpvsClient {
  readonly #connection: NetlinkConnection;
  /** The generic netlink family of IPVS, through which all requests go. It is no IP family. */
  readonly #family: IpvsNetlinkFamily;
  /** Schedulers that are known to be loaded, so that no request for them waits for modprobe. */
  readonly #loadedSchedulers = new Set(['none']);

  private constructor(connection: NetlinkConnection) {
    this.#connection = connection;
    this.#family = new IpvsNetlinkFamily(connection);
  }

  /** @throws LvsError LVS_IPVS_UNAVAILABLE, LVS_NETLINK_SOCKET, LVS_KERNEL_PERMISSION */
  static open(options: IpvsClientOptions): IpvsClient {
    const connection = NetlinkConnection.open({
      libc: options.libc,
      protocol: NETLINK_GENERIC,
      ...(options.netns === undefined ? {} : { netns: options.netns }),
      ...(options.debug === undefined ? {} : { debug: { sink: options.debug, names: ipvsNames } }),
    });
    try {
      const client = new IpvsClient(connection);
      // Any process may look up the family, but other requests need CAP_NET_ADMIN. Fail now rather than in the middle
      // of a reconcile.
      client.getInfo();
      return client;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  get counters(): NetlinkCounters {
    return this.#connection.counters;
  }

  /** Idempotent. */
  close(): void {
    this.#connection.close();
  }

  /**
   * Reads the whole table, with a few system calls per service.
   * @throws LvsError LVS_NETLINK_INTERRUPTED rather than return a table that may be partial
   */
  observeTable(options: { readonly stats?: boolean } = {}): IpvsTable {
    return observeTable(this.#family, options.stats ?? false);
  }

  /** Reads all services in one dump, without real servers or statistics, keyed by `formatVirtualServiceKey`. */
  observeServices(): ReadonlyMap<string, Omit<ObservedVirtualService, 'realServers'>> {
    return dumpVirtualServices(this.#family, false);
  }

  /** Whether the kernel has a service. One request, whatever the size of the table. */
  hasVirtualService(service: VirtualServiceKey): boolean {
    try {
      this.#family.request({
        command: IPVS_CMD_GET_SERVICE,
        operation: 'IPVS_CMD_GET_SERVICE',
        subject: formatVirtualServiceKey(service),
        encode: (writer) => encodeVirtualServiceKey(writer, service),
      });
      return true;
    } catch (error) {
      if (isLvsError(error) && error.errno === errno.ESRCH) return false;
      throw error;
    }
  }

  /** Reads the statistics of all services in one dump, without real servers, keyed by `formatVirtualServiceKey`. */
  observeServiceStats(): ReadonlyMap<string, TrafficStats | undefined> {
    const services = dumpVirtualServices(this.#family, true);
    return new Map([...services].map(([key, { stats }]) => [key, stats]));
  }

  /**
   * Reads the real servers of one service with their live connection counts, keyed by `formatRealServerKey`. The result
   * is empty if the service does not exist, because the kernel replies as it does for an empty service.
   * @throws LvsError LVS_NETLINK_INTERRUPTED
   */
  observeRealServers(
    service: VirtualServiceKey,
    options: { readonly stats?: boolean } = {},
  ): ReadonlyMap<string, ObservedRealServer> {
    return observeRealServers(this.#family, service, options.stats ?? false);
  }

  /**
   * Applies the operations in order, as upserts: adding an existing entry edits it, editing a missing one adds it, and
   * deleting a missing one succeeds. A rejected operation does not stop the others.
   * @returns one outcome per operation, in order
   * @throws LvsError only when nothing can be done at all: LVS_IPVS_UNAVAILABLE, LVS_NETLINK_SOCKET
   */
  apply(operations: readonly IpvsOperation[], options: ApplyOptions = {}): OperationOutcome[] {
    const outcomes = newOutcomes(operations);
    const batches = this.#applyInBatches(operations, outcomes, options);
    while (batches.next().done !== true);
    return outcomes;
  }

  /** Like `apply`, but yields to the event loop after each batch (half a millisecond of work or less). */
  async applyYielding(
    operations: readonly IpvsOperation[],
    options: ApplyOptions = {},
  ): Promise<OperationOutcome[]> {
    const outcomes = newOutcomes(operations);
    const batches = this.#applyInBatches(operations, outcomes, options);
    while (batches.next().done !== true) await new Promise((resolve) => setImmediate(resolve));
    return outcomes;
  }

  /** Whether the kernel has this scheduler; loads its module if it can, which takes up to 0.1 s. Changes no table. */
  isSchedulerAvailable(name: string): boolean {
    if (this.#loadedSchedulers.has(name)) return true;
    const isAvailable = isSchedulerAvailable(this.#family, name);
    if (isAvailable) this.#loadedSchedulers.add(name);
    return isAvailable;
  }

  getInfo(): IpvsInfo {
    const [info] = this.#family.request(
      { command: IPVS_CMD_GET_INFO, operation: 'IPVS_CMD_GET_INFO' },
      decodeInfo,
    );
    if (info === undefined) throw noReplyError('IPVS_CMD_GET_INFO');
    return info;
  }

  getTimeouts(): IpvsTimeouts {
    const [timeouts] = this.#family.request(
      { command: IPVS_CMD_GET_CONFIG, operation: 'IPVS_CMD_GET_CONFIG' },
      decodeTimeouts,
    );
    if (timeouts === undefined) throw noReplyError('IPVS_CMD_GET_CONFIG');
    return timeouts;
  }

  /** Sets timeouts in seconds. An omitted or zero timeout is unchanged. @throws LvsError LVS_KERNEL_REFUSED */
  setTimeouts(timeouts: Partial<IpvsTimeouts>): void {
    this.#family.request({
      command: IPVS_CMD_SET_CONFIG,
      operation: 'IPVS_CMD_SET_CONFIG',
      encode: (writer) => encodeTimeouts(writer, timeouts),
    });
  }

  /** Lists the running sync daemons, at most one per role, master first. */
  listSyncDaemons(): SyncDaemon[] {
    return this.#family.dump(
      { command: IPVS_CMD_GET_DAEMON, operation: 'IPVS_CMD_GET_DAEMON' },
      (attributes) => {
        while (attributes.next()) {
          if (attributes.type === IPVS_CMD_ATTR_DAEMON)
            return decodeSyncDaemon(attributes.nested('IPVS_CMD_ATTR_DAEMON'));
        }
        return undefined;
      },
    );
  }

  /** @throws LvsError LVS_KERNEL_REFUSED: EEXIST when that role runs already, ENODEV without such an interface */
  startSyncDaemon(daemon: SyncDaemon): void {
    this.#family.request({
      command: IPVS_CMD_NEW_DAEMON,
      operation: 'IPVS_CMD_NEW_DAEMON',
      subject: `the ${daemon.state} sync daemon on ${daemon.interface}`,
      encode: (writer) => encodeSyncDaemon(writer, daemon),
    });
  }

  /** Also succeeds if no daemon runs in that role. */
  stopSyncDaemon(state: SyncDaemonState): void {
    try {
      this.#family.request({
        command: IPVS_CMD_DEL_DAEMON,
        operation: 'IPVS_CMD_DEL_DAEMON',
        subject: `the ${state} sync daemon`,
        encode: (writer) => encodeSyncDaemonKey(writer, state),
      });
    } catch (error) {
      if (!isLvsError(error)) throw error;
      if (error.errno === errno.ESRCH) return;
      // If the thread of a daemon never ran, stopping it returns -EINTR, and netlink then sends no reply.
      const isSilent = error.code === 'LVS_NETLINK_NO_ANSWER';
      if (!isSilent || this.listSyncDaemons().some((daemon) => daemon.state === state)) throw error;
    }
  }

  /** Sets the counters of one service, or of all and the totals, to zero. @throws LvsError LVS_KERNEL_REFUSED */
  zeroCounters(service?: VirtualServiceKey): void {
    this.#family.request({
      command: IPVS_CMD_ZERO,
      operation: 'IPVS_CMD_ZERO',
      ...(service === undefined ? {} : { subject: formatVirtualServiceKey(service) }),
      encode: (writer) => service !== undefined && encodeVirtualServiceKey(writer, service),
    });
  }

  *#applyInBatches(
    operations: readonly IpvsOperation[],
    outcomes: OperationOutcome[],
    { batchSize = defaultBatchSize }: ApplyOptions,
  ): Generator<void> {
    const order = orderRequests(operations, this.#rejectMissingSchedulers(operations, outcomes));
    for (let start = 0; start < order.operations.length; start += batchSize) {
      const end = start + batchSize;
      const errors = this.#family.batch(order.operations.slice(start, end), batchSize);
      if (errors.some((error) => error !== undefined))
        retryRejected(this.#family, order.steps(start, end), errors, outcomes);
      yield;
    }
  }

  /**
   * Loads each scheduler once, before the batches, because loading a module takes tens of milliseconds under the IPVS
   * locks. Operations with a missing scheduler are rejected before anything is changed.
   * @returns the indexes of the rejected operations
   */
  #rejectMissingSchedulers(operations: readonly IpvsOperation[], outcomes: OperationOutcome[]): Set<number> {
    // Missing schedulers are remembered, because each lookup of one runs modprobe.
    const missing = new Set<string>();
    const rejected = new Set<number>();
    operations.forEach((operation, index) => {
      if (operation.type !== 'addVirtualService' && operation.type !== 'editVirtualService') return;
      const { scheduler } = operation.config;
      if (!missing.has(scheduler) && this.isSchedulerAvailable(scheduler)) return;
      missing.add(scheduler);
      rejected.add(index);
      const { code, summary, hint } = explainMissingScheduler(scheduler);
      outcomes[index] = new LvsError(code, `${summary}.`, {
        subject: formatVirtualServiceKey(operation.service),
        hint,
      });
    });
    return rejected;
  }
}

function noReplyError(operation: string): LvsError {
  return new LvsError('LVS_NETLINK_NO_ANSWER', `The kernel acknowledged ${operation} without a reply.`, {
    operation,
  });
}

function newOutcomes(operations: readonly IpvsOperation[]): OperationOutcome[] {
  return operations.map(() => 'done');
}

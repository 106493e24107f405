/**
 * A backup learns connections to real servers that it has deleted already, or has never had. IPVS binds those to no
 * server, so no drain ends them, and after a takeover each packet of the client renews them (ip_vs_proc_conn).
 *
 * So a new master adds these servers with weight 0, and binds the connections to them. They then drain like any other.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ipFamily, isLvsError, memoize, type Logger } from '#base';
import type { Failover } from '#failover';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  hasOwnerFlag,
  type IpvsOperation,
  type OpenConnection,
  type VirtualServiceKey,
} from '#ipvs';
import { formatEntry, doPortsOverlap, type Allocations } from '#plan';
import type { KernelTable } from './kernel-table.ts';

type Addition = Extract<IpvsOperation, { realServer: unknown; config: unknown }>;

/** The time for the kernel's thread to read what was sent to it. */
const bindingMs = 50;
/** A reconcile waits for this many at most. */
const perReconcile = 5000;
const mostWaiting = 100_000;

const groupByVip = memoize((marks: Allocations['marks']) =>
  Map.groupBy(Object.values(marks), ({ vip }) => vip),
);

export class OrphanedConnections {
  readonly #table: KernelTable;
  readonly #failover: Failover;
  readonly #logger: Logger;
  readonly #waiting: OpenConnection[] = [];
  #marks: Allocations['marks'] = {};

  constructor(table: KernelTable, failover: Failover, logger: Logger) {
    this.#table = table;
    this.#failover = failover;
    this.#logger = logger;
    failover.peerSync.onInherited = (connection) => {
      if (this.#waiting.length < mostWaiting && this.#findMissing(connection).length > 0)
        this.#waiting.push(connection);
    };
  }

  /** Call it before a reconcile plans. */
  async adopt(marks = this.#marks): Promise<void> {
    this.#marks = marks;
    const connections = this.#waiting.splice(0, perReconcile);
    if (connections.length === 0) return;
    const additions = new Map(
      connections
        .flatMap((one) => this.#findMissing(one))
        .map((one) => [
          formatEntry(formatVirtualServiceKey(one.service), formatRealServerKey(one.realServer)),
          one,
        ]),
    );
    try {
      const outcomes = await this.#table.apply([...additions.values()]);
      await this.#failover.peerSync.bindConnections(connections);
      await sleep(bindingMs);
      const refusal = outcomes.find((outcome) => outcome !== 'done');
      if (refusal !== undefined) throw refusal;
      this.#logger.info('connections to real servers that have left are drained', {
        count: connections.length,
      });
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.#logger.warn('connections to real servers that have left stay until they are idle', { error });
    }
  }

  /** A connection keeps its mark through a change of `portGrouping`, and the kernel does not list which one that is. */
  #findMissing(connection: OpenConnection): readonly Addition[] {
    const { protocol, vip, port } = connection;
    const marked = (groupByVip(this.#marks).get(vip) ?? [])
      .filter(({ claims }) => claims.some((claim) => doPortsOverlap(claim, connection)))
      .map(({ mark }): VirtualServiceKey => ({ kind: 'mark', family: ipFamily(vip), mark }));
    return [...marked, { kind: 'address', protocol, vip, port } as const].flatMap(
      (key) => this.#findMissingIn(key, connection) ?? [],
    );
  }

  /** The kernel does not list the forwarding method of a connection, so it gets that of another server. */
  #findMissingIn(
    serviceKey: VirtualServiceKey,
    { port, rip, serverPort }: OpenConnection,
  ): Addition | undefined {
    const service = this.#table.table.get(formatVirtualServiceKey(serviceKey));
    const [other] = service?.realServers.values() ?? [];
    if (service === undefined || other === undefined || !hasOwnerFlag(service.config)) return undefined;
    const realServer = { rip, port: serviceKey.kind === 'mark' && serverPort === port ? 0 : serverPort };
    if (
      [realServer, { rip, port: serverPort }].some((key) => service.realServers.has(formatRealServerKey(key)))
    )
      return undefined;
    return {
      type: 'addRealServer',
      service: service.key,
      realServer,
      config: { ...other.config, weight: 0 },
    };
  }
}

/**
 * A backup learns connections to real servers that it has deleted already, or has never had. IPVS binds those to no
 * server, so no drain ends them, and after a takeover each packet of the client renews them (ip_vs_proc_conn).
 *
 * So a new master adds these servers with weight 0, and binds the connections to them. They then drain like any other.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ipFamily, isLvsError, type Logger } from '#base';
import type { Failover } from '#failover';
import { findMark } from '#host-network';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  hasOwnerFlag,
  type IpvsOperation,
  type OpenConnection,
} from '#ipvs';
import { formatEntry } from '#plan';
import type { KernelTable } from './kernel-table.ts';

type Addition = Extract<IpvsOperation, { realServer: unknown; config: unknown }>;

/** The time for the kernel's thread to read what was sent to it. */
const bindingMs = 50;
/** A reconcile waits for this many at most. */
const perReconcile = 5000;
const mostWaiting = 100_000;

export class OrphanedConnections {
  readonly #table: KernelTable;
  readonly #failover: Failover;
  readonly #logger: Logger;
  readonly #waiting: OpenConnection[] = [];

  constructor(table: KernelTable, failover: Failover, logger: Logger) {
    this.#table = table;
    this.#failover = failover;
    this.#logger = logger;
    failover.peerSync.onInherited = (connection) => {
      if (this.#waiting.length < mostWaiting && this.#findMissing(connection) !== undefined)
        this.#waiting.push(connection);
    };
  }

  /** Call it before a reconcile plans. */
  async adopt(): Promise<void> {
    const connections = this.#waiting.splice(0, perReconcile);
    if (connections.length === 0) return;
    const additions = new Map(
      connections
        .flatMap((one) => this.#findMissing(one) ?? [])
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

  /** The kernel does not list the forwarding method of a connection, so it gets that of another server. */
  #findMissing(connection: OpenConnection): Addition | undefined {
    const { protocol, vip, port, rip, serverPort } = connection;
    const mark = findMark(this.#failover.packetRules.rules, connection);
    const service = this.#table.table.get(
      formatVirtualServiceKey(
        mark === undefined
          ? { kind: 'address', protocol, vip, port }
          : { kind: 'mark', family: ipFamily(vip), mark },
      ),
    );
    const [other] = service?.realServers.values() ?? [];
    if (service === undefined || other === undefined || !hasOwnerFlag(service.config)) return undefined;
    const realServer = { rip, port: mark !== undefined && serverPort === port ? 0 : serverPort };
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

import type { IpAddress } from '#base';
import {
  procServiceName,
  type ObservedRealServer,
  type ProcConnections,
  type TrafficStats,
  type VirtualServiceKey,
} from '#ipvs';
import { relayedPorts, type HostNetwork, type PacketRules } from '#host-network';
import type { HostOptions } from './host-state.ts';
import type { KernelTable } from './kernel-table.ts';
import { PassedConnections, type MovedPort } from './passed-connections.ts';

type Age = 'Current' | 'Recent';
type Reading = ReadonlyMap<string, ProcConnections> | undefined;

/** Reads the kernel's traffic counters and connection counts. They never trigger a reconcile. */
export class HostTraffic {
  readonly #options: HostOptions;
  readonly #table: KernelTable;
  readonly #passed: PassedConnections;

  constructor(options: HostOptions, table: KernelTable) {
    this.#options = options;
    this.#table = table;
    this.#passed = new PassedConnections(
      () => options.link.conntrack.listServed(),
      () => performance.now(),
    );
  }

  observeServiceStats(): ReadonlyMap<string, TrafficStats | undefined> {
    return this.#options.client.observeServiceStats();
  }

  observeRealServerStats(service: VirtualServiceKey): ReadonlyMap<string, ObservedRealServer> {
    return this.#options.client.observeRealServers(service, { stats: true });
  }

  observeNeighbours(): ReturnType<HostNetwork['routes']['listAllNeighbours']> {
    return this.#options.link.routes.listAllNeighbours();
  }

  hasRoute(ip: IpAddress): boolean {
    return this.#options.link.routes.hasRoute(ip);
  }

  listUnresolved(which?: 'pending'): readonly IpAddress[] {
    return this.#options.link.routes.listUnresolved(which);
  }

  /**
   * Reads the connection counts of all services, by `procServiceName`. Undefined without /proc/net/ip_vs.
   * @param age with `Recent`, a large table has the counts of its last comparison with the kernel
   */
  readConnections(age: Age = 'Recent'): Reading {
    return this.#options.readConnections?.(age === 'Recent' && this.#table.isLarge);
  }

  /** Counts the connections of these services. @param keys as formatted by `formatVirtualServiceKey` */
  countConnections(keys: Iterable<string>, age: Age = 'Current'): ProcConnections {
    return this.#sum(keys, age, this.readConnections(age));
  }

  /** Counts the connections of each list of services, from one recent reading. */
  countEach(lists: readonly (readonly string[])[]): readonly ProcConnections[] {
    const counted = lists.some((keys) => keys.length > 0) ? this.readConnections() : undefined;
    return lists.map((keys) => this.#sum(keys, 'Recent', counted));
  }

  /**
   * Counts open connections to VIPs that have moved, for which the new VRRP master relays packets to this host. While
   * that count is unknown, the result includes the connections of the new master, so it is never too low.
   */
  countPassedConnections(rules: PacketRules): number {
    const { failover } = this.#options;
    // The new master serves connections itself if it has their SNAT state.
    const synchronized = new Set(rules.sourceVips);
    const moved = relayedPorts(rules).filter(({ vip }) =>
      synchronized.has(vip) ? failover?.isHandingOver(vip) : failover?.isRelayedByMaster(vip),
    );
    const most = moved.length === 0 ? 0 : this.countConnections(this.#listServicesOn(moved)).active;
    if (most > 0) return Math.min(most, this.#passed.count(moved) ?? most);
    this.forgetPassedConnections();
    return 0;
  }

  forgetPassedConnections(): void {
    this.#passed.forget();
  }

  #sum(keys: Iterable<string>, age: Age, counted: Reading): ProcConnections {
    // An old reading also lacks new services, and asking for thousands of them would stop the process.
    const mayAsk = age === 'Current' || !this.#table.isLarge;
    const sum = { active: 0, inactive: 0 };
    for (const name of keys) {
      const key = this.#table.table.get(name)?.key;
      if (key === undefined) continue;
      // The file can skip services while another network namespace has some.
      const listed = counted?.get(procServiceName(key));
      for (const one of listed === undefined && mayAsk ? this.#countByNetlink(key) : [listed]) {
        sum.active += one?.active ?? 0;
        sum.inactive += one?.inactive ?? 0;
      }
    }
    return sum;
  }

  #countByNetlink(key: VirtualServiceKey): readonly ProcConnections[] {
    return [...this.#options.client.observeRealServers(key).values()].map(({ connections }) => connections);
  }

  /** A mark does not tell its addresses, so all mark services are included. */
  #listServicesOn(ports: readonly MovedPort[]): readonly string[] {
    const byVip = Map.groupBy(ports, ({ vip }) => vip);
    const isOn = (key: VirtualServiceKey): boolean =>
      key.kind !== 'address' ||
      (byVip.get(key.vip) ?? []).some(
        ({ port, endPort }) => key.port === 0 || (port <= key.port && key.port <= endPort),
      );
    return [...this.#table.table].flatMap(([name, { key }]) => (isOn(key) ? [name] : []));
  }
}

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
import { RelayedConnections, type MovedPort } from './relayed-connections.ts';

type Freshness = 'Current' | 'Recent';
type Reading = ReadonlyMap<string, ProcConnections> | undefined;

/** Reads the kernel's traffic counters and connection counts. They never trigger a reconcile. */
export class HostTraffic {
  readonly #options: HostOptions;
  readonly #table: KernelTable;
  readonly #relayed: RelayedConnections;

  constructor(options: HostOptions, table: KernelTable) {
    this.#options = options;
    this.#table = table;
    this.#relayed = new RelayedConnections(
      () => options.hostNetwork.conntrack.listOpenNatConnections(),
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
    return this.#options.hostNetwork.routes.listAllNeighbours();
  }

  hasRoute(ip: IpAddress): boolean {
    return this.#options.hostNetwork.routes.hasRoute(ip);
  }

  /**
   * Lists the neighbours that do not reply to ARP or neighbour discovery. With `pending`, it lists only those that the
   * kernel is still probing.
   */
  listUnresolvedNeighbours(which?: 'pending'): readonly IpAddress[] {
    return this.#options.hostNetwork.routes.listUnresolvedNeighbours(which);
  }

  /**
   * Reads the connection counts of all services, by `procServiceName`. Undefined without /proc/net/ip_vs.
   * @param age `Recent` accepts, for a large table, the counts that were read at the last drift check
   */
  readConnections(age: Freshness = 'Recent'): Reading {
    return this.#options.readConnections?.(age === 'Recent' && this.#table.isLarge);
  }

  /**
   * Counts the connections of these services.
   * @param keys as formatted by `formatVirtualServiceKey`
   */
  countConnections(keys: Iterable<string>, age: Freshness = 'Current'): ProcConnections {
    return this.#sum(keys, age, this.readConnections(age));
  }

  /** Counts the connections of each list of services, from one recent reading. */
  countEach(lists: readonly (readonly string[])[]): readonly ProcConnections[] {
    const reading = lists.some((keys) => keys.length > 0) ? this.readConnections() : undefined;
    return lists.map((keys) => this.#sum(keys, 'Recent', reading));
  }

  /**
   * Counts open connections to VIPs that have moved, for which the new VRRP master relays packets to this host. While
   * that count is unknown, the result includes the connections of the new master, so it is never too low.
   */
  countRelayedConnections(rules: PacketRules): number {
    const { failover } = this.#options;
    // The SNAT state of the VIPs in `sourceVips` is synchronised, so the new master serves their connections itself.
    // They count only during the handover.
    const synchronizedVips = new Set(rules.sourceVips);
    const movedPorts = relayedPorts(rules).filter(({ vip }) =>
      synchronizedVips.has(vip) ? failover?.isHandingOver(vip) : failover?.isRelayedByMaster(vip),
    );
    const upperBound =
      movedPorts.length === 0 ? 0 : this.countConnections(this.#listServicesOn(movedPorts)).active;
    if (upperBound > 0) return Math.min(upperBound, this.#relayed.count(movedPorts) ?? upperBound);
    this.forgetRelayedConnections();
    return 0;
  }

  forgetRelayedConnections(): void {
    this.#relayed.forget();
  }

  #sum(keys: Iterable<string>, age: Freshness, reading: Reading): ProcConnections {
    // A service that the reading lacks is queried by netlink. That is skipped for an old reading of a large table: it
    // may lack thousands of new services, and querying them would block the process.
    const mayQuery = age === 'Current' || !this.#table.isLarge;
    const sum = { active: 0, inactive: 0 };
    for (const name of keys) {
      const key = this.#table.table.get(name)?.key;
      if (key === undefined) continue;
      // /proc/net/ip_vs can omit services while another network namespace has some.
      const listedCounts = reading?.get(procServiceName(key));
      for (const counts of listedCounts === undefined && mayQuery
        ? this.#countByNetlink(key)
        : [listedCounts]) {
        sum.active += counts?.active ?? 0;
        sum.inactive += counts?.inactive ?? 0;
      }
    }
    return sum;
  }

  #countByNetlink(key: VirtualServiceKey): readonly ProcConnections[] {
    return [...this.#options.client.observeRealServers(key).values()].map(({ connections }) => connections);
  }

  /**
   * Lists the services on these ports. The key of a firewall mark service has no address, so all of those are included.
   */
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

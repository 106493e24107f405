import {
  countOwnConnections,
  procServiceName,
  type ObservedRealServer,
  type ProcConnections,
  type TrafficStats,
  type VirtualServiceKey,
} from '../../ipvs/index.ts';
import { passedPorts, type PacketRules } from '../../host-network/index.ts';
import type { HostOptions } from './host-state.ts';
import type { KernelTable } from './kernel-table.ts';

/** Reads the kernel's traffic counters and connection counts. They never trigger a reconcile. */
export class HostTraffic {
  readonly #options: HostOptions;
  readonly #table: KernelTable;

  constructor(options: HostOptions, table: KernelTable) {
    this.#options = options;
    this.#table = table;
  }

  observeServiceStats(): ReadonlyMap<string, TrafficStats | undefined> {
    return this.#options.client.observeServiceStats();
  }

  observeRealServerStats(service: VirtualServiceKey): ReadonlyMap<string, ObservedRealServer> {
    return this.#options.client.observeRealServers(service, { stats: true });
  }

  /** Reads the connection counts of all services, by `procServiceName`. Undefined without /proc/net/ip_vs. */
  readConnections(): ReadonlyMap<string, ProcConnections> | undefined {
    return this.#options.readConnections?.();
  }

  /** Counts the current connections of these services. @param keys as formatted by `formatVirtualServiceKey` */
  countConnections(keys: Iterable<string>): ProcConnections {
    const counted = this.readConnections();
    if (counted === undefined) this.#table.refreshRealServers(keys);
    let active = 0;
    let inactive = 0;
    for (const key of keys) {
      const service = this.#table.table.get(key);
      if (service === undefined) continue;
      const counts =
        counted === undefined
          ? [...service.realServers.values()].map(({ connections }) => connections)
          : [counted.get(procServiceName(service.key)) ?? { active: 0, inactive: 0 }];
      for (const one of counts) {
        active += one.active;
        inactive += one.inactive;
      }
    }
    return { active, inactive };
  }

  /** Counts open connections to VIPs that have moved, for which the new VRRP master relays packets to this host. */
  countPassedConnections(rules: PacketRules): number {
    const { failover, connectionFiles } = this.#options;
    // The new master serves connections itself if it has their SNAT state.
    const synchronized = new Set(rules.sourceVips);
    const moved = Map.groupBy(
      passedPorts(rules).filter(
        ({ vip }) => !synchronized.has(vip) && failover?.passesConnectionsOf(vip) === true,
      ),
      ({ vip }) => vip,
    );
    const text = moved.size === 0 ? undefined : connectionFiles?.readOrigins();
    if (text === undefined) return 0;
    return countOwnConnections(
      text,
      (vip, at) => moved.get(vip)?.some(({ port, endPort }) => port <= at && at <= endPort) === true,
    );
  }
}

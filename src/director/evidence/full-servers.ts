import { formatObjectRef } from '#api';
import { Caches } from '#base';
import type { ObservedRealServer } from '#ipvs';
import { formatEntry, type DesiredVirtualService } from '#plan';
import type { HostTraffic } from '../host/host-traffic.ts';
import type { ServiceFault } from './evidence.ts';
import { getsClients, type ServiceIndex } from './service-index.ts';

/**
 * Reproduces the kernel's overload flag of a real server, which the kernel does not expose (ip_vs_bind_dest,
 * ip_vs_unbind_dest).
 */
export function isServerFull({ config, connections }: ObservedRealServer, wasFull: boolean): boolean {
  const { upperThreshold, lowerThreshold } = config;
  const limit = wasFull ? lowerThreshold || 0.75 * upperThreshold : upperThreshold;
  return upperThreshold > 0 && connections.active + connections.inactive >= limit;
}

/** Finds the real servers that are at their `upperThreshold`. */
export class FullServers {
  readonly #caches = new Caches();
  /** The full servers, each as the key of its IPVS service and its own key, separated by a space. */
  serverKeys: readonly string[] = [];
  /** The VirtualServices with a port on which all servers are full, by `formatObjectRef`. */
  faults: ReadonlyMap<string, ServiceFault> = new Map();

  /** @throws LvsError when the kernel cannot be read */
  read(index: ServiceIndex, traffic: Pick<HostTraffic, 'observeRealServerStats'>): void {
    const before = new Set(this.serverKeys);
    const entries: string[] = [];
    const faults = new Map<string, ServiceFault>();
    for (const [key, service] of this.#caches.map(ifHasUpperThreshold, index.desired.services)) {
      const serving = [...traffic.observeRealServerStats(service.key)].filter(([name]) => {
        const server = service.realServers.get(name);
        return server !== undefined && getsClients(server);
      });
      const full = serving.filter(([name, server]) =>
        isServerFull(server, before.has(formatEntry(key, name))),
      );
      entries.push(...full.map(([name]) => formatEntry(key, name)));
      if (full.length === 0 || full.length < serving.length) continue;
      const place = service.key.kind === 'address' ? key : index.describeAddresses(service);
      const message =
        `All real servers of ${place} are full, so new clients are refused. Their upperThreshold also counts closed ` +
        'connections for two minutes, and idle UDP flows for five. Raise or remove it, or add servers.';
      // Anybody can fill the servers by opening connections, so this does not count as an outage.
      const fault = {
        object: service.owner,
        service: key,
        reason: 'RealServersFull',
        message,
        isOutage: false,
      } as const;
      faults.set(formatObjectRef(service.owner), fault);
    }
    this.serverKeys = entries;
    this.faults = faults;
  }
}

function ifHasUpperThreshold(service: DesiredVirtualService): DesiredVirtualService | undefined {
  return [...service.realServers.values()].some(({ config }) => config.upperThreshold > 0)
    ? service
    : undefined;
}

import type { DirectorConfiguration } from '#api';
import { formatCidr, type IpFamily } from '#base';
import type { DefaultRoute, ObservedAddress, ObservedLink } from '#host-network/pure';
import type { Uplink } from '#plan';
import { computeUplinks } from './facts.ts';
import { createCarrierTest } from './uplink-monitor.ts';

/** What a process has seen of its network. An interface that goes down loses its routes and its IPv6 addresses. */
export interface UplinkHistory {
  /** The uplinks, whether up or down, with every subnet that they have had. */
  readonly uplinks: readonly Uplink[];
  /** The names of the uplinks that have had a carrier. A bridge without ports has never had one. */
  readonly uplinksThatWorked: readonly string[];
  /** The interfaces of the preferred default route. They are kept while they are down, or there is no such route. */
  readonly defaultDevices: Readonly<Record<IpFamily, readonly string[]>>;
  /** The default routes that exist now. */
  readonly defaultRoutes: readonly DefaultRoute[];
}

export const emptyUplinkHistory: UplinkHistory = {
  uplinks: [],
  uplinksThatWorked: [],
  defaultDevices: { IPv4: [], IPv6: [] },
  defaultRoutes: [],
};

interface Network {
  readonly links: readonly ObservedLink[];
  readonly addresses: readonly ObservedAddress[];
  readonly defaultRoutes: readonly DefaultRoute[];
}

/** Adds an observation. Interfaces that no longer exist are forgotten. */
export function extendUplinkHistory(
  before: UplinkHistory,
  { links, addresses, defaultRoutes }: Network,
  configuration: DirectorConfiguration,
): UplinkHistory {
  const names = new Set(links.map(({ name }) => name));
  const hasCarrier = createCarrierTest(links);
  const current = computeUplinks(
    links.map((link) => ({ ...link, isUp: true })),
    addresses,
    { ...configuration, uplinks: configuration.uplinks?.filter((uplink) => names.has(uplink.interface)) },
  );
  const all = [...current, ...before.uplinks.filter(({ name }) => names.has(name))];
  const uplinks = [...Map.groupBy(all, ({ name }) => name)].map(([name, versions]) => ({
    name,
    mtu: versions[0]?.mtu ?? 0,
    subnets: [
      ...new Map(
        versions.flatMap(({ subnets }) => subnets).map((subnet) => [formatCidr(subnet), subnet]),
      ).values(),
    ],
  }));
  const devicesOf = (family: IpFamily): readonly string[] => {
    const last = before.defaultDevices[family].filter((name) => names.has(name));
    if (last.length > 0 && !last.some(hasCarrier)) return last;
    // If a family has no default route, it most likely has the same router as the other family.
    const route =
      defaultRoutes.find((candidate) => candidate.family === family) ??
      (last.length > 0 ? undefined : defaultRoutes[0]);
    return route?.devices ?? last;
  };
  // The kernel also tells which links had a carrier before this process started. Bridges are left out, because one
  // without a carrier may only have lost its last container.
  const usedEarlier = links.filter(({ hadCarrier, kind }) => hadCarrier && kind !== 'bridge');
  const workedNames = new Set([...before.uplinksThatWorked, ...usedEarlier.map(({ name }) => name)]);
  return {
    uplinks,
    uplinksThatWorked: uplinks
      .map(({ name }) => name)
      .filter((name) => hasCarrier(name) || workedNames.has(name)),
    defaultDevices: { IPv4: devicesOf('IPv4'), IPv6: devicesOf('IPv6') },
    defaultRoutes,
  };
}

import { apiVersion } from '#api';
import {
  compareIpAddresses,
  formatCidr,
  splitIntoChunks,
  ipBits,
  ipFamily,
  ipToBigInt,
  maskAddress,
  type IpAddress,
} from '#base';
import type { ImportInput, ImportedObject } from '../importer.ts';
import { behaviourChangeNote, infoNote, type Note } from '../notes.ts';
import { formatServiceAddresses, type ImportableService } from './importable-service.ts';
import { listControlPorts } from './local-servers.ts';
import { createNamer, toLabel } from './names.ts';
import type { LvsTable } from './table.ts';

/** The limit of entries in each list of an AddressPool. */
const maxEntries = 256;
/** With more real servers than this, the pool lists their networks instead of their addresses, to stay readable. */
const maxListedServers = 16;

/**
 * Returns the AddressPools that allow the VIPs and real servers. The VIPs that directors bind and those that another
 * program puts on the host get separate pools.
 */
export function makePoolObjects(
  services: readonly ImportableService[],
  table: LvsTable,
  { target, namespace }: Pick<ImportInput, 'target' | 'namespace'>,
): readonly ImportedObject[] {
  const vrrpVips = new Set(table.directorVips);
  // The VIPs of services that become a firewall mark (`portGrouping: Together`). Directors must bind these themselves.
  const groupedVips = new Set(
    services.flatMap(({ isGrouped, addresses }) => (isGrouped === true ? addresses : [])),
  );
  const isBoundByDirector = (ip: IpAddress): boolean => vrrpVips.has(ip) || groupedVips.has(ip);
  const nameUniquely = createNamer();
  return [true, false].flatMap((isBound) => {
    const poolServices = services.filter(({ addresses }) =>
      addresses.some((ip) => isBoundByDirector(ip) === isBound),
    );
    // Floating addresses fail over between the directors, but have no service.
    const floating = splitIntoChunks(isBound ? sorted(table.floatingAddresses ?? []) : [], maxEntries);
    const location = poolServices[0]?.at ?? (floating.length > 0 ? table.director?.at : undefined);
    if (location === undefined) return [];
    const vips = sorted(
      poolServices.flatMap(({ addresses }) => addresses.filter((ip) => isBoundByDirector(ip) === isBound)),
    );
    const ranges = splitIntoChunks(joinRanges(vips), maxEntries);
    const networks = splitIntoChunks(listServerNetworks(poolServices), maxEntries);
    const hasFailover = table.director?.configuration.failover !== undefined;
    // The source's VRRP also announces VIPs outside the host's subnets. `announce.l2` keeps it that way.
    const announcesByL2 = (target === 'cluster' && hasFailover) || table.singleDirector !== undefined;
    const announce = isBound ? (announcesByL2 ? { l2: {} } : undefined) : { none: {} };
    const notes = isBound
      ? [
          ...(vips.length > 0 ? [infoNote(location, otherPortsMessage)] : []),
          ...noteGroupedVipTakeover(poolServices, vrrpVips),
        ]
      : [infoNote(location, unboundVipsMessage)];
    // These are management ports of nodes, such as SSH, which a pool must allow for a real server on a director.
    const controlPorts = listControlPorts(poolServices);
    const controlPortNotes =
      controlPorts.length === 0 ? [] : [infoNote(location, describeControlPorts(controlPorts, target))];
    return Array.from({ length: Math.max(ranges.length, networks.length, floating.length) }, (_, index) => ({
      at: location,
      notes: index === 0 ? [...notes, ...controlPortNotes] : [],
      manifest: {
        apiVersion,
        kind: 'AddressPool',
        metadata: { name: nameUniquely(toLabel(`vips-${vips[0] ?? floating[0]?.[0]}`)) },
        spec: {
          addresses: ranges[index],
          floatingAddresses: floating[index],
          otherPorts: isBound && ranges[index] !== undefined ? 'Host' : undefined,
          namespaces: poolServices.length > 0 ? [namespace] : undefined,
          announce,
          realServerCIDRs: networks[index],
          allowedControlPorts: target === 'files' && controlPorts.length > 0 ? controlPorts : undefined,
        },
      },
    }));
  });
}

const otherPortsMessage =
  'Programs on the host can still be reached on the other ports of these VIPs. To close those, remove otherPorts.';
const unboundVipsMessage =
  'The source does not put these VIPs on the host, so "announce: none" leaves that to the program that does it today.';

/**
 * For a cluster, `allowedControlPorts` is only suggested: the namespace may be a tenant's, so the administrator has to
 * decide.
 */
function describeControlPorts(ports: readonly number[], target: ImportInput['target']): string {
  return target === 'files'
    ? 'allowedControlPorts is needed only if a real server is a director.'
    : `If a real server is a node, add allowedControlPorts: [${ports.join(', ')}] to this pool.`;
}

/** Returns a note for each service by firewall mark whose VIPs another program puts on the host today. */
function noteGroupedVipTakeover(
  services: readonly ImportableService[],
  vrrpVips: ReadonlySet<IpAddress>,
): readonly Note[] {
  return services.flatMap(({ at, addresses, isGrouped }) => {
    const foreignVips = addresses.filter((ip) => !vrrpVips.has(ip));
    if (isGrouped !== true || foreignVips.length === 0) return [];
    const name = formatServiceAddresses({ addresses: foreignVips });
    return [
      behaviourChangeNote(
        at,
        `portGrouping Together requires that directors bind ${name}. Remove it from the host first.`,
      ),
    ];
  });
}

function sorted(ips: readonly IpAddress[]): readonly IpAddress[] {
  return [...new Set(ips)].toSorted(compareIpAddresses);
}

function joinRanges(ips: readonly IpAddress[]): readonly string[] {
  const ranges: { first: IpAddress; last: IpAddress }[] = [];
  for (const ip of ips) {
    const range = ranges.at(-1);
    if (range !== undefined && ipToBigInt(range.last) + 1n === ipToBigInt(ip)) range.last = ip;
    else ranges.push({ first: ip, last: ip });
  }
  return ranges.map(({ first, last }) =>
    first === last ? `${first}/${ipBits(ipFamily(first))}` : `${first}-${last}`,
  );
}

function listServerNetworks(services: readonly ImportableService[]): readonly string[] {
  const ips = sorted(
    services.flatMap(({ servers, sorryServer }) =>
      [...servers, ...(sorryServer === undefined ? [] : [sorryServer])].map(({ address }) => address),
    ),
  );
  const networks = ips.map((ip) => {
    const family = ipFamily(ip);
    const prefixLength = ips.length <= maxListedServers ? ipBits(family) : family === 'IPv4' ? 24 : 64;
    return formatCidr({ address: maskAddress(ip, prefixLength), prefixLength });
  });
  return [...new Set(networks)];
}

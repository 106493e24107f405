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
import { changed, remark, type Note } from '../notes.ts';
import { describeService, type FittedService } from './fit-service.ts';
import { listControlPorts } from './local-servers.ts';
import { createNamer, toLabel } from './names.ts';
import type { Table } from './table.ts';

/** The most entries of each list of an AddressPool. */
const maxEntries = 256;
/** More real servers than this are allowed by network, to keep the pool readable. */
const maxListedServers = 16;

/** Returns the AddressPools that allow the VIPs and real servers: for the VIPs that we bind, and for the others. */
export function makePoolObjects(
  services: readonly FittedService[],
  table: Table,
  { target, namespace }: Pick<ImportInput, 'target' | 'namespace'>,
): readonly ImportedObject[] {
  const elected = new Set(table.ownAddresses);
  const grouped = new Set(
    services.flatMap(({ isGrouped, addresses }) => (isGrouped === true ? addresses : [])),
  );
  const isOwn = (ip: IpAddress): boolean => elected.has(ip) || grouped.has(ip);
  const nameUniquely = createNamer();
  return [true, false].flatMap((own) => {
    const members = services.filter(({ addresses }) => addresses.some((ip) => isOwn(ip) === own));
    const floating = splitIntoChunks(own ? sorted(table.floatingAddresses ?? []) : [], maxEntries);
    const at = members[0]?.at ?? (floating.length > 0 ? table.director?.at : undefined);
    if (at === undefined) return [];
    const vips = sorted(members.flatMap(({ addresses }) => addresses.filter((ip) => isOwn(ip) === own)));
    const ranges = splitIntoChunks(joinRanges(vips), maxEntries);
    const networks = splitIntoChunks(listServerNetworks(members), maxEntries);
    const hasFailover = table.director?.configuration.failover !== undefined;
    // VRRP has also announced the VIPs outside the host's subnets.
    const isByL2 = (target === 'cluster' && hasFailover) || table.loneDirector !== undefined;
    const announce = own ? (isByL2 ? { l2: {} } : undefined) : { none: {} };
    const notes = own
      ? [...(vips.length > 0 ? [remark(at, open)] : []), ...noteTakenAddresses(members, elected)]
      : [remark(at, leftAlone)];
    const control = listControlPorts(members);
    const ofControl = control.length === 0 ? [] : [remark(at, describeControlPorts(control, target))];
    return Array.from({ length: Math.max(ranges.length, networks.length, floating.length) }, (_, index) => ({
      at,
      notes: index === 0 ? [...notes, ...ofControl] : [],
      manifest: {
        apiVersion,
        kind: 'AddressPool',
        metadata: { name: nameUniquely(toLabel(`vips-${vips[0] ?? floating[0]?.[0]}`)) },
        spec: {
          addresses: ranges[index],
          floatingAddresses: floating[index],
          otherPorts: own && ranges[index] !== undefined ? 'Host' : undefined,
          namespaces: members.length > 0 ? [namespace] : undefined,
          announce,
          realServerCIDRs: networks[index],
          allowedControlPorts: target === 'files' && control.length > 0 ? control : undefined,
        },
      },
    }));
  });
}

const open =
  'Programs on the host can still be reached on the other ports of these VIPs. To close those, remove otherPorts.';
const leftAlone =
  'The source does not put these VIPs on the host, so "announce: none" leaves that to the program that does it today.';

/** In a cluster, the namespace may be a tenant's, so the administrator has to decide. */
function describeControlPorts(ports: readonly number[], target: ImportInput['target']): string {
  return target === 'files'
    ? 'allowedControlPorts is needed only if a real server is a director.'
    : `If a real server is a node, add allowedControlPorts: [${ports.join(', ')}] to this pool.`;
}

function noteTakenAddresses(
  services: readonly FittedService[],
  elected: ReadonlySet<IpAddress>,
): readonly Note[] {
  return services.flatMap(({ at, addresses, isGrouped }) => {
    const taken = addresses.filter((ip) => !elected.has(ip));
    if (isGrouped !== true || taken.length === 0) return [];
    const name = describeService({ addresses: taken });
    return [
      changed(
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

function listServerNetworks(services: readonly FittedService[]): readonly string[] {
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

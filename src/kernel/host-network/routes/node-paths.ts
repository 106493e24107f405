import type { IpAddress } from '#base';
import { errno, type NetlinkConnection, type NetlinkRequest } from '#netlink';
import { deleteLinkRequest, setLinkUpRequest } from './rtnetlink-codec.ts';
import {
  addLinkAddressRequest,
  addMacvlanRequest,
  setNeighbourRequest,
  setRouteRequest,
} from './node-path-codec.ts';
import { formatHardwareAddress, type Neighbour } from './neighbour-codec.ts';
import { nodePathDevices, type NodePaths, type ObservedLink, type SysctlProfile } from '../types.ts';

/**
 * A *node path* is the way on which directors reach the pods of one director past its IPVS, through the macvlan
 * interfaces `lvs-out` and `lvs-in`; see `nodePathDevices`.
 * This constant is the address of `lvs-in`. With `rp_filter=2`, an interface without an address drops all packets whose
 * reverse path leads through another device.
 */
export const nodePathAddress = '169.254.76.86' as IpAddress;

export interface NodePathHost {
  readonly connection: Pick<NetlinkConnection, 'batch'>;
  readonly listLinks: () => readonly ObservedLink[];
  readonly listNeighbours: () => readonly Neighbour[];
  readonly applySysctls: (profile: SysctlProfile) => unknown;
}

/** Returns the existing node paths, or undefined if one of their devices is missing or down. */
export function readNodePaths({
  listLinks,
  listNeighbours,
}: Pick<NodePathHost, 'listLinks' | 'listNeighbours'>): NodePaths | undefined {
  const links = listLinks();
  const [inLink, outLink] = Object.values(nodePathDevices).map((name) =>
    links.find((link) => link.name === name),
  );
  const uplink = links.find(({ index }) => index === inLink?.parentIndex);
  if (inLink === undefined || outLink?.parentIndex !== uplink?.index || uplink === undefined)
    return undefined;
  if (!inLink.isUp || outLink?.isUp !== true) return undefined;
  const nodes = listNeighbours()
    .filter(({ linkIndex }) => linkIndex === outLink.index)
    .map(({ ip, hardwareAddress }) => ({ addresses: [ip], hardwareAddress }));
  return { uplink: uplink.name, hardwareAddress: formatHardwareAddress(inLink.hardwareAddress), nodes };
}

/**
 * Creates what is missing. Paths to directors that are gone are kept, because connections may still use them.
 * @throws LvsError when the kernel rejects a request
 */
export function makeNodePaths(paths: NodePaths, host: NodePathHost): void {
  const uplink = host.listLinks().find(({ name }) => name === paths.uplink);
  if (uplink === undefined) return;
  const request = (...requests: readonly NetlinkRequest[]): void => {
    const error = host.connection
      .batch(requests)
      .find((result) => result !== undefined && result.errno !== errno.EEXIST);
    if (error !== undefined) throw error;
  };
  for (const [name, hardwareAddress] of [
    [nodePathDevices.in, paths.hardwareAddress],
    [nodePathDevices.out, undefined],
  ] as const) {
    const link = host.listLinks().find((candidate) => candidate.name === name);
    const isAsDesired =
      link?.parentIndex === uplink.index &&
      (hardwareAddress === undefined || formatHardwareAddress(link.hardwareAddress) === hardwareAddress);
    if (isAsDesired) continue;
    if (link !== undefined) request(deleteLinkRequest(link));
    request(addMacvlanRequest(name, uplink, hardwareAddress));
  }
  host.applySysctls(
    new Map([
      [`net/ipv4/conf/${nodePathDevices.in}/rp_filter`, '2'],
      ...Object.values(nodePathDevices).flatMap((name): [string, string][] => [
        [`net/ipv6/conf/${name}/accept_ra`, '0'],
        [`net/ipv6/conf/${name}/addr_gen_mode`, '1'],
      ]),
    ]),
  );
  const links = new Map(host.listLinks().map((link) => [link.name, link]));
  const [inLink, outLink] = [links.get(nodePathDevices.in), links.get(nodePathDevices.out)];
  if (inLink === undefined || outLink === undefined) return;
  request(
    setLinkUpRequest(inLink),
    setLinkUpRequest(outLink),
    addLinkAddressRequest(nodePathAddress, inLink),
  );
  request(
    ...paths.nodes.flatMap(({ addresses, hardwareAddress }) =>
      addresses.flatMap((ip) => [
        setRouteRequest(ip, outLink),
        setNeighbourRequest(ip, hardwareAddress, outLink),
      ]),
    ),
  );
}

/** Returns an address of the host's own node path, and the interface that receives its packets. */
export function ownNodePath(
  { hardwareAddress, nodes }: NodePaths,
  links: readonly ObservedLink[],
): readonly [IpAddress | undefined, ObservedLink | undefined] {
  return [
    nodes.find((node) => node.hardwareAddress === hardwareAddress)?.addresses[0],
    links.find(({ name }) => name === nodePathDevices.in),
  ];
}

/** Deletes the devices, and with them their routes and neighbour entries. Used by `cleanup`. */
export function removeNodePaths({
  connection,
  listLinks,
}: Pick<NodePathHost, 'connection' | 'listLinks'>): void {
  const ownLinks = listLinks().filter(
    ({ name, kind }) => kind === 'macvlan' && (name === nodePathDevices.in || name === nodePathDevices.out),
  );
  const error = connection
    .batch(ownLinks.map(deleteLinkRequest))
    .find((result) => result !== undefined && result.errno !== errno.ENODEV);
  if (error !== undefined) throw error;
}

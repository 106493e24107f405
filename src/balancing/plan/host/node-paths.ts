import { isInCidr, type IpAddress } from '#base';
import type { NodePaths } from '#host-network/pure';
import type { DirectorFacts, Uplink } from '../types.ts';

/** The uplink that leads to an address without a router. */
function uplinkTo(ip: IpAddress, uplinks: readonly Uplink[]): Uplink | undefined {
  return uplinks.find(({ subnets }) => subnets.some((subnet) => isInCidr(ip, subnet)));
}

/**
 * Whether direct routing can reach an address. The controller knows no uplinks, so it gets true and leaves the check to
 * the directors.
 */
export function isOnLink(ip: IpAddress, { uplinks }: Pick<DirectorFacts, 'uplinks'>): boolean {
  return uplinks.length === 0 || uplinkTo(ip, uplinks) !== undefined;
}

/**
 * Computes how this director reaches the pods on directors, including its own pods (`deliverTo: Node`). Those packets
 * must not pass IPVS a second time. So each director has a macvlan interface for them, whose MAC and IP addresses are
 * its `path`. All paths use the uplink that has this node's address. Returns undefined if this host is not a director
 * or cannot create the interfaces for them.
 */
export function computeNodePaths({
  cluster,
  ownAddresses,
  uplinks,
  hasNodePaths = true,
}: Pick<DirectorFacts, 'cluster' | 'ownAddresses' | 'uplinks' | 'hasNodePaths'>): NodePaths | undefined {
  if (!hasNodePaths) return undefined;
  const directors = Object.values(cluster?.nodes ?? {}).flatMap(({ addresses, path }) =>
    path === undefined ? [] : [{ addresses, path }],
  );
  const ownDirector = directors.find(({ addresses }) => addresses.some((ip) => ownAddresses.includes(ip)));
  const uplink = ownDirector?.addresses
    .map((ip) => uplinkTo(ip, uplinks))
    .find((candidate) => candidate !== undefined);
  if (ownDirector === undefined || uplink === undefined) return undefined;
  const isOnUplink = (ip: IpAddress): boolean => uplinkTo(ip, [uplink]) !== undefined;
  return {
    uplink: uplink.name,
    hardwareAddress: ownDirector.path.hardwareAddress,
    nodes: directors.filter(({ addresses }) => addresses.some(isOnUplink)).map(({ path }) => path),
  };
}

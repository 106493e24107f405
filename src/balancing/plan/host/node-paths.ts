import { isInCidr, type IpAddress } from '#base';
import type { NodePaths } from '#host-network/pure';
import type { DirectorFacts, Uplink } from '../types.ts';

/** The uplink that leads to an address without a router. */
function uplinkTo(ip: IpAddress, uplinks: readonly Uplink[]): Uplink | undefined {
  return uplinks.find(({ subnets }) => subnets.some((subnet) => isInCidr(ip, subnet)));
}

/** Whether direct routing can reach an address. A controller knows no uplinks, and leaves it to the directors. */
export function isNear(ip: IpAddress, { uplinks }: Pick<DirectorFacts, 'uplinks'>): boolean {
  return uplinks.length === 0 || uplinkTo(ip, uplinks) !== undefined;
}

/**
 * Computes the paths to the pods of directors, including this one. All of them use the uplink that has this node's
 * address. Returns undefined if this host is not a director or cannot have node paths.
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
  const own = directors.find(({ addresses }) => addresses.some((ip) => ownAddresses.includes(ip)));
  const uplink = own?.addresses.map((ip) => uplinkTo(ip, uplinks)).find((each) => each !== undefined);
  if (own === undefined || uplink === undefined) return undefined;
  const isOnUplink = (ip: IpAddress): boolean => uplinkTo(ip, [uplink]) !== undefined;
  return {
    uplink: uplink.name,
    hardwareAddress: own.path.hardwareAddress,
    nodes: directors.filter(({ addresses }) => addresses.some(isOnUplink)).map(({ path }) => path),
  };
}

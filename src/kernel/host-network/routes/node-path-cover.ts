import type { NodePaths } from '../types.ts';

/**
 * Whether all desired node paths exist. A node path is the way by which directors reach the pods that run on one
 * director, bypassing the IPVS of that director. Leftover paths to directors that are gone are allowed.
 */
export function coversNodePaths(observed: NodePaths | undefined, desired: NodePaths): boolean {
  if (observed?.uplink !== desired.uplink || observed.hardwareAddress !== desired.hardwareAddress)
    return false;
  const known = new Map(
    observed.nodes.flatMap(({ addresses, hardwareAddress }) => addresses.map((ip) => [ip, hardwareAddress])),
  );
  return desired.nodes.every(({ addresses, hardwareAddress }) =>
    addresses.every((ip) => known.get(ip) === hardwareAddress),
  );
}

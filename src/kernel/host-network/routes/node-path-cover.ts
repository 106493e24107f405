import type { NodePaths } from '../types.ts';

/** Whether all desired node paths exist. Leftover paths to directors that are gone are allowed. */
export function coversNodePaths(there: NodePaths | undefined, desired: NodePaths): boolean {
  if (there?.uplink !== desired.uplink || there.hardwareAddress !== desired.hardwareAddress) return false;
  const known = new Map(
    there.nodes.flatMap(({ addresses, hardwareAddress }) => addresses.map((ip) => [ip, hardwareAddress])),
  );
  return desired.nodes.every(({ addresses, hardwareAddress }) =>
    addresses.every((ip) => known.get(ip) === hardwareAddress),
  );
}

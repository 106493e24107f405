import type { RealServerResource, RealServerSliceResource } from '#api';

/**
 * Builds the slices of a RealServer from a file, as the controller would for its addresses, so that the same rules
 * apply to real servers from files and from a cluster.
 */
export function staticSlices({
  apiVersion,
  metadata: { namespace, name },
  spec: { addresses, ports, virtualServiceRef },
}: RealServerResource): readonly RealServerSliceResource[] {
  if (addresses === undefined || virtualServiceRef === undefined) return [];
  const spec: RealServerSliceResource['spec'] = {
    virtualServiceName: virtualServiceRef.name,
    realServerName: name,
    ports,
    endpoints: addresses.map((address) => ({ address, phase: 'Serving' })),
  };
  return [{ apiVersion, kind: 'RealServerSlice', metadata: { namespace, name }, spec }];
}

import type { RealServerResource, RealServerSliceResource, RealServerSpec, VirtualServiceSpec } from '#api';

/**
 * Builds the slices of RealServers from files, as the controller would for their addresses, so that the same rules
 * apply to real servers from files and from a cluster.
 */
export function buildSlicesFromAddresses(
  realServers: readonly RealServerResource[],
  service: VirtualServiceSpec,
): readonly RealServerSliceResource[] {
  return realServers.flatMap(({ apiVersion, metadata: { namespace, name }, spec: server }) => {
    if (server.addresses === undefined || server.virtualServiceRef === undefined) return [];
    const spec: RealServerSliceResource['spec'] = {
      virtualServiceName: server.virtualServiceRef.name,
      realServerName: name,
      ports: targetPortsWithoutPod(server, service),
      endpoints: server.addresses.map((address) => ({ address, phase: 'Serving' })),
    };
    return { apiVersion, kind: 'RealServerSlice', metadata: { namespace, name }, spec };
  });
}

/**
 * Returns the target ports that are known without a pod. An empty list means that the servers listen on the virtual
 * ports.
 */
export function targetPortsWithoutPod(
  server: RealServerSpec,
  service: VirtualServiceSpec,
): RealServerSpec['ports'] {
  if (server.ports.length > 0 || service.ports.every(({ targetPort }) => targetPort === undefined))
    return server.ports;
  return service.ports.flatMap(({ name, port, targetPort = port }) =>
    typeof targetPort === 'number' && (server.virtualServiceRef?.port ?? name) === name
      ? { ...(name !== undefined && { name }), port: targetPort }
      : [],
  );
}

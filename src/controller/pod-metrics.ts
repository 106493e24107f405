/**
 * Yields the metric series that maps real servers to their pods and nodes, because directors know real servers only by
 * address and port.
 */
import { isIntercepting, type RealServerSliceSpec, type VirtualServiceResource } from '#api';
import { objectKey } from '#base';
import { formatRealServerKey } from '#ipvs/pure';
import { labels, type Series } from '#metrics';
import type { ControllerKinds } from './stores/controller-stores.ts';

export function* listPodSeries({
  virtualServices,
  realServerSlices,
  pods,
}: ControllerKinds): Series<'virtual_service' | 'real_server' | 'address' | 'pod_name' | 'node_name'> {
  // A PromQL join fails on duplicate series, and two RealServers may list pods with the same address and port.
  const seen = new Set<string>();
  for (const {
    metadata: { namespace },
    spec,
  } of realServerSlices.store.values()) {
    const key = objectKey({ namespace, name: spec.virtualServiceName });
    const ports = listKernelPorts(spec, virtualServices.store.get(key));
    for (const { address, podUID, nodeName = '' } of spec.endpoints) {
      const pod = pods.store.byIndex('address', address).find(({ uid }) => uid === podUID);
      if (pod === undefined) continue;
      for (const server of ports.map((port) => formatRealServerKey({ rip: address, port }))) {
        if (seen.has(`${key} ${server}`)) continue;
        seen.add(`${key} ${server}`);
        yield [
          labels({
            virtual_service: key,
            real_server: server,
            address,
            pod_name: pod.name,
            node_name: nodeName,
          }),
          1,
        ];
      }
    }
  }
}

/** Returns the ports under which the endpoints of a slice appear as real servers in IPVS. */
function listKernelPorts(
  slice: RealServerSliceSpec,
  service: VirtualServiceResource | undefined,
): readonly number[] {
  // With deliverTo Node, the real servers are nodes.
  if (service === undefined || service.spec.forwarding.deliverTo === 'Node') return [];
  const { ports, portGrouping } = service.spec;
  const numbers = (slice.ports.length > 0 ? slice.ports : ports).map(({ port }) => port);
  // If one IPVS service covers several ports, a real server that keeps the client's destination port has port 0.
  return portGrouping === 'Together' || isIntercepting(service.spec) ? [0, ...numbers] : numbers;
}

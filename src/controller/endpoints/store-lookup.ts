import { matchesLabels, virtualServiceKeyOf, type LabelSelector, type RealServerResource } from '#api';
import { objectKey } from '#base';
import type { PodRecord } from '#cluster';
import { anyPodIndexKey, selectorIndexKeys, type EndpointStores } from '../stores/indexes.ts';
import type { EndpointLookup } from './resolve-endpoints.ts';

/**
 * Returns the view of the stores in which the endpoints of one RealServer are looked up. `policy` says which addresses
 * may be real servers, and `grant` whether the RealServer may use a Service of another namespace.
 */
export function createEndpointLookup(
  realServer: RealServerResource,
  stores: EndpointStores,
  { policy, grant }: Pick<EndpointLookup, 'policy' | 'grant'>,
): EndpointLookup {
  return {
    virtualService: stores.virtualServices.get(virtualServiceKeyOf(realServer) ?? ''),
    podsSelectedBy: (inNamespace, selector) => findPods(stores.pods, inNamespace, selector),
    pod: (inNamespace, podName) => stores.pods.get(objectKey({ namespace: inNamespace, name: podName })),
    podsWithAddress: (ip) => stores.pods.byIndex('address', ip),
    endpointSlicesOf: (inNamespace, serviceName) =>
      stores.endpointSlices.byIndex('service', objectKey({ namespace: inNamespace, name: serviceName })),
    service: (inNamespace, serviceName) =>
      stores.servicePorts.get(objectKey({ namespace: inNamespace, name: serviceName })),
    // The index `onNodes` has the addresses of Services that kube-proxy serves on the nodes.
    isAcceptedByNodes: (ip) => stores.servicePorts.byIndex('onNodes', ip).length > 0,
    node: (nodeName) => stores.nodes.get(nodeName),
    storedPorts: () =>
      stores.realServerSlices
        .byIndex('realServer', objectKey(realServer.metadata))
        .flatMap(({ spec }) => spec.ports),
    policy,
    grant,
  };
}

function findPods(
  pods: EndpointStores['pods'],
  namespace: string,
  selector: LabelSelector,
): readonly PodRecord[] {
  // Each index key is a label that the selector requires, or `anyPodIndexKey` if it requires none.
  return selectorIndexKeys(namespace, selector)
    .flatMap((indexKey) =>
      indexKey === anyPodIndexKey(namespace)
        ? pods.byIndex('namespace', namespace)
        : pods.byIndex('label', indexKey),
    )
    .filter(({ labels }) => matchesLabels(selector, labels));
}

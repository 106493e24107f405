import type { Problem } from '#base';
import { isDirectorNode, labelIndexValue, type PodRecord, type ServiceRecord } from '#cluster';
import type { TrackedKinds } from '../stores/tracked-kinds.ts';

const nodeNameOf = ({ nodeName }: PodRecord) => ({ nodeName });

/**
 * Reports a Service with `externalTrafficPolicy: Local` whose directors run Cilium without kube-proxy. Cilium takes the
 * packets of a VIP with `ipMode: VIP` at the network device, and knows only the pods of its own node for them.
 */
export function warnOfCilium(
  { externalTrafficPolicy, hasCiliumNodeLimit: hasCiliumNodeSelector }: ServiceRecord,
  { pods, nodes }: Pick<TrackedKinds, 'pods' | 'nodes'>,
): readonly Problem[] {
  // The annotation service.cilium.io/node-selector limits Cilium to some nodes, which may exclude the directors.
  if (externalTrafficPolicy !== 'Local' || hasCiliumNodeSelector === true) return [];
  const listNodes = (key: string, value: string): readonly string[] =>
    pods.store
      .part(nodeNameOf)
      .byIndex('label', labelIndexValue('kube-system', key, value))
      .flatMap(({ nodeName }) => nodeName ?? []);
  const agents = listNodes('k8s-app', 'cilium');
  if (agents.length === 0) return [];
  // RKE2 runs kube-proxy as a static pod with the second label.
  if (['k8s-app', 'component'].some((key) => listNodes(key, 'kube-proxy').length > 0)) return [];
  if (!agents.some((name) => isDirectorNode(nodes.store.get(name) ?? { labels: {} }))) return [];
  const message =
    'Directors run Cilium and no kube-proxy pod. If Cilium replaces kube-proxy, it takes the clients of this Service ' +
    'before IPVS, and drops them on a director that has none of its pods. Use externalTrafficPolicy: Cluster, or ' +
    'exclude the directors with the annotation service.cilium.io/node-selector.';
  return [{ reason: 'TakenByCilium', message }];
}

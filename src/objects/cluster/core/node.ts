import { listAnnotationWarnings } from '#api';
import type { Cidr, IpAddress, Problem } from '#base';
import type { KubeObject, V1Node } from '#kube';
import { readAddresses, readNetworks } from './networks.ts';
import { asModel, fieldsOf, listOf, textMapOf, textOf, textsOf } from '../read-fields.ts';

/** What the operator needs to know of a Node; the rest of a Node is large and changes every few minutes. */
export interface NodeRecord {
  readonly name: string;
  readonly uid: string;
  /** Both internal and external addresses. None of them may become a VIP. */
  readonly addresses: readonly IpAddress[];
  /** The addresses at which other nodes reach it. */
  readonly internalAddresses: readonly IpAddress[];
  readonly podCidrs: readonly Cidr[];
  readonly isReady: boolean;
  /** Set while the network plug-in reports that the node has no pod network. */
  readonly isNetworkUnavailable?: true;
  /** Whether the node is cordoned. */
  readonly isUnschedulable: boolean;
  /** Whether a user has drained the node, so that its real servers get no new connections. */
  readonly isDraining: boolean;
  /** The warning about an annotation of ours that has no effect on the node, or not the one that its value suggests. */
  readonly annotationWarning?: Problem;
  readonly labels: Readonly<Record<string, string>>;
}

/** Nodes with this label, whatever its value, are directors. */
export const directorLabel = 'networking.lvs-operator.io/director';

/** Real servers on nodes with this annotation are drained. Its value is free text for the reason. */
export const drainAnnotation = 'networking.lvs-operator.io/drain';

export function isDirectorNode(node: Pick<NodeRecord, 'labels'>): boolean {
  return Object.hasOwn(node.labels, directorLabel);
}

export function parseNode(object: KubeObject): NodeRecord {
  const { metadata, spec, status } = asModel<V1Node>(object);
  const { podCIDR, podCIDRs, unschedulable } = fieldsOf(spec);
  const { addresses, conditions } = fieldsOf(status);
  const podNetworks = textsOf(podCIDRs);
  const internalIpTexts = listOf(addresses).flatMap((entry) => {
    const { type, address } = fieldsOf(entry);
    return type === 'InternalIP' ? [textOf(address) ?? ''] : [];
  });
  const hasCondition = (wantedType: string): boolean =>
    listOf(conditions).some((condition) => {
      const { type, status: conditionStatus } = fieldsOf(condition);
      return type === wantedType && conditionStatus === 'True';
    });
  return {
    name: metadata.name,
    uid: metadata.uid ?? '',
    addresses: readAddresses(listOf(addresses).map((entry) => textOf(fieldsOf(entry).address) ?? '')),
    internalAddresses: readAddresses(internalIpTexts),
    podCidrs: readNetworks(podNetworks.length > 0 ? podNetworks : [textOf(podCIDR) ?? '']),
    isReady: hasCondition('Ready'),
    ...(hasCondition('NetworkUnavailable') && { isNetworkUnavailable: true }),
    isUnschedulable: unschedulable === true,
    isDraining: Object.hasOwn(fieldsOf(metadata.annotations), drainAnnotation),
    ...readAnnotationWarning('Node', object),
    labels: textMapOf(metadata.labels),
  };
}

export function readAnnotationWarning(
  kind: 'Node' | 'Pod',
  object: KubeObject,
): Pick<NodeRecord, 'annotationWarning'> {
  const { name, annotations } = asModel<V1Node>(object).metadata;
  const [annotationWarning] = listAnnotationWarnings(kind, { name, annotations: fieldsOf(annotations) });
  return annotationWarning === undefined ? {} : { annotationWarning };
}

import { apiGroup } from '../../api/index.ts';
import type { KubeObject, ListOptions } from '../../kube/index.ts';
import { fieldsOf, listOf, textMapOf, textOf } from '../read-fields.ts';

/**
 * The Service by which directors find the switches for one Gateway. Its target ports tell a switch which port of which Gateway a
 * client meant: all Gateways share the addresses of the switches.
 */
export interface SwitchServiceRecord {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** RFC 3339. */
  readonly createdAt: string;
  /** `namespace/name` */
  readonly gateway: string;
  /** Of the GatewayClass with which it goes, as at an uninstall; undefined: of none. */
  readonly classUid: string | undefined;
  readonly ports: readonly SwitchPort[];
  readonly selector: Readonly<Record<string, string>>;
  /** Clients come by the nodes, and keep their addresses. */
  readonly isToNodes: boolean;
  /** Where each node says whether it has switches. */
  readonly healthCheckNodePort: number | undefined;
  /** By which nodes know packets for switches. */
  readonly ingress: readonly string[];
}

export interface SwitchPort {
  /** Of the Gateway. */
  readonly port: number;
  /** Where switches listen. */
  readonly targetPort: number;
}

/** Says which Gateway a Service is for. */
export const gatewayAnnotation = `${apiGroup}/gateway`;

export const switchServiceLabels = {
  'app.kubernetes.io/name': 'lvs-operator',
  'app.kubernetes.io/component': 'gateway',
} as const;

/** Of the pods that run switches. */
export const switchPodLabels = {
  'app.kubernetes.io/name': 'lvs-operator',
  'app.kubernetes.io/component': 'switch',
} as const;

/** @param namespace of the switches; a tenant can write these labels in others */
export function switchServices(namespace: string): ListOptions {
  const labelSelector = Object.entries(switchServiceLabels)
    .map(([key, value]) => `${key}=${value}`)
    .join();
  return { namespace, labelSelector };
}

export function parseSwitchService({ metadata, spec, status }: KubeObject): SwitchServiceRecord {
  const { ports, selector, externalTrafficPolicy, healthCheckNodePort } = fieldsOf(spec);
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    uid: metadata.uid ?? '',
    createdAt: textOf(metadata['creationTimestamp']) ?? '',
    gateway: textOf(fieldsOf(metadata['annotations'])[gatewayAnnotation]) ?? '',
    classUid: listOf(metadata['ownerReferences'])
      .map((owner) => textOf(fieldsOf(owner)['uid']))
      .at(0),
    ports: listOf(ports).flatMap((entry) => {
      const { port, targetPort } = fieldsOf(entry);
      return typeof port === 'number' && typeof targetPort === 'number' ? [{ port, targetPort }] : [];
    }),
    selector: textMapOf(selector),
    isToNodes: externalTrafficPolicy === 'Local',
    healthCheckNodePort: Number(healthCheckNodePort) || undefined,
    ingress: listOf(fieldsOf(fieldsOf(status)['loadBalancer'])['ingress']).flatMap(
      (entry) => textOf(fieldsOf(entry)['ip']) ?? [],
    ),
  };
}

/**
 * The Gateway port of each port where switches listen. If two Services claim one, the older has it; the controller gives the
 * other a new one.
 */
export function portsOfSwitches(
  services: Iterable<SwitchServiceRecord>,
): ReadonlyMap<number, { readonly gateway: string; readonly port: number }> {
  const owners = new Map<number, { readonly gateway: string; readonly port: number }>();
  for (const { gateway, ports } of [...services].toSorted(compareAge))
    for (const { port, targetPort } of ports)
      if (!owners.has(targetPort)) owners.set(targetPort, { gateway, port });
  return owners;
}

function compareAge(a: SwitchServiceRecord, b: SwitchServiceRecord): number {
  return `${a.createdAt} ${a.name}` < `${b.createdAt} ${b.name}` ? -1 : 1;
}

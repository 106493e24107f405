import { apiGroup, type ObjectRef } from '#api';
import type { KubeObject, ListOptions, V1Service } from '#kube';
import { asModel, fieldsOf, listOf, textMapOf, textOf } from '../read-fields.ts';

/**
 * The Service through which directors find the L7 switches for one Gateway. All Gateways share the addresses of the L7
 * switches, so the target port tells an L7 switch which Gateway and port a client connected to.
 */
export interface SwitchServiceRecord {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** RFC 3339. */
  readonly createdAt: string;
  /** `namespace/name` */
  readonly gateway: string;
  /** The uid of the GatewayClass that owns it, if any. Deleting the class, as an uninstall does, deletes it. */
  readonly classUid: string | undefined;
  readonly ports: readonly SwitchPort[];
  readonly selector: Readonly<Record<string, string>>;
  /**
   * Whether directors deliver packets to nodes instead of pods (`externalTrafficPolicy: Local`), which preserves client
   * addresses.
   */
  readonly isToNodes: boolean;
  /**
   * Whether the L7 switches see the client's address on all new connections, because the directors no longer apply
   * SNAT.
   */
  readonly keepsClients: boolean;
  /** The port on which each node reports whether it runs an L7 switch. */
  readonly healthCheckNodePort: number | undefined;
  /** The VIPs in the Service's `status.loadBalancer.ingress`, by which nodes recognise packets for the L7 switches. */
  readonly ingress: readonly string[];
}

export interface SwitchPort {
  /** The port of the Gateway. */
  readonly port: number;
  /** The port on which the L7 switches listen. */
  readonly targetPort: number;
}

/** Says which Gateway a Service is for. */
export const gatewayAnnotation = `${apiGroup}/gateway`;

/** Stores `keepsClients` of the record. Its value is `true` if the L7 switches see the addresses of clients. */
export const keepsClientsAnnotation = `${apiGroup}/keeps-clients`;

export const switchServiceLabels = {
  'app.kubernetes.io/name': 'lvs-operator',
  'app.kubernetes.io/component': 'gateway',
} as const;

/** The labels of the L7 switch pods. */
export const switchPodLabels = {
  'app.kubernetes.io/name': 'lvs-operator',
  'app.kubernetes.io/component': 'switch',
} as const;

/**
 * Selects the Services of the Gateways.
 * @param namespace the namespace of the L7 switches. The labels alone are not enough, because a tenant can set them in
 * other namespaces.
 */
export function switchServiceSelector(namespace: string): ListOptions {
  const labelSelector = Object.entries(switchServiceLabels)
    .map(([key, value]) => `${key}=${value}`)
    .join();
  return { namespace, labelSelector };
}

export function parseSwitchService(object: KubeObject): SwitchServiceRecord {
  const { metadata, spec, status } = asModel<V1Service>(object);
  const { ports, selector, externalTrafficPolicy, healthCheckNodePort } = fieldsOf(spec);
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    uid: metadata.uid ?? '',
    createdAt: textOf(metadata.creationTimestamp) ?? '',
    gateway: textOf(fieldsOf(metadata.annotations)[gatewayAnnotation]) ?? '',
    classUid: listOf(metadata.ownerReferences)
      .map((owner) => textOf(fieldsOf(owner).uid))
      .at(0),
    ports: listOf(ports).flatMap((entry) => {
      const { port, targetPort } = fieldsOf(entry);
      return typeof port === 'number' && typeof targetPort === 'number' ? [{ port, targetPort }] : [];
    }),
    selector: textMapOf(selector),
    isToNodes: externalTrafficPolicy === 'Local',
    keepsClients: fieldsOf(metadata.annotations)[keepsClientsAnnotation] === 'true',
    healthCheckNodePort: Number(healthCheckNodePort) || undefined,
    ingress: listOf(fieldsOf(fieldsOf(status).loadBalancer).ingress).flatMap(
      (entry) => textOf(fieldsOf(entry).ip) ?? [],
    ),
  };
}

/**
 * Maps each port on which L7 switches listen to its Gateway and the Gateway's port. If two Services have the same
 * target port, the older one wins, and the controller gives the other a new port.
 */
export function mapSwitchPorts(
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

/** Whether an object is named like the RealServer that the controller generates for the L7 switches of a listener. */
export function isSwitchServer({ kind, name }: Pick<ObjectRef, 'kind' | 'name'>): boolean {
  return kind === 'RealServer' && /\.gateway\.[a-z]+-\d+\.switches$/.test(name);
}

import { apiGroup, type Condition } from '#api';
import type { IpFamily } from '#base';
import type { KubeObject, ListOptions, V1LoadBalancerIngress, V1Service, V1ServicePort } from '#kube';
import { conditionsOf } from '../read-conditions.ts';
import { asModel, fieldsOf, listOf, textMapOf, textOf, textsOf, type Fields } from '../read-fields.ts';
import { isRestoredFromBackup, parseAddressHints, type AddressHints } from './address-hints.ts';

/** What the operator needs to know of a Service of type LoadBalancer. */
export interface ServiceRecord {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** Undefined if the Service is for the cluster's default load balancer. */
  readonly loadBalancerClass: string | undefined;
  /** Whether it is being deleted. A finalizer may keep it for a while. */
  readonly isDeleting: boolean;
  /** RFC 3339. */
  readonly createdAt: string;
  /** Whether a backup program has marked it as restored. */
  readonly isRestoredFromBackup: boolean;
  /** What the annotations of other load balancers, and the controller's own record, say about its addresses. */
  readonly hints: AddressHints;
  /** Only the annotations of our API group. */
  readonly annotations: Readonly<Record<string, string>>;
  readonly ports: readonly ServicePort[];
  /** Whether Kubernetes manages its EndpointSlices. Otherwise a user or another controller does. */
  readonly hasSelector: boolean;
  /** In the order of its cluster IPs. */
  readonly ipFamilies: readonly IpFamily[];
  readonly ipFamilyPolicy: 'SingleStack' | 'PreferDualStack' | 'RequireDualStack';
  readonly externalTrafficPolicy: 'Cluster' | 'Local';
  /** With Local, the port on which each node reports whether it has ready pods, if one is allocated. */
  readonly healthCheckNodePort: number | undefined;
  /** The session affinity timeout, or undefined without affinity. */
  readonly affinitySeconds: number | undefined;
  /** The source ranges as written, not yet validated. */
  readonly sourceRanges: readonly string[];
  /** Set if the ranges come from the legacy annotation, which kube-proxy ignores. */
  readonly hasRangesFromAnnotation?: true;
  /** Set if an annotation limits the nodes on which Cilium serves it. */
  readonly hasCiliumNodeLimit?: true;
  /** The annotation of another load balancer that makes the source ranges a deny list, if there is one. */
  readonly denyListAnnotation?: string;
  /** `spec.loadBalancerIP`, which Kubernetes deprecates. Undefined for 0.0.0.0, with which kube-vip asks for DHCP. */
  readonly loadBalancerIP: string | undefined;
  /** The published `status.loadBalancer.ingress`. */
  readonly ingress: readonly IngressRecord[];
  /** Our conditions (`acceptedCondition`, `readyCondition`). Other conditions are not read. */
  readonly accepted: Condition | undefined;
  readonly ready?: Condition | undefined;
}

/** Types of the conditions in the status of a Service. Without a prefix they would belong to Kubernetes. */
export const acceptedCondition = `${apiGroup}/Accepted`;
export const readyCondition = `${apiGroup}/Ready`;

export interface ServicePort {
  /** Undefined for the only port of a Service. */
  readonly name: string | undefined;
  readonly protocol: string;
  readonly port: number;
  /** The port of the pods. Undefined for a named port, which each pod resolves to its own number. */
  readonly targetPort?: number | undefined;
  /** The application protocol, such as `kubernetes.io/h2c`. */
  readonly appProtocol?: string;
}

/** An entry of `status.loadBalancer.ingress`. */
export interface IngressRecord {
  readonly ip?: string;
  readonly hostname?: string;
  readonly ipMode?: string;
}

/** Selects LoadBalancer Services on the server. A Service that changes its type leaves the list. */
export const loadBalancerServiceSelector: ListOptions = { fieldSelector: 'spec.type=LoadBalancer' };

/** The legacy annotation for source ranges. `spec.loadBalancerSourceRanges` takes precedence. */
export const sourceRangesAnnotation = 'service.beta.kubernetes.io/load-balancer-source-ranges';

/** With the value `deny`, Cilium rejects the clients in the source ranges and admits all others. */
const rangesPolicyAnnotation = 'service.cilium.io/src-ranges-policy';
const ciliumNodeAnnotations = ['service.cilium.io/node-selector', 'service.cilium.io/node'];

/** The API server's default of `sessionAffinityConfig.clientIP.timeoutSeconds`. */
const defaultAffinitySeconds = 10_800;

export function parseService(object: KubeObject): ServiceRecord {
  const { metadata, spec, status } = asModel<V1Service>(object);
  const fields = fieldsOf(spec);
  const annotations = textMapOf(metadata.annotations);
  const ranges = textsOf(fields.loadBalancerSourceRanges);
  const affinityTimeout = fieldsOf(fieldsOf(fields.sessionAffinityConfig).clientIP).timeoutSeconds;
  const policy = fields.ipFamilyPolicy;
  const loadBalancerIp = textOf(fields.loadBalancerIP);
  const families = textsOf(fields.ipFamilies).filter((family) => family === 'IPv4' || family === 'IPv6');
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    uid: metadata.uid ?? '',
    loadBalancerClass: textOf(fields.loadBalancerClass),
    isDeleting: typeof metadata.deletionTimestamp === 'string',
    createdAt: textOf(metadata.creationTimestamp) ?? '',
    isRestoredFromBackup: isRestoredFromBackup(metadata),
    hints: parseAddressHints(metadata),
    annotations: Object.fromEntries(
      Object.entries(annotations).filter(([key]) => key.startsWith(`${apiGroup}/`)),
    ),
    ports: listOf(fields.ports).map((port) => parseServicePort(fieldsOf(port))),
    hasSelector: Object.keys(fieldsOf(fields.selector)).length > 0,
    ipFamilies: families.length === 0 ? ['IPv4'] : families,
    ipFamilyPolicy: policy === 'PreferDualStack' || policy === 'RequireDualStack' ? policy : 'SingleStack',
    externalTrafficPolicy: fields.externalTrafficPolicy === 'Local' ? 'Local' : 'Cluster',
    healthCheckNodePort: Number(fields.healthCheckNodePort) || undefined,
    affinitySeconds:
      fields.sessionAffinity === 'ClientIP'
        ? typeof affinityTimeout === 'number'
          ? affinityTimeout
          : defaultAffinitySeconds
        : undefined,
    sourceRanges: (ranges.length > 0 ? ranges : (annotations[sourceRangesAnnotation] ?? '').split(','))
      .map((range) => range.trim())
      .filter((range) => range !== ''),
    ...(ranges.length === 0 && sourceRangesAnnotation in annotations && { hasRangesFromAnnotation: true }),
    ...(ciliumNodeAnnotations.some((key) => key in annotations) && { hasCiliumNodeLimit: true }),
    ...(annotations[rangesPolicyAnnotation]?.toLowerCase() === 'deny'
      ? { denyListAnnotation: rangesPolicyAnnotation }
      : {}),
    loadBalancerIP: loadBalancerIp === '' || loadBalancerIp === '0.0.0.0' ? undefined : loadBalancerIp,
    ingress: listOf(fieldsOf(fieldsOf(status).loadBalancer).ingress).map((entry) =>
      parseIngress(fieldsOf(entry)),
    ),
    accepted: conditionsOf(status).find(({ type }) => type === acceptedCondition),
    ready: conditionsOf(status).find(({ type }) => type === readyCondition),
  };
}

export function parseServicePort(fields: Fields<V1ServicePort>): ServicePort {
  const { name, protocol, port, targetPort = port } = fields;
  const appProtocol = textOf(fields.appProtocol);
  return {
    name: textOf(name) || undefined,
    protocol: textOf(protocol) ?? 'TCP',
    port: typeof port === 'number' ? port : 0,
    targetPort: typeof targetPort === 'number' ? targetPort : undefined,
    ...(appProtocol === undefined ? {} : { appProtocol }),
  };
}

function parseIngress(entry: Fields<V1LoadBalancerIngress>): IngressRecord {
  const ip = textOf(entry.ip);
  const hostname = textOf(entry.hostname);
  const ipMode = textOf(entry.ipMode);
  return {
    ...(ip === undefined ? {} : { ip }),
    ...(hostname === undefined ? {} : { hostname }),
    ...(ipMode === undefined ? {} : { ipMode }),
  };
}

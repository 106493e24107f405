import { objectKey, tryParseIpAddress, type IpAddress } from '#base';
import type {
  DiscoveryV1EndpointPort,
  KubeObject,
  V1Endpoint,
  V1EndpointSlice,
  V1ObjectReference,
} from '#kube';
import { asModel, fieldsOf, listOf, textOf, textsOf, type Fields } from '../read-fields.ts';

/** An EndpointSlice, without the fields that only kube-proxy needs. */
export interface EndpointSliceRecord {
  readonly namespace: string;
  readonly name: string;
  /** Undefined if it belongs to no Service. */
  readonly serviceName: string | undefined;
  /** Whether Kubernetes manages it from the Service's selector, rather than a user or another controller. */
  readonly followsService: boolean;
  /** With FQDN, the endpoints are hostnames, which the kernel cannot balance, so none is read. */
  readonly addressType: 'IPv4' | 'IPv6' | 'FQDN';
  /** The name is empty if the Service has a single unnamed port. */
  readonly ports: readonly EndpointPort[];
  readonly endpoints: readonly EndpointRecord[];
}

export interface EndpointPort {
  readonly name: string;
  readonly protocol: string;
  /** Undefined means all ports. */
  readonly port: number | undefined;
}

export interface EndpointRecord {
  /** The first of its addresses: the API gives no meaning to others, and Kubernetes writes none. */
  readonly address: IpAddress;
  /** Serving and not terminating, or published whatever its state (`publishNotReadyAddresses`). */
  readonly isReady: boolean;
  /** Ready, whether terminating or not (KEP-1672). */
  readonly isServing: boolean;
  readonly isTerminating: boolean;
  readonly target: EndpointTarget | undefined;
  readonly nodeName: string | undefined;
}

/**
 * The object behind an endpoint, as the EndpointSlice names it. Whoever writes the slice can name any object, so
 * compare this with the real one.
 */
export interface EndpointTarget {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string | undefined;
}

export const serviceNameLabel = 'kubernetes.io/service-name';

export function parseEndpointSlice(object: KubeObject): EndpointSliceRecord {
  const { metadata, addressType, ports, endpoints } = asModel<V1EndpointSlice>(object);
  const namespace = metadata.namespace ?? '';
  const labels = fieldsOf(metadata.labels);
  return {
    namespace,
    name: metadata.name,
    serviceName: textOf(labels[serviceNameLabel]),
    followsService: labels['endpointslice.kubernetes.io/managed-by'] === 'endpointslice-controller.k8s.io',
    addressType: addressType === 'IPv6' || addressType === 'FQDN' ? addressType : 'IPv4',
    ports: listOf(ports).map((port) => parsePort(fieldsOf(port))),
    endpoints:
      addressType === 'FQDN'
        ? []
        : listOf(endpoints).flatMap((endpoint) => parseEndpoint(fieldsOf(endpoint), namespace) ?? []),
  };
}

function parsePort({ name, protocol, port }: Fields<DiscoveryV1EndpointPort>): EndpointPort {
  return {
    name: textOf(name) ?? '',
    protocol: textOf(protocol) ?? 'TCP',
    port: typeof port === 'number' ? port : undefined,
  };
}

/**
 * Whether the endpoint may get clients, at least as a last resort. As in kube-proxy, `serving` counts only while the
 * endpoint terminates.
 */
export function canGetClients({ isReady, isServing, isTerminating }: EndpointRecord): boolean {
  return isReady || (isServing && isTerminating);
}

/** Applies the defaults of discovery.k8s.io/v1: ready and serving are true, and terminating is false. */
function parseEndpoint(
  { addresses, conditions, targetRef, nodeName }: Fields<V1Endpoint>,
  namespace: string,
): EndpointRecord | undefined {
  const address = tryParseIpAddress(textsOf(addresses)[0] ?? '');
  if (address === undefined) return undefined;
  const { ready, serving, terminating } = fieldsOf(conditions);
  return {
    address,
    isReady: ready !== false,
    isServing: serving !== false,
    isTerminating: terminating === true,
    target: parseTarget(fieldsOf(targetRef), namespace),
    nodeName: textOf(nodeName),
  };
}

function parseTarget(
  { kind, namespace, name, uid }: Fields<V1ObjectReference>,
  ownNamespace: string,
): EndpointTarget | undefined {
  if (typeof kind !== 'string' || typeof name !== 'string') return undefined;
  return { kind, namespace: textOf(namespace) ?? ownNamespace, name, uid: textOf(uid) };
}

export type EndpointSliceIndex = 'service' | 'pod' | 'address';

/** Indexes slices by the `namespace/name` of their Service and of their pods, and by each address that has no pod. */
export const endpointSliceIndexes: Readonly<
  Record<EndpointSliceIndex, (slice: EndpointSliceRecord) => readonly string[]>
> = {
  service: ({ namespace, serviceName }) =>
    serviceName === undefined ? [] : [objectKey({ namespace, name: serviceName })],
  pod: ({ endpoints }) =>
    endpoints.flatMap(({ target }) => (target?.kind === 'Pod' ? [objectKey(target)] : [])),
  address: ({ endpoints }) =>
    endpoints.flatMap(({ address, target }) => (target?.kind === 'Pod' ? [] : [address])),
};

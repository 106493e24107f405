import { objectKey } from '#base';
import {
  gatewayType,
  mayRefer,
  parseServicePort,
  serviceType,
  type BackendRef,
  type BackendTlsPolicyRecord,
  type ReferenceGrantRecord,
  type ServicePort,
  type ServicePortsRecord,
} from '#cluster';
import type { ServedRoute } from './attachment.ts';
import { findTlsPolicy } from './backend-tls.ts';

/** A resolved backend of a route, or the reason why it is invalid. */
export type Backend =
  | {
      readonly kind: 'found';
      readonly ref: BackendRef;
      readonly port: ServicePort;
      /** Set if the servers are the addresses of this DNS name. Only L7 switches resolve it. */
      readonly externalName?: string;
    }
  | {
      readonly kind: 'invalid';
      readonly ref: BackendRef;
      readonly reason: BackendReason;
      readonly message: string;
    };

export type BackendReason =
  | 'InvalidKind'
  | 'RefNotPermitted'
  | 'BackendNotFound'
  | 'UnsupportedProtocol'
  | 'EndpointsRefused'
  | 'AddressFamilyMismatch';

/** Looks up the objects that the backend references of a route depend on. */
export interface BackendLookups {
  /**
   * The kind by which messages name a backend. On a standalone host, users write RealServers instead of Services.
   * @default Service
   */
  readonly backendKind?: 'RealServer';
  service(namespace: string, name: string): ServicePortsRecord | undefined;
  grantsOf(namespace: string): Iterable<ReferenceGrantRecord>;
  /** Returns at least the policies that target the Service. @param service `namespace/name` */
  tlsPoliciesOf(service: string): readonly BackendTlsPolicyRecord[];
}

const protocols = {
  TCPRoute: 'TCP',
  UDPRoute: 'UDP',
  HTTPRoute: 'TCP',
  GRPCRoute: 'TCP',
  TLSRoute: 'TCP',
} as const;

type ReferringRoute = Pick<ServedRoute, 'kind' | 'namespace' | 'backendRefs'>;

/**
 * Resolves the backends of a route. Permission to use a Service in another namespace is checked first, so that errors
 * reveal nothing about it.
 */
export function findBackends(route: ReferringRoute, lookups: BackendLookups): readonly Backend[] {
  return route.backendRefs.map((ref) => findBackend(ref, route, lookups));
}

function findBackend(ref: BackendRef, { kind, namespace }: ReferringRoute, lookups: BackendLookups): Backend {
  const invalid = (reason: BackendReason, message: string): Backend => ({
    kind: 'invalid',
    ref,
    reason,
    message,
  });
  const name = objectKey(ref);
  const { backendKind = 'Service' } = lookups;
  // The reference is the DNS name in an Ingress's `auth-url`, and not a Service.
  if (ref.isDnsName === true)
    return { kind: 'found', ref, port: unlistedPort(ref.port ?? 80), externalName: ref.name };
  if (ref.group !== serviceType.group || ref.kind !== serviceType.kind)
    return invalid('InvalidKind', `${ref.kind} ${name} cannot be a backend; only a Service can.`);
  const from = { group: gatewayType.group, kind, namespace };
  // The IngressClass may share the Service of an `auth-url` with all namespaces (`isSharedAuthService`). That needs no
  // ReferenceGrant.
  if (ref.isSharedAuthService !== true && !mayRefer(from, ref, lookups.grantsOf(ref.namespace)))
    return invalid(
      'RefNotPermitted',
      ref.isSharedAuthService === false
        ? `The annotation auth-url names Service ${name} of another namespace. List it in the chart value ingress.loginServices, or add a ReferenceGrant for kind ${kind} of namespace ${namespace}.`
        : `No ReferenceGrant of namespace ${ref.namespace} lets a ${kind} of namespace ${namespace} use ${backendKind} ${ref.name}.`,
    );
  const service = lookups.service(ref.namespace, ref.name);
  if (service === undefined) return invalid('BackendNotFound', `There is no ${backendKind} ${name}.`);
  const { externalName } = service;
  const subject = `${externalName === undefined ? backendKind : 'Service'} ${name}`;
  if (externalName !== undefined && (kind === 'TCPRoute' || kind === 'UDPRoute'))
    return invalid('BackendNotFound', `${subject} is of type ExternalName, which a ${kind} cannot use.`);
  const wantedPort = ref.port ?? ref.portName;
  if (wantedPort === undefined) return invalid('BackendNotFound', `The port of ${subject} is missing.`);
  const ports = service.ports.filter(
    (servicePort) => servicePort.port === wantedPort || servicePort.name === wantedPort,
  );
  // Kubernetes does not need the ports of an ExternalName Service, so most of them list none.
  if (externalName !== undefined && service.ports.length === 0 && ref.port !== undefined)
    ports.push(unlistedPort(ref.port));
  const port = ports.find(({ protocol }) => protocol === protocols[kind]);
  if (port !== undefined && isHttpOrGrpc(kind) && lacksTlsPolicy(ref, port, lookups))
    return invalid(
      'UnsupportedProtocol',
      `Port ${wantedPort} of ${subject} ${ref.needsTls === true ? 'expects TLS' : `has appProtocol ${port.appProtocol}`}, which needs a BackendTLSPolicy${ref.mayBeUnverified === false ? ', or the chart value ingress.allowUnverifiedBackends' : ''}.`,
    );
  if (port !== undefined)
    return { kind: 'found', ref, port, ...(externalName !== undefined && { externalName }) };
  return ports.length === 0
    ? invalid('BackendNotFound', `${subject} has no port ${wantedPort}.`)
    : invalid(
        'UnsupportedProtocol',
        `Port ${wantedPort} of ${subject} is for ${ports[0]?.protocol}, and a ${kind} needs ${protocols[kind]}.`,
      );
}

/** Stands in for a port that no Service lists, such as that of a DNS name. */
function unlistedPort(port: number): ServicePort {
  return parseServicePort({ port });
}

function isHttpOrGrpc(kind: ReferringRoute['kind']): boolean {
  return kind === 'HTTPRoute' || kind === 'GRPCRoute';
}

/**
 * Whether the port expects TLS but has no BackendTLSPolicy. Only a policy says how to verify the servers, and a port
 * that expects TLS must not get cleartext. An IngressClass may allow TLS without verification (`mayBeUnverified`),
 * which needs no policy.
 */
function lacksTlsPolicy(ref: BackendRef, port: ServicePort, lookups: BackendLookups): boolean {
  if (ref.mayBeUnverified === true) return false;
  if (port.appProtocol !== 'kubernetes.io/wss' && ref.needsTls !== true) return false;
  return findTlsPolicy(lookups.tlsPoliciesOf(objectKey(ref)), { ...ref, port }) === undefined;
}

/** The values of `appProtocol` that the L7 switch follows. */
const appProtocols: ReadonlySet<string> = new Set([
  'http',
  'kubernetes.io/h2c',
  'kubernetes.io/ws',
  'kubernetes.io/wss',
]);

/** Returns a sentence for each `appProtocol` that has no effect. Such backends are served all the same. */
export function listAppProtocolWarnings(
  kind: ReferringRoute['kind'],
  backends: readonly Backend[],
): readonly string[] {
  const warnings = backends.flatMap((backend) => {
    const appProtocol = backend.kind === 'found' ? backend.port.appProtocol : undefined;
    if (!isHttpOrGrpc(kind) || appProtocol === undefined || appProtocols.has(appProtocol)) return [];
    const { namespace, name } = backend.ref;
    return `The appProtocol ${appProtocol} of Service ${namespace}/${name} has no effect: HTTP/2 takes kubernetes.io/h2c or a GRPCRoute, and TLS a BackendTLSPolicy.`;
  });
  return [...new Set(warnings)];
}

import { objectKey, type IpFamily, type ObjectKey } from '#base';
import type { GatewayListener, GatewayRecord, ServicePort } from '#cluster';
import type { Backend, BackendLookups } from '#gateway';
import { gatewayVirtualServiceKey, realServerNameOf } from './object-names.ts';

/** What the translation of a Gateway reads from the cluster. */
export interface GatewayLookup extends BackendLookups {
  /** Families of the endpoints that are ready behind this port of a Service. */
  readyEndpointFamilies(namespace: string, service: string, port: ServicePort): ReadonlySet<IpFamily>;
  /** Returns the IP families in which the Gateway can have an address. */
  addressFamilies(gateway: GatewayRecord): readonly IpFamily[];
  /** Returns why all endpoints of a RealServer are rejected, if they are. */
  whyAllEndpointsRejected(realServer: ObjectKey): string | undefined;
  /**
   * Returns the IP families of a VirtualService's addresses, which its endpoints must have too, or undefined if it does
   * not exist.
   */
  virtualServiceFamilies(virtualService: ObjectKey): ReadonlySet<IpFamily> | undefined;
}

/** Where a backend is used. */
export interface BackendUsage {
  readonly gateway: GatewayRecord;
  readonly listener: Pick<GatewayListener, 'protocol' | 'port'>;
}

interface ServersOfPort {
  readonly namespace: string;
  readonly service: string;
  readonly port: ServicePort;
}

/**
 * Whether any server behind a Service port accepts a listener's clients. If none does, the connections that the route's
 * weights give to this backend are refused.
 */
export function hasUsableServer(servers: ServersOfPort, usage: BackendUsage, lookup: GatewayLookup): boolean {
  const { namespace, service, port } = servers;
  const isReady = lookup.readyEndpointFamilies(namespace, service, port).size > 0;
  return isReady && problemOfServers(servers, usage, lookup) === undefined;
}

/** Marks backends with unusable servers as invalid, so that the route's status reports them like missing ones. */
export function checkBackendServers(
  backends: readonly Backend[],
  usages: readonly BackendUsage[],
  lookup: GatewayLookup,
): readonly Backend[] {
  return backends.map((backend) => {
    if (backend.kind === 'invalid') return backend;
    const { ref, port } = backend;
    const servers = { namespace: ref.namespace, service: ref.name, port };
    const [problem] = usages.flatMap((usage) => problemOfServers(servers, usage, lookup) ?? []);
    return problem === undefined ? backend : { kind: 'invalid', ref, ...problem };
  });
}

/** Returns why ready servers still get no clients. This lasts until a Service, Gateway or AddressPool changes. */
function problemOfServers(
  { namespace, service, port }: ServersOfPort,
  { gateway, listener }: BackendUsage,
  lookup: GatewayLookup,
): Pick<Extract<Backend, { kind: 'invalid' }>, 'reason' | 'message'> | undefined {
  const realServer = realServerNameOf(gateway, listener, { namespace, service, port: port.port });
  const rejection = lookup.whyAllEndpointsRejected(
    objectKey({ namespace: gateway.namespace, name: realServer }),
  );
  if (rejection !== undefined) return { reason: 'EndpointsRefused', message: rejection };
  const needed = lookup.virtualServiceFamilies(gatewayVirtualServiceKey(gateway));
  const ready = [...lookup.readyEndpointFamilies(namespace, service, port)];
  if (needed === undefined || ready.length === 0 || ready.some((family) => needed.has(family)))
    return undefined;
  return {
    reason: 'AddressFamilyMismatch',
    message: `Service ${namespace}/${service} has only ${ready.join()} endpoints, and Gateway ${gateway.name} only ${[...needed].join()} addresses.`,
  };
}

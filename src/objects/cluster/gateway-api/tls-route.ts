import type { KubeObject } from '#kube';
import { parseBackendRef, parseGatewayRoute, type BackendRef, type GatewayRoute } from './gateway-route.ts';
import { fieldsOf, listOf, textsOf } from '../read-fields.ts';

/** A route that matches TLS connections by SNI. */
export interface TlsRoute extends GatewayRoute {
  readonly kind: 'TLSRoute';
  readonly hostnames: readonly string[];
  readonly backendRefs: readonly BackendRef[];
}

export function parseTlsRoute(object: KubeObject): TlsRoute {
  const route = parseGatewayRoute('TLSRoute', object);
  const { hostnames, rules } = fieldsOf(object['spec']);
  const [rule] = listOf(rules);
  return {
    ...route,
    kind: 'TLSRoute',
    hostnames: textsOf(hostnames),
    backendRefs: listOf(fieldsOf(rule)['backendRefs']).map((backend) =>
      parseBackendRef(fieldsOf(backend), route),
    ),
  };
}

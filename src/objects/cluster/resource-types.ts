import { apiGroup, apiVersion } from '#api';
import type { ResourceType } from '#kube';

const ownVersion = apiVersion.slice(apiGroup.length + 1);

export const virtualServiceType = ownType('VirtualService', 'virtualservices', true);
export const realServerType = ownType('RealServer', 'realservers', true);
export const realServerSliceType = ownType('RealServerSlice', 'realserverslices', true);
export const addressPoolType = ownType('AddressPool', 'addresspools', false);
export const bgpPeerType = ownType('BGPPeer', 'bgppeers', false);
export const virtualAddressType = ownType('VirtualAddress', 'virtualaddresses', false);
export const directorType = ownType('Director', 'directors', false);

export const balancingPolicyType = ownType('BalancingPolicy', 'balancingpolicies', true);

export const podType = builtInType('', 'v1', 'Pod', 'pods', true);
export const serviceType = builtInType('', 'v1', 'Service', 'services', true);
export const configMapType = builtInType('', 'v1', 'ConfigMap', 'configmaps', true);
export const secretType = builtInType('', 'v1', 'Secret', 'secrets', true);
export const nodeType = builtInType('', 'v1', 'Node', 'nodes', false);
export const namespaceType = builtInType('', 'v1', 'Namespace', 'namespaces', false);
export const endpointSliceType = builtInType(
  'discovery.k8s.io',
  'v1',
  'EndpointSlice',
  'endpointslices',
  true,
);
/** Served since Kubernetes 1.33 (KEP-1880). On 1.32, a watch fails because the kind does not exist. */
export const serviceCidrType = builtInType('networking.k8s.io', 'v1', 'ServiceCIDR', 'servicecidrs', false);
export const ingressType = builtInType('networking.k8s.io', 'v1', 'Ingress', 'ingresses', true);
export const ingressClassType = builtInType(
  'networking.k8s.io',
  'v1',
  'IngressClass',
  'ingressclasses',
  false,
);

export const gatewayClassType = gatewayApiType('GatewayClass', 'gatewayclasses', false);
export const gatewayType = gatewayApiType('Gateway', 'gateways', true);
export const listenerSetType = gatewayApiType('ListenerSet', 'listenersets', true);
export const httpRouteType = gatewayApiType('HTTPRoute', 'httproutes', true);
export const grpcRouteType = gatewayApiType('GRPCRoute', 'grpcroutes', true);
export const tcpRouteType = gatewayApiType('TCPRoute', 'tcproutes', true, ['v1alpha2']);
export const tlsRouteType = gatewayApiType('TLSRoute', 'tlsroutes', true, ['v1alpha3', 'v1alpha2']);
export const udpRouteType = gatewayApiType('UDPRoute', 'udproutes', true, ['v1alpha2']);
export const backendTlsPolicyType = gatewayApiType('BackendTLSPolicy', 'backendtlspolicies', true, [
  'v1alpha3',
]);
export const referenceGrantType = gatewayApiType('ReferenceGrant', 'referencegrants', true, ['v1beta1']);

/** Served by metrics-server or an adapter, if one is installed. It supports get and list, but not watch. */
export const podMetricsType = builtInType('metrics.k8s.io', 'v1beta1', 'PodMetrics', 'pods', true);

function ownType(kind: string, plural: string, isNamespaced: boolean): ResourceType {
  return { group: apiGroup, version: ownVersion, kind, plural, isNamespaced };
}

function builtInType(
  ...[group, version, kind, plural, isNamespaced]: [string, string, string, string, boolean]
): ResourceType {
  return { group, version, kind, plural, isNamespaced };
}

/** The kinds of the Gateway API, which a cluster may lack. Its releases 1.2 to 1.5 have some only in older versions. */
function gatewayApiType(
  ...[kind, plural, isNamespaced, olderVersions]: [string, string, boolean, string[]?]
): ResourceType {
  const type = builtInType('gateway.networking.k8s.io', 'v1', kind, plural, isNamespaced);
  return olderVersions === undefined ? type : { ...type, olderVersions };
}

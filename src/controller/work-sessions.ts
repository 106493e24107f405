import { labelDirector, type DirectorLabelsOptions } from './directors/director-labels.ts';
import { GatewayReconciler, type GatewayReconcilerOptions } from './gateways/gateway-reconciler.ts';
import { ServiceReconciler, type ServiceReconcilerOptions } from './services/service-reconciler.ts';
import { writeBgpPeerStatus, type BgpPeerStatusOptions } from './status/bgp-peer-status.ts';
import { WorkSession, type WorkSessionOptions } from './work-session.ts';

/** Creates the session that reconciles Services of type LoadBalancer. */
export function serviceSession(
  options: WorkSessionOptions & Omit<ServiceReconcilerOptions, 'kinds'>,
): WorkSession {
  return new WorkSession(options, {
    name: 'services',
    subjects: [options.kinds.services],
    createReconciler: (kinds) => new ServiceReconciler({ ...options, kinds }),
  });
}

/** Creates the session that writes the statuses of BGPPeers. */
export function bgpPeerSession(options: WorkSessionOptions & BgpPeerStatusOptions): WorkSession {
  return new WorkSession(options, {
    name: 'bgppeers',
    subjects: [options.kinds.bgpPeers],
    createReconciler: (kinds) => ({
      reconcile: (name, signal) => writeBgpPeerStatus({ ...options, kinds }, name, signal),
    }),
  });
}

/** Creates the session that labels the nodes of directors. */
export function nodeSession(options: WorkSessionOptions & Omit<DirectorLabelsOptions, 'nodes'>): WorkSession {
  const { nodes } = options.kinds;
  return new WorkSession(options, {
    name: 'nodes',
    subjects: [nodes],
    createReconciler: () => ({
      reconcile: (name, signal) => labelDirector({ ...options, nodes: nodes.store }, name, signal),
    }),
  });
}

/** Creates the session that reconciles the kinds of the Gateway API, and Ingresses. */
export function gatewaySession(
  options: WorkSessionOptions & Omit<GatewayReconcilerOptions, 'kinds' | 'enqueue' | 'reads'>,
): WorkSession {
  const { gatewayClasses, gateways, backendTlsPolicies, switchServices, ingresses } = options.kinds;
  const { tcpRoutes, udpRoutes, httpRoutes, grpcRoutes, tlsRoutes } = options.kinds;
  const routes = [tcpRoutes, udpRoutes, httpRoutes, grpcRoutes, tlsRoutes];
  const session = new WorkSession(options, {
    name: 'gateways',
    subjects: [
      gatewayClasses,
      gateways,
      options.kinds.listenerSets,
      ...routes,
      backendTlsPolicies,
      ingresses,
    ].filter((kind) => kind !== undefined),
    createReconciler: (kinds, enqueue, reads) => new GatewayReconciler({ ...options, kinds, enqueue, reads }),
  });
  // `switchServices` are the Services through which directors reach the L7 switches, one for each Gateway.
  if (switchServices) session.followOwned(switchServices.store, ({ gateway }) => `Gateway ${gateway}`);
  return session;
}

import { objectKey } from '#base';
import { routesOfIngresses } from './describe-ingresses.ts';
import { resolveListenerSetRefs } from './describe-listener-sets.ts';
import type { ClusterObjects } from './read-cluster.ts';
import type { RouteRecord } from './records.ts';

/** Returns the routes and the Ingresses, each with the Gateways that it attaches to as its parents. */
export function listRoutes(
  { gatewayApi, events }: Pick<ClusterObjects, 'gatewayApi' | 'events'>,
  nowMs: number,
): readonly RouteRecord[] {
  if (gatewayApi === undefined) return [];
  const { routes, listenerSets, ingressClasses, ingresses } = gatewayApi;
  const sets = new Map(listenerSets.items.map((set) => [objectKey(set), set]));
  const classes = ingressClasses.isListed ? ingressClasses.items : undefined;
  return [
    ...routes.flatMap(({ items }) => items).map((route) => resolveListenerSetRefs(route, sets)),
    ...routesOfIngresses(ingresses?.items ?? [], { classes, events: events.items, nowMs }),
  ];
}

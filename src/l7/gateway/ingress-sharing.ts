/** Finds the Ingresses whose paths compete for the requests of a host. */
import { objectKey } from '#base';
import type { GatewayRecord } from '#cluster';
import { attachRoutes } from './attached-listeners.ts';
import { isOfIngress, type IngressRoute, type LabelsOf } from './attachment.ts';
import { sharesHosts } from './ingress-hosts.ts';
import { validateListeners } from './listeners.ts';

/** It is read only if a class shares hosts. */
export interface SharingWorld {
  gateway(key: string): GatewayRecord | undefined;
  readonly labelsOf: LabelsOf;
}

/** An Ingress that the Gateway refuses stays with its namespace, or it could change the ranks of the host's paths. */
export function groupByHost(
  routes: readonly IngressRoute[],
  world: SharingWorld,
): readonly (readonly IngressRoute[])[] {
  const gateways = Map.groupBy(routes, ({ parentRefs }) => parentRefs.map(objectKey).join());
  return [...gateways].flatMap(([key, own]) => {
    const gateway = own.some(sharesHosts) ? world.gateway(key) : undefined;
    const admitted = new Set(gateway && listAdmitted(gateway, own, world.labelsOf).map(claimOf));
    const hostOf = (route: IngressRoute): string =>
      admitted.has(claimOf(route)) ? route.hostnames.join() : claimOf(route);
    return [...Map.groupBy(own, hostOf).values()];
  });
}

function claimOf({ namespace, hostnames }: IngressRoute): string {
  return `${namespace}/${hostnames.join()}`;
}

function listAdmitted(
  gateway: GatewayRecord,
  routes: readonly IngressRoute[],
  labelsOf: LabelsOf,
): readonly IngressRoute[] {
  const listeners = validateListeners(gateway, { hasSwitches: true });
  return attachRoutes(gateway, routes, { listeners, labelsOf }).flatMap((one) =>
    one.routes.filter(isOfIngress),
  );
}

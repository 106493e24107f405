import { compareText, objectKey } from '#base';
import type { HttpRoute, Ingress, IngressClassRecord } from '#cluster';
import { readAnnotations } from './ingress-annotations.ts';
import { joinIngresses } from './ingress-ranks.ts';
import { translateIngress } from './ingress-routes.ts';
import type { SharingWorld } from './ingress-sharing.ts';

/** The name of this controller in IngressClasses. */
export const ingressController = 'networking.lvs-operator.io/ingress';

export interface IngressWorld extends SharingWorld {
  readonly classes: readonly IngressClassRecord[];
  /** @param className empty for the Ingresses that name no class */
  ingressesOf(className: string): readonly Ingress[];
  /** See `IngressContext`. @param gateway `namespace/name` */
  snatRemedyOf(gateway: string): string | undefined;
}

export const ingressIndexes = {
  class: ({ className }: Ingress): readonly string[] => [className],
  service: ({ namespace, rules, defaultBackend, annotations }: Ingress): readonly string[] => {
    const backends = [
      ...rules.flatMap(({ paths }) => paths.map(({ backend }) => backend)),
      defaultBackend,
      readAnnotations(annotations).settings.auth?.server,
    ];
    return [...new Set(backends.flatMap((one) => (one ? [objectKey({ namespace, ...one })] : [])))];
  },
};

/** Finds a class of any controller. Among several defaults, the first by name wins. */
export function findIngressClass(
  className: string,
  classes: readonly IngressClassRecord[],
): IngressClassRecord | undefined {
  if (className !== '') return classes.find(({ name }) => name === className);
  return classes.filter(({ isDefault }) => isDefault).toSorted((a, b) => compareText(a.name, b.name))[0];
}

/** Returns the routes of the Ingresses that a Gateway serves. @param gateway `namespace/name` */
export function listIngressRoutes(gateway: string, world: IngressWorld): readonly HttpRoute[] {
  const { classes } = world;
  const routes = ['', ...classes.map(({ name }) => name)].flatMap((className) => {
    const found = findIngressClass(className, classes);
    if (found?.controller !== ingressController || found.gateway !== gateway) return [];
    const context = { ...found.permissions, snatRemedy: world.snatRemedyOf(gateway) };
    return world.ingressesOf(className).flatMap((one) => translateIngress(one, gateway, context).routes);
  });
  return joinIngresses(routes, world);
}

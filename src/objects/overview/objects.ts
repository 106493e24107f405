import type { ObjectRef } from '#api';
import { objectKey } from '#base';
import type { Overview, ServiceOverview } from './overview.ts';

/** Equals `formatObjectRef`. Importing that would load zod. */
export function keyOf(ref: ObjectRef | undefined): string {
  if (ref === undefined) return '';
  return `${ref.kind} ${objectKey(ref)}`;
}

/** An Ingress is shown like a route. */
export function isRouteKind(kind = ''): boolean {
  return kind.endsWith('Route') || kind === 'Ingress';
}

/** Whether objects of this kind attach to a Gateway, which may have another owner. */
export function isAttachedKind(kind = ''): boolean {
  return isRouteKind(kind) || kind === 'ListenerSet';
}

const unservedReasons: ReadonlySet<string> = new Set(['OtherClass', 'NoClass', 'ClassNotFound', 'Deleted']);

/** False for a service that is deleted or belongs to another controller. It is listed last, and is not counted. */
export function isMeantToServe({ reason }: Pick<ServiceOverview, 'reason'>): boolean {
  return !unservedReasons.has(reason);
}

/** Finds a service by its object, or by one of its VirtualServices. */
export function findService(
  { services }: Pick<Overview, 'services'>,
  ref: ObjectRef,
): ServiceOverview | undefined {
  const key = keyOf(ref);
  const ownsVirtualService = ({ object, virtualServices }: ServiceOverview): boolean =>
    ref.kind === 'VirtualService' && object.namespace === ref.namespace && virtualServices.includes(ref.name);
  return services.find(({ object }) => keyOf(object) === key) ?? services.find(ownsVirtualService);
}

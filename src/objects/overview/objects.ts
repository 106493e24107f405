import type { ObjectRef } from '#api';
import { objectKey } from '#base';
import type { Overview, ServiceOverview } from './overview.ts';

/**
 * Returns a key such as `VirtualService default/web`, as `formatObjectRef` does. Importing that function would load
 * zod.
 */
export function keyOfRef(ref: ObjectRef | undefined): string {
  if (ref === undefined) return '';
  return `${ref.kind} ${objectKey(ref)}`;
}

/** Whether the overview shows objects of this kind as routes, which includes Ingresses. */
export function isRouteKind(kind = ''): boolean {
  return kind.endsWith('Route') || kind === 'Ingress';
}

/** Whether objects of this kind attach to a Gateway, which may have another owner. */
export function isGatewayAttachmentKind(kind = ''): boolean {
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
  const key = keyOfRef(ref);
  const ownsVirtualService = ({ object, virtualServices }: ServiceOverview): boolean =>
    ref.kind === 'VirtualService' && object.namespace === ref.namespace && virtualServices.includes(ref.name);
  return services.find(({ object }) => keyOfRef(object) === key) ?? services.find(ownsVirtualService);
}

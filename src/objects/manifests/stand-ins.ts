import { formatObjectRef, makeStandIn, readStandInRef, type Resource } from '#api';
import type { ManifestObject, RejectedObject } from './reading.ts';

/**
 * Lists the objects for an L7 switch: the accepted ones, and stand-ins for rejected ones. A stand-in is a generated
 * object that makes the requests of a rejected route, Ingress or policy fail, so that they are not served unprotected.
 * @param objects includes the last good versions of rejected objects
 */
export function withStandIns({
  objects,
  standInSources,
}: {
  readonly objects: ReadonlyMap<string, ManifestObject>;
  readonly standInSources: readonly RejectedObject[];
}): readonly { readonly resource: Resource }[] {
  const standIns = standInSources.flatMap(({ value, isDuplicate }) => {
    const ref = readStandInRef(value);
    const lastGood = ref && objects.get(formatObjectRef(ref))?.resource;
    return makeStandIn(value, { lastGood, isDuplicate }) ?? [];
  });
  return [...objects.values(), ...standIns.map((resource) => ({ resource }))];
}

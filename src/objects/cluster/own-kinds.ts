import { parseResource, type Resource, type ResourceKind } from '#api';
import { LvsError } from '#base';
import type { KubeObject } from '#kube';

export type ResourceOf<Kind extends ResourceKind> = Extract<Resource, { readonly kind: Kind }>;

/**
 * Returns a parser for one of our kinds. It applies the same rules as for files, but ignores unknown fields: newer CRDs
 * add defaults to every object, which must not make them all malformed for a director that is a version behind. An
 * error that it throws marks only that one object as malformed.
 */
export function parserOf<Kind extends ResourceKind>(kind: Kind): (object: KubeObject) => ResourceOf<Kind> {
  return (object) => {
    const parsed = parseResource(object, { unknownFields: 'ignore' });
    if (!parsed.ok) {
      // Each message begins with its path.
      const problems = parsed.problems.map(({ message }) => message);
      throw new LvsError('LVS_KUBE_MALFORMED', problems.join('; '), { subject: object.metadata.name });
    }
    const { resource } = parsed;
    if (!isKind(resource, kind)) {
      throw new LvsError('LVS_KUBE_MALFORMED', `is a ${resource.kind} among objects of kind ${kind}`);
    }
    return resource;
  };
}

function isKind<Kind extends ResourceKind>(resource: Resource, kind: Kind): resource is ResourceOf<Kind> {
  return resource.kind === kind;
}

import type { KubeObject } from '#kube';
import { fieldsOf, listOf, textOf } from '../read-fields.ts';

/** Lets objects of other namespaces refer to objects of its own. */
export interface ReferenceGrantRecord {
  readonly namespace: string;
  readonly name: string;
  readonly from: readonly ReferringKind[];
  readonly to: readonly ReferredKind[];
}

/** The source of a reference: a kind of object in one namespace. */
export interface ReferringKind {
  readonly group: string;
  readonly kind: string;
  readonly namespace: string;
}

interface ReferredKind {
  readonly group: string;
  readonly kind: string;
  /** Undefined means all objects of the kind. */
  readonly name: string | undefined;
}

export interface ReferredObject {
  readonly group: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export function parseReferenceGrant({ metadata, spec }: KubeObject): ReferenceGrantRecord {
  const { from, to } = fieldsOf(spec);
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    from: listOf(from).map((entry) => {
      const { group, kind, namespace } = fieldsOf(entry);
      return {
        group: textOf(group) ?? '',
        kind: textOf(kind) ?? '',
        namespace: textOf(namespace) ?? '',
      };
    }),
    to: listOf(to).map((entry) => {
      const { group, kind, name } = fieldsOf(entry);
      return { group: textOf(group) ?? '', kind: textOf(kind) ?? '', name: textOf(name) || undefined };
    }),
  };
}

/**
 * Whether an object may refer to another: both share a namespace, or a grant in the target's namespace allows it.
 * @param grants at least those in the namespace of `to`
 */
export function mayRefer(
  from: ReferringKind,
  to: ReferredObject,
  grants: Iterable<ReferenceGrantRecord>,
): boolean {
  if (from.namespace === to.namespace) return true;
  for (const grant of grants) {
    if (grant.namespace !== to.namespace) continue;
    const allowsSource = grant.from.some(
      ({ group, kind, namespace }) =>
        group === from.group && kind === from.kind && namespace === from.namespace,
    );
    const allowsTarget = grant.to.some(
      ({ group, kind, name }) =>
        group === to.group && kind === to.kind && (name === undefined || name === to.name),
    );
    if (allowsSource && allowsTarget) return true;
  }
  return false;
}

import { objectKey } from '#base';

/** Identifies one object in messages and keys. Cluster-scoped kinds have no namespace. */
export interface ObjectRef {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

/** `VirtualService default/web`, `AddressPool public`. Stable: it is shown in logs and used as a key. */
export function formatObjectRef(ref: ObjectRef): string {
  return `${ref.kind} ${objectKey(ref)}`;
}

/** Reverses `formatObjectRef`. */
export function parseObjectRef(text: string): ObjectRef | undefined {
  const [, kind, namespace, name] = /^(\w+) (?:([^/]+)\/)?(.+)$/.exec(text) ?? [];
  if (kind === undefined || name === undefined) return undefined;
  return namespace === undefined ? { kind, name } : { kind, namespace, name };
}

/** The reference of a parsed resource. */
export function objectRefOf(resource: {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string | undefined };
}): ObjectRef {
  const { name, namespace } = resource.metadata;
  return namespace === undefined ? { kind: resource.kind, name } : { kind: resource.kind, namespace, name };
}

import { isRecord } from '#base';

/** The common fields of all Kubernetes objects. Other fields depend on the kind. */
export interface KubeObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: ObjectMeta;
  readonly [field: string]: unknown;
}

export interface ObjectMeta {
  readonly name: string;
  readonly namespace?: string;
  readonly uid?: string;
  /** Opaque; changes whenever the object does. */
  readonly resourceVersion?: string;
  readonly [field: string]: unknown;
}

/** Metadata of a stored object, with everything that identifies the object and its version. */
export interface StoredMeta extends ObjectMeta {
  readonly uid: string;
  readonly resourceVersion: string;
}

export interface ResourceType {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** Versions with the same fields, newest first. A reflector uses one if the API server lacks `version`. */
  readonly olderVersions?: readonly string[];
  /** As in the path: `virtualservices`. */
  readonly plural: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
}

export function apiVersionOf(type: ResourceType): string {
  return type.group === '' ? type.version : `${type.group}/${type.version}`;
}

export interface PathOptions {
  /** Undefined for all namespaces, or for a cluster-scoped kind. */
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
  readonly subresource?: 'status';
}

/**
 * Returns the path of a collection, an object or its subresource. Names are encoded, so that each stays one segment.
 */
export function resourcePath(type: ResourceType, options: PathOptions = {}): string {
  const { namespace, name, subresource } = options;
  return [
    type.group === '' ? '/api' : `/apis/${type.group}`,
    type.version,
    ...(type.isNamespaced && namespace !== undefined ? ['namespaces', encodeURIComponent(namespace)] : []),
    type.plural,
    ...(name === undefined ? [] : [encodeURIComponent(name)]),
    ...(subresource === undefined ? [] : [subresource]),
  ].join('/');
}

/** Returns the metadata of an object from the API server, or undefined if the value is not a valid object. */
export function readStoredMeta(value: unknown): StoredMeta | undefined {
  if (!isRecord(value) || !isRecord(value['metadata'])) return undefined;
  const { name, namespace, uid, resourceVersion, ...others } = value['metadata'];
  if (typeof name !== 'string' || name === '') return undefined;
  if (typeof uid !== 'string' || uid === '') return undefined;
  if (typeof resourceVersion !== 'string' || resourceVersion === '') return undefined;
  if (namespace !== undefined && typeof namespace !== 'string') return undefined;
  return { ...others, name, uid, resourceVersion, ...(namespace === undefined ? {} : { namespace }) };
}

/** `namespace/name`, or `name` for objects without a namespace. */
export type ObjectKey = string;

export interface ObjectName {
  readonly name: string;
  readonly namespace?: string | undefined;
}

export function objectKey({ namespace, name }: ObjectName): ObjectKey {
  return namespace === undefined || namespace === '' ? name : `${namespace}/${name}`;
}

export function parseObjectKey(key: ObjectKey): ObjectName {
  const slash = key.indexOf('/');
  return slash < 0 ? { name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}

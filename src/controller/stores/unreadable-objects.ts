import { parseResource, readVirtualServiceStatus, type VirtualServiceResource } from '#api';
import { isRecord, objectKey, type ObjectKey } from '#base';
import type { KubeObject, MalformedObject } from '#kube';

/**
 * Keeps the raw objects of one kind that the API server accepts but our parser rejects. They need a status too, and a
 * store keeps only the error.
 */
export class UnreadableObjects {
  readonly #objects = new Map<ObjectKey, KubeObject>();

  /** Wraps the parser, and stores the objects that it rejects. */
  wrapParser<T>(parse: (object: KubeObject) => T): (object: KubeObject) => T {
    return (object) => {
      const key = objectKey(object.metadata);
      try {
        const parsed = parse(object);
        this.#objects.delete(key);
        return parsed;
      } catch (error) {
        this.#objects.set(key, object);
        throw error;
      }
    };
  }

  /** Returns the raw object, or undefined if a newer version has replaced it. */
  get({ key, uid, resourceVersion }: MalformedObject): KubeObject | undefined {
    const object = this.#objects.get(key);
    const { metadata } = object ?? {};
    return metadata?.uid === uid && metadata.resourceVersion === resourceVersion ? object : undefined;
  }
}

/**
 * Reads the status of an object that cannot be parsed. Our own controller wrote the status, so it can be read even if
 * the rest of the object cannot.
 */
export function readUnparsedStatus({ status }: KubeObject) {
  return readVirtualServiceStatus(
    status === undefined ? {} : { status: status as NonNullable<VirtualServiceResource['status']> },
  );
}

/**
 * Builds a stand-in for a VirtualService that this process could never parse. The stand-in requests the addresses and
 * ports that the status lists, and has all other readable fields. So the service keeps its addresses, and its slices
 * keep their ports and families. Directors never see the stand-in: they serve their own last good version. Returns
 * undefined if the status has no address or no port.
 */
export function substituteVirtualService(object: KubeObject): VirtualServiceResource | undefined {
  const { addresses, ports } = readUnparsedStatus(object);
  if (addresses.length === 0 || ports.length === 0) return undefined;
  const assigned = { addresses: addresses.map(({ ip }) => ({ ip })), ports };
  let otherFields = Object.entries(isRecord(object['spec']) ? object['spec'] : {});
  // Drops the fields with problems until the rest parses. If no field is to blame, it drops them all.
  for (;;) {
    const spec = { ...Object.fromEntries(otherFields), ...assigned };
    const parsed = parseResource({ ...object, spec }, { unknownFields: 'ignore' });
    if (parsed.ok) return parsed.resource.kind === 'VirtualService' ? parsed.resource : undefined;
    if (otherFields.length === 0) return undefined;
    const readable = otherFields.filter(([field]) => !parsed.problems.some(({ path }) => path[1] === field));
    otherFields = readable.length < otherFields.length ? readable : [];
  }
}

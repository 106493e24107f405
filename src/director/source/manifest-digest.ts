import { createHash } from 'node:crypto';
import { formatObjectRef, objectRefOf } from '#api';
import { messageTags } from '#peers';
import type { Resources } from '#plan';

/**
 * A summary of a director's objects that fits one datagram. Objects are spread over buckets by name, so that a
 * difference points to a few of them. Files, comments and the order of objects do not matter.
 *
 * ```
 * "LM", format (1 byte), 0 (1), hash of the product's version (4), 256 buckets (4 each)
 * ```
 */
export interface ManifestDigest {
  readonly bytes: Buffer;
  /** The names of the objects in each bucket. */
  readonly names: readonly (readonly string[])[];
}

const magic = Buffer.from(`${messageTags.manifests}\u0001\u0000`, 'latin1');
const headerBytes = 8;
const buckets = 256;

export function computeManifestDigest(
  { addressPools, virtualServices, realServers }: Resources,
  version: string,
): ManifestDigest {
  const bytes = Buffer.alloc(headerBytes + 4 * buckets);
  magic.copy(bytes);
  bytes.writeInt32BE(hash(version), magic.length);
  const names = Array.from({ length: buckets }, (): string[] => []);
  for (const resource of [...addressPools, ...virtualServices, ...realServers]) {
    const name = formatObjectRef(objectRefOf(resource));
    const bucket = hash(name) & (buckets - 1);
    const text = JSON.stringify([name, resource.spec], (_, value: unknown) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    bytes.writeInt32BE(bytes.readInt32BE(offsetOf(bucket)) ^ hash(text), offsetOf(bucket));
    names[bucket]?.push(name);
  }
  return { bytes, names };
}

/**
 * Compares this director's digest with a datagram. One from another version says nothing, because defaults may differ.
 * @returns this director's objects that may differ, or undefined if no difference is known
 */
export function findDifferingObjects(
  { bytes, names }: ManifestDigest,
  other: Buffer,
): readonly string[] | undefined {
  const isComparable =
    other.length === bytes.length && bytes.subarray(0, headerBytes).equals(other.subarray(0, headerBytes));
  if (!isComparable || bytes.equals(other)) return undefined;
  return names
    .filter((_, bucket) => bytes.readInt32BE(offsetOf(bucket)) !== other.readInt32BE(offsetOf(bucket)))
    .flat()
    .toSorted();
}

function offsetOf(bucket: number): number {
  return headerBytes + 4 * bucket;
}

function hash(text: string): number {
  return createHash('sha256').update(text).digest().readInt32BE();
}

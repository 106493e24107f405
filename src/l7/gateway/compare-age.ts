import { compareText, objectKey } from '#base';

interface CreatedObject {
  /** RFC 3339. */
  readonly createdAt: string;
  readonly namespace: string;
  readonly name: string;
}

/** Orders objects for Gateway API conflict resolution: the oldest wins, then the first by name. */
export function compareAge(a: CreatedObject, b: CreatedObject): number {
  return compareText(a.createdAt, b.createdAt) || compareText(objectKey(a), objectKey(b));
}

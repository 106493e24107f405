import { compareText } from '../base/index.ts';

interface Aged {
  /** RFC 3339. */
  readonly createdAt: string;
  readonly namespace: string;
  readonly name: string;
}

/** The order of the Gateway API: of objects that conflict, the oldest one wins, then the first by name. */
export function compareAge(a: Aged, b: Aged): number {
  return (
    compareText(a.createdAt, b.createdAt) ||
    compareText(`${a.namespace}/${a.name}`, `${b.namespace}/${b.name}`)
  );
}

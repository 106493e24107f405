import { apiGroup } from '../../api/index.ts';
import type { IpFamily } from '../../base/index.ts';

/** What is wrong with an object, in words for its author. */
export interface ObjectProblem {
  /** CamelCase, for an event. */
  readonly reason: string;
  readonly message: string;
}

/** An object with the annotations of our group. */
interface Annotated {
  readonly annotations: Readonly<Record<string, string>>;
}

const annotationNames = [
  'addresses',
  'address-families',
  'address-pool',
  'shared-address',
  'scheduler',
  'weight-policy',
  'forwarding',
  'policy',
  'source-ranges',
] as const;
/** A Gateway has a field for its policy, and a Service for its address families and the networks of its clients. */
const onlyOf: Readonly<Record<'Service' | 'Gateway', readonly AnnotationName[]>> = {
  Service: ['policy'],
  Gateway: ['address-families', 'source-ranges'],
};
type AnnotationName = (typeof annotationNames)[number];
export type Annotations = Readonly<Partial<Record<AnnotationName, string>>>;

export function annotationKey(name: string): string {
  return `${apiGroup}/${name}`;
}

export function sayAnnotation(name: AnnotationName): string {
  return `The annotation ${annotationKey(name)}`;
}

export function readAnnotations({ annotations }: Annotated): Annotations {
  return Object.fromEntries(
    annotationNames.flatMap((name) => {
      const value = annotations[annotationKey(name)]?.trim();
      return value === undefined ? [] : [[name, value]];
    }),
  );
}

export function unknownAnnotations({ annotations }: Annotated, kind: 'Service' | 'Gateway'): ObjectProblem[] {
  const foreign = onlyOf[kind === 'Service' ? 'Gateway' : 'Service'];
  const names = annotationNames.filter((name) => !foreign.includes(name));
  const known: ReadonlySet<string> = new Set(names.map(annotationKey));
  return Object.keys(annotations)
    .filter((key) => key.startsWith(annotationKey('')) && !known.has(key))
    .map((key) => ({
      reason: 'UnknownAnnotation',
      message: `There is no annotation ${key}. A ${kind} can have ${names.map(annotationKey).join(', ')}.`,
    }));
}

/** The addresses that the annotation names, as written. */
export function addressesOf({ addresses }: Annotations): readonly string[] | undefined {
  return splitList(addresses);
}

export function splitList(text: string | undefined): readonly string[] | undefined {
  return text?.split(',').map((part) => part.trim());
}

/** The fields of a VirtualService about addresses. Pools choose one of each family if none is named. */
export function addressRequests(
  { 'address-pool': pool, 'shared-address': sharedAs }: Annotations,
  { wanted, families }: { readonly wanted: readonly string[]; readonly families: readonly IpFamily[] },
): object {
  const ofPool = pool === undefined ? {} : { pool };
  if (wanted.length > 0) return { addresses: wanted.map((ip) => ({ ip, ...ofPool })) };
  if (pool === undefined && sharedAs === undefined) return { addressFamilies: families };
  return {
    addresses: families.map((family) => ({
      family,
      ...ofPool,
      ...(sharedAs === undefined ? {} : { sharedAs }),
    })),
  };
}

import { parseResource, type Resource } from '#api';

/** Returns an object as the product holds it. @throws Error with the problems of an invalid one. */
export function toParsed<const Written extends { readonly kind: string }>(object: Written) {
  const parsed = parseResource(object);
  if (!parsed.ok) throw new Error(parsed.problems.map(({ message }) => message).join('\n'));
  return parsed.resource as Extract<Resource, { kind: Written['kind'] }>;
}

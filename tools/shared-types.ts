/** Finds the objects that several fields of the API have in common, so that the reference prints each once. */
import type { OpenApiSchema } from '#api';

export interface SharedType {
  readonly name: string;
  readonly schema: OpenApiSchema;
}

/** By `shapeOf`, in the order of their first use. */
export type SharedTypes = ReadonlyMap<string, SharedType>;

/** A type is named after the first field that has it, unless that name is too narrow. */
const typeNames: Readonly<Record<string, string>> = {
  podSelector: 'LabelSelector',
  tls: 'TLS',
  send: 'Payload',
  expect: 'ExpectedPayload',
  headers: 'Header',
  additionalRequests: 'AdditionalRequest',
  forwarding: 'ServerForwarding',
};

/** The fields of an object, or of the entries of a list. What the object itself means may differ between its uses. */
export function shapeOf(schema: OpenApiSchema): string {
  const { properties, required } = schema.items ?? schema;
  return JSON.stringify([properties, required]);
}

export function findSharedTypes(roots: readonly OpenApiSchema[]): SharedTypes {
  const seen = new Map<string, SharedType>();
  const repeated = new Set<string>();
  const visit = ({ properties = {} }: OpenApiSchema): void => {
    for (const [field, child] of Object.entries(properties)) {
      const [schema, shape] = [child.items ?? child, shapeOf(child)];
      // A link would be no shorter than a single field.
      if (seen.has(shape) && Object.keys(schema.properties ?? {}).length > 1) repeated.add(shape);
      else {
        seen.set(shape, { name: typeNames[field] ?? field.charAt(0).toUpperCase() + field.slice(1), schema });
        visit(schema);
      }
    }
  };
  for (const root of roots) visit(root);
  return new Map([...seen].filter(([shape]) => repeated.has(shape)));
}

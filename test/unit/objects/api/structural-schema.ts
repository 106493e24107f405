import assert from 'node:assert/strict';
import { customResourceDefinitions, type OpenApiSchema } from '#api';

/** The schemas of our CRDs, by kind. */
export const schemas: ReadonlyMap<string, OpenApiSchema> = new Map(
  customResourceDefinitions().map(({ spec }) => [
    spec.names.kind,
    spec.versions[0]?.schema.openAPIV3Schema ?? assert.fail(),
  ]),
);

/** Every node of a schema with its path: `.spec.ports[].port`; the values of a mapping with keys of any name: `.*`. */
export function nodesOf(schema: OpenApiSchema, path = ''): [path: string, node: OpenApiSchema][] {
  return [
    [path, schema],
    ...Object.entries(schema.properties ?? {}).flatMap(([name, child]) => nodesOf(child, `${path}.${name}`)),
    ...(schema.additionalProperties === undefined ? [] : nodesOf(schema.additionalProperties, `${path}.*`)),
    ...(schema.items === undefined ? [] : nodesOf(schema.items, `${path}[]`)),
  ];
}

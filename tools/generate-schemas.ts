/** The API as JSON schemas: `schemas/` for editors and kubeconform, and the pools and peers in the chart's values. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import {
  apiGroup,
  apiVersion,
  customResourceDefinitions,
  kindReferences,
  type KindReference,
  type OpenApiSchema,
} from '#api';
import { chartFolder } from './generate-chart.ts';
import type { GeneratedFile } from './generated-file.ts';
import { toJsonSchema, type JsonSchema } from './json-schema.ts';

const $schema = 'http://json-schema.org/draft-07/schema#';
const $comment = 'Generated from src/objects/api by npm run generate. Do not edit.';

const schemaOfKind: ReadonlyMap<string, OpenApiSchema | undefined> = new Map(
  customResourceDefinitions().map(({ spec }) => [spec.names.kind, spec.versions[0]?.schema.openAPIV3Schema]),
);

/** kubeconform writes this as `{{.Group}}/{{.ResourceKind}}_{{.ResourceAPIVersion}}.json`. */
const fileOf = (kind: string): string =>
  `${apiGroup}/${kind.toLowerCase()}_${path.basename(apiVersion)}.json`;

const toFile = (name: string, schema: JsonSchema): GeneratedFile => ({
  path: `schemas/${name}`,
  content: `${JSON.stringify({ $schema, $comment, ...schema }, undefined, 2)}\n`,
});

/** Applies a schema to the objects that have these values. */
function when(values: Readonly<Record<string, string>>, schema: JsonSchema): JsonSchema {
  const properties = Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, { const: value }]),
  );
  // oxlint-disable-next-line unicorn/no-thenable -- It is a keyword of JSON Schema.
  return { if: { type: 'object', required: Object.keys(values), properties }, then: schema };
}

export function renderSchemas(): GeneratedFile[] {
  const references = kindReferences();
  const kinds = references.map(({ kind }) => kind);
  // An editor has one schema for a whole file, which may hold several kinds.
  const allOf = [
    when({ apiVersion }, { properties: { kind: { enum: kinds } } }),
    ...kinds.map((kind) => when({ apiVersion, kind }, { $ref: fileOf(kind) })),
  ];
  return [
    toFile('all.json', { allOf }),
    ...references.map((one) => toFile(fileOf(one.kind), describeKind(one))),
  ];
}

function describeKind({ kind, schema, resource, status }: KindReference): JsonSchema {
  const whole = schemaOfKind.get(kind) ?? schema;
  const converted = toJsonSchema(whole);
  return {
    ...converted,
    required: [...new Set(['apiVersion', 'kind', ...(whole.required ?? [])])],
    properties: {
      ...(converted['properties'] as JsonSchema),
      apiVersion: { enum: [apiVersion] },
      kind: { enum: [kind] },
      ...(resource && { metadata: { type: 'object' } }),
      ...(status && { status: { type: ['object', 'null'] } }),
    },
  };
}

/** Replaces `definitions`, the last entry of the chart's schema. The entries before it are written by hand. */
export function renderValuesSchema(): GeneratedFile {
  const [byHand] = readFileSync(path.join(chartFolder, 'values.schema.json'), 'utf8').split(
    '  "definitions":',
  );
  const specs = ['AddressPool', 'BGPPeer'].map((kind) => {
    const spec = schemaOfKind.get(kind)?.properties?.['spec'];
    if (spec === undefined) throw new Error(`${kind} has no spec`);
    const converted = toJsonSchema(spec, true);
    const { announce, ...properties } = converted['properties'] as Record<string, unknown>;
    // The chart replaces any empty value of this field with its default.
    if (announce !== undefined) properties['announce'] = { if: { enum: ['', [], false, 0] }, else: announce };
    return [kind, { $comment, ...converted, properties }];
  });
  const generated = JSON.stringify({ definitions: Object.fromEntries(specs) }, undefined, 2);
  return {
    path: 'charts/lvs-operator/values.schema.json',
    content: `${byHand}${generated.slice('{\n'.length)}\n`,
  };
}

/** What a release ships beside its program: CRDs, the chart and `deploy/`. */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { schemaEntries, type Schema } from './schema-entries.ts';
import type { Entry } from './surface.ts';

const readAll = (folder: string, pattern: string): string[] =>
  globSync(pattern, { cwd: folder }).map((file) => readFileSync(path.join(folder, file), 'utf8'));

interface Crd {
  readonly spec: {
    readonly group: string;
    readonly scope: string;
    readonly names: { readonly kind: string };
    readonly versions: readonly {
      readonly name: string;
      readonly served: boolean;
      readonly storage: boolean;
      readonly schema: { readonly openAPIV3Schema: Schema };
      readonly subresources?: object;
      readonly selectableFields?: readonly { readonly jsonPath: string }[];
      readonly additionalPrinterColumns?: readonly { name: string; type: string; priority?: number }[];
    }[];
  };
}

export function readCrds(folder: string): Entry[] {
  return readAll(folder, 'crds/*.yaml').flatMap((text) => {
    const { group, scope, names, versions } = (parse(text) as Crd).spec;
    const served = versions.filter((version) => version.served);
    return served.flatMap((version, index): Entry[] => {
      const kind = index === 0 ? names.kind : `${names.kind}/${version.name}`;
      const facts = {
        ...names,
        scope,
        apiVersion: `${group}/${version.name}`,
        subresources: Object.keys(version.subresources ?? {}),
        selectableFields: (version.selectableFields ?? []).map(({ jsonPath }) => jsonPath),
      };
      return [
        [`kind ${kind}`, facts],
        ...(version.additionalPrinterColumns ?? []).map(({ name, type, priority = 0 }): Entry => [
          `column ${kind}.${name}`,
          { type: [type], priority },
        ]),
        ...schemaEntries(`crd ${kind}`, version.schema.openAPIV3Schema),
      ];
    });
  });
}

export function readChart(folder: string): Entry[] {
  const read = (file: string): unknown =>
    parse(readFileSync(path.join(folder, 'charts/lvs-operator', file), 'utf8'));
  const alerts = read('files/alerts.yaml') as { alert: string; deprecatedName?: string; severity: string }[];
  // This one value changes with every release.
  const values = { ...(read('values.yaml') as object), defaultsVersion: undefined };
  // The specs of pools and peers have always had to fit their CRDs, which are compared on their own.
  const schema = read('values.schema.json') as Schema;
  const specOf = (value: string) => Object(schema.properties?.[value]?.additionalProperties);
  Reflect.deleteProperty(schema, 'definitions');
  Reflect.deleteProperty(specOf('addressPools'), 'allOf');
  Reflect.deleteProperty(specOf('bgpPeers'), '$ref');
  return [
    ...schemaEntries('helm values', withDefaults(schema, values)),
    ...alerts.flatMap(({ alert, deprecatedName = alert, severity }) =>
      [alert, deprecatedName].map((name): Entry => [`alert ${name}`, { severity }]),
    ),
  ];
}

function withDefaults(schema: Schema, value: unknown): Schema {
  if (value === undefined) return schema;
  if (schema.properties === undefined) return { ...schema, default: value };
  const properties = Object.entries(schema.properties).map(([key, field]) => [
    key,
    withDefaults(field, (value as Record<string, unknown>)[key]),
  ]);
  return { ...schema, properties: Object.fromEntries(properties) };
}

interface KubeObject {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels?: object };
  readonly spec?: { readonly selector?: object };
}

/** Users patch these objects, bind the roles and select pods by the labels. A selector cannot be changed in a cluster. */
export function readDeployment(folder: string): Entry[] {
  return readAll(folder, 'deploy/!(crds|kustomization).yaml')
    .flatMap((text) => parseAllDocuments(text).map((document) => document.toJS() as KubeObject))
    .map(({ kind, metadata, spec }) => [
      `object ${kind}/${metadata.name}`,
      { labels: Object.keys(metadata.labels ?? {}), ...(spec?.selector && { selector: spec.selector }) },
    ]);
}

import { readFileSync } from 'node:fs';
import path from 'node:path';
import {
  apiGroup,
  apiVersion,
  kindReferences,
  virtualServiceLabel,
  type KindReference,
  type OpenApiSchema,
} from '#api';
import { findSharedTypes, shapeOf, type SharedType, type SharedTypes } from './shared-types.ts';

const repository = path.resolve(import.meta.dirname, '..');

/** Where the example of a kind is cut from; examples are parsed and planned by tests. */
const exampleFiles: Readonly<Record<string, readonly string[]>> = {
  VirtualService: ['examples/standalone/web.yaml'],
  RealServer: [
    'examples/standalone/canary.yaml',
    'examples/cluster/pods.yaml',
    'examples/cluster/service.yaml',
  ],
  AddressPool: ['examples/standalone/address-pool.yaml', 'examples/cluster/address-pool.yaml'],
  BalancingPolicy: ['examples/gateway/policy.yaml'],
};

/** Kinds that no folder of examples holds. */
const inlineExamples: Readonly<Record<string, string>> = {
  BGPPeer: `apiVersion: ${apiVersion}
kind: BGPPeer
metadata:
  name: router
spec:
  address: 192.0.2.254
  asn: 64513
  localASN: 64512
  bfd: {}
`,
  RealServerSlice: `apiVersion: ${apiVersion}
kind: RealServerSlice
metadata:
  name: shop-stable-7hq2x
  labels:
    ${virtualServiceLabel}: shop
spec:
  virtualServiceName: shop
  realServerName: shop-stable
  ports:
    - name: https
      port: 8443
  endpoints:
    - address: 198.51.100.101
      phase: Serving
      weight: 85
      nodeName: node-a
      podUID: 0d4a9a3b-5a51-4b52-9c6c-6b8f7d0f8a11
    - address: 198.51.100.102
      phase: Draining
      deadline: 2026-01-31T12:05:00Z
      nodeName: node-b
      podUID: 5b0b7d53-4a76-4d8e-9f0e-2a5ad0a1c2de
`,
  VirtualAddress: `apiVersion: ${apiVersion}
kind: VirtualAddress
metadata:
  # The address: 2001:db8::10 would be 2001-db8--10.
  name: 192.0.2.10
spec:
  pool: public
  holders:
    - namespace: shop
      name: web
      ports:
        - protocol: TCP
          port: 443
`,
  Director: `apiVersion: ${apiVersion}
kind: Director
metadata:
  # The name of its node.
  name: node-a
spec: {}
`,
  DirectorConfiguration: `apiVersion: ${apiVersion}
kind: DirectorConfiguration
uplinks:
  # VIPs in this subnet are bound to eth1 and announced there.
  - interface: eth1
    cidrs: [192.0.2.0/24]
# The management network: never used for VIPs or real servers.
reservedCIDRs: [198.51.100.0/28]
timeouts:
  tcpSeconds: 1800
`,
};

/** The fields that most manifests have. They come first, in this order. */
const everydayFields: Readonly<Record<string, readonly string[]>> = {
  VirtualService: [
    'ports',
    'addresses',
    'scheduler',
    'healthCheck',
    'weightPolicy',
    'persistence',
    'sourceRanges',
    'forwarding',
  ],
  RealServer: ['virtualServiceRef', 'podSelector', 'addresses', 'ports', 'weight', 'state'],
  AddressPool: ['addresses', 'namespaces', 'default', 'realServerCIDRs', 'announce'],
  BalancingPolicy: ['scheduler', 'healthCheck', 'weightPolicy', 'persistence'],
  BGPPeer: ['address', 'asn', 'localASN', 'bfd'],
  DirectorConfiguration: ['uplinks', 'failover'],
  HealthCheck: [
    'intervalSeconds',
    'timeoutSeconds',
    'failureThreshold',
    'successThreshold',
    'port',
    'http',
    'tcp',
  ],
  WeightPolicy: ['type', 'metrics'],
};

interface FieldRow {
  readonly path: string;
  readonly schema: OpenApiSchema;
  readonly isRequired: boolean;
  /** The shared type that lists its fields. */
  readonly typeName: string | undefined;
}

/** docs/reference/api.md: every kind with its fields, rules and an example. */
export function renderApiReference(): string {
  const references = kindReferences().toSorted((a, b) => Number(a.isInternal) - Number(b.isInternal));
  const types = findSharedTypes(references.map(({ schema }) => schema));
  return `<!-- Generated from src/objects/api by "npm run generate". Do not edit. -->

# API reference

Group and version: \`${apiVersion}\`. The same YAML works from files and, with the
[CRDs](../../crds), in Kubernetes 1.32 or later. [examples/standalone](../../examples/standalone) and
[examples/cluster](../../examples/cluster) have complete files.

${references.map(({ kind, isInternal }) => `- [${kind}](#${kind.toLowerCase()})${isInternal ? ': internal' : ''}`).join('\n')}
- [Shared types](#shared-types), such as [HealthCheck](#healthcheck) and [WeightPolicy](#weightpolicy)

\`kubectl get lvs\` lists the objects of all kinds, and \`kubectl get lvs-tenant\` those that tenants may read.

How to read the tables:

- The everyday fields come first.
- \`[]\` stands for every entry of a list.
- Fields are optional unless marked **required**. Unknown fields are rejected.
- IP addresses have no leading zeros, zone or IPv4-mapped form (\`::ffff:192.0.2.1\`). A CIDR has no host bits set, and
  an address alone stands for its /32 or /128.
- Names of ports and namespaces are DNS labels (63 characters), and names of objects DNS subdomains (253).
- The operator writes \`status\`, and any of its fields may be absent. \`status.conditions[]\` are standard Kubernetes
  conditions. One that is present only while it is true signals a problem.

The rules under each table relate several fields. The API server rejects an object that breaks one, and so does a
director that reads files. Only a director detects an address range that ends before it begins.

${references.map((reference) => renderKind(reference, types)).join('\n')}
## Shared types

${[...types.values()].map((type) => renderType(type, types)).join('\n')}`;
}

function renderType({ name, schema }: SharedType, types: SharedTypes): string {
  return `### ${name}\n\n${renderFields(fieldRows(putEverydayFirst(name, schema), '', types))}`;
}

function putEverydayFirst(name: string, schema: OpenApiSchema): OpenApiSchema {
  const first = (everydayFields[name] ?? []).map((field): [string, OpenApiSchema] => {
    const child = schema.properties?.[field];
    if (child === undefined) throw new Error(`${name} has no field ${field}.`);
    return [field, child];
  });
  return { ...schema, properties: { ...Object.fromEntries(first), ...schema.properties } };
}

function renderKind(reference: KindReference, types: SharedTypes): string {
  const { kind, purpose, isInternal, schema, resource } = reference;
  const rows = fieldRows(putEverydayFirst(kind, schema), resource === undefined ? '' : 'spec.', types);
  return `## ${kind}

${isInternal ? `**Internal.** The operator writes it; do not create or edit one. ${purpose}` : purpose}

${renderResource(reference)}

${renderExamples(kind).join('\n\n')}

${renderFields(rows)}${renderRules(reference)}${renderStatus(reference)}`;
}

/** Nothing for a kind in which nothing can be set. */
function renderFields(rows: readonly FieldRow[]): string {
  if (rows.length === 0) return '';
  return `| Field | Type | Default | Limits | Meaning |
| --- | --- | --- | --- | --- |
${rows.map(renderRow).join('\n')}
`;
}

function renderRules({ rules }: KindReference): string {
  return rules.length === 0 ? '' : `\nRules:\n\n${rules.map(renderRule).join('\n')}\n`;
}

function renderStatus({ status }: KindReference): string {
  if (status === undefined) return '';
  const rows = fieldRows(status, 'status.', new Map())
    .filter(({ path: field }) => !field.startsWith('status.conditions[]'))
    .map(({ path: field, schema }) =>
      renderCells([`\`${field}\``, typeWords(schema), schema.description ?? '']),
    );
  return `\nStatus:\n\n| Field | Type | Meaning |\n| --- | --- | --- |\n${rows.join('\n')}\n`;
}

function renderResource({ resource }: KindReference): string {
  if (resource === undefined) {
    return 'Read by `lvs-operator director --config FILE`. It has no `metadata` and no `spec`.';
  }
  const { plural, shortName, scope } = resource;
  const where = scope === 'Namespaced' ? 'Namespaced' : 'Cluster-scoped';
  return `${where}. List them with \`kubectl get ${shortName}\` or \`kubectl get ${plural}.${apiGroup}\`.`;
}

function renderExamples(kind: string): readonly string[] {
  const files = exampleFiles[kind];
  const texts = files === undefined ? [inlineExamples[kind] ?? ''] : files.map((file) => firstOf(kind, file));
  return texts.map((text) => `\`\`\`yaml\n${text}\`\`\``);
}

/** The first object of a kind in a file. */
function firstOf(kind: string, file: string): string {
  const documents = readFileSync(path.join(repository, file), 'utf8').split(/^---\n/m);
  const document = documents.find((text) => text.includes(`\nkind: ${kind}\n`));
  if (document === undefined) throw new Error(`${file} has no ${kind}.`);
  return `${document.slice(document.indexOf('apiVersion:')).trimEnd()}\n`;
}

/** Every field below a node, parents before children. Entries that are single values are told with their list. */
function fieldRows(schema: OpenApiSchema, prefix: string, types: SharedTypes): FieldRow[] {
  const { properties = {}, required = [] } = schema;
  return Object.entries(properties)
    .filter(([name]) => !(prefix === '' && (name === 'apiVersion' || name === 'kind')))
    .flatMap(([name, child]) => {
      const typeName = types.get(shapeOf(child))?.name;
      const row = { path: `${prefix}${name}`, schema: child, isRequired: required.includes(name), typeName };
      if (typeName !== undefined) return [row];
      if (child.type === 'object') return [row, ...fieldRows(child, `${row.path}.`, types)];
      if (child.items?.type === 'object') return [row, ...fieldRows(child.items, `${row.path}[].`, types)];
      return [row];
    });
}

function renderRow({ path: field, schema, isRequired, typeName }: FieldRow): string {
  const link = typeName === undefined ? 'object' : `[${typeName}](#${typeName.toLowerCase()})`;
  const cells = [
    `\`${field}\``,
    typeWords(schema).replace('object', link),
    isRequired ? '**required**' : renderDefault(schema),
    limitWords(schema).join('; '),
    schema.description ?? '',
  ];
  return renderCells(cells);
}

function renderCells(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll('\n', ' ')).join(' | ')} |`;
}

function typeWords({ type, items, enum: words, additionalProperties }: OpenApiSchema): string {
  if (additionalProperties !== undefined) return `map of ${typeWords(additionalProperties)}`;
  if (items !== undefined) return `array of ${typeWords(items)}`;
  return words === undefined ? (type ?? 'integer or string') : 'enum';
}

function renderDefault(schema: OpenApiSchema): string {
  const value = schema.default;
  if (value === undefined) return '';
  // The default of a mapping is that of its fields.
  if (schema.type === 'object') return '';
  return Array.isArray(value) && value.length === 0
    ? 'empty'
    : `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``;
}

function limitWords(schema: OpenApiSchema): string[] {
  const { minimum, maximum, minItems = 0, maxItems, maxProperties, items, enum: words, maxLength } = schema;
  const limits: string[] = [];
  if (words !== undefined) limits.push(words.map((word) => `\`${word}\``).join(', '));
  if (minimum !== undefined && maximum !== undefined) limits.push(`${minimum} to ${maximum}`);
  if (maxItems !== undefined) {
    limits.push(minItems === 0 ? `at most ${maxItems} entries` : `${minItems} to ${maxItems} entries`);
  }
  if (maxProperties !== undefined) limits.push(`at most ${maxProperties} entries`);
  const form = schema['x-lvs-form'];
  // What a name looks like is told once, at the top.
  if (form !== undefined) limits.push(form.replace(/: .*/, ''));
  else if (maxLength !== undefined) limits.push(`at most ${maxLength} characters`);
  if (items !== undefined && items.type !== 'object') {
    limits.push(...limitWords(items).map((limit) => `each: ${limit}`));
  }
  return limits;
}

function renderRule({ name, guarantee, directorOnlyCheck }: KindReference['rules'][number]): string {
  return `- \`${name}\`: ${guarantee}${directorOnlyCheck === undefined ? '' : ` ${directorOnlyCheck}`}`;
}

/**
 * What only the sources describe: metrics, manifests without a CRD, and JSON output. Each is found by its public names,
 * so files, folders and identifiers may be renamed.
 */
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { API, type Checker, type Type } from 'typescript/sync';
import { schemaEntries, type Schema } from './schema-entries.ts';
import type { Entry } from './surface.ts';

export interface Source {
  readonly file: string;
  readonly text: string;
}

export function readSourceFiles(folder: string): Source[] {
  return globSync(path.join(folder, 'src/**/*.ts'))
    .toSorted()
    .map((file) => ({ file, text: readFileSync(file, 'utf8') }));
}

async function importValues(sources: readonly Source[], pattern: RegExp): Promise<Record<string, unknown>[]> {
  const modules = sources.filter(({ text }) => pattern.test(text)).map(({ file }) => import(file));
  return (await Promise.all(modules))
    .flatMap((module: object) => Object.values(module))
    .filter((value) => typeof value === 'object' && value !== null);
}

const isMetricName = (value: unknown): value is string =>
  typeof value === 'string' && /^lvs_\w+$/.test(value);

export async function readMetrics(sources: readonly Source[]): Promise<Entry[]> {
  const tables = await importValues(sources, /^ +lvs_\w+: \{/m);
  return tables.flatMap(Object.entries).flatMap(([name, row]: [string, Record<string, unknown>]) => {
    if (!isMetricName(name)) return [];
    const { type, labels = [], buckets } = row;
    // A row may have a second, deprecated name.
    const names = [name, ...Object.values(row).filter(isMetricName)];
    return names.map((one): Entry => [`metric ${one}`, { type: [type], labels, buckets }]);
  });
}

/** Each is the smallest schema with these fields. */
const manifests: Readonly<Record<string, readonly string[]>> = {
  DirectorConfiguration: ['kind', 'sysctls'],
  'VirtualService.spec': ['ports', 'addresses', 'scheduler'],
  'RealServer.spec': ['virtualServiceRef', 'weight'],
  'Gateway.spec': ['gatewayClassName', 'listeners'],
  'HTTPRoute.spec': ['parentRefs', 'rules[].matches[].path'],
  'GRPCRoute.spec': ['parentRefs', 'rules[].matches[].method.service'],
  'TLSRoute.spec': ['parentRefs', 'rules[].backendRefs'],
  'BackendTLSPolicy.spec': ['targetRefs', 'validation'],
};

/** What the parser of files accepts. It also has the defaults inside lists, which the CRDs leave to it. */
export async function readManifests(sources: readonly Source[]): Promise<Entry[]> {
  const values = await importValues(sources, /from 'zod'|\.describe\(|\.optional\(\)/);
  const schemas = values.flatMap((value) => {
    const schema = value as { toJSONSchema?: (options: object) => Schema };
    const json = schema.toJSONSchema?.({ io: 'input', unrepresentable: 'any' });
    return json === undefined ? [] : [schemaEntries('', json)];
  });
  return Object.entries(manifests).flatMap(([kind, fields]) => {
    const [entries = []] = schemas
      .filter((one) => fields.every((field) => one.some(([name]) => name === `.${field}`)))
      .toSorted((a, b) => a.length - b.length);
    // Only an API server merges lists.
    const unused = { 'list-type': undefined, 'list-map-keys': undefined, 'map-type': undefined };
    return entries.map(([name, facts]): Entry => [`manifest ${kind}${name}`, { ...facts, ...unused }]);
  });
}

/** Each is the largest type with these fields: a reader of the document may declare a part of it. */
const outputs: Readonly<Record<string, readonly string[]>> = {
  status: ['pid', 'kernel', 'counters', 'virtualServices'],
  switchStatus: ['pid', 'isServing', 'listeners', 'backends'],
  weights: ['version', 'virtualService', 'policy', 'directors', 'servers'],
  counters: ['version', 'takenAtMs', 'bootId', 'services'],
  overview: ['schemaVersion', 'source', 'problems', 'gaps', 'directors'],
  routes: ['listener', 'skipped', 'match', 'refusal'],
};

/** The JSON of commands and of `/v1/counters`, from its types: no sample has every optional field. */
export function readOutputs(folder: string, sources: readonly Source[]): Entry[] {
  const candidates = sources.filter(({ text }) =>
    Object.values(outputs).some((fields) => fields.every((field) => text.includes(field))),
  );
  return withChecker(folder, candidates, (checker) => {
    const types = candidates.flatMap(({ file, text }) =>
      [...text.matchAll(/(?<=^(?:export )?(?:interface|type) )\w/gm)].flatMap(({ index }) => {
        const symbol = checker.getSymbolAtPosition(file, index);
        if (symbol === undefined) return [];
        const type = checker.getDeclaredTypeOfSymbol(symbol);
        return [{ type, names: checker.getPropertiesOfType(type).map(({ name }) => name) }];
      }),
    );
    return Object.entries(outputs).flatMap(([output, fields]) => {
      const [found] = types
        .filter(({ names }) => fields.every((field) => names.includes(field)))
        .toSorted((a, b) => b.names.length - a.names.length);
      return found === undefined ? [] : schemaEntries(`output ${output}`, schemaOf(found.type, checker));
    });
  });
}

function withChecker<T>(folder: string, sources: readonly Source[], use: (checker: Checker) => T): T {
  const scratch = mkdtempSync(path.join(tmpdir(), 'lvs-surface-'));
  const config = path.join(scratch, 'tsconfig.json');
  const files = sources.map(({ file }) => file);
  const compilerOptions = { types: [] };
  writeFileSync(
    config,
    JSON.stringify({ extends: path.join(folder, 'tsconfig.json'), compilerOptions, files, include: [] }),
  );
  const api = new API({ cwd: folder });
  try {
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    if (project === undefined) throw new Error(`TypeScript cannot open the sources in ${folder}`);
    return use(project.checker);
  } finally {
    api.close();
    rmSync(scratch, { recursive: true });
  }
}

function schemaOf(type: Type, checker: Checker): Schema {
  if (type.isUnionType()) {
    const forms = type.getTypes().filter((form) => checker.typeToString(form) !== 'undefined');
    return { anyOf: forms.map((form) => schemaOf(form, checker)) };
  }
  if (type.isStringLiteralType() || type.isNumberLiteralType())
    return { type: typeof type.value, const: type.value };
  const primitives = {
    string: checker.getStringType(),
    number: checker.getNumberType(),
    boolean: checker.getBooleanType(),
    null: checker.getNullType(),
  };
  for (const [name, primitive] of Object.entries(primitives))
    if (checker.isTypeAssignableTo(type, primitive)) return { type: name };
  if (type.isTypeReference() && checker.isArrayLikeType(type)) {
    const items = checker.getTypeArguments(type).map((item) => schemaOf(item, checker));
    return {
      type: 'array',
      ...(checker.isArrayType(type) ? { items: items[0] ?? {} } : { prefixItems: items }),
    };
  }
  const fields = checker.getPropertiesOfType(type).flatMap((symbol) => {
    const field = checker.getTypeOfSymbol(symbol);
    return field === undefined ? [] : [{ name: symbol.name, field }];
  });
  const [values] = checker.getIndexInfosOfType(type);
  return {
    type: 'object',
    properties: Object.fromEntries(fields.map(({ name, field }) => [name, schemaOf(field, checker)])),
    ...(values && { additionalProperties: schemaOf(values.valueType, checker) }),
  };
}

import * as z from 'zod';
import { assert, isRecord } from '#base';
import type { CelRule, CelValidation } from './cel.ts';
import { formatDescriptionKey } from './fields.ts';

/**
 * A structural OpenAPI v3 schema, as a CRD requires: every node has one type, and only `properties`, `items` and
 * `additionalProperties` (a map with arbitrary keys) have children.
 */
export interface OpenApiSchema {
  /** Absent only with `x-kubernetes-int-or-string`. */
  readonly type?: 'object' | 'array' | 'string' | 'integer' | 'number' | 'boolean';
  readonly description?: string;
  readonly format?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly pattern?: string;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly maxProperties?: number;
  readonly properties?: Readonly<Record<string, OpenApiSchema>>;
  readonly required?: readonly string[];
  readonly items?: OpenApiSchema;
  /** The value schema of a map with arbitrary keys. It is never combined with `properties`. */
  readonly additionalProperties?: OpenApiSchema;
  readonly anyOf?: readonly object[];
  readonly 'x-kubernetes-int-or-string'?: boolean;
  readonly 'x-kubernetes-map-type'?: 'atomic' | 'granular';
  readonly 'x-kubernetes-list-type'?: 'atomic' | 'set' | 'map';
  readonly 'x-kubernetes-list-map-keys'?: readonly string[];
  readonly 'x-kubernetes-validations'?: readonly CelValidation[];
  /**
   * The format of a string, for the API reference. A CRD must not contain it, so CRDs are generated without
   * `keepsFormatDescriptions`.
   */
  readonly [formatDescriptionKey]?: string;
}

export interface OpenApiOptions {
  /** Whether to keep the format descriptions of strings. */
  readonly keepsFormatDescriptions: boolean;
}

/** The keys that are copied unchanged, in the order in which a CRD lists them. */
const plainKeys = [
  'description',
  'type',
  'format',
  'default',
  'enum',
  'pattern',
  'minLength',
  'maxLength',
  'minimum',
  'maximum',
  'minItems',
  'maxItems',
  'maxProperties',
] as const;
const structureKeys = [
  'x-kubernetes-int-or-string',
  'x-kubernetes-map-type',
  'x-kubernetes-list-type',
  'x-kubernetes-list-map-keys',
] as const;
/** A structural schema cannot constrain the keys of a map, so a CEL rule does that instead. */
const droppedKeys = ['propertyNames'] as const;
const childKeys = ['properties', 'required', 'items', 'additionalProperties'] as const;
const knownKeys = new Set<string>([
  ...plainKeys,
  ...structureKeys,
  ...droppedKeys,
  ...childKeys,
  'x-kubernetes-validations',
  'examples',
  formatDescriptionKey,
]);

/**
 * Converts a zod schema to a structural schema of its input, before defaults and parsing. Asserts that this is
 * possible, which it is not for unions, references and free-form objects.
 */
export function openApiSchema(schema: z.ZodType, options: OpenApiOptions): OpenApiSchema {
  return toStructural(z.toJSONSchema(schema, { target: 'openapi-3.0', io: 'input' }), options, []);
}

function toStructural(node: unknown, options: OpenApiOptions, path: readonly string[]): OpenApiSchema {
  assert(isRecord(node), `${path.join('.')} has no schema`);
  const { anyOf, ...otherKeys } = node;
  if (otherKeys['x-kubernetes-int-or-string'] === true && Array.isArray(anyOf)) {
    // Each limit applies only to values of its own type.
    const limits = anyOf.filter(isRecord).flatMap((alternative) => Object.entries(alternative));
    return toStructural({ ...Object.fromEntries(limits), ...otherKeys, type: undefined }, options, path);
  }
  const unknownKeys = Object.keys(node).filter((key) => !knownKeys.has(key));
  assert(unknownKeys.length === 0, `${path.join('.')} has no structural form: ${unknownKeys.join(', ')}`);
  const result: Record<string, unknown> = {};
  const copy = (keys: readonly string[]) => {
    for (const key of keys) if (node[key] !== undefined) result[key] = node[key];
  };
  copy(plainKeys);
  if (result['minItems'] === 0) delete result['minItems'];
  if (node['type'] === 'integer') result['format'] = integerFormat(node['maximum']);
  if (node['examples'] !== undefined) result['anyOf'] = listExamplesForNumbers(node['examples']);
  if (options.keepsFormatDescriptions) copy([formatDescriptionKey]);
  // The API server drops empty `properties`, and Argo CD would report that as a permanent difference.
  if (isRecord(node['properties']) && Object.keys(node['properties']).length > 0) {
    result['properties'] = Object.fromEntries(
      Object.entries(node['properties']).map(([name, child]) => [
        name,
        toStructural(child, options, [...path, name]),
      ]),
    );
  }
  copy(['required']);
  // Beside `properties`, `additionalProperties` only says that unknown fields are rejected, which the API server does
  // anyway.
  if (node['properties'] === undefined && isRecord(node['additionalProperties'])) {
    result['additionalProperties'] = toStructural(node['additionalProperties'], options, [...path, '*']);
  }
  if (node['items'] !== undefined) result['items'] = toStructural(node['items'], options, [...path, '[]']);
  copy([...structureKeys, 'x-kubernetes-validations']);
  assertIsStructural(result, path);
  return result;
}

/**
 * Returns an `anyOf` that improves the error for a number in place of a string, such as 200 for "200". The API server
 * would name only the expected type, and evaluate no CEL rule. With this `anyOf`, it also lists the examples in quotes.
 * Every string passes, because `maximum` applies only to numbers.
 */
function listExamplesForNumbers(examples: unknown): readonly object[] {
  return [{ enum: examples }, { maximum: 0 }];
}

function assertIsStructural(
  node: object,
  path: readonly string[],
): asserts node is object & Pick<OpenApiSchema, 'type'> {
  assert(
    'type' in node || 'x-kubernetes-int-or-string' in node,
    `${path.join('.')} has no type of its own; a union or a free-form value has no place in a CRD`,
  );
}

/** The API server stores integers in 64 bits. The format is int32 where that is enough. */
function integerFormat(maximum: unknown): 'int32' | 'int64' {
  return typeof maximum === 'number' && maximum < 2 ** 31 ? 'int32' : 'int64';
}

/**
 * Attaches each CEL rule to the node of the schema at the path `at`, in which `[]` stands for the items of a list.
 * Asserts that the node exists.
 */
export function withCelRules(schema: OpenApiSchema, rules: readonly CelRule[]): OpenApiSchema {
  return rules.reduce((result, { at, ...validation }) => withValidation(result, at, validation), schema);
}

function withValidation(
  schema: OpenApiSchema,
  at: readonly string[],
  validation: CelValidation,
): OpenApiSchema {
  const [step, ...rest] = at;
  if (step === undefined) {
    const others = schema['x-kubernetes-validations'] ?? [];
    return { ...schema, 'x-kubernetes-validations': [...others, validation] };
  }
  if (step === '[]') {
    assert(schema.items !== undefined, 'the rule stands at the entries of a list');
    return { ...schema, items: withValidation(schema.items, rest, validation) };
  }
  const child = schema.properties?.[step];
  assert(child !== undefined, `the rule stands at a field that exists: ${step}`);
  return { ...schema, properties: { ...schema.properties, [step]: withValidation(child, rest, validation) } };
}

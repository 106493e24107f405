import * as z from 'zod';
import {
  LvsError,
  parseCidr,
  parseIpAddress,
  parseIpRange,
  type Cidr,
  type IpAddress,
  type IpRange,
} from '#base';
import { isCidrCel, isIpAddressCel, isIpRangeCel } from './cel.ts';
import { describeForeignKeyword } from './foreign-keywords.ts';
import { nearestWord } from './nearest-word.ts';
import { describeValue } from './describe-value.ts';

/**
 * The building blocks of our schemas. Each is a structural OpenAPI type with a limit, and has its own error message,
 * which states what is expected, what was found, and how to fix common YAML mistakes.
 *
 * Every process holds all schemas in memory, and most methods of zod return a copy that references the original. To
 * save memory, each building block gets all its checks in one call, and its metadata by `register`, which makes no
 * copy.
 */

/** What zod passes to an error function. `input` is the invalid value. */
interface RawIssue {
  readonly code?: string | undefined;
  readonly input?: unknown;
  readonly expected?: unknown;
  readonly keys?: readonly string[];
  /** The problems of an invalid map key. */
  readonly issues?: readonly { readonly message?: string }[];
}

/**
 * An object that rejects unknown fields.
 * @param hints messages for well-known fields that are not supported here, by field name.
 */
export function fields<Shape extends z.ZodRawShape>(
  shape: Shape,
  hints: Readonly<Record<string, string>> = {},
) {
  return z.strictObject(shape, {
    error: (issue: RawIssue) => {
      if (issue.code !== 'unrecognized_keys')
        return describeMismatch('a mapping of fields', issue) + suggestMappingSyntax(shape, issue.input);
      return unknownFieldMessages(issue.keys ?? [], Object.keys(shape), hints).join('\n');
    },
  });
}

/** Shows how to write a mapping that was given as something else. */
function suggestMappingSyntax(shape: z.ZodRawShape, input: unknown): string {
  if (input === undefined || input === null) return '';
  const names = Object.keys(shape);
  const required = Object.entries(shape).flatMap(([name, field]) =>
    z.safeParse(field, undefined).success ? [] : name,
  );
  const exampleFields = typeof input === 'string' && names.includes(input) ? [input] : required;
  if (exampleFields.length > 0) return `; write { ${exampleFields.map((name) => `${name}: …`).join(', ')} }`;
  return names.length === 0 ? '; write {}' : `; write { ${names[0]}: … }, with any of ${names.join(', ')}`;
}

/**
 * Returns one message per unknown key, in the order of `keys`. `fields` joins them by line breaks, and `parseWith`
 * splits them again.
 */
function unknownFieldMessages(
  keys: readonly string[],
  knownFields: readonly string[],
  hints: Readonly<Record<string, string>>,
): string[] {
  return keys.map((key) => {
    const hint = Object.hasOwn(hints, key) ? hints[key] : undefined;
    if (hint !== undefined) return hint;
    const nearest = nearestWord(key, knownFields);
    if (nearest === undefined && knownFields.includes('matchLabels'))
      return 'is not a field here; labels go below matchLabels, as in { matchLabels: { app: web } }';
    const foreignKeywordHint = describeForeignKeyword(key, nearest);
    if (foreignKeywordHint !== undefined) return foreignKeywordHint;
    if (knownFields.length === 0) return 'is not a field here; no field is';
    return nearest === undefined
      ? `is not a field here; known fields are ${knownFields.join(', ')}`
      : `is not a field here; did you mean "${nearest}"?`;
  });
}

/**
 * An object that ignores unknown fields. It is for statuses and for objects that our own programs exchange, because
 * they may be one version apart. The API server prunes fields that its CRD does not define.
 */
export function lenientFields<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.object(shape, { error: (issue: RawIssue) => describeMismatch('a mapping of fields', issue) });
}

/**
 * An integer within inclusive limits.
 * @param advise returns what to write instead of a wrong value, or undefined if it has no advice
 */
export function integer(minimum: number, maximum: number, advise?: (input: unknown) => string | undefined) {
  const error = ({ input }: RawIssue) =>
    [describeMismatch(`a whole number from ${minimum} to ${maximum}`, { input }), advise?.(input)]
      .filter(Boolean)
      .join('; ');
  return z.int({ error }).check(z.gte(minimum, { error }), z.lte(maximum, { error }));
}

/** A number within inclusive limits. */
export function decimal(minimum: number, maximum: number) {
  const error = (issue: RawIssue) => describeMismatch(`a number from ${minimum} to ${maximum}`, issue);
  return z.number({ error }).check(z.gte(minimum, { error }), z.lte(maximum, { error }));
}

export function flag() {
  return z.boolean({ error: (issue: RawIssue) => describeMismatch('true or false', issue) });
}

/** A string enum. Its error message suggests the nearest value. */
export function choice<const Words extends readonly [string, ...string[]]>(words: Words) {
  return z.enum(words, {
    error: (issue: RawIssue) => {
      const nearest = typeof issue.input === 'string' ? nearestWord(issue.input, words) : undefined;
      const suggestion = nearest === undefined ? '' : `; did you mean "${nearest}"?`;
      return `${describeMismatch(`one of ${words.join(', ')}`, issue)}${suggestion}`;
    },
  });
}

/** The schema metadata key that describes the format of a string for the API reference. CRDs do not contain it. */
export const formatDescriptionKey = 'x-lvs-form';

/** A string that matches a pattern. `description` explains the format to users. */
export function text(description: string, pattern: RegExp, maxLength: number) {
  const error = (issue: RawIssue) => describeMismatch(description, issue);
  return z
    .string({ error })
    .check(z.maxLength(maxLength, { error }), z.regex(pattern, { error }))
    .register(z.globalRegistry, { [formatDescriptionKey]: description });
}

/** A DNS-1123 label, as Kubernetes requires for namespaces and port names. */
export function label(description: string) {
  return text(
    `${description}: at most 63 lower-case letters, digits and "-", beginning and ending with a letter or digit`,
    /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/,
    63,
  );
}

/** The number of a port, or its name in a pod. Integer-or-string is the only union that Kubernetes allows in a CRD. */
export function portOrName() {
  const description = 'a port from 1 to 65535, or the name of a container port';
  return z
    .union([integer(1, 65535), text(description, /^([0-9][-0-9]*)?[a-z]([-a-z0-9]*[a-z0-9])?$/, 15)], {
      error: (issue: RawIssue) => describeMismatch(description, issue),
    })
    .register(z.globalRegistry, { 'x-kubernetes-int-or-string': true });
}

/** A DNS-1123 subdomain, as Kubernetes requires for object names. */
export function objectName(description: string) {
  return text(
    `${description}: at most 253 lower-case letters, digits, "-" and ".", beginning and ending with a letter or digit`,
    /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/,
    253,
  );
}

export function namespaceOrAll() {
  return text('the name of a namespace, or "*" for all', /^(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$/, 63);
}

/** Human-readable text, which may contain any characters. */
export function freeText(description: string, maxLength: number) {
  const error = (issue: RawIssue) =>
    describeMismatch(`${description}, at most ${maxLength} characters`, issue);
  return z
    .string({ error })
    .max(maxLength, { error })
    .register(z.globalRegistry, { [formatDescriptionKey]: description });
}

/** An RFC 3339 timestamp that `Date.parse` accepts. */
export function timestamp() {
  const description = 'a time such as 2026-01-31T12:00:00Z';
  return text(description, /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}(\.\d{1,9})?(Z|[+-]\d{2}:\d{2})$/, 64)
    .refine((written) => Number.isFinite(Date.parse(written)), {
      error: (issue: RawIssue) => describeMismatch(description, issue),
    })
    .register(z.globalRegistry, { [formatDescriptionKey]: description, format: 'date-time' });
}

/**
 * A map with string keys, such as labels.
 * @param key the schema of the keys.
 */
export function textMap<Key extends z.ZodType<string, string>, Value extends z.ZodType>(
  key: Key,
  value: Value,
  maxProperties: number,
) {
  const error = (issue: RawIssue) =>
    issue.code === 'invalid_key'
      ? (issue.issues?.[0]?.message ?? 'is not an allowed key')
      : describeMismatch('a mapping of text to text', issue);
  return z
    .record(key, value, { error })
    .refine((map) => Object.keys(map).length <= maxProperties, {
      error: () => `must have at most ${maxProperties} entries`,
    })
    .register(z.globalRegistry, { maxProperties });
}

/** A list with limits on its length. In Kubernetes, the client that applies it owns the whole list. */
export function list<Element extends z.ZodType>(element: Element, minimum: number, maximum: number) {
  return limitedList(element, minimum, maximum).register(z.globalRegistry, {
    'x-kubernetes-list-type': 'atomic',
  });
}

/** An unordered list of scalars, to which several clients may contribute. A separate rule checks for duplicates. */
export function set<Element extends z.ZodType>(element: Element, minimum: number, maximum: number) {
  return limitedList(element, minimum, maximum).register(z.globalRegistry, {
    'x-kubernetes-list-type': 'set',
  });
}

/** A list of entries that are identified by key fields. Each key field is required or has a default. */
export function keyedList<Element extends z.ZodType>(
  element: Element,
  keys: readonly string[],
  minimum: number,
  maximum: number,
) {
  return limitedList(element, minimum, maximum).register(z.globalRegistry, {
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': keys,
  });
}

function limitedList<Element extends z.ZodType>(element: Element, minimum: number, maximum: number) {
  const error = (issue: RawIssue) =>
    Array.isArray(issue.input)
      ? `must have ${minimum} to ${maximum} entries, not ${issue.input.length}`
      : describeMismatch('a list', issue) +
        (issue.input === undefined ? '' : '; write [ … ], or begin each entry with "- "');
  return z.array(element, { error }).check(z.minLength(minimum, { error }), z.maxLength(maximum, { error }));
}

/** The longest spelling of an address, a CIDR or a range of two IPv6 addresses, plus a margin. */
const maxAddressTextLength = 100;

export function ipAddress() {
  return addressText<IpAddress>('an IP address', parseIpAddress, isIpAddressCel);
}

export function cidr() {
  return addressText<Cidr>('a network such as 192.0.2.0/24 or 2001:db8::/32', parseCidr, isCidrCel);
}

export function ipRange() {
  return addressText<IpRange>(
    'a network (192.0.2.0/24) or a range (192.0.2.10-192.0.2.20)',
    parseIpRange,
    isIpRangeCel,
  );
}

function addressText<Parsed>(description: string, parse: (text: string) => Parsed, celRule: string) {
  const error = (issue: RawIssue) => describeMismatch(description, issue);
  return z
    .string({ error })
    .max(maxAddressTextLength, { error })
    .register(z.globalRegistry, {
      [formatDescriptionKey]: description,
      'x-kubernetes-validations': [{ rule: celRule, message: `must be ${description}` }],
    })
    .transform((written, context): Parsed => {
      try {
        return parse(written);
      } catch (cause) {
        if (!(cause instanceof LvsError)) throw cause;
        context.issues.push({
          code: 'custom',
          input: written,
          message: `must be ${description}: ${cause.message}`,
        });
        return z.NEVER;
      }
    });
}

function describeMismatch(description: string, { input, expected }: RawIssue): string {
  if (input === undefined) return `is required: ${description}`;
  const needsQuotes = typeof input === 'boolean' || (Number.isSafeInteger(input) && Number(input) >= 0);
  const advice =
    expected === 'string' && needsQuotes ? ` (put it in quotes: "${JSON.stringify(input)}")` : '';
  return `must be ${description}, not ${describeValue(input)}${advice}`;
}

/** Converts the schema of a CRD to JSON Schema draft 7, which Helm, kubeconform and editors read. */
import type { OpenApiSchema } from '#api';

export type JsonSchema = Readonly<Record<string, unknown>>;

const ipv4 = String.raw`((25[0-5]|(2[0-4]|1\d|[1-9])?\d)\.){3}(25[0-5]|(2[0-4]|1\d|[1-9])?\d)`;
/** Only the outline, because validators print the pattern in their messages. */
const ipv6 = String.raw`([\da-fA-F]{0,4}:){2,8}([\da-fA-F]{0,4}|(\d+\.){3}\d+)`;
const [prefix4, prefix6] = [String.raw`/(3[0-2]|[12]?\d)`, String.raw`/(12[0-8]|(1[01]|[1-9])?\d)`];
const range = (ip: string, prefix: string): string => String.raw`${ip}(${prefix}|\s*-\s*${ip})?`;
const withOperators = (operators: readonly string[], demand: JsonSchema): JsonSchema => ({
  anyOf: [demand, { properties: { operator: { not: { enum: operators } } } }],
});

/** What JSON Schema can check of a CEL rule, by the beginning of its text. It never refuses more than the rule. */
const keywordsOfRule: readonly (readonly [RegExp, (found: RegExpExecArray) => JsonSchema])[] = [
  [/^isIP\(self\)$/, () => ({ pattern: `^(${ipv4}|${ipv6})$` })],
  [/^isIP\(self\) \|\| \(isCIDR/, () => ({ pattern: `^(${ipv4}(${prefix4})?|${ipv6}(${prefix6})?)$` })],
  [
    /^self\.contains\('-'\) \? \(isIP/,
    () => ({ pattern: String.raw`^\s*(${range(ipv4, prefix4)}|${range(ipv6, prefix6)})\s*$` }),
  ],
  [/^self\.all\(key, key\.matches\('([^'\\]+)'\)\)$/, ([, pattern]) => ({ propertyNames: { pattern } })],
  [
    /^\(self\.operator != 'In'/,
    () => ({
      allOf: [
        withOperators(['In', 'NotIn'], { required: ['values'], properties: { values: { minItems: 1 } } }),
        withOperators(['Exists', 'DoesNotExist'], { properties: { values: { maxItems: 0 } } }),
      ],
    }),
  ],
];

const sharedKeyword = /^(?:description|default|required|min[a-zA-Z]+|max[a-zA-Z]+)$/;

/**
 * Unknown fields are errors, as with kubectl.
 * @param isOptional allows null, which the API server reads as a missing field
 */
export function toJsonSchema(schema: OpenApiSchema, isOptional = false): JsonSchema {
  const {
    type = ['integer', 'string'],
    properties = {},
    required = [],
    items,
    additionalProperties: values,
  } = schema;
  const fields = Object.entries(properties).map(([name, field]) => [
    name,
    toJsonSchema(field, !required.includes(name)),
  ]);
  const ofRules = (schema['x-kubernetes-validations'] ?? []).flatMap(({ rule }) =>
    keywordsOfRule.flatMap(([form, keywords]) => {
      const found = form.exec(rule);
      return found === null ? [] : Object.entries(keywords(found));
    }),
  );
  return {
    type: isOptional ? [type, 'null'].flat() : type,
    ...Object.fromEntries([...ofRules, ...Object.entries(schema).filter(([key]) => sharedKeyword.test(key))]),
    // Validators in Go know no lookahead.
    ...(schema.pattern !== undefined && !/\(\?[!=]/.test(schema.pattern) && { pattern: schema.pattern }),
    ...(schema.enum && { enum: isOptional ? [...schema.enum, null] : schema.enum }),
    ...(schema['x-kubernetes-list-type'] === 'set' && { uniqueItems: true }),
    ...(items && { items: toJsonSchema(items) }),
    ...(fields.length > 0 && { properties: Object.fromEntries(fields) }),
    ...(type === 'object' && {
      additionalProperties: values === undefined ? false : toJsonSchema(values, true),
    }),
  };
}

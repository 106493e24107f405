import type * as z from 'zod';
import type { Reason } from '#base';
import { compileIfFrequent } from './compiled.ts';
import { formatFieldPath, type FieldPath, type ObjectRule, type FieldProblem } from './problem.ts';

export type ParseResult<Parsed> =
  | { readonly ok: true; readonly value: Parsed }
  | { readonly ok: false; readonly problems: readonly FieldProblem[] };

export interface ParseOptions {
  /**
   * How to treat fields that our schemas do not know; `refuse` rejects the object. Use `ignore` for objects from an API
   * server: it has already rejected or pruned what its CRDs do not define, so the remaining fields belong to a later
   * release. A stored object may also be older than a validation rule, so `ignore` also drops the violations that have
   * `isAllowedIfStored`.
   * @default 'refuse'
   */
  readonly unknownFields?: 'refuse' | 'ignore';
}

/** Parses with a schema and turns zod's issues into problems, one per field, in the order of the schema. */
export function parseWith<Schema extends z.ZodType>(
  schema: Schema,
  value: unknown,
  { unknownFields = 'refuse' }: ParseOptions = {},
): ParseResult<z.output<Schema>> {
  let result = compileIfFrequent(schema).safeParse(value);
  if (!result.success && unknownFields === 'ignore') {
    const prunedValue = withoutUnknownFields(value, result.error.issues);
    if (prunedValue !== undefined) result = schema.safeParse(prunedValue);
  }
  if (result.success) return { ok: true, value: result.data };
  const problems = new Map<string, FieldProblem>();
  // A list that is too long comes first, because its entries may have thousands of problems.
  const { issues } = result.error;
  const isTooLong = (issue: z.core.$ZodIssue) => issue.code === 'too_big' && issue.origin === 'array';
  for (const issue of [...issues.filter(isTooLong), ...issues]) {
    for (const problem of problemsOfIssue(issue, valueAt(value, issue.path))) {
      // An integer that is far out of range fails several checks with the same message.
      problems.set(JSON.stringify([problem.path, problem.message]), problem);
    }
  }
  return { ok: false, problems: [...problems.values()] };
}

/** Returns the rule violations of a spec that already has a valid structure. */
export function checkRules<Spec>(
  rules: readonly ObjectRule<Spec>[],
  spec: Spec,
  options?: ParseOptions,
): readonly FieldProblem[] {
  const isStored = options?.unknownFields === 'ignore';
  const problems: FieldProblem[] = [];
  for (const rule of rules) {
    for (const { path, message, isAllowedIfStored = false } of rule.violations(spec))
      if (!(isStored && isAllowedIfStored)) problems.push(problem(path, message, rule.name));
  }
  return problems;
}

/**
 * Creates a problem with a message that begins with the field path. `complaint` is the same message without the path.
 */
export function problem(path: FieldPath, message: string, reason: Reason): FieldProblem {
  return {
    path,
    message: `${path.length === 0 ? 'the object' : formatFieldPath(path)} ${message}`,
    complaint: message,
    reason,
  };
}

function problemsOfIssue(issue: z.core.$ZodIssue, input: unknown): readonly FieldProblem[] {
  const path = issue.path.map((step) => (typeof step === 'number' ? step : String(step)));
  if (issue.code === 'unrecognized_keys') {
    // The error function of `fields` (fields.ts) writes one line for each unknown key.
    const messages = issue.message.split('\n');
    return issue.keys.map((key, index) =>
      problem([...path, key], messages[index] ?? issue.message, 'UnknownField'),
    );
  }
  const reason = input === undefined && issue.code !== 'custom' ? 'MissingField' : 'InvalidValue';
  const expected = issue.code === 'invalid_type' ? issue.expected : undefined;
  const fieldProblem = problem(path, issue.message, reason);
  const isStringOfWrongType = typeof input === 'string' && (expected === 'boolean' || expected === 'number');
  return [isStringOfWrongType ? { ...fieldProblem, expected } : fieldProblem];
}

function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (node, step) => (typeof node === 'object' && node !== null ? Reflect.get(node, step) : undefined),
    value,
  );
}

/** Returns a copy of the value without the fields that the issues report as unknown, or undefined if there are none. */
function withoutUnknownFields(value: unknown, issues: readonly z.core.$ZodIssue[]): unknown {
  const unknownKeyIssues = issues.filter((issue) => issue.code === 'unrecognized_keys');
  if (unknownKeyIssues.length === 0) return undefined;
  const copy = structuredClone(value);
  for (const issue of unknownKeyIssues) {
    const parent = valueAt(copy, issue.path);
    if (typeof parent !== 'object' || parent === null) continue;
    for (const key of issue.keys) Reflect.deleteProperty(parent, key);
  }
  return copy;
}

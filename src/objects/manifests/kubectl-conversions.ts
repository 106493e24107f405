import { formatFieldPath, type FieldPath, type FieldProblem } from '#api';
import { isRecord, type Reason } from '#base';
import type { AmbiguousScalar } from './yaml-value.ts';

type ParseResult = { readonly ok: true } | { readonly ok: false; readonly problems: readonly FieldProblem[] };

/** One correction can uncover the next, because rules are checked only once the structure is valid. */
const maxRounds = 3;

/**
 * Parses an object. If a field is rejected for a value that kubectl or the API server would have converted, such as
 * `yes` for true or `null` for an omitted field, it converts that field of `value` in place and tries again. What is
 * valid as written never changes its meaning.
 * @param ambiguous the scalars that kubectl (YAML 1.1) reads differently from us (YAML 1.2), with paths from the root
 * of the object
 * @returns the result, and the ambiguous scalars that were left as they are
 */
export function parseAsKubectl<Parsed extends ParseResult>(
  value: unknown,
  ambiguous: readonly AmbiguousScalar[],
  parse: (value: unknown) => Parsed,
): { readonly result: Parsed; readonly ambiguous: readonly AmbiguousScalar[] } {
  let result = parse(value);
  if (result.ok) return { result, ambiguous };
  const remainingScalars = new Map(ambiguous.map((scalar) => [formatFieldPath(scalar.path), scalar]));
  for (let round = 0; round < maxRounds; round++) {
    const current: ParseResult = result;
    if (
      current.ok ||
      current.problems.filter((problem) => convert(value, problem, remainingScalars)).length === 0
    )
      break;
    result = parse(value);
  }
  return { result, ambiguous: [...remainingScalars.values()] };
}

/**
 * Converts the field of one problem as kubectl or the API server would.
 * @returns whether the field has changed
 */
function convert(
  root: unknown,
  { path, reason, expected }: FieldProblem,
  ambiguous: Map<string, AmbiguousScalar>,
): boolean {
  const parent = path
    .slice(0, -1)
    .reduce<unknown>((node, step) => (isObject(node) ? node[step] : undefined), root);
  const key = path.at(-1);
  if (key === undefined || !isObject(parent) || !Object.hasOwn(parent, key)) return false;
  const field = formatFieldPath(path);
  const writtenValue = parent[key];
  if (isIgnoredMetadata(field, parent, reason)) return Reflect.deleteProperty(parent, key);
  if (writtenValue === null && isRecord(parent))
    return isAnnotation(path) ? Reflect.set(parent, key, '') : Reflect.deleteProperty(parent, key);
  const scalar = ambiguous.get(field);
  if (scalar === undefined || typeof scalar.kubectlValue !== expected) return false;
  return ambiguous.delete(field) && Reflect.set(parent, key, scalar.kubectlValue);
}

/**
 * Whether a rejected metadata field is one that a cluster ignores. kustomize gives a namespace to all kinds that it
 * does not know, even cluster-wide ones, and exported objects keep their `generateName`.
 */
function isIgnoredMetadata(
  field: string,
  { name, namespace }: Readonly<Record<string, unknown>>,
  reason: Reason,
): boolean {
  if (field === 'metadata.generateName') return name !== undefined;
  return field === 'metadata.namespace' && (reason === 'UnknownField' || namespace === '');
}

function isAnnotation(path: FieldPath): boolean {
  return path.length === 3 && path[0] === 'metadata' && path[1] === 'annotations';
}

function isObject(value: unknown): value is Record<string | number, unknown> {
  return typeof value === 'object' && value !== null;
}

import {
  apiGroup,
  formatFieldPath,
  nearestWord,
  formatObjectRef,
  objectRefOf,
  parseDirectorConfiguration,
  parseResource,
  readForeignObject,
  readListItems,
  readObjectRef,
  readStandInRef,
  type DirectorConfiguration,
  type FieldPath,
  type ForeignObject,
  type ObjectRef,
  type Resource,
  type FieldProblem,
  type ResourceResult,
} from '#api';
import { formatNumber, isRecord } from '#base';
import { parseAsKubectl } from './kubectl-conversions.ts';
import { maxListedProblems, maxListEntries } from './limits.ts';
import type { AmbiguousScalar, YamlError } from './yaml-value.ts';

/**
 * One object in a document: one of our resources, a DirectorConfiguration, an object for another program (`foreign`),
 * or a rejected object with its problems.
 */
export interface ManifestEntry {
  /** The index of the document in the text. `prefix` is the object's path in it, because a List holds several. */
  readonly documentIndex: number;
  readonly prefix: FieldPath;
  readonly ref?: ObjectRef | undefined;
  /**
   * `formatObjectRef(ref)`, computed once because it is needed each time the manifests are read. Missing if a typo may
   * have changed the name or namespace.
   */
  readonly key?: string | undefined;
  readonly resource?: Resource;
  /**
   * A rejected object as it was written. It is kept only if the object needs a stand-in, which is a generated object
   * that makes the requests for the rejected one fail.
   */
  readonly rejected?: unknown;
  readonly foreign?: ForeignObject;
  readonly configuration?: DirectorConfiguration | 'rejected';
  readonly problems: readonly FieldProblem[];
  /** The number of problems beyond those that can be listed. */
  readonly moreProblems?: number;
  readonly warnings?: readonly YamlError[];
}

type EntryLocation = Pick<ManifestEntry, 'documentIndex' | 'prefix'>;

/**
 * Parses an object, or the items of a List.
 * @param ambiguous the scalars that kubectl reads differently, such as `yes`, with paths from the root of `value`
 */
export function parseEntries(
  value: unknown,
  ambiguous: readonly AmbiguousScalar[],
  location: EntryLocation,
): readonly ManifestEntry[] {
  const items = readListItems(value);
  if (items === undefined) return [parseEntry(value, ambiguous, location)];
  const byItem = Map.groupBy(ambiguous, ({ path }) => (path[0] === 'items' ? path[1] : undefined));
  return items.flatMap((item, index) =>
    parseEntries(
      item,
      (byItem.get(index) ?? []).map((scalar) => ({ ...scalar, path: scalar.path.slice(2) })),
      { ...location, prefix: [...location.prefix, 'items', index] },
    ),
  );
}

function parseEntry(
  value: unknown,
  ambiguousScalars: readonly AmbiguousScalar[],
  location: EntryLocation,
): ManifestEntry {
  const foreign = readForeignObject(value);
  if (foreign !== undefined) return { ...location, foreign, problems: noProblems };
  if (isConfiguration(value)) {
    const { result } = parseAsKubectl(value, ambiguousScalars, parseDirectorConfiguration);
    return result.ok
      ? { ...location, configuration: result.value, problems: noProblems }
      : { ...location, configuration: 'rejected', ...limitProblems(result.problems) };
  }
  const { result: parsed, ambiguous } = parseAsKubectl(value, ambiguousScalars, parseWithListLimit);
  const result = rejectInternalKinds(parsed);
  if (result.ok) {
    const ref = objectRefOf(result.resource);
    const entry = {
      ...location,
      ref,
      key: formatObjectRef(ref),
      resource: result.resource,
      problems: noProblems,
    };
    return ambiguous.length === 0 ? entry : { ...entry, warnings: ambiguous };
  }
  const ref = result.object;
  return {
    ...location,
    ref,
    key: ref === undefined || isNameUncertain(value, result.problems) ? undefined : formatObjectRef(ref),
    rejected: readStandInRef(value) === undefined ? undefined : value,
    ...limitProblems(result.problems),
  };
}

/** Rejects a very long list or mapping at once, because the schema would first describe the mistake of each entry. */
function parseWithListLimit(value: unknown): ResourceResult {
  const path = isRecord(value) ? findLongList({ spec: value['spec'] }) : undefined;
  if (path === undefined) return parseResource(value);
  const message = `${formatFieldPath(path)} has more than ${formatNumber(maxListEntries)} entries, which no field may have; divide it among several objects`;
  return { ok: false, object: readObjectRef(value), problems: [{ path, message, reason: 'InvalidValue' }] };
}

function findLongList(value: unknown): FieldPath | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const values: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  if (values.length > maxListEntries) return [];
  for (let index = 0; index < values.length; index++) {
    const path = findLongList(values[index]);
    if (path !== undefined)
      return [Array.isArray(value) ? index : (Object.keys(value)[index] ?? ''), ...path];
  }
  return undefined;
}

const noProblems: readonly FieldProblem[] = [];

function limitProblems(
  allProblems: readonly FieldProblem[],
): Pick<ManifestEntry, 'problems' | 'moreProblems'> {
  // A required field is not reported as missing if an unknown field beside it looks like its misspelling.
  const parentOf = ({ path }: FieldProblem): string => formatFieldPath(path.slice(0, -1));
  const nameOf = ({ path }: FieldProblem): string => String(path.at(-1));
  const unknownFields = Map.groupBy(
    allProblems.filter(({ reason }) => reason === 'UnknownField'),
    parentOf,
  );
  const isMisspelt = (missing: FieldProblem): boolean =>
    unknownFields
      .get(parentOf(missing))
      ?.some((other) => nearestWord(nameOf(other), [nameOf(missing)]) !== undefined) === true;
  const problems = allProblems.filter((problem) => problem.reason !== 'MissingField' || !isMisspelt(problem));
  const listed = problems.slice(0, maxListedProblems.perFile);
  return { problems: listed, moreProblems: problems.length - listed.length };
}

export function isConfiguration(value: unknown): boolean {
  return (
    isRecord(value) &&
    value['kind'] === 'DirectorConfiguration' &&
    String(value['apiVersion']).startsWith(apiGroup)
  );
}

/** Whether the name or namespace is invalid, or the key `namespace` may be misspelt or wrongly indented. */
function isNameUncertain(value: unknown, problems: readonly FieldProblem[]): boolean {
  const metadata = isRecord(value) ? value['metadata'] : undefined;
  const hasNamespace = isRecord(metadata) && metadata['namespace'] !== undefined;
  return problems.some(({ path: [first, second, ...deeper] }) => {
    if (first === 'metadata' && (second === 'name' || second === 'namespace')) return true;
    if (hasNamespace || deeper.length > 0) return false;
    return first === 'metadata' || first === 'namespace' || second === 'namespace';
  });
}

/** Rejects kinds that only the operator writes in a cluster, so that the user learns they mean nothing in a file. */
function rejectInternalKinds(result: ResourceResult): ResourceResult {
  if (!result.ok || !['RealServerSlice', 'VirtualAddress', 'Director'].includes(result.resource.kind))
    return result;
  const { kind } = result.resource;
  const message = `kind ${kind} belongs to a cluster, where the operator writes it; remove it from the file`;
  return {
    ok: false,
    object: objectRefOf(result.resource),
    problems: [{ path: ['kind'], message, reason: 'NeedsCluster' }],
  };
}

import {
  formatObjectRef,
  readStandInRef,
  toRequestRoute,
  type FieldPath,
  type ObjectRef,
  type RequestRoute,
  type Resource,
} from '../api/index.ts';
import { append, isEqualJson, withEdits } from '../base/index.ts';
import { FindingList, WrittenObject, type ManifestFindings } from './findings.ts';
import type { ManifestFile, LocatedDocument } from './manifest-file.ts';
import type { SourcePosition } from './position.ts';
import type { SkippedFile } from './scan-folder.ts';

/** One object of a file. */
export interface ManifestObject {
  readonly ref: ObjectRef;
  readonly resource: Resource;
  readonly file: string;
  /** Returns the position of a field, or of its nearest ancestor if the field is missing. */
  locate(path: FieldPath): SourcePosition;
}

/** A rejected route or BackendTLSPolicy, as it was written. See `withStandIns`. */
export interface RejectedObject {
  readonly file: string;
  readonly value: unknown;
  readonly isDuplicate: boolean;
}

/** The result of reading all files. */
export interface ManifestReading extends ManifestFindings {
  /** Files that were read or tried, sorted. */
  readonly files: readonly string[];
  /** Valid and unique objects, by `formatObjectRef`. */
  readonly objects: ReadonlyMap<string, ManifestObject>;
  /** Rejected objects, keyed by `formatObjectRef`. They are in a file, but cannot be used. */
  readonly brokenObjects: ReadonlyMap<string, ObjectRef>;
  readonly rejected: readonly RejectedObject[];
  /**
   * Files and folders with possibly unknown objects: unreadable, not YAML, without a readable name, or partly saved.
   * Objects that were read there before do not count as removed; see `keepLastGood`.
   */
  readonly incompletePaths: readonly string[];
  /** Whether there is no broken object and no incomplete path. Then every missing object was removed by a user. */
  readonly isComplete: boolean;
}

type ListOf<Kind extends Resource['kind']> = readonly Extract<Resource, { kind: Kind }>[];

export interface GroupedResources {
  /** The rejected VirtualServices, as `namespace/name`. */
  readonly unreadableVirtualServices: readonly string[];
  readonly unreadableNamespaces: readonly string[];
  readonly virtualServices: ListOf<'VirtualService'>;
  readonly realServers: ListOf<'RealServer'>;
  readonly addressPools: ListOf<'AddressPool'>;
  readonly balancingPolicies: ListOf<'BalancingPolicy'>;
  /** HTTPRoutes, and GRPCRoutes converted to the same form. */
  readonly httpRoutes: readonly RequestRoute[];
  readonly tlsRoutes: ListOf<'TLSRoute'>;
  readonly gateways: ListOf<'Gateway'>;
  readonly gatewayClasses: ListOf<'GatewayClass'>;
  readonly referenceGrants: ListOf<'ReferenceGrant'>;
  readonly backendTlsPolicies: ListOf<'BackendTLSPolicy'>;
  readonly namespaces: ListOf<'Namespace'>;
  readonly configMaps: ListOf<'ConfigMap'>;
  readonly secrets: ListOf<'Secret'>;
}

/**
 * Groups the resources of a reading, or of the result of `keepLastGood`, by kind.
 * @param broken the rejected objects
 */
export function groupResources(
  objects: Iterable<Pick<ManifestObject, 'resource'>>,
  broken: Iterable<ObjectRef> = [],
): GroupedResources {
  const byKind = Map.groupBy(
    Array.from(objects, ({ resource }) => resource),
    ({ kind }) => kind,
  );
  const listOf = <Kind extends Resource['kind']>(kind: Kind) =>
    (byKind.get(kind) ?? []) as unknown as ListOf<Kind>;
  const unreadable = [...broken];
  return {
    unreadableNamespaces: unreadable.filter(({ kind }) => kind === 'Namespace').map(({ name }) => name),
    unreadableVirtualServices: unreadable
      .filter(({ kind }) => kind === 'VirtualService')
      .map(({ namespace, name }) => `${namespace}/${name}`),
    virtualServices: listOf('VirtualService'),
    realServers: listOf('RealServer'),
    addressPools: listOf('AddressPool'),
    balancingPolicies: listOf('BalancingPolicy'),
    httpRoutes: [...listOf('HTTPRoute'), ...listOf('GRPCRoute').map(toRequestRoute)],
    tlsRoutes: listOf('TLSRoute'),
    gateways: listOf('Gateway'),
    gatewayClasses: listOf('GatewayClass'),
    referenceGrants: listOf('ReferenceGrant'),
    backendTlsPolicies: listOf('BackendTLSPolicy'),
    namespaces: listOf('Namespace'),
    configMaps: listOf('ConfigMap'),
    secrets: listOf('Secret'),
  };
}

export interface ReadingInput {
  readonly files: readonly ManifestFile[];
  /** Other paths that could not be read. */
  readonly unreadable: readonly { readonly path: string; readonly message: string }[];
  readonly skipped: readonly SkippedFile[];
  /** Paths that may be partly saved. */
  readonly unsettledPaths: readonly string[];
}

/**
 * Combines the files, and rejects objects that are defined more than once. It is a pure function.
 * @param last an earlier result, from which unchanged parts are reused
 */
export function combineFiles(
  input: ReadingInput,
  last?: { readonly input: ReadingInput; readonly reading: ManifestReading },
): ManifestReading {
  return (last === undefined ? undefined : replaceFiles(input, last)) ?? combineAll(input);
}

/**
 * The fast path for an ordinary edit: if there were and are no problems, and each file contains objects with the same
 * names as before, only the changed objects are new.
 * @returns undefined when more has changed
 */
function replaceFiles(
  input: ReadingInput,
  last: { readonly input: ReadingInput; readonly reading: ManifestReading },
): ManifestReading | undefined {
  const { files, unreadable, unsettledPaths } = input;
  const { reading, input: before } = last;
  const isFlawless = reading.isComplete && reading.problems.length === 0;
  if (!isFlawless || files.length !== before.files.length) return undefined;
  if (unreadable.length > 0 || unsettledPaths.length > 0 || !isEqualJson(input.skipped, before.skipped))
    return undefined;
  const isReplaceable = (file: ManifestFile, old: ManifestFile | undefined): boolean =>
    old === file ||
    (old?.path === file.path &&
      holdsSameNames(old, file) &&
      [old, file].every(({ documents }) => documents.every(isFullyValid)));
  if (!files.every((file, index) => isReplaceable(file, before.files[index]))) return undefined;
  const replaced = files.filter((file, index) => file !== before.files[index]);
  const edits = new Map<string, ManifestObject>();
  for (const file of replaced) {
    for (const placed of file.documents) {
      for (const entry of placed.document.entries) {
        const object = describeObject(new WrittenObject(file.path, placed, entry));
        if (entry.key !== undefined && object !== undefined) edits.set(entry.key, object);
      }
    }
  }
  return { ...reading, objects: withEdits(reading.objects, edits) };
}

function holdsSameNames(a: ManifestFile, b: ManifestFile): boolean {
  const count = ({ documents }: ManifestFile) =>
    documents.reduce((sum, { document }) => sum + document.entries.length, 0);
  return (
    a.failure === undefined &&
    b.failure === undefined &&
    a.keys.size === b.keys.size &&
    count(b) === b.keys.size &&
    [...b.keys].every((key) => a.keys.has(key))
  );
}

function isFullyValid({ document }: LocatedDocument): boolean {
  return (
    document.yamlProblems.length === 0 &&
    document.warnings.length === 0 &&
    document.entries.every(
      ({ key, resource, problems }) => key !== undefined && resource !== undefined && problems.length === 0,
    )
  );
}

function combineAll({ files, unreadable, skipped, unsettledPaths }: ReadingInput): ManifestReading {
  const findings = new FindingList();
  for (const { path, message } of unreadable) findings.addFailure(path, { message, line: 1, column: 1 });
  const { named, unnamed, others, incomplete } = sortObjects(files, findings);
  const objects = new Map<string, ManifestObject>();
  const brokenObjects = new Map<string, ObjectRef>();
  const rejected = unnamed.flatMap((object) => describeRejected(object, false));
  for (const [key, copies] of named) {
    const [first, ...more] = copies;
    const ref = first?.entry.ref;
    if (first === undefined || ref === undefined) continue;
    const object = more.length === 0 ? describeObject(first) : undefined;
    if (object !== undefined) objects.set(key, object);
    else {
      brokenObjects.set(key, ref);
      append(
        rejected,
        copies.flatMap((copy) => describeRejected(copy, more.length > 0)),
      );
      for (const copy of more) findings.addDuplicate(first, copy);
    }
  }
  // A name that is in doubt must not harm the object that really has it.
  for (const { ref } of unnamed.map(({ entry }) => entry))
    if (ref !== undefined && !named.has(formatObjectRef(ref))) brokenObjects.set(formatObjectRef(ref), ref);
  for (const other of others) findings.addOther(other, (key) => named.has(key));
  for (const file of skipped) findings.addSkippedFile(file);
  const incompletePaths = new Set([...unsettledPaths, ...unreadable.map(({ path }) => path), ...incomplete]);
  return {
    ...findings.finish(),
    files: files.map(({ path }) => path),
    objects,
    brokenObjects,
    rejected,
    incompletePaths: [...incompletePaths].sort(),
    isComplete: incompletePaths.size === 0 && brokenObjects.size === 0,
  };
}

/** Sorts the objects into ours by key, those whose key is unknown, and others. Reports what is wrong with ours. */
function sortObjects(files: readonly ManifestFile[], findings: FindingList) {
  const named = new Map<string, WrittenObject[]>();
  const unnamed: WrittenObject[] = [];
  const others: WrittenObject[] = [];
  const incomplete = new Set<string>();
  const sort = (object: WrittenObject): void => {
    if (object.isOther) return void others.push(object);
    findings.addObject(object);
    const { key } = object.entry;
    if (key === undefined) {
      incomplete.add(object.file);
      unnamed.push(object);
    } else if (named.get(key)?.push(object) === undefined) named.set(key, [object]);
  };
  for (const { path, failure, documents } of files) {
    if (failure !== undefined) {
      findings.addFailure(path, failure);
      incomplete.add(path);
    }
    for (const placed of documents) {
      findings.addDocument(path, placed);
      if (placed.document.yamlProblems.length > 0) incomplete.add(path);
      for (const entry of placed.document.entries) sort(new WrittenObject(path, placed, entry));
    }
  }
  return { named, unnamed, others, incomplete };
}

function describeObject(written: WrittenObject): ManifestObject | undefined {
  const { ref, resource } = written.entry;
  if (ref === undefined || resource === undefined) return undefined;
  return { ref, resource, file: written.file, locate: (path) => written.locate(path) };
}

function describeRejected({ file, entry }: WrittenObject, isDuplicate: boolean): readonly RejectedObject[] {
  const value = entry.rejected ?? entry.resource;
  return readStandInRef(value) === undefined ? [] : [{ file, value, isDuplicate }];
}

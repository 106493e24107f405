import {
  formatObjectRef,
  readStandInRef,
  toRequestRoute,
  type FieldPath,
  type ObjectRef,
  type RequestRoute,
  type Resource,
} from '#api';
import {
  append,
  compareText,
  isEqualJson,
  isSameList,
  haveSameOrder,
  listEdits,
  objectKey,
  withEdits,
} from '#base';
import { ProblemList, WrittenObject, type ManifestReport } from './problem-list.ts';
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

/**
 * A rejected route, Ingress or BackendTLSPolicy, as it was written. `withStandIns` makes a stand-in from it: a
 * generated object that makes its requests fail.
 */
export interface RejectedObject {
  readonly file: string;
  readonly value: unknown;
  /** Whether it is rejected because another object has the same name. */
  readonly isDuplicate: boolean;
}

/** The result of reading all files. */
export interface ManifestReading extends ManifestReport {
  /** Files that were read or tried, sorted. */
  readonly files: readonly string[];
  /** Valid and unique objects, by `formatObjectRef`. */
  readonly objects: ReadonlyMap<string, ManifestObject>;
  /** The rejected objects of all kinds, keyed by `formatObjectRef`. They are in a file, but cannot be used. */
  readonly brokenObjects: ReadonlyMap<string, ObjectRef>;
  /** The rejected objects of the kinds that get a stand-in, as they were written. */
  readonly standInSources: readonly RejectedObject[];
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
  /** The rejected VirtualServices, as `namespace/name`. Here, "unreadable" means rejected. */
  readonly unreadableVirtualServices: readonly string[];
  readonly unreadableNamespaces: readonly string[];
  readonly virtualServices: ListOf<'VirtualService'>;
  readonly realServers: ListOf<'RealServer'>;
  readonly addressPools: ListOf<'AddressPool'>;
  readonly bgpPeers: ListOf<'BGPPeer'>;
  readonly balancingPolicies: ListOf<'BalancingPolicy'>;
  /** HTTPRoutes, and GRPCRoutes converted to the same form. */
  readonly httpRoutes: readonly RequestRoute[];
  readonly tlsRoutes: ListOf<'TLSRoute'>;
  /** The Services of type ExternalName. */
  readonly externalServices: ListOf<'Service'>;
  readonly ingresses: ListOf<'Ingress'>;
  readonly ingressClasses: ListOf<'IngressClass'>;
  readonly gateways: ListOf<'Gateway'>;
  readonly listenerSets: ListOf<'ListenerSet'>;
  readonly gatewayClasses: ListOf<'GatewayClass'>;
  readonly referenceGrants: ListOf<'ReferenceGrant'>;
  readonly backendTlsPolicies: ListOf<'BackendTLSPolicy'>;
  readonly namespaces: ListOf<'Namespace'>;
  readonly configMaps: ListOf<'ConfigMap'>;
  readonly secrets: readonly Exclude<ListOf<'Secret'>[number], { type: 'Opaque' }>[];
  /** The Opaque Secrets, which hold the users of basic authentication. */
  readonly passwords: readonly Extract<Resource, { type: 'Opaque' }>[];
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
    unreadableVirtualServices: unreadable.filter(({ kind }) => kind === 'VirtualService').map(objectKey),
    virtualServices: listOf('VirtualService'),
    realServers: listOf('RealServer'),
    addressPools: listOf('AddressPool'),
    bgpPeers: listOf('BGPPeer'),
    balancingPolicies: listOf('BalancingPolicy'),
    httpRoutes: [...listOf('HTTPRoute'), ...listOf('GRPCRoute').map(toRequestRoute)],
    tlsRoutes: listOf('TLSRoute'),
    externalServices: listOf('Service'),
    ingresses: listOf('Ingress'),
    ingressClasses: listOf('IngressClass'),
    gateways: listOf('Gateway'),
    listenerSets: listOf('ListenerSet'),
    gatewayClasses: listOf('GatewayClass'),
    referenceGrants: listOf('ReferenceGrant'),
    backendTlsPolicies: listOf('BackendTLSPolicy'),
    namespaces: listOf('Namespace'),
    configMaps: listOf('ConfigMap'),
    secrets: listOf('Secret').filter((secret) => secret.type !== 'Opaque'),
    passwords: listOf('Secret').filter((secret) => secret.type === 'Opaque'),
  };
}

/** The fields of `GroupedResources` that `regroupResources` can update without grouping everything again. */
const listOfKind: Partial<Record<Resource['kind'], 'virtualServices' | 'realServers'>> = {
  VirtualService: 'virtualServices',
  RealServer: 'realServers',
};

/**
 * Updates the result of `groupResources` after VirtualServices and RealServers were edited. It is the same object if no
 * resource has changed.
 * @returns undefined if more has changed
 */
export function regroupResources(
  grouped: GroupedResources,
  before: ReadonlyMap<string, ManifestObject>,
  after: ReadonlyMap<string, ManifestObject>,
): GroupedResources | undefined {
  const edits = listEdits(before, after).filter(
    ({ oldValue, newValue }) => oldValue?.resource !== newValue?.resource,
  );
  if (edits.length > maxRegroupedEdits || !haveSameOrder(before, after)) return undefined;
  let result = grouped;
  for (const { oldValue, newValue } of edits) {
    if (oldValue === undefined || newValue === undefined) return undefined;
    const name = listOfKind[newValue.resource.kind];
    if (name === undefined) return undefined;
    const list: readonly Resource[] = result[name];
    result = { ...result, [name]: list.with(list.indexOf(oldValue.resource), newValue.resource) };
  }
  return result;
}

/** Each edit copies a list, so with more edits than this, grouping everything again is faster. */
const maxRegroupedEdits = 16;

export interface ReadingInput {
  readonly files: readonly ManifestFile[];
  /** Other paths that could not be read. */
  readonly unreadable: readonly { readonly path: string; readonly message: string }[];
  readonly skipped: readonly SkippedFile[];
  /** Paths that may be partly saved. */
  readonly changingPaths: readonly string[];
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
 * The fast path for an ordinary edit: if there were no problems, and all objects of the changed files were and are valid,
 * only those files are looked at.
 * @returns undefined when more has changed
 */
function replaceFiles(
  input: ReadingInput,
  last: { readonly input: ReadingInput; readonly reading: ManifestReading },
): ManifestReading | undefined {
  const { files, unreadable, changingPaths } = input;
  const { reading, input: lastInput } = last;
  if (!reading.isComplete || reading.problems.length > 0) return undefined;
  if (unreadable.length > 0 || changingPaths.length > 0 || !isEqualJson(input.skipped, lastInput.skipped))
    return undefined;
  const { removed, added } = compareFiles(lastInput.files, files);
  if (![...removed, ...added].every(({ failure, documents }) => !failure && documents.every(isFullyValid)))
    return undefined;
  const writtenObjects = added.flatMap(({ path, documents }) =>
    documents.flatMap((located) =>
      located.document.entries.map((entry) => new WrittenObject(path, located, entry)),
    ),
  );
  const edits = new Map<string, ManifestObject>();
  for (const writtenObject of writtenObjects) {
    const object = toManifestObject(writtenObject);
    if (writtenObject.entry.key !== undefined && object !== undefined)
      edits.set(writtenObject.entry.key, object);
  }
  if (edits.size < writtenObjects.length) return undefined;
  const isInPlace =
    files.length === lastInput.files.length &&
    added.every(
      (file, index) => file.path === removed[index]?.path && hasSameObjectKeys(file, removed[index]),
    );
  if (isInPlace) return { ...reading, objects: withEdits(reading.objects, edits) };
  // Objects of other programs' kinds only get the notice `ForeignKind`, but a policy among them is an error if it
  // targets one of our objects. So a new or removed name needs `combineAll` if there is such a notice, or if the size
  // limit has omitted notices.
  const { notices, omittedCounts } = reading;
  if (
    omittedCounts.warning + omittedCounts.note > 0 ||
    notices.some(({ reason }) => reason === 'ForeignKind')
  )
    return undefined;
  const objects = listObjects(files, (key) => edits.get(key) ?? reading.objects.get(key));
  return objects && { ...reading, objects, files: files.map(({ path }) => path) };
}

/** Returns the files that are in only one of two lists, which are sorted by path. */
function compareFiles(
  before: readonly ManifestFile[],
  after: readonly ManifestFile[],
): Record<'removed' | 'added', readonly ManifestFile[]> {
  const removed: ManifestFile[] = [];
  const added: ManifestFile[] = [];
  let next = 0;
  for (const file of after) {
    let old = before[next];
    if (Object.is(old, file)) {
      next++;
      continue;
    }
    for (; old !== undefined && compareText(old.path, file.path) <= 0; old = before[++next]) {
      if (
        old.path === file.path &&
        old.documents === file.documents &&
        isEqualJson(old.failure, file.failure)
      )
        break;
      removed.push(old);
    }
    if (old?.path === file.path) next++;
    else added.push(file);
  }
  return { removed: removed.concat(before.slice(next)), added };
}

function hasSameObjectKeys(a: ManifestFile, b: ManifestFile): boolean {
  return isSameList([...a.keys], [...b.keys]);
}

/** Returns the objects in the order of the files, or undefined if two files define the same object. */
function listObjects(
  files: readonly ManifestFile[],
  find: (key: string) => ManifestObject | undefined,
): ReadonlyMap<string, ManifestObject> | undefined {
  const objects = new Map<string, ManifestObject>();
  let count = 0;
  for (const { keys } of files) {
    count += keys.size;
    for (const key of keys) {
      const object = find(key);
      if (object !== undefined) objects.set(key, object);
    }
  }
  return objects.size === count ? objects : undefined;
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

function combineAll({ files, unreadable, skipped, changingPaths }: ReadingInput): ManifestReading {
  const findings = new ProblemList();
  for (const { path, message } of unreadable) findings.addFailure(path, { message, line: 1, column: 1 });
  const {
    named: objectsByKey,
    unnamed: objectsWithoutKey,
    others: nonResources,
    incomplete: incompleteFiles,
  } = classifyObjects(files, findings);
  const objects = new Map<string, ManifestObject>();
  const brokenObjects = new Map<string, ObjectRef>();
  const standInSources = objectsWithoutKey.flatMap((object) => toRejectedObjects(object, false));
  for (const [key, copies] of objectsByKey) {
    const [first, ...duplicates] = copies;
    const ref = first?.entry.ref;
    if (first === undefined || ref === undefined) continue;
    const object = duplicates.length === 0 ? toManifestObject(first) : undefined;
    if (object !== undefined) objects.set(key, object);
    else {
      brokenObjects.set(key, ref);
      append(
        standInSources,
        copies.flatMap((copy) => toRejectedObjects(copy, duplicates.length > 0)),
      );
      for (const copy of duplicates) findings.addDuplicate(first, copy);
    }
  }
  // An object whose name may be a typo counts as broken only if no other object has that name.
  for (const { ref } of objectsWithoutKey.map(({ entry }) => entry))
    if (ref !== undefined && !objectsByKey.has(formatObjectRef(ref)))
      brokenObjects.set(formatObjectRef(ref), ref);
  for (const other of nonResources) findings.addNonResource(other, (key) => objectsByKey.has(key));
  for (const file of skipped) findings.addSkippedFile(file);
  const incompletePaths = new Set([
    ...changingPaths,
    ...unreadable.map(({ path }) => path),
    ...incompleteFiles,
  ]);
  return {
    ...findings.finish(),
    files: files.map(({ path }) => path),
    objects,
    brokenObjects,
    standInSources,
    incompletePaths: [...incompletePaths].sort(),
    isComplete: incompletePaths.size === 0 && brokenObjects.size === 0,
  };
}

/**
 * Divides the entries into our resources by key (`named`), those with an unknown key (`unnamed`), and entries that are
 * not our resources (`others`). Adds the problems of our resources to `findings`.
 */
function classifyObjects(files: readonly ManifestFile[], findings: ProblemList) {
  const named = new Map<string, WrittenObject[]>();
  const unnamed: WrittenObject[] = [];
  const others: WrittenObject[] = [];
  const incomplete = new Set<string>();
  const classify = (object: WrittenObject): void => {
    if (object.isNonResource) return void others.push(object);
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
    for (const located of documents) {
      findings.addDocument(path, located);
      if (located.document.yamlProblems.length > 0) incomplete.add(path);
      for (const entry of located.document.entries) classify(new WrittenObject(path, located, entry));
    }
  }
  return { named, unnamed, others, incomplete };
}

function toManifestObject(written: WrittenObject): ManifestObject | undefined {
  const { ref, resource } = written.entry;
  if (ref === undefined || resource === undefined) return undefined;
  return { ref, resource, file: written.file, locate: (path) => written.locate(path) };
}

/** Returns the object as a list of one if its kind gets a stand-in, and otherwise an empty list. */
function toRejectedObjects({ file, entry }: WrittenObject, isDuplicate: boolean): readonly RejectedObject[] {
  const value = entry.rejected ?? entry.resource;
  return readStandInRef(value) === undefined ? [] : [{ file, value, isDuplicate }];
}

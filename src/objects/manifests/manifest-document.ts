import { createHash } from 'node:crypto';
import { readObjectRef, type FieldPath, type ObjectRef, type Resource } from '#api';
import { append } from '#base';
import { parseEntries, type ManifestEntry } from './manifest-entry.ts';
import type { YamlError } from './yaml-value.ts';
import { locateInYaml, parseYaml } from './yaml.ts';

type ObjectYamlError = YamlError & { readonly ref: ObjectRef | undefined };

/**
 * The result of parsing one piece of YAML text. It is cached as long as the text occurs in a file, so its `resource`
 * objects stay the same from reading to reading.
 */
export interface ManifestDocument {
  readonly text: string;
  readonly entries: readonly ManifestEntry[];
  /** The text is not valid YAML, so its objects are unknown. */
  readonly yamlProblems: readonly ObjectYamlError[];
  readonly warnings: readonly ObjectYamlError[];
}

/**
 * The parsed content of documents that an earlier process saved, keyed by `digestOf` their text. YAML parsing takes
 * most of the startup time, so a known document is not parsed again. All validation in `api` still applies.
 */
export type KnownDocuments = ReadonlyMap<string, unknown>;

/** The content of a document with one object. */
interface DocumentSource {
  readonly digest: string;
  /** Plain data, as it was written: without defaults. */
  readonly value: unknown;
}

const sources = new WeakMap<Resource, { readonly text: string; readonly value: unknown }>();

/**
 * Returns the source of an object for `KnownDocuments`, and forgets it to save memory. Returns undefined if it was
 * already taken, or if the document also contains other objects.
 */
export function takeSource(resource: Resource): DocumentSource | undefined {
  const source = sources.get(resource);
  sources.delete(resource);
  return source && { digest: digestOf(source.text), value: source.value };
}

/** Writes parsed networks and ranges as text again, as they were in the manifest: a replacer for `JSON.stringify`. */
export function writeNetworksAsText(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { address, prefixLength, first, last } = value as Record<string, unknown>;
  if (typeof address === 'string' && typeof prefixLength === 'number') return `${address}/${prefixLength}`;
  if (typeof first === 'string' && typeof last === 'string') return `${first}-${last}`;
  return value;
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('base64');
}

export function parseManifestDocument(text: string, known?: KnownDocuments): ManifestDocument {
  return reuseKnownDocument(text, known) ?? parseDocument(text);
}

/** Returns undefined if the text is new or the object is now rejected. Parsing the text then locates the mistake. */
function reuseKnownDocument(text: string, known: KnownDocuments | undefined): ManifestDocument | undefined {
  const value = known === undefined || known.size === 0 ? undefined : known.get(digestOf(text));
  // Earlier releases also saved documents with octal numbers, which need a warning.
  if (value === undefined || /:\s+0\d/.test(text)) return undefined;
  const entries = parseEntries(value, [], { documentIndex: 0, prefix: [] });
  if (entries.some(({ resource }) => resource === undefined)) return undefined;
  rememberSource(text, value, entries);
  return { text, entries, yamlProblems: noYamlErrors, warnings: noYamlErrors };
}

const noYamlErrors: readonly ObjectYamlError[] = [];

function parseDocument(text: string): ManifestDocument {
  const entries: ManifestEntry[] = [];
  const yamlProblems: ObjectYamlError[] = [];
  const warnings: ObjectYamlError[] = [];
  const documents = parseYaml(text);
  for (const [
    documentIndex,
    { value, problem, ambiguous, warnings: documentWarnings },
  ] of documents.entries()) {
    if (problem !== undefined) {
      yamlProblems.push({ ...problem, ref: readObjectRef(value) });
      continue;
    }
    const documentEntries = parseEntries(value, ambiguous, { documentIndex, prefix: [] });
    append(entries, documentEntries);
    if (documentEntries.every(({ foreign }) => foreign !== undefined)) continue;
    for (const warning of documentWarnings) warnings.push({ ...warning, ref: readObjectRef(value) });
    for (const { ref, warnings: entryWarnings = [] } of documentEntries)
      for (const { offset, message } of entryWarnings) warnings.push({ offset, message, ref });
  }
  if (documents.length === 1 && warnings.length === 0) rememberSource(text, documents[0]?.value, entries);
  return { text, entries, yamlProblems, warnings: warnings.length === 0 ? noYamlErrors : warnings };
}

/**
 * Whether the text hardly resembles an object: it is not valid YAML, has an object without a readable name, or has over
 * 100 unlisted problems.
 */
export function isUnreadable({ yamlProblems, entries }: ManifestDocument): boolean {
  return (
    yamlProblems.length > 0 ||
    entries.some(
      ({ ref, problems, moreProblems = 0 }) =>
        moreProblems > 100 || (ref === undefined && problems.length > 0),
    )
  );
}

function rememberSource(text: string, value: unknown, entries: readonly ManifestEntry[]): void {
  const [only, ...others] = entries;
  if (only?.resource === undefined || others.length > 0 || only.prefix.length > 0) return;
  sources.set(only.resource, { text, value });
}

/** Offset of the field at `path` of an entry. */
export function locateInDocument(document: ManifestDocument, entry: ManifestEntry, path: FieldPath): number {
  return locateInYaml(document.text, entry.documentIndex, [...entry.prefix, ...path]);
}

import { formatCount, formatNumber } from '#base';
import { maxFileDocuments, maxUnreadable } from './limits.ts';
import {
  isUnreadable,
  parseManifestDocument,
  type YamlParseCache,
  type ManifestDocument,
} from './manifest-document.ts';
import type { DocumentText } from './position.ts';
import { nameOfInput, readInput, readTextFile, type FileText } from './read-file.ts';
import type { ScannedFile } from './scan-folder.ts';
import { splitDocuments } from './split-documents.ts';

/** One file, as it was last read. */
export interface ManifestFile {
  readonly path: string;
  /** The attributes of the file from before it was read, or undefined if it could not be read. */
  readonly scanned: ScannedFile | undefined;
  /** The wall-clock time of the read, in milliseconds since 1970, or undefined without a clock. */
  readonly readAtMs: number | undefined;
  /** The same array as before if the content is the same. */
  readonly documents: readonly LocatedDocument[];
  /** `formatObjectRef` of the objects in the file, as far as they can be read. */
  readonly keys: ReadonlySet<string>;
  /** Why the file, or the rest of it, is not read. */
  readonly failure: { readonly message: string; readonly line: number; readonly column: number } | undefined;
}

/** A parsed document, with its position in its file. */
export interface LocatedDocument extends Omit<DocumentText, 'text'> {
  readonly document: ManifestDocument;
}

/** What counts toward the limits of all files together. */
export interface FileSize {
  readonly characters: number;
  readonly documentCount: number;
}

/** A file that is split but not parsed, so that the limits of all files together can be checked first. */
export interface LoadedFile extends FileSize {
  readonly path: string;
  /** @param parseCache documents that an earlier process has parsed and saved, which need no YAML parsing */
  parse(parseCache?: YamlParseCache): ManifestFile;
}

/**
 * File timestamps can be as coarse as a second, so a second edit within that time leaves the same signature (inode,
 * size and timestamps). A signature is therefore trusted only if the file was older than this when it was read.
 */
const timestampResolutionMs = 2000;

/**
 * Decodes as kubectl does, which replaces bytes that are not UTF-8. A comment in a legacy encoding is harmless, and a
 * value in one gets a warning when it is parsed.
 */
const kubectlDecoding = { replacesInvalidBytes: true };

/**
 * Reads a file again, or keeps the content of `previous` if the file's signature (inode, size and timestamps) proves
 * that nothing has changed. Unchanged documents stay the same objects.
 */
export function loadManifestFile(
  scanned: ScannedFile,
  previous: ManifestFile | undefined,
  nowMs: number | undefined,
): LoadedFile {
  if (previous !== undefined && isUnchanged(scanned, previous)) return asLoaded(previous);
  return load(scanned.path, readTextFile(scanned.path, kubectlDecoding), previous, nowMs);
}

/** Reads a file that the command line names, which may be standard input. */
export function loadManifestInput(path: string): LoadedFile {
  return load(nameOfInput(path), readInput(path, kubectlDecoding), undefined, undefined);
}

export function sizeOf({ documents, scanned }: ManifestFile): FileSize {
  return {
    characters: documents.length === 0 ? 0 : (scanned?.sizeBytes ?? 0),
    documentCount: documents.length,
  };
}

function asLoaded(file: ManifestFile): LoadedFile {
  return { path: file.path, ...sizeOf(file), parse: () => file };
}

function load(
  path: string,
  fileText: FileText,
  previous: ManifestFile | undefined,
  readAtMs: number | undefined,
): LoadedFile {
  const fileFields = { path, scanned: fileText.ok ? fileText.file : undefined, readAtMs };
  const reject = (message: string, { line, column } = { line: 1, column: 1 }) =>
    asLoaded({ ...fileFields, documents: noDocuments, keys: noKeys, failure: { message, line, column } });
  if (!fileText.ok) return reject(fileText.message, fileText);
  // Many editors empty a file before they write it. An empty file must not remove its services.
  if (fileText.text.trim() === '')
    return reject(
      path === nameOfInput('-') ? 'is empty' : 'the file is empty; delete it to remove its objects',
    );
  const documentTexts = splitDocuments(fileText.text);
  if (documentTexts === undefined)
    return reject(
      `holds more than ${formatNumber(maxFileDocuments)} documents; divide it into several files`,
    );
  return {
    path,
    characters: fileText.text.length,
    documentCount: documentTexts.length,
    parse: (parseCache) => ({ ...fileFields, ...parseDocumentTexts(documentTexts, previous, parseCache) }),
  };
}

const noDocuments: ManifestFile['documents'] = [];
const noKeys: ManifestFile['keys'] = new Set();

function parseDocumentTexts(
  documentTexts: readonly DocumentText[],
  previous: ManifestFile | undefined,
  parseCache: YamlParseCache | undefined,
): Pick<ManifestFile, 'documents' | 'keys' | 'failure'> {
  const previousDocuments = previous?.documents ?? [];
  const isSame = ({ text, firstLine, firstColumn }: DocumentText, index: number) => {
    const old = previousDocuments[index];
    return old?.document.text === text && old.firstLine === firstLine && old.firstColumn === firstColumn;
  };
  if (
    previous !== undefined &&
    documentTexts.length === previousDocuments.length &&
    documentTexts.every(isSame)
  )
    return { documents: previousDocuments, keys: previous.keys, failure: undefined };
  const previousByText = new Map(previousDocuments.map(({ document }) => [document.text, document]));
  const documents: LocatedDocument[] = [];
  const unreadable = { documents: 0, characters: 0 };
  let failure: ManifestFile['failure'];
  for (const { text, firstLine, firstColumn } of documentTexts) {
    if (unreadable.documents > maxUnreadable.documents || unreadable.characters > maxUnreadable.characters) {
      const rest = formatCount(documentTexts.length - documents.length, 'more document');
      failure = {
        message: `too much above is unreadable, so reading stops here, before ${rest}`,
        line: firstLine,
        column: firstColumn,
      };
      break;
    }
    // A lookup hashes the whole text even in an empty map, so it is skipped then.
    const document =
      (previousByText.size === 0 ? undefined : previousByText.get(text)) ??
      parseManifestDocument(detach(text), parseCache);
    documents.push({ document, firstLine, firstColumn });
    if (!isUnreadable(document)) continue;
    unreadable.documents++;
    unreadable.characters += text.length;
  }
  const keys = documents.flatMap(({ document }) => document.entries.flatMap(({ key }) => key ?? []));
  return { documents, keys: new Set(keys), failure };
}

function isUnchanged(scanned: ScannedFile, previous: ManifestFile): boolean {
  return (
    previous.scanned !== undefined &&
    previous.readAtMs !== undefined &&
    previous.scanned.signature === scanned.signature &&
    previous.readAtMs - scanned.mtimeMs > timestampResolutionMs
  );
}

/** Copies the text, because a slice would keep the whole file in memory. */
function detach(piece: string): string {
  return Buffer.from(piece, 'utf8').toString('utf8');
}

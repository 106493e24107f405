import { parseManifestDocument, type KnownDocuments, type ManifestDocument } from './manifest-document.ts';
import { nameOfInput, readInput, readTextFile, type FileText } from './read-file.ts';
import type { ScannedFile } from './scan-folder.ts';
import { splitDocuments, type DocumentText } from './split-documents.ts';

/** One file, as it was last read. */
export interface ManifestFile {
  readonly path: string;
  /** The file's signature from before it was read, or undefined if it could not be read. */
  readonly scanned: ScannedFile | undefined;
  /** The wall-clock time of the read, in milliseconds since 1970, or undefined without a clock. */
  readonly readAtMs: number | undefined;
  /** The same array as before if the content is the same. */
  readonly documents: readonly LocatedDocument[];
  /** `formatObjectRef` of the objects in the file, as far as they can be read. */
  readonly keys: ReadonlySet<string>;
  /** Why there are no documents: the file could not be read, or is empty. */
  readonly failure: { readonly message: string; readonly line: number; readonly column: number } | undefined;
}

export interface LocatedDocument {
  readonly document: ManifestDocument;
  readonly firstLine: number;
}

/**
 * File timestamps can be as coarse as a second, and a second edit within that time leaves the same signature. A
 * signature is therefore trusted only if the file was older than this when it was read.
 */
const signatureStepMs = 2000;

/**
 * Reads a file again, or returns the known content if its signature proves that nothing has changed. Unchanged
 * documents stay the same objects.
 */
export function readManifestFile(
  path: string,
  scanned: ScannedFile | undefined,
  previous: ManifestFile | undefined,
  nowMs: number | undefined,
  known?: KnownDocuments,
): ManifestFile {
  if (previous !== undefined && scanned !== undefined && isUnchanged(scanned, previous)) return previous;
  return parseFile(path, readTextFile(path), { previous, nowMs, known });
}

/** Reads a file that the command line names, which may be standard input. */
export function readManifestInput(path: string): ManifestFile {
  return parseFile(nameOfInput(path), readInput(path), {});
}

function parseFile(
  path: string,
  read: FileText,
  {
    previous,
    nowMs,
    known,
  }: { previous?: ManifestFile | undefined; nowMs?: number | undefined; known?: KnownDocuments | undefined },
): ManifestFile {
  if (!read.ok) {
    const { message, line, column } = read;
    return { path, scanned: undefined, readAtMs: nowMs, ...nothing, failure: { message, line, column } };
  }
  const { text, file } = read;
  if (text.trim() === '') {
    // Many editors empty a file before they write it. An empty file must not remove its services.
    const failure = { message: 'the file is empty; delete it to remove its objects', line: 1, column: 1 };
    return { path, scanned: file, readAtMs: nowMs, ...nothing, failure };
  }
  return { path, scanned: file, readAtMs: nowMs, ...documentsOf(text, previous, known), failure: undefined };
}

const nothing: Pick<ManifestFile, 'documents' | 'keys'> = { documents: [], keys: new Set() };

function documentsOf(
  text: string,
  previous: ManifestFile | undefined,
  recalled: KnownDocuments | undefined,
): Pick<ManifestFile, 'documents' | 'keys'> {
  const pieces = splitDocuments(text);
  const before = previous?.documents ?? [];
  const isSame = (piece: DocumentText, index: number) => before[index]?.document.text === piece.text;
  if (previous !== undefined && pieces.length === before.length && pieces.every(isSame)) {
    const { documents, keys } = previous;
    return { documents, keys };
  }
  const known = new Map(before.map(({ document }) => [document.text, document]));
  const documents = pieces.map(({ text: piece, firstLine }) => ({
    document: known.get(piece) ?? parseManifestDocument(detach(piece), recalled),
    firstLine,
  }));
  const keys = documents.flatMap(({ document }) => document.entries.flatMap(({ key }) => key ?? []));
  return { documents, keys: new Set(keys) };
}

function isUnchanged(scanned: ScannedFile, previous: ManifestFile): boolean {
  return (
    previous.scanned !== undefined &&
    previous.readAtMs !== undefined &&
    previous.scanned.signature === scanned.signature &&
    previous.readAtMs - scanned.mtimeMs > signatureStepMs
  );
}

/** Copies the text, because a slice would keep the whole file in memory. */
function detach(piece: string): string {
  return Buffer.from(piece, 'utf8').toString('utf8');
}

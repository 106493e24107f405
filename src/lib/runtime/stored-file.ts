import { copyFileSync, existsSync, readFileSync, renameSync } from 'node:fs';
import type { Logger } from '#base';
import { errnoOf, readText } from './files.ts';
import { decodeDocument, type StoredFormat } from './stored-format.ts';

export interface ReadOptions {
  /**
   * Whether a file that cannot be used is renamed to `NAME.unreadable`. Only the process that is about to write it may
   * do that.
   */
  readonly renamesUnreadable: boolean;
  /** The prefix for the name of the moved file. @default its path */
  readonly unreadablePathPrefix?: string;
}

export interface LoadOptions extends ReadOptions {
  readonly logger: Pick<Logger, 'warn'>;
}

export interface StoredFile<Value> {
  /** The decoded document, or undefined if the file is missing or unusable. */
  readonly value?: Value;
  /** The text that `value` was parsed from. */
  readonly text?: string;
  /** If the file is unusable, a message with its name, the reason and the fallback. */
  readonly problem?: string;
  /** Set if this user may not read the file (EACCES). */
  readonly isForbidden?: true;
}

/** Reads a versioned file. It never throws, and a missing file is not reported as a problem. */
export function readStoredFile<Value>(
  path: string,
  format: StoredFormat<Value>,
  options: ReadOptions,
): StoredFile<Value> {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    const errno = errnoOf(error);
    if (errno === 'ENOENT' || errno === 'ENOTDIR') return {};
    const problem = reportUnusable(path, `cannot be read (${errno})`, format, options);
    return errno === 'EACCES' ? { problem, isForbidden: true } : { problem };
  }
  const decoded = decodeDocument(format, text);
  return decoded.ok
    ? { value: decoded.value, text }
    : { problem: reportUnusable(path, decoded.reason, format, options) };
}

/** Like `readStoredFile`, but logs the problem and returns only the value. */
export function loadStoredFile<Value>(
  path: string,
  format: StoredFormat<Value>,
  options: LoadOptions,
): Value | undefined {
  const { value, problem } = readStoredFile(path, format, options);
  if (problem !== undefined) warnUnusable(options.logger, problem);
  return value;
}

export const unusableDataWarning = 'stored data cannot be used';

export function warnUnusable(logger: Pick<Logger, 'warn'>, problem: string): void {
  logger.warn(unusableDataWarning, { problem });
}

/** Moves a file aside if the options say so, and returns the text for `StoredFile.problem`. */
export function reportUnusable(
  path: string,
  reason: string,
  { fallback }: Pick<StoredFormat<unknown>, 'fallback'>,
  { renamesUnreadable, unreadablePathPrefix = path }: ReadOptions,
): string {
  const problem = `${path} ${reason}. ${fallback}`;
  if (!renamesUnreadable) return problem;
  const movedPath = findUnreadablePath(unreadablePathPrefix, readText(path));
  try {
    renameSync(path, movedPath);
    return `${problem} The file was moved to ${movedPath}.`;
  } catch (error) {
    return `${problem} The file could not be moved aside (${errnoOf(error)}).`;
  }
}

/** Keeps a copy of a file that is only partly usable. @returns a sentence that tells where the copy is */
export function saveInspectionCopy(path: string): string {
  const copyPath = findUnreadablePath(path, readText(path));
  try {
    copyFileSync(path, copyPath);
    return `The file was copied to ${copyPath}.`;
  } catch (error) {
    return `The file could not be copied (${errnoOf(error)}).`;
  }
}

/**
 * Returns the path `NAME.unreadable`, with a number if that is taken. An existing file is reused only if it has the
 * same content, so that nothing is lost and a crash loop does not fill the disk.
 */
function findUnreadablePath(path: string, text: string | undefined): string {
  for (let count = 1; ; count++) {
    const name = `${path}.unreadable${count === 1 ? '' : `.${count}`}`;
    if (!existsSync(name) || (text !== undefined && readText(name) === text)) return name;
  }
}

/**
 * Saves small files that only another process reads. A failed write must not stop this process, so it is recorded,
 * retried and reported in the status.
 */
import { rmSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { ensureDirectory, errnoOf, writeFileAtomically, type WriteOptions } from './files.ts';

/** The failed writes, by path. Like the file system, this map is shared by the whole process. */
const unsaved = new Map<string, { readonly code: string; readonly retry: (() => void) | undefined }>();

/**
 * Replaces a file. If that fails, `retryFailedSaves` repeats it.
 * @param content undefined to remove the file
 * @returns whether it has succeeded
 */
export function saveFile(path: string, content: string | undefined, options?: WriteOptions): boolean {
  try {
    if (content === undefined) rmSync(path, { force: true });
    else {
      ensureDirectory(dirname(path));
      writeFileAtomically(path, content, options);
    }
    unsaved.delete(path);
  } catch (error) {
    unsaved.set(path, { code: errnoOf(error), retry: () => saveFile(path, content, options) });
  }
  return !unsaved.has(path);
}

/**
 * Records the result of a write whose caller retries by itself, so that `retryFailedSaves` reports it.
 * @param error undefined after a success
 */
export function recordWriteResult(path: string, error?: unknown): void {
  if (error === undefined) unsaved.delete(path);
  else unsaved.set(path, { code: errnoOf(error), retry: undefined });
}

/** Repeats the failed writes in a folder. @returns a sentence for the status if some still fail */
export function retryFailedSaves(folder: string): readonly string[] {
  const list = () => [...unsaved].filter(([path]) => !relative(folder, path).startsWith('..'));
  for (const [, { retry }] of list()) retry?.();
  const files = list().map(([path, { code }]) => `${relative(folder, path)} (${code})`);
  if (files.length === 0) return [];
  return [
    `These files in ${folder} cannot be written, so a restart would lose state: ${files.toSorted().join(', ')}.`,
  ];
}

import { join } from 'node:path';
import { statusFormat, type DirectorStatus } from '#director';
import { findDirectorOf } from '#restart';
import { readStoredFile } from '#runtime';

/**
 * Reads the status file of the running director. Returns neither a status nor a problem if no director runs, because
 * the file would then be stale. A damaged file is reported as a problem, and is left in place.
 */
export function readRunningStatus(stateDirectory: string): {
  readonly value?: DirectorStatus | undefined;
  readonly problem?: string | undefined;
} {
  if (findDirectorOf(stateDirectory) === undefined) return {};
  return readStoredFile(join(stateDirectory, 'status.json'), statusFormat, { renamesUnreadable: false });
}

/**
 * restart: what a director takes over from its predecessor.
 *
 * It provides the locks that allow one director at a time, and the saved table: the last director's kernel state, which
 * the next one restores after a reboot before it reads any manifest or Kubernetes object. Only what that director
 * served is restored, and a kernel that still has it is left alone. This folder knows nothing about those objects, so
 * later changes are left to the first reconcile. It loads as little code as possible, because clients are waiting.
 */
export { probeTimeoutMs, probeRepeatMs } from './duplicate-address-probe.ts';
export { compiledCodeFolder, enableCodeCache } from './compiled-code.ts';
export {
  acquireDirectorLock,
  type DirectorLock,
  findDirectorOf,
  lockDirectory,
  withFileLock,
} from './lock.ts';
export { restoreTable, type RestoredTable } from './restore-table.ts';
export { formatSavedTable, savedTableFile, type SavedTable } from './saved-table.ts';
export { vipBindingSchema } from './table-format.ts';

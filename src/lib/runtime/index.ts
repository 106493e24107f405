/**
 * runtime: the parts that the director and the L7 switch share as long-running processes.
 *
 * It provides atomic writes, the reader for versioned documents and their schemas, daemons that outlive us,
 * scripts of the administrator, the reconcile timer, the log of transitions and the counters of conntrack. A reader
 * always sees a whole file, and a damaged or newer file is reported and kept. Each file format is defined next to its
 * data, not here. This folder loads no package, because a director needs it after a reboot while clients wait.
 */
export { hasConntrackDropped, readConntrack, type ConntrackReading } from './conntrack-pressure.ts';
export { Daemon, findDaemonProgram } from './daemon.ts';
export {
  ensureDirectory,
  errnoOf,
  readText,
  writeFileAtomically,
  writeFileAtomicallyAsync,
} from './files.ts';
export { ReconcileTimer } from './reconcile-timer.ts';
export {
  dropInFile,
  findUntrustedWriteAccess,
  findScriptProblem,
  listDropInLines,
  startScript,
  type Script,
  type ScriptResult,
} from './script.ts';
export { recordWriteResult, retryFailedSaves, saveFile } from './saved-files.ts';
export { checkSchema, stored, type Schema } from './schema.ts';
export {
  saveInspectionCopy,
  loadStoredFile,
  readStoredFile,
  reportUnusable,
  unusableDataWarning,
  warnUnusable,
  type LoadOptions,
  type StoredFile,
} from './stored-file.ts';
export { TransitionLog, type TransitionKeys } from './transition-log.ts';
export { decodeDocument, type StoredFormat } from './stored-format.ts';

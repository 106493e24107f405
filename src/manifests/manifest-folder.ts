import { statSync } from 'node:fs';
import { compareText, formatCount, isEqualJson, LvsError, type Clock } from '../base/index.ts';
import type { KnownDocuments } from './manifest-document.ts';
import { readManifestFile, readManifestInput, type ManifestFile } from './manifest-file.ts';
import { combineFiles, type ManifestReading, type ReadingInput } from './reading.ts';
import {
  describeFileError,
  isManifestPath,
  maxFiles,
  scanFile,
  scanFolder,
  type FolderScan,
} from './scan-folder.ts';
import { watchFolder, type FolderChanges, type FolderWatch } from './watch-folder.ts';

/**
 * A file that was written or removed this recently may be partly saved. Objects that it had before and lacks now
 * count as removed only after this time without a change. Nothing else waits.
 */
const settleMs = 100;

export interface ManifestFolder {
  /**
   * Reads all files, and parses only the documents that have changed since the last call. Returns the same reading if
   * nothing has changed. Synchronous, so that a reading shows the folder at one moment.
   * @throws LvsError LVS_MANIFEST_FOLDER when the folder is missing, unreadable, or contains no object. None of these
   *   may remove everything.
   */
  read(): ManifestReading;
  /**
   * Like `read`, but reads only the files that the watch has reported since the last read. Without a watch, it is the
   * same as `read`.
   * @throws LvsError LVS_MANIFEST_FOLDER
   */
  readChanged(): ManifestReading;
  /**
   * Calls `onChange` soon after a change in the folder, and again when a partly saved file has settled. One call may
   * stand for several changes, or for none. Read the folder once after this call, because earlier changes are not
   * reported.
   */
  watch(onChange: () => void): void;
  /** Stops watching. */
  close(): void;
}

/**
 * Opens a folder of manifests for repeated reading.
 * @param clock its wall time is compared with the times of files. Without one, all files are read every time, and
 *   partly saved files are not recognised. That is right for a single reading, and wrong for a director.
 * @param recall called at the first reading. Documents that it returns are not parsed as YAML again
 */
export function openManifestFolder(
  folder: string,
  clock?: Clock,
  recall?: () => KnownDocuments,
): ManifestFolder {
  const memory = new FolderMemory(clock, recall);
  let watch: FolderWatch | undefined;
  let changed: FolderChanges = 'all';
  const readChanges = (changes: FolderChanges): ManifestReading => {
    // After a failed reading all files must be read again.
    changed = 'all';
    const reading = changes === 'all' ? memory.read(folder) : memory.readFiles(folder, changes);
    // Files that may be partly saved are read again with the next change, and after a while in any case.
    changed = new Set(memory.unsettledPaths);
    if (changed.size > 0) watch?.notifyIn(settleMs + 10);
    return reading;
  };
  return {
    read: () => readChanges('all'),
    readChanged: () => readChanges(watch === undefined ? 'all' : changed),
    watch(onChange) {
      watch?.close();
      const remember = (more: FolderChanges): void => {
        changed = changed === 'all' || more === 'all' ? 'all' : new Set([...changed, ...more]);
        onChange();
      };
      watch = watchFolder(folder, remember, clock);
    },
    close() {
      watch?.close();
      watch = undefined;
    },
  };
}

/** The state that is cached between reads. */
class FolderMemory {
  readonly #clock: Clock | undefined;
  #recall: (() => KnownDocuments) | undefined;
  #files = new Map<string, ManifestFile>();
  /** The object keys of each file when it last settled, by path. A removed file stays until its removal has settled. */
  readonly #settledKeys = new Map<string, ReadonlySet<string>>();
  #vanishedAtMs = new Map<string, number>();
  #unsettledPaths: readonly string[] = [];
  /** The linked files of the last scan. Undefined if that scan had problems, which forces a full scan. */
  #sharedPaths: Set<string> | undefined;
  #last: { readonly input: ReadingInput; readonly reading: ManifestReading } | undefined;

  constructor(clock: Clock | undefined, recall?: () => KnownDocuments) {
    this.#clock = clock;
    this.#recall = recall;
  }

  get unsettledPaths(): readonly string[] {
    return this.#unsettledPaths;
  }

  read(folder: string): ManifestReading {
    const nowMs = this.#clock?.wallMs();
    this.#sharedPaths = undefined;
    const scan = scanOrRefuse(folder);
    const known = this.#recall?.();
    this.#recall = undefined;
    const files = scan.files.map((file) =>
      readManifestFile(file.path, file, this.#files.get(file.path), nowMs, known),
    );
    if (scan.problems.length === 0) this.#sharedPaths = new Set(scan.sharedPaths);
    this.#files = byPath(files);
    return this.#accept(folder, { files, unreadable: scan.problems, nowMs });
  }

  /**
   * Updates the last scan by rereading these files. Linked files are reread as well, because their content may have
   * changed under another name. Anything other than a plain file triggers a full scan.
   */
  readFiles(folder: string, paths: ReadonlySet<string>): ManifestReading {
    const shared = this.#sharedPaths;
    if (shared === undefined || this.#last === undefined) return this.read(folder);
    const nowMs = this.#clock?.wallMs();
    const files = this.#files;
    let hasNewName = false;
    for (const path of new Set([...paths, ...shared])) {
      if (!isManifestPath(path)) continue;
      const found = scanFile(path);
      if (found === 'unclear') return this.read(folder);
      if (found === 'gone') {
        files.delete(path);
        shared.delete(path);
        continue;
      }
      if (found.isShared) shared.add(path);
      else shared.delete(path);
      hasNewName ||= !files.has(path);
      files.set(path, readManifestFile(path, found, files.get(path), nowMs));
    }
    if (files.size === 0 || files.size > maxFiles) return this.read(folder);
    const list = [...files.values()];
    // Restore the order of a scan, by code point. Only new names can be out of order.
    if (hasNewName) this.#files = byPath(list.sort((a, b) => compareText(a.path, b.path)));
    return this.#accept(folder, { files: list, unreadable: [], nowMs });
  }

  #accept(
    folder: string,
    found: Pick<ReadingInput, 'files' | 'unreadable'> & { readonly nowMs: number | undefined },
  ): ManifestReading {
    const { files, unreadable, nowMs } = found;
    const unsettledPaths = nowMs === undefined ? [] : this.#settle(files, nowMs);
    const input = { files, unreadable, unsettledPaths };
    const last = this.#last;
    const reading =
      last !== undefined && isSameInput(last.input, input) ? last.reading : combineFiles(input, last);
    this.#last = { input, reading };
    if (reading.objects.size === 0 && reading.isComplete) throw noObjects(folder, files.length);
    return reading;
  }

  #settle(files: readonly ManifestFile[], nowMs: number): readonly string[] {
    const unsettled: string[] = [];
    const vanishedAtMs = new Map<string, number>();
    for (const { path, keys, scanned } of files) {
      const before = this.#settledKeys.get(path);
      if (before === keys) continue;
      const isFresh = scanned === undefined || Math.abs(nowMs - scanned.mtimeMs) < settleMs;
      if (isFresh && before !== undefined && !isSubset(before, keys)) unsettled.push(path);
      else this.#settledKeys.set(path, keys);
    }
    for (const path of this.#settledKeys.size === files.length ? [] : this.#settledKeys.keys()) {
      if (this.#files.has(path)) continue;
      const sinceMs = this.#vanishedAtMs.get(path) ?? nowMs;
      // The clock may have been set back since.
      if (Math.abs(nowMs - sinceMs) >= settleMs) this.#settledKeys.delete(path);
      else {
        unsettled.push(path);
        vanishedAtMs.set(path, sinceMs);
      }
    }
    this.#vanishedAtMs = vanishedAtMs;
    this.#unsettledPaths = unsettled;
    return unsettled;
  }
}

/** Reads a folder once. @throws LvsError LVS_MANIFEST_FOLDER as `ManifestFolder.read`. */
export function readManifestFolder(folder: string): ManifestReading {
  return new FolderMemory(undefined).read(folder);
}

/**
 * Reads the files and folders of a command line as one set of objects. Files may have any name, and `-` is
 * standard input.
 * @throws LvsError LVS_MANIFEST_FOLDER when a folder is missing, unreadable or without manifests.
 */
export function readManifestPaths(paths: readonly string[]): ManifestReading {
  const files = new Map<string, ManifestFile>();
  const unreadable: { readonly path: string; readonly message: string }[] = [];
  for (const path of new Set(paths)) {
    if (path !== '-' && isFolder(path)) {
      const scan = scanOrRefuse(path);
      unreadable.push(...scan.problems);
      for (const file of scan.files)
        files.set(file.path, readManifestFile(file.path, file, undefined, undefined));
    } else {
      files.set(path, readManifestInput(path));
    }
  }
  return combineFiles({ files: [...files.values()], unreadable, unsettledPaths: [] });
}

function byPath(files: readonly ManifestFile[]): Map<string, ManifestFile> {
  return new Map(files.map((file) => [file.path, file]));
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

function scanOrRefuse(folder: string): FolderScan {
  let scan: FolderScan;
  try {
    scan = scanFolder(folder);
  } catch (cause) {
    throw new LvsError('LVS_MANIFEST_FOLDER', `The manifest folder ${folder} ${describeFileError(cause)}.`, {
      cause,
      subject: folder,
    });
  }
  if (scan.files.length === 0 && scan.problems.length === 0) throw noObjects(folder, 0);
  return scan;
}

function noObjects(folder: string, fileCount: number): LvsError {
  const found =
    fileCount === 0
      ? 'no *.yaml, *.yml or *.json file'
      : `no object in its ${formatCount(fileCount, 'file')}`;
  return new LvsError('LVS_MANIFEST_FOLDER', `The manifest folder ${folder} holds ${found}.`, {
    subject: folder,
    hint: 'An empty folder does not remove anything. To remove what a director set up, run lvs-operator cleanup.',
  });
}

function isSubset(part: ReadonlySet<string>, whole: ReadonlySet<string>): boolean {
  for (const key of part) if (!whole.has(key)) return false;
  return true;
}

/** Whether two readings would be equal. Unchanged documents are the same list, so this is cheap. */
function isSameInput(a: ReadingInput, b: ReadingInput): boolean {
  return (
    a.files.length === b.files.length &&
    a.files.every((file, index) => isSameFile(file, b.files[index])) &&
    isEqualJson([a.unreadable, a.unsettledPaths], [b.unreadable, b.unsettledPaths])
  );
}

function isSameFile(a: ManifestFile, b: ManifestFile | undefined): boolean {
  return (
    a.path === b?.path &&
    a.documents === b.documents &&
    a.failure?.message === b.failure?.message &&
    a.failure?.line === b.failure?.line &&
    a.failure?.column === b.failure?.column
  );
}

import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import {
  compareText,
  diffLists,
  formatCount,
  formatNumber,
  isEqualJson,
  LvsError,
  createMapSum,
  withEdits,
  type Clock,
} from '#base';
import { maxFiles, maxTotalBytes, maxTotalDocuments } from './limits.ts';
import type { YamlParseCache } from './manifest-document.ts';
import {
  sizeOf,
  loadManifestFile,
  loadManifestInput,
  type FileSize,
  type LoadedFile,
  type ManifestFile,
} from './manifest-file.ts';
import { combineFiles, type ManifestReading, type ReadingInput } from './reading.ts';
import {
  describeFileError,
  isManifestPath,
  scanFile,
  scanFolder,
  type FolderScan,
  type ScannedFile,
} from './scan-folder.ts';
import { watchFolder, type FolderChanges, type FolderWatch } from './watch-folder.ts';

/**
 * A file that was written or removed this recently may be partly saved. Objects that it had before and lacks now count
 * as removed only after this time without a change. New and edited objects apply at once.
 */
const quietMs = 100;

export interface ManifestFolder {
  /**
   * Reads all files, and parses only the documents that have changed since the last call. Returns the same reading if
   * nothing has changed. Synchronous, so that a reading shows the folder at one moment.
   * @throws LvsError LVS_MANIFEST_FOLDER when the folder is missing, unreadable, too large, or contains no object.
   *   None of these may remove everything.
   */
  read(): ManifestReading;
  /**
   * Like `read`, but reads only the files that the watch has reported since the last read. Without a watch, it is the
   * same as `read`.
   * @throws LvsError LVS_MANIFEST_FOLDER
   */
  readChanged(): ManifestReading;
  /**
   * Calls `onChange` soon after a change in the folder, and again when a partly saved file is at rest. One call may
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
 * partly saved files are not recognised. That is right for a single reading, and wrong for a director.
 * @param loadParseCache called at the first read. It returns the documents that an earlier process has parsed and
 * saved, which are not parsed as YAML again.
 */
export function openManifestFolder(
  folder: string,
  clock?: Clock,
  loadParseCache?: () => YamlParseCache,
): ManifestFolder {
  const reader = new CachingFolderReader(clock, loadParseCache);
  let watch: FolderWatch | undefined;
  let pendingChanges: FolderChanges = 'all';
  const readChanges = (changes: FolderChanges): ManifestReading => {
    // After a failed reading all files must be read again.
    pendingChanges = 'all';
    const reading = changes === 'all' ? reader.read(folder) : reader.readFiles(folder, changes);
    // Files that may be partly saved are read again with the next change, and after a while in any case.
    pendingChanges = new Set(reader.changingPaths);
    if (pendingChanges.size > 0) watch?.notifyIn(quietMs + 10);
    return reading;
  };
  return {
    read: () => readChanges('all'),
    readChanged: () => readChanges(watch === undefined ? 'all' : pendingChanges),
    watch(onChange) {
      watch?.close();
      const remember = (newChanges: FolderChanges): void => {
        pendingChanges =
          pendingChanges === 'all' || newChanges === 'all'
            ? 'all'
            : new Set([...pendingChanges, ...newChanges]);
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

/** Reads a folder, and caches the parsed files between reads. */
class CachingFolderReader {
  readonly #clock: Clock | undefined;
  #loadParseCache: (() => YamlParseCache) | undefined;
  #files: ReadonlyMap<string, ManifestFile> = new Map();
  /**
   * By path, the keys of the objects that each file had when it was last known to be completely saved. The entry of a
   * removed file stays for `quietMs`.
   */
  readonly #stableKeys = new Map<string, ReadonlySet<string>>();
  #vanishedAtMs = new Map<string, number>();
  #partlySavedPaths: readonly string[] = [];
  /**
   * The files of the last scan that are symbolic or hard links. Undefined if that scan had problems, which forces a
   * full scan.
   */
  #linkedPaths: Set<string> | undefined;
  #last: { readonly input: ReadingInput; readonly reading: ManifestReading } | undefined;

  constructor(clock: Clock | undefined, loadParseCache?: () => YamlParseCache) {
    this.#clock = clock;
    this.#loadParseCache = loadParseCache;
  }

  get changingPaths(): readonly string[] {
    return this.#partlySavedPaths;
  }

  read(folder: string): ManifestReading {
    const nowMs = this.#clock?.wallMs();
    this.#linkedPaths = undefined;
    const scan = scanOrReject(folder);
    const parseCache = this.#loadParseCache?.();
    this.#loadParseCache = undefined;
    const loaders = scan.files.map((file) => () => loadManifestFile(file, this.#files.get(file.path), nowMs));
    const files = loadWithinLimits(loaders).map((file) => file.parse(parseCache));
    if (scan.problems.length === 0) this.#linkedPaths = new Set(scan.linkedPaths);
    this.#files = byPath(files);
    return this.#buildReading(folder, {
      files,
      reread: files,
      unreadable: scan.problems,
      skipped: scan.skipped,
      nowMs,
    });
  }

  /**
   * Updates the last scan by rereading these files. Linked files are reread as well, because their content may have
   * changed under another name. Anything other than a plain file triggers a full scan.
   */
  readFiles(folder: string, paths: ReadonlySet<string>): ManifestReading {
    const linkedPaths = this.#linkedPaths;
    if (linkedPaths === undefined || this.#last === undefined) return this.read(folder);
    const nowMs = this.#clock?.wallMs();
    const previousFiles = this.#files;
    const scannedFiles = new Map<string, ScannedFile>();
    const removedPaths = new Set<string>();
    for (const path of new Set([...paths, ...linkedPaths])) {
      if (!isManifestPath(path)) continue;
      const file = scanFile(path);
      if (file === 'unclear') return this.read(folder);
      if (file !== 'gone') scannedFiles.set(path, file);
      else if (previousFiles.has(path)) removedPaths.add(path);
      if (file !== 'gone' && file.isLinked) linkedPaths.add(path);
      else linkedPaths.delete(path);
    }
    const replaced = [...scannedFiles.keys(), ...removedPaths].flatMap(
      (path) => previousFiles.get(path) ?? [],
    );
    const count = previousFiles.size - replaced.length + scannedFiles.size;
    if (count === 0 || count > maxFiles) return this.read(folder);
    const loaders = [...scannedFiles.values()].map(
      (file) => () => loadManifestFile(file, previousFiles.get(file.path), nowMs),
    );
    const reread = loadWithinLimits(loaders, sizeWithout(previousFiles, replaced)).map((file) =>
      file.parse(),
    );
    const { files: lastFiles, skipped } = this.#last.input;
    const files = lastFiles.slice();
    // The list keeps the order of a scan, by code point.
    for (const path of removedPaths) files.splice(findInsertIndex(files, path), 1);
    for (const file of reread)
      files.splice(findInsertIndex(files, file.path), previousFiles.has(file.path) ? 1 : 0, file);
    const hasSamePaths = removedPaths.size === 0 && count === previousFiles.size;
    this.#files = hasSamePaths ? withEdits(previousFiles, byPath(reread)) : byPath(files);
    return this.#buildReading(folder, { files, reread, unreadable: [], skipped, nowMs });
  }

  #buildReading(
    folder: string,
    scanResult: Pick<ReadingInput, 'files' | 'unreadable' | 'skipped'> & {
      readonly reread: readonly ManifestFile[];
      readonly nowMs: number | undefined;
    },
  ): ManifestReading {
    const { files, reread, unreadable, skipped, nowMs } = scanResult;
    const changingPaths = nowMs === undefined ? [] : this.#findPartlySaved(reread, nowMs);
    const input = { files, unreadable, skipped, changingPaths };
    const last = this.#last;
    const reading =
      last !== undefined && isSameInput(last.input, input) ? last.reading : combineFiles(input, last);
    this.#last = { input, reading };
    if (reading.objects.size === 0 && reading.isComplete)
      throw createNoObjectsError(folder, files.length, skipped);
    return reading;
  }

  /**
   * Returns the paths that may be partly saved: files that have lost objects, or have vanished, within `quietMs`.
   * @param files the files that were read now, which include all that were still changing
   */
  #findPartlySaved(files: readonly ManifestFile[], nowMs: number): readonly string[] {
    const changing: string[] = [];
    const vanishedAtMs = new Map<string, number>();
    for (const { path, keys, scanned } of files) {
      const stableKeys = this.#stableKeys.get(path);
      if (stableKeys === keys) continue;
      const isFresh = scanned === undefined || Math.abs(nowMs - scanned.mtimeMs) < quietMs;
      if (isFresh && stableKeys !== undefined && !isSubset(stableKeys, keys)) changing.push(path);
      else this.#stableKeys.set(path, keys);
    }
    for (const path of this.#stableKeys.size === this.#files.size ? [] : this.#stableKeys.keys()) {
      if (this.#files.has(path)) continue;
      const sinceMs = this.#vanishedAtMs.get(path) ?? nowMs;
      // The clock may have been set back since.
      if (Math.abs(nowMs - sinceMs) >= quietMs) this.#stableKeys.delete(path);
      else {
        changing.push(path);
        vanishedAtMs.set(path, sinceMs);
      }
    }
    this.#vanishedAtMs = vanishedAtMs;
    this.#partlySavedPaths = changing;
    return changing;
  }
}

/** Reads a folder once. @throws LvsError LVS_MANIFEST_FOLDER as `ManifestFolder.read`. */
export function readManifestFolder(folder: string): ManifestReading {
  return new CachingFolderReader(undefined).read(folder);
}

/**
 * Reads the files and folders of a command line as one set of objects. Files may have any name, and `-` is
 * standard input.
 * @throws LvsError LVS_MANIFEST_FOLDER when a folder is missing, unreadable or without manifests, or the
 *   files together exceed a limit.
 */
export function readManifestPaths(paths: readonly string[]): ManifestReading {
  const scans = new Map(
    paths.map((path) => [path, path !== '-' && isFolder(path) ? scanOrReject(path) : undefined]),
  );
  const folders = [...scans.values()].filter((scan) => scan !== undefined);
  const unreadable = folders.flatMap(({ problems }) => problems);
  // If a folder exceeds the limits of a scan, only that problem is returned. A director serves the files that it has
  // found, but checking only those would take long and prove nothing.
  if (folders.some(({ isTruncated }) => isTruncated))
    return combineFiles({ files: [], unreadable, skipped: [], changingPaths: [] });
  const loaders = new Map<string, () => LoadedFile>();
  for (const [path, scan] of scans) {
    if (scan === undefined) loaders.set(resolve(path), () => loadManifestInput(path));
    for (const file of scan?.files ?? [])
      loaders.set(resolve(file.path), () => loadManifestFile(file, undefined, undefined));
  }
  return combineFiles({
    files: loadWithinLimits(loaders.values()).map((file) => file.parse()),
    unreadable,
    skipped: folders.flatMap(({ skipped }) => skipped).filter(({ path }) => !loaders.has(resolve(path))),
    changingPaths: [],
  });
}

/**
 * Loads files as long as they stay within the limits, together with the other files.
 * @throws LvsError LVS_MANIFEST_FOLDER
 */
function loadWithinLimits(
  loaders: Iterable<() => LoadedFile>,
  others: FileSize = { characters: 0, documentCount: 0 },
): readonly LoadedFile[] {
  let { characters, documentCount: documents } = others;
  const count = (file: LoadedFile): LoadedFile => {
    characters += file.characters;
    documents += file.documentCount;
    if (characters <= maxTotalBytes && documents <= maxTotalDocuments) return file;
    const limit =
      characters > maxTotalBytes
        ? `${maxTotalBytes / 1024 / 1024} MiB`
        : `${formatNumber(maxTotalDocuments)} documents`;
    throw new LvsError(
      'LVS_MANIFEST_FOLDER',
      `With ${file.path}, the manifests have more than ${limit}, so none is read.`,
      {
        subject: file.path,
        hint: 'Remove files that are not needed, or divide the services among several groups of directors.',
      },
    );
  };
  return Array.from(loaders, (load) => count(load()));
}

const sumCharacters = createMapSum((file: ManifestFile) => sizeOf(file).characters);
const sumDocuments = createMapSum((file: ManifestFile) => sizeOf(file).documentCount);

function sizeWithout(
  files: ReadonlyMap<string, ManifestFile>,
  excludedFiles: readonly ManifestFile[],
): FileSize {
  let [characters, documentCount] = [sumCharacters(files), sumDocuments(files)];
  for (const size of excludedFiles.map(sizeOf)) {
    characters -= size.characters;
    documentCount -= size.documentCount;
  }
  return { characters, documentCount };
}

function byPath(files: readonly ManifestFile[]): Map<string, ManifestFile> {
  return new Map(files.map((file) => [file.path, file]));
}

/** Returns the number of files that sort before a path. */
function findInsertIndex(files: readonly ManifestFile[], path: string): number {
  let [low, high] = [0, files.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareText(files[middle]?.path ?? '', path) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

function scanOrReject(folder: string): FolderScan {
  let scan: FolderScan;
  try {
    scan = scanFolder(folder);
  } catch (cause) {
    throw new LvsError('LVS_MANIFEST_FOLDER', `The manifest folder ${folder} ${describeFileError(cause)}.`, {
      cause,
      subject: folder,
    });
  }
  if (scan.files.length === 0 && scan.problems.length === 0)
    throw createNoObjectsError(folder, 0, scan.skipped);
  return scan;
}

function createNoObjectsError(folder: string, fileCount: number, skipped: FolderScan['skipped']): LvsError {
  const contents =
    fileCount === 0
      ? 'no *.yaml, *.yml or *.json file'
      : `no object in its ${formatCount(fileCount, 'file')}`;
  const likelyManifest = skipped.find(({ severity }) => severity === 'warning');
  const cause = likelyManifest === undefined ? '' : ` ${likelyManifest.path} ${likelyManifest.message}.`;
  return new LvsError('LVS_MANIFEST_FOLDER', `The manifest folder ${folder} holds ${contents}.${cause}`, {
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
  const { removed, added } = diffLists(a.files, b.files);
  return (
    removed.length === added.length &&
    removed.every((file, index) => isSameFile(file, added[index])) &&
    isEqualJson([a.unreadable, a.skipped, a.changingPaths], [b.unreadable, b.skipped, b.changingPaths])
  );
}

function isSameFile(a: ManifestFile, b: ManifestFile | undefined): boolean {
  return (
    Object.is(a, b) ||
    (a.path === b?.path && a.documents === b.documents && isEqualJson(a.failure, b.failure))
  );
}

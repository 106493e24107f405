import { statSync, watch, type FSWatcher } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { Clock } from '#base';
import { isManifestPath, scanFolderInParts, type FolderScan, type ScannedFolder } from './scan-folder.ts';

/** Events are debounced by `quietMs`, for at most `maxBurstMs`, because an editor or `git pull` causes many. */
const quietMs = 5;
const maxBurstMs = 100;
/**
 * How often all files are compared, which finds changes without events (network file systems, links out of the
 * folder). It uses at most half a percent of one CPU, so a folder with thousands of files is compared less often.
 */
const minPollMs = 2000;
const fastPoll = { cpuShare: 1 / 200, maxIntervalMs: 10_000 };
/** Where inotify should report every change, the poll only has to catch events that the kernel dropped. */
const slowPoll = { cpuShare: 1 / 1000, maxIntervalMs: 60_000 };
/** The pause between two chunks of a poll, so that an edit does not wait for thousands of files. */
const pollPauseMs = 5;
/** With more changed files than this, comparing everything is cheaper, and events may have been lost. */
const maxPathsPerBurst = 256;

/** Paths of files that may have changed, or `all` if folders or links have changed. */
export type FolderChanges = ReadonlySet<string> | 'all';

export interface FolderWatch {
  /** Requests one more call of `onChange` after this delay. */
  notifyIn(delayMs: number): void;
  close(): void;
}

/**
 * Calls `onChange` after every kind of change in a folder tree: files written in place or replaced, swapped links (as
 * the kubelet does for a ConfigMap), and the folder itself replaced, removed or created again.
 *
 * inotify watches every folder of the tree, and the parent in case the folder is replaced. An event starts the debounce
 * timer, after which `onChange` receives the files that the events named. If an event concerns a folder or names no
 * file, it receives `all`, and new folders are watched. A slow poll also compares the signatures of all files, to find
 * changes without events. At the latest one poll after a file's last change, a call names that file or passes `all`.
 * Calls may also come without a change.
 * @param clock measures the cost of a poll; without one, polls are as frequent as allowed
 */
export function watchFolder(
  folder: string,
  onChange: (changes: FolderChanges) => void,
  clock?: Pick<Clock, 'monotonicMs'>,
): FolderWatch {
  return new FolderWatcher(folder, onChange, clock ?? { monotonicMs: () => 0 });
}

/** The state that a poll compares. */
interface ScanSummary {
  /** The signature of each file (inode, size and timestamps), by path. */
  readonly signatures: ReadonlyMap<string, string>;
  /** The folders, and the paths that could not be read, as one text to compare. */
  readonly layout: string;
}

class FolderWatcher implements FolderWatch {
  readonly #folder: string;
  readonly #onChange: (changes: FolderChanges) => void;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #watchers = new Map<string, { readonly watcher: FSWatcher; readonly identity: string }>();
  /** Every folder of the tree, watched or not. */
  #folders: ReadonlySet<string> = new Set();
  /** Whether the last scan had problems. Paths behind a problem have no watch. */
  #hasProblems = false;
  #pollRate = fastPoll;
  #pendingChanges: Set<string> | 'all' = new Set();
  #pollTimer: NodeJS.Timeout;
  #debounceTimer: NodeJS.Timeout | undefined;
  #maxBurstTimer: NodeJS.Timeout | undefined;
  #notifyTimer: NodeJS.Timeout | undefined;
  #lastPoll: ScanSummary;
  /** The poll that is under way. */
  #scan: { readonly parts: Generator<void, FolderScan>; tookMs: number } | undefined;
  #isClosed = false;

  constructor(folder: string, onChange: (changes: FolderChanges) => void, clock: Pick<Clock, 'monotonicMs'>) {
    this.#folder = folder;
    this.#onChange = onChange;
    this.#clock = clock;
    this.#lastPoll = this.#scanNow();
    this.#pollTimer = setTimeout(() => this.#poll(), minPollMs);
  }

  notifyIn(delayMs: number): void {
    clearTimeout(this.#notifyTimer);
    this.#notifyTimer = setTimeout(() => this.#notify(new Set()), delayMs);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#pollTimer);
    clearTimeout(this.#debounceTimer);
    clearTimeout(this.#maxBurstTimer);
    clearTimeout(this.#notifyTimer);
    for (const { watcher } of this.#watchers.values()) watcher.close();
    this.#watchers.clear();
  }

  /** @param path undefined: anything may have changed */
  #onEvent(path: string | undefined): void {
    if (path === undefined || this.#pendingChanges === 'all' || this.#pendingChanges.size >= maxPathsPerBurst)
      this.#pendingChanges = 'all';
    else this.#pendingChanges.add(path);
    clearTimeout(this.#debounceTimer);
    this.#debounceTimer = setTimeout(() => this.#endBurst(), quietMs);
    this.#maxBurstTimer ??= setTimeout(() => this.#endBurst(), maxBurstMs);
  }

  #endBurst(): void {
    clearTimeout(this.#debounceTimer);
    clearTimeout(this.#maxBurstTimer);
    this.#maxBurstTimer = undefined;
    const pending = this.#pendingChanges;
    this.#pendingChanges = new Set();
    if (pending !== 'all' && !this.#hasProblems && ![...pending].some((path) => this.#mayBeFolder(path))) {
      const files = new Set([...pending].filter(isManifestPath));
      if (files.size > 0) this.#notify(files);
      return;
    }
    const watchedBefore = this.#describeWatches();
    // The callback comes first, and the watches are updated afterwards. A new folder is therefore watched a moment
    // late, so `onChange` is called once more if the watches have changed.
    this.#notify('all');
    if (this.#isClosed) return;
    // `#lastPoll` is not updated here. A change without an event may have happened before this scan, and the next poll
    // must still find it.
    this.#scanNow();
    // A poll in progress has an outdated list of folders, so it restarts.
    this.#scan = undefined;
    if (this.#describeWatches() !== watchedBefore) this.#notify('all');
  }

  #mayBeFolder(path: string): boolean {
    if (this.#folders.has(path)) return true;
    try {
      return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
    } catch {
      return true;
    }
  }

  #describeWatches(): string {
    return [...this.#watchers].map(([path, { identity }]) => `${path}\0${identity}`).join('\n');
  }

  #poll(): void {
    const scan = (this.#scan ??= { parts: scanFolderInParts(this.#folder), tookMs: 0 });
    const startMs = this.#clock.monotonicMs();
    const summary = this.#scanFurther(scan.parts);
    scan.tookMs += this.#clock.monotonicMs() - startMs;
    if (summary === undefined) {
      this.#pollTimer = setTimeout(() => this.#poll(), pollPauseMs);
      return;
    }
    const before = this.#lastPoll;
    this.#scan = undefined;
    this.#lastPoll = summary;
    this.#pollTimer = setTimeout(
      () => this.#poll(),
      Math.min(this.#pollRate.maxIntervalMs, Math.max(minPollMs, scan.tookMs / this.#pollRate.cpuShare)),
    );
    if (summary.layout !== before.layout) this.#notify('all');
    else {
      const changed = listChangedFiles(before.signatures, summary.signatures);
      if (changed.size > 0) this.#notify(changed);
    }
  }

  #notify(changes: FolderChanges): void {
    if (!this.#isClosed) this.#onChange(changes);
  }

  /** Watches the existing folders, and returns the state of all files. A missing folder is a state too. */
  #scanNow(): ScanSummary {
    const parts = scanFolderInParts(this.#folder);
    let summary: ScanSummary | undefined;
    while (summary === undefined) summary = this.#scanFurther(parts);
    return summary;
  }

  /** Advances the scan by one chunk. @returns undefined until the scan is complete */
  #scanFurther(parts: Generator<void, FolderScan>): ScanSummary | undefined {
    try {
      const part = parts.next();
      if (part.done !== true) return undefined;
      const { files, folders, problems, linkedPaths, isOnNetwork, hasLinks } = part.value;
      this.#watchOnly(folders);
      this.#hasProblems = problems.length > 0;
      const isWatched = folders.every(({ path }) => this.#watchers.has(path));
      const mayChangeSilently = isOnNetwork || hasLinks || linkedPaths.length > 0;
      const hasEvents = isWatched && !this.#hasProblems && !mayChangeSilently;
      this.#pollRate = hasEvents ? slowPoll : fastPoll;
      return {
        signatures: new Map(files.map(({ path, signature }) => [path, signature])),
        layout: JSON.stringify([folders, problems]),
      };
    } catch (error) {
      this.#watchOnly([]);
      this.#pollRate = fastPoll;
      return { signatures: new Map(), layout: `unreadable: ${String(error)}` };
    }
  }

  #watchOnly(folders: readonly ScannedFolder[]): void {
    const parent = dirname(resolve(this.#folder));
    this.#folders = new Set(folders.map(({ path }) => path));
    const desired = new Map(folders.map(({ path, identity }) => [path, identity]));
    for (const [path, { watcher, identity }] of this.#watchers) {
      if (path === parentKey || desired.get(path) === identity) continue;
      watcher.close();
      this.#watchers.delete(path);
    }
    const ownName = basename(resolve(this.#folder));
    this.#watch(parentKey, parent, parent, (name) => {
      if (name === null || name === ownName) this.#onEvent(undefined);
    });
    for (const [path, identity] of desired) {
      // The removal of the folder itself is reported under its own name.
      const folderName = basename(resolve(path));
      this.#watch(path, path, identity, (name) => {
        // Names that begin with `..` are the links and folders that the kubelet swaps when it updates a ConfigMap.
        if (name === null || name === folderName || name.startsWith('..')) this.#onEvent(undefined);
        else if (!name.startsWith('.')) this.#onEvent(join(path, name));
      });
    }
  }

  #watch(key: string, path: string, identity: string, onName: (name: string | null) => void): void {
    if (this.#watchers.has(key)) return;
    try {
      const watcher = watch(path, (_event, name) => onName(name));
      // There are no inotify watches left, or the folder was just removed. The poll still finds changes.
      watcher.on('error', () => this.#forget(key));
      this.#watchers.set(key, { watcher, identity });
    } catch {
      // As with the `error` event, the poll still finds changes.
    }
  }

  #forget(key: string): void {
    this.#watchers.get(key)?.watcher.close();
    this.#watchers.delete(key);
  }
}

/** The key of the parent folder's watcher. It cannot collide with a folder's path. */
const parentKey = '';

/** Files that were added, removed or changed. */
function listChangedFiles(
  before: ScanSummary['signatures'],
  after: ScanSummary['signatures'],
): ReadonlySet<string> {
  const changed = new Set<string>();
  for (const [path, signature] of after) if (before.get(path) !== signature) changed.add(path);
  for (const path of before.keys()) if (!after.has(path)) changed.add(path);
  return changed;
}

import { lstatSync, readdirSync, realpathSync, statSync, type BigIntStats } from 'node:fs';
import { join, resolve } from 'node:path';
import { compareText } from '#base';
import { maxFiles, maxFolderDepth, maxDirectoryEntries } from './limits.ts';
import { NetworkMounts } from './network-mounts.ts';

/** The scan yields after this many directory entries, which take a millisecond or two. */
const entriesPerChunk = 50;

export interface ScannedFile {
  readonly path: string;
  /** Changes whenever the content may have changed. */
  readonly signature: string;
  readonly mtimeMs: number;
  readonly sizeBytes: number;
}

/** A folder with its identity (device and inode), which changes when the folder is replaced. */
export interface ScannedFolder {
  readonly path: string;
  readonly identity: string;
}

/** A file or folder that could not be read, and why. */
export interface FileError {
  readonly path: string;
  readonly message: string;
}

/** A file or folder that is not read because of its name. */
export interface SkippedFile extends FileError {
  readonly severity: 'warning' | 'note';
}

export interface FolderScan {
  /** Sorted by path. */
  readonly files: readonly ScannedFile[];
  /** The folder itself and all folders below it that were read. */
  readonly folders: readonly ScannedFolder[];
  readonly problems: readonly FileError[];
  readonly skipped: readonly SkippedFile[];
  /** Whether the scan stopped at a limit. */
  readonly isTruncated: boolean;
  /** Files with several names (symbolic or hard links). Their content may change without an event for this name. */
  readonly linkedPaths: readonly string[];
  /** Whether other hosts can change the files, which causes no event here. */
  readonly isOnNetwork: boolean;
  /** Whether there is a symbolic link in the folder or in its path. Its target may change without an event here. */
  readonly hasLinks: boolean;
}

/**
 * Lists the manifests in a folder tree: `*.yaml`, `*.yml` and `*.json`. Names that begin with a dot are skipped. That
 * covers editors' swap files and the `..data` folders of a mounted ConfigMap, which has links to its files beside them.
 * Links are followed, but each folder is entered only once. Linked folders come last, so that a link to a large tree
 * hides nothing else. Paths into a network file system are rejected, unless the folder itself is on it.
 * @throws the file system's error when `folder` itself cannot be read.
 */
export function scanFolder(folder: string, mounts = NetworkMounts.ofThisHost()): FolderScan {
  const parts = scanFolderInParts(folder, mounts);
  for (;;) {
    const part = parts.next();
    if (part.done === true) return part.value;
  }
}

/** Like `scanFolder`, but yields regularly, so that the caller can let other work run. */
export function* scanFolderInParts(
  folder: string,
  mounts = NetworkMounts.ofThisHost(),
): Generator<void, FolderScan> {
  const folderMount = mounts.find(folder);
  const assertLocalPath = (path: string): void => {
    const mount = mounts.find(path);
    if (mount === undefined || mount === folderMount) return;
    throw new Error(
      `leads into the network file system at ${mount.path} (${mount.type}), which could block the director; ` +
        'copy it here',
    );
  };
  const hasLinks = realpathSync.native(folder) !== resolve(folder);
  const scan: PartialScan = {
    files: [],
    folders: [],
    problems: [],
    skipped: [],
    linkedPaths: [],
    hasLinks,
    entryCount: 0,
    assertLocalPath,
  };
  const visited = new Set<string>();
  const plainFolders: FolderToEnter[] = [{ path: folder, depth: 0, isLinked: false }];
  const linkedFolders: FolderToEnter[] = [];
  for (
    let next = plainFolders.shift();
    next !== undefined;
    next = plainFolders.shift() ?? linkedFolders.shift()
  ) {
    try {
      yield* enterFolder(next, visited, scan, { plain: plainFolders, linked: linkedFolders });
    } catch (error) {
      if (next.depth === 0) throw error;
      if (!isGone(next.path)) scan.problems.push({ path: next.path, message: describeFileError(error) });
    }
    if (scan.entryCount <= maxDirectoryEntries && scan.files.length <= maxFiles) continue;
    const message = `leads to more than ${maxFiles} files or ${maxDirectoryEntries} names; the rest is not read`;
    scan.problems.push({ path: next.path, message });
    break;
  }
  // By code point and not by locale, so that the order is the same on every host.
  scan.files.sort((a, b) => compareText(a.path, b.path));
  scan.skipped.sort((a, b) => compareText(a.path, b.path));
  const isTruncated = scan.entryCount > maxDirectoryEntries || scan.files.length > maxFiles;
  return { ...scan, isTruncated, isOnNetwork: folderMount !== undefined };
}

/** Whether a file with this name can be a manifest. */
export function isManifestPath(path: string): boolean {
  return /(?:^|\/)[^./][^/]*\.(ya?ml|json)$/.test(path);
}

/**
 * Reads the attributes of one file of a scanned folder.
 * @returns `gone`, or `unclear` when only a scan of the folder can find out
 */
export function scanFile(path: string): (ScannedFile & { readonly isLinked: boolean }) | 'gone' | 'unclear' {
  try {
    const entry = lstatSync(path, { bigint: true, throwIfNoEntry: false });
    if (entry === undefined) return 'gone';
    if (entry.isSymbolicLink() && NetworkMounts.ofThisHost().find(path) !== undefined) return 'unclear';
    const stats = entry.isSymbolicLink() ? statSync(path, { bigint: true }) : entry;
    if (!stats.isFile()) return 'unclear';
    return { ...describeFile(path, stats), isLinked: entry.isSymbolicLink() || stats.nlink > 1n };
  } catch {
    return 'unclear';
  }
}

interface PartialScan {
  readonly files: ScannedFile[];
  readonly folders: ScannedFolder[];
  readonly problems: FileError[];
  readonly skipped: SkippedFile[];
  readonly linkedPaths: string[];
  hasLinks: boolean;
  entryCount: number;
  /** @throws if the path leads into a network file system */
  readonly assertLocalPath: (path: string) => void;
}

interface FolderToEnter {
  readonly path: string;
  readonly depth: number;
  /** Whether this folder or one above it is a symbolic link. */
  readonly isLinked: boolean;
}

function* enterFolder(
  { path: folder, depth, isLinked }: FolderToEnter,
  visited: Set<string>,
  scan: PartialScan,
  queues: { readonly plain: FolderToEnter[]; readonly linked: FolderToEnter[] },
): Generator<void> {
  const { dev, ino } = statSync(folder, { bigint: true });
  const identity = `${dev}:${ino}`;
  if (visited.has(identity)) return;
  visited.add(identity);
  const entries = readdirSync(folder, { withFileTypes: true });
  scan.folders.push({ path: folder, identity });
  for (const entry of entries) {
    if (++scan.entryCount > maxDirectoryEntries || scan.files.length > maxFiles) return;
    if (scan.entryCount % entriesPerChunk === 0) yield;
    const { name } = entry;
    const path = join(folder, name);
    if (name.startsWith('.')) {
      if (!isKubeletName(name)) scan.skipped.push(describeSkipped(path, name));
      continue;
    }
    const isManifest = isManifestPath(name);
    scan.hasLinks ||= entry.isSymbolicLink();
    try {
      if (!entry.isFile()) scan.assertLocalPath(path);
      const stats = statSync(path, { bigint: true });
      if (stats.isDirectory()) {
        if (depth >= maxFolderDepth) throw new Error(`more than ${maxFolderDepth} folders deep`);
        const next = { path, depth: depth + 1, isLinked: isLinked || entry.isSymbolicLink() };
        queues[next.isLinked ? 'linked' : 'plain'].push(next);
      } else if (isManifest) {
        addFile(path, stats, scan);
        if (entry.isSymbolicLink() || stats.nlink > 1n) scan.linkedPaths.push(path);
      } else scan.skipped.push(describeSkipped(path, name));
    } catch (error) {
      // The file was removed since the folder was listed.
      if (isGone(path)) continue;
      const problem = { path, message: describeFileError(error) };
      if (!isManifest && isDangling(error)) scan.skipped.push({ ...problem, severity: 'note' });
      else scan.problems.push(problem);
    }
  }
}

/** The kubelet keeps the content of a mounted ConfigMap in `..data`, a link to a folder named after the time. */
function isKubeletName(name: string): boolean {
  return /^\.\.(data(_tmp)?|[\d_.]+)$/.test(name);
}

/**
 * The severity is a warning if the name suggests a manifest, such as `web.YAML` or `web.yaml.txt` from Windows and its
 * editors.
 */
function describeSkipped(path: string, name: string): SkippedFile {
  const isHidden = name.startsWith('.');
  const looksLikeManifest = (isHidden ? /^\.[^_#].*\.(ya?ml|json)$/ : /\.(ya?ml|json)(\.txt|[ .]+)?$/i).test(
    name,
  );
  const reason = isHidden ? 'its name begins with a dot' : 'its name does not end in .yaml, .yml or .json';
  return {
    path,
    severity: looksLikeManifest ? 'warning' : 'note',
    message: `is skipped: ${reason}${looksLikeManifest ? '; rename it to have it read' : ''}`,
  };
}

function addFile(path: string, stats: BigIntStats, scan: PartialScan): void {
  if (!stats.isFile()) throw new Error('not a regular file');
  scan.files.push(describeFile(path, stats));
}

export function describeFile(path: string, stats: BigIntStats): ScannedFile {
  return {
    path,
    // `join` makes one flat string, whereas V8 would keep each part of a template literal in memory.
    signature: [stats.dev, stats.ino, stats.size, stats.mtimeNs, stats.ctimeNs].join(':'),
    mtimeMs: Number(stats.mtimeMs),
    sizeBytes: Number(stats.size),
  };
}

function isGone(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) === undefined;
}

function isDangling(error: unknown): boolean {
  const code = errorCode(error);
  return code === 'ENOENT' || code === 'ELOOP';
}

export function errorCode(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Describes a file error for users, without system call names or stack traces. */
export function describeFileError(error: unknown): string {
  const description = fileErrors.get(errorCode(error) ?? '');
  if (description !== undefined) return description;
  return error instanceof Error ? error.message : String(error);
}

const fileErrors: ReadonlyMap<string, string> = new Map([
  ['ENOENT', 'does not exist (or is a link to nowhere)'],
  ['EACCES', 'may not be read; check its permissions'],
  ['EPERM', 'may not be read; check its permissions'],
  ['ENOTDIR', 'is not a folder'],
  ['EISDIR', 'is a folder, not a file'],
  ['EAGAIN', 'has nothing to read; it is not a manifest'],
  ['ELOOP', 'is a link that leads to itself'],
]);

/** A folder that becomes an archive. Neither the umask, the user nor the clock leaves a trace in it. */
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { run } from '../run.ts';

export class FileTree {
  readonly root: string;

  constructor(root: string) {
    this.root = root;
    this.folder('/');
  }

  folder(at: string): void {
    const folder = path.join(this.root, at);
    if (existsSync(folder)) return;
    if (path.dirname(at) !== at) this.folder(path.dirname(at));
    mkdirSync(folder, { recursive: true });
    chmodSync(folder, 0o755);
  }

  write(at: string, content: string | Buffer, mode = 0o644): void {
    writeFileSync(this.#place(at), content);
    chmodSync(path.join(this.root, at), mode);
  }

  copy(from: string, at: string, mode = 0o644): void {
    copyFileSync(from, this.#place(at));
    chmodSync(path.join(this.root, at), mode);
  }

  link(at: string, target: string): void {
    symlinkSync(target, this.#place(at));
  }

  #place(at: string): string {
    this.folder(path.dirname(at));
    return path.join(this.root, at);
  }
}

/** The regular files below a folder, relative to it and sorted. Unlike a recursive `readdir`, it follows no links. */
export function listFiles(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .flatMap((entry) => {
      if (!entry.isDirectory()) return entry.isFile() ? [entry.name] : [];
      return listFiles(path.join(folder, entry.name)).map((file) => path.join(entry.name, file));
    })
    .toSorted();
}

/** Calls `work` with an empty folder, and removes that afterwards. */
export async function withScratch<T>(work: (folder: string) => T | Promise<T>): Promise<T> {
  const folder = mkdtempSync(path.join(tmpdir(), 'lvs-release-'));
  try {
    return await work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

interface Archive {
  readonly folder: string;
  /** Arguments of tar that select files of the folder. */
  readonly members: readonly string[];
  /** Of every file, in seconds since 1970. */
  readonly date: number;
  /** @default no compression */
  readonly gzipLevel?: number;
}

/** Equal files give equal bytes. It needs GNU tar. */
export function writeTar(file: string, { folder, members, date, gzipLevel }: Archive): void {
  run([
    'tar',
    '--create',
    `--file=${file}`,
    '--force-local',
    '--format=gnu',
    '--sort=name',
    `--mtime=@${date}`,
    '--numeric-owner',
    '--owner=0',
    '--group=0',
    ...(gzipLevel === undefined ? [] : [`--use-compress-program=gzip --no-name -${gzipLevel}`]),
    `--directory=${folder}`,
    ...members,
  ]);
}

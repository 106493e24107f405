import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

export interface WriteOptions {
  /** Whether the content has to survive a power failure. @default true */
  readonly sync?: boolean;
  /** @default 0o600 */
  readonly mode?: number;
}

/**
 * Replaces a file so that readers see the old or the new content, and never a part.
 * @throws the file system's error; the old content stays
 */
export function writeFileAtomically(
  path: string,
  content: string,
  { sync = true, mode = 0o600 }: WriteOptions = {},
): void {
  const temporary = `${path}.new`;
  const file = openSync(temporary, 'w', mode);
  try {
    // writeSync may write only part of the content, so a full disk would replace the good file with half of one.
    writeFileSync(file, content);
    if (sync) fsyncSync(file);
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
  if (!sync) return;
  const directory = openSync(dirname(path), 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

export interface AsyncWriteOptions {
  /** Called just before the file is replaced. If it returns true, a later write finished first and is kept. */
  readonly isSuperseded?: () => boolean;
  /** Called in the same turn of the event loop in which the file is replaced. */
  readonly onReplaced?: () => void;
}

/**
 * Like `writeFileAtomically`, but without blocking the event loop. Only one such write per path may run at a time.
 * @param content the text, or chunks that are written in separate turns of the event loop
 */
export async function writeFileAtomicallyAsync(
  path: string,
  content: string | Iterable<string>,
  { isSuperseded, onReplaced }: AsyncWriteOptions = {},
): Promise<void> {
  // A synchronous write of the same path may run meanwhile, so the temporary names differ.
  const temporary = `${path}.soon`;
  const file = await open(temporary, 'w', 0o600);
  try {
    await file.writeFile(typeof content === 'string' ? content : encodeChunks(content));
    await file.sync();
    if (isSuperseded?.() === true) return;
    renameSync(temporary, path);
    onReplaced?.();
  } finally {
    await file.close();
    await rm(temporary, { force: true });
  }
  const directory = await open(dirname(path), 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/**
 * Encodes the texts into one reused buffer, so each result is valid only until the next is taken. A new buffer for each
 * would cost page faults, and hold memory until the garbage collector runs.
 */
function* encodeChunks(texts: Iterable<string>): Generator<Uint8Array> {
  let buffer = Buffer.alloc(0);
  for (const text of texts) {
    // A UTF-16 code unit takes at most three bytes in UTF-8. The buffer can be generous, because untouched pages take
    // no memory.
    if (buffer.length < 3 * text.length) buffer = Buffer.allocUnsafe(4 * text.length);
    yield buffer.subarray(0, buffer.write(text));
  }
}

/** Returns the content of a file, or undefined if it is missing or unreadable. */
export function readText(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

/**
 * Works like `mkdir -p`. Node's own `recursive: true` never returns below /proc, where mkdir(2) fails with ENOENT
 * although the parent exists.
 */
export function ensureDirectory(path: string): void {
  if (existsSync(path)) return;
  ensureDirectory(dirname(path));
  mkdirSync(path, { mode: 0o700 });
}

/** The code of a file system error, such as `ENOSPC`. */
export function errnoOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : String(error);
}

import { closeSync, constants, fstatSync, openSync, readSync, statSync, type BigIntStats } from 'node:fs';
import { decodeText, type DecodeOptions, type TextFailure } from './decode-text.ts';
import { maxFileBytes } from './limits.ts';
import { describeFile, describeFileError, errorCode, type ScannedFile } from './scan-folder.ts';

/** The text of a file, or why it cannot be read. */
export type FileText = { readonly ok: true; readonly text: string; readonly file: ScannedFile } | TextFailure;

/** Returns how messages name a path of the command line. */
export function nameOfInput(path: string): string {
  return path === '-' ? '<stdin>' : path;
}

/**
 * Reads a path of the command line: a file, `-` for standard input, or a pipe such as the shell's `<(command)`. Unlike
 * `readTextFile`, it waits for the writer. Never throws.
 */
export function readInput(path: string, options: DecodeOptions = {}): FileText {
  try {
    if (path === '-') return readToEnd(0, nameOfInput(path), options);
    if (path === '/dev/stdin') return readToEnd(0, path, options);
    if (!statSync(path).isFIFO()) return readTextFile(path, options);
    const fd = openSync(path, constants.O_RDONLY);
    try {
      return readToEnd(fd, path, options);
    } finally {
      closeSync(fd);
    }
  } catch (error) {
    return failureOf(describeFileError(error));
  }
}

/** Reads one regular file as `decodeText` returns it. Never throws and never waits. */
export function readTextFile(path: string, options: DecodeOptions = {}): FileText {
  try {
    // Checked before it is opened, because opening a device can have effects.
    const problem = problemOf(statSync(path, { bigint: true }));
    return problem === undefined ? openAndRead(path, options) : failureOf(problem);
  } catch (error) {
    return failureOf(describeFileError(error));
  }
}

/**
 * Reads without blocking: the path may have been replaced by now, and some regular files in /proc and /sys never end.
 */
function openAndRead(path: string, options: DecodeOptions): FileText {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(fd, { bigint: true });
    const problem = problemOf(stats);
    return problem === undefined ? readToEnd(fd, path, options, stats) : failureOf(problem);
  } finally {
    closeSync(fd);
  }
}

function readToEnd(
  fd: number,
  path: string,
  options: DecodeOptions,
  stats = fstatSync(fd, { bigint: true }),
): FileText {
  const expected = Math.min(Number(stats.size), maxFileBytes);
  const bytes = readWithinLimit(fd, expected, stats.isFile() ? readSync : readWithRetry);
  if (bytes === undefined) return failureOf(tooLargeMessage);
  const decoded = decodeText(bytes, options);
  return decoded.ok ? { ...decoded, file: describeFile(path, stats) } : decoded;
}

/**
 * Reads, and retries after EAGAIN, because the program that shares a pipe or terminal with us may have made it
 * non-blocking.
 */
function readWithRetry(fd: number, buffer: Uint8Array): number {
  for (;;) {
    try {
      return readSync(fd, buffer);
    } catch (error) {
      if (errorCode(error) !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    }
  }
}

const tooLargeMessage = `larger than ${maxFileBytes / 1024 / 1024} MiB; divide it into several files`;

function problemOf(stats: BigIntStats): string | undefined {
  if (stats.isDirectory()) return 'is a folder, not a file';
  if (!stats.isFile()) return 'not a regular file';
  return stats.size > maxFileBytes ? tooLargeMessage : undefined;
}

/** @returns undefined if the file exceeds `maxFileBytes` */
function readWithinLimit(
  fd: number,
  expectedBytes: number,
  read: typeof readWithRetry,
): Uint8Array | undefined {
  // Some kernel files reject reads of other sizes, so the buffer is a multiple of 4096 bytes.
  let buffer = Buffer.allocUnsafe(Math.ceil((expectedBytes + 1) / 4096) * 4096);
  for (let length = 0; ;) {
    const count = read(fd, buffer.subarray(length));
    if (count === 0) return buffer.subarray(0, length);
    length += count;
    if (length > maxFileBytes) return undefined;
    if (length === buffer.length) buffer = Buffer.concat([buffer], 2 * length + 4096);
  }
}

function failureOf(message: string): TextFailure {
  return { ok: false, message, line: 1, column: 1 };
}

import { open } from 'node:fs/promises';
import { parseConnectionEntry, type ConnectionTableEntry } from './proc/table-entry.ts';

/**
 * A read(2) of a file in /proc returns at most the lines that fit into a page (seq_read_iter in fs/seq_file.c). readv(2)
 * continues as long as each buffer is filled, so buffers smaller than a page read much more in one system call.
 */
const pieceBytes = 3072;
/** IOV_MAX */
const maxPieces = 1024;
const bytesPerRead = 32 * 1024;

/** Splits the rest of a buffer for readv(2). */
export function splitForReadv(buffer: Buffer, start: number): Buffer[] {
  const pieces: Buffer[] = [];
  for (let at = start; at < buffer.length && pieces.length < maxPieces; at += pieceBytes)
    pieces.push(buffer.subarray(at, at + pieceBytes));
  return pieces;
}

export type ReadConnectionTable = () => AsyncIterable<readonly ConnectionTableEntry[]>;

/**
 * Yields the connections of IPVS in batches, in the order of a random hash. No other interface lists them. Linux 6.1
 * walks its table from the start for each page, so a million entries take over half an hour: each caller needs a time
 * limit.
 */
export async function* readConnectionTable(
  path = '/proc/net/ip_vs_conn',
): AsyncGenerator<readonly ConnectionTableEntry[]> {
  const buffer = Buffer.allocUnsafe(bytesPerRead);
  await using file = await open(path);
  for (let rest = ''; ;) {
    const { bytesRead } = await file.readv(splitForReadv(buffer, 0));
    if (bytesRead === 0) return;
    const lines = (rest + buffer.toString('latin1', 0, bytesRead)).split('\n');
    rest = lines.pop() ?? '';
    yield lines.flatMap((line) => parseConnectionEntry(line) ?? []);
  }
}

import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { listPieces } from './proc-table-reader.ts';

/** Readers for the /proc files about IPVS connections. They return undefined where a file cannot be read. */
export interface ConnectionFiles {
  /** /proc/net/ip_vs_stats */
  readonly readStats: () => string | undefined;
  /** The beginning of /proc/net/ip_vs_conn. It is in the order of a random hash, and so a fair sample. */
  readonly readSample: () => Promise<Uint8Array | undefined>;
}

const sampleBytes = 128 * 1024;
const stepBytes = 32 * 1024;
/**
 * Linux 6.1 walks the hash table from its start for each page of the file. That is slowest for a large table that is
 * nearly empty, so a sample ends after the step in which this time has passed.
 */
const sampleMs = 250;

/** Returns readers for the files of this network namespace. */
export function openConnectionFiles(): ConnectionFiles {
  return {
    readStats: () => {
      try {
        return readFileSync('/proc/net/ip_vs_stats', 'latin1');
      } catch {
        return undefined;
      }
    },
    readSample: () => readBeginning('/proc/net/ip_vs_conn').catch(() => undefined),
  };
}

async function readBeginning(path: string): Promise<Uint8Array> {
  const buffer = Buffer.allocUnsafe(sampleBytes);
  const file = await open(path);
  try {
    const endMs = performance.now() + sampleMs;
    for (let length = 0; ;) {
      const { bytesRead } = await file.readv(listPieces(buffer.subarray(0, length + stepBytes), length));
      length += bytesRead;
      const isEnough = length === sampleBytes || (length >= stepBytes && performance.now() > endMs);
      if (bytesRead === 0 || isEnough) return buffer.subarray(0, length);
    }
  } finally {
    await file.close();
  }
}

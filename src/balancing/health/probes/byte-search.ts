import type { HealthCheckBytes } from '#api';

/** The bytes that a check sends or expects. */
export function bytesOf({ text = '', hex }: HealthCheckBytes): Buffer {
  return hex === undefined ? Buffer.from(text) : Buffer.from(hex, 'hex');
}

/** Searches a byte stream that arrives in chunks. */
export interface StreamSearch {
  /** Returns true as soon as there is a match. Nothing may be pushed after that. */
  push(bytes: Uint8Array): boolean;
  /** Signals the end of the stream, and returns whether there is a match. */
  end(): boolean;
  /**
   * True if a costly search has used up its time slice with bytes left, so `false` from `push` or `end` is not final.
   */
  readonly hasUnsearchedBytes?: boolean;
  /** Continues for another time slice. Returns true as soon as there is a match. */
  resume?(): boolean;
}

/**
 * Prepares a search for literal bytes with the Knuth-Morris-Pratt algorithm, which examines each byte at most twice.
 * `Buffer.includes` takes 36 ms for 64 KiB that nearly match a 1 KiB text throughout.
 * @returns a function that starts a new search
 */
export function prepareByteSearch(needle: Uint8Array): () => StreamSearch {
  const failureTable = computeFailureTable(needle);
  return () => {
    let length = 0;
    return {
      push(bytes) {
        for (const byte of bytes) {
          length = extend(needle, failureTable, length, byte);
          if (length === needle.length) return true;
        }
        return false;
      },
      end: () => needle.length === 0,
    };
  };
}

/**
 * The KMP failure function: for each prefix of `needle`, by length, its longest proper prefix that is also a suffix.
 */
function computeFailureTable(needle: Uint8Array): Uint16Array {
  const failureTable = new Uint16Array(needle.length + 1);
  let length = 0;
  for (let end = 1; end < needle.length; end++) {
    length = extend(needle, failureTable, length, needle[end] ?? 0);
    failureTable[end + 1] = length;
  }
  return failureTable;
}

/** Returns the length of the matched prefix of `needle` after one more byte, given the previous `length`. */
function extend(needle: Uint8Array, failureTable: Uint16Array, length: number, byte: number): number {
  let matched = length;
  while (needle[matched] !== byte) {
    if (matched === 0) return 0;
    matched = failureTable[matched] ?? 0;
  }
  return matched + 1;
}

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
  readonly isBehind?: boolean;
  /** Continues for another time slice. Returns true as soon as there is a match. */
  resume?(): boolean;
}

/**
 * Prepares a search for literal bytes with the Knuth-Morris-Pratt algorithm, which examines each byte at most twice.
 * `Buffer.includes` takes 36 ms for 64 KiB that nearly match a 1 KiB text throughout.
 * @returns a function that starts a new search
 */
export function prepareByteSearch(desired: Uint8Array): () => StreamSearch {
  const shorter = shorterBeginnings(desired);
  return () => {
    let length = 0;
    return {
      push(bytes) {
        for (const byte of bytes) {
          length = extend(desired, shorter, length, byte);
          if (length === desired.length) return true;
        }
        return false;
      },
      end: () => desired.length === 0,
    };
  };
}

/**
 * The KMP failure function: for each prefix of `desired`, by length, its longest proper prefix that is also a suffix.
 */
function shorterBeginnings(desired: Uint8Array): Uint16Array {
  const shorter = new Uint16Array(desired.length + 1);
  let length = 0;
  for (let end = 1; end < desired.length; end++) {
    length = extend(desired, shorter, length, desired[end] ?? 0);
    shorter[end + 1] = length;
  }
  return shorter;
}

/** Returns the length of the matched prefix of `desired` after one more byte, given the previous `length`. */
function extend(desired: Uint8Array, shorter: Uint16Array, length: number, byte: number): number {
  let known = length;
  while (desired[known] !== byte) {
    if (known === 0) return 0;
    known = shorter[known] ?? 0;
  }
  return known + 1;
}

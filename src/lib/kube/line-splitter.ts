/** A line of a stream, or the length of a line that was too long. */
export type StreamLine =
  { readonly kind: 'line'; readonly text: string } | { readonly kind: 'overlong'; readonly bytes: number };

const lineFeed = 0x0a;

/**
 * Splits a byte stream into lines. Chunks may end inside a line or a character, so bytes are joined before they are
 * decoded. Memory is bounded: of a line above the limit only the length is kept.
 */
export class LineSplitter {
  readonly #maxBytes: number;
  #parts: Uint8Array[] = [];
  #bytes = 0;

  /** @param maxBytes the limit for one line, without its line feed */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The lines that this chunk completes. Empty lines are left out. */
  push(chunk: Uint8Array): StreamLine[] {
    const lines: StreamLine[] = [];
    let start = 0;
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, start)) {
      this.#keep(chunk.subarray(start, end));
      const line = this.#take();
      if (line !== undefined) lines.push(line);
      start = end + 1;
    }
    const rest = chunk.subarray(start);
    // Copy the rest, because the caller may reuse its buffer. Buffer's `slice` would not copy.
    this.#keep(this.#bytes + rest.length > this.#maxBytes ? rest : new Uint8Array(rest));
    return lines;
  }

  #keep(part: Uint8Array): void {
    this.#bytes += part.length;
    if (this.#bytes > this.#maxBytes) this.#parts = [];
    else if (part.length > 0) this.#parts.push(part);
  }

  #take(): StreamLine | undefined {
    const bytes = this.#bytes;
    const parts = this.#parts;
    this.#bytes = 0;
    this.#parts = [];
    if (bytes > this.#maxBytes) return { kind: 'overlong', bytes };
    const text = Buffer.concat(parts).toString('utf8').trim();
    return text === '' ? undefined : { kind: 'line', text };
  }
}

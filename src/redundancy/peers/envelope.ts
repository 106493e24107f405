/**
 * An authenticated message. It has a tag for each key of its sender, so that directors can change their keys one after
 * the other. A tag is HMAC-SHA-256 of all that precedes the tags, cut to 128 bits.
 *
 * ```
 * "LA", version (1 byte), number of tags (1), session (8), counter (6), the message, tags (16 each)
 * ```
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { messageTags } from './message-kinds.ts';

export interface Envelope {
  /** Random for each run of the sender, in hexadecimal. */
  readonly session: string;
  /** Counts the envelopes of the session. */
  readonly counter: number;
  readonly message: Buffer;
}

export const sessionBytes = 8;
const magic = Buffer.from(`${messageTags.envelope}\u0001`, 'latin1');
const sessionOffset = 4;
const counterOffset = sessionOffset + sessionBytes;
const counterBytes = 6;
const headerBytes = counterOffset + counterBytes;
const tagBytes = 16;

export function isEnvelope(bytes: Buffer): boolean {
  return magic.equals(bytes.subarray(0, magic.length));
}

export function sealEnvelope({ session, counter, message }: Envelope, keys: readonly string[]): Buffer {
  const header = Buffer.alloc(headerBytes);
  header.set([...magic, keys.length]);
  header.write(session, sessionOffset, 'hex');
  header.writeUIntBE(counter, counterOffset, counterBytes);
  const content = Buffer.concat([header, message]);
  return Buffer.concat([content, ...keys.map((key) => computeTag(content, key))]);
}

/** @returns undefined unless one of its tags is valid for one of the keys */
export function openEnvelope(bytes: Buffer, keys: readonly string[]): Envelope | undefined {
  const count = bytes[magic.length] ?? 0;
  const end = bytes.length - count * tagBytes;
  if (end < headerBytes) return undefined;
  const tags = Array.from({ length: count }, (_, index) =>
    bytes.subarray(end + index * tagBytes, end + (index + 1) * tagBytes),
  );
  const isSealedBy = (key: string): boolean => {
    const expected = computeTag(bytes.subarray(0, end), key);
    return tags.some((tag) => timingSafeEqual(tag, expected));
  };
  if (!keys.some(isSealedBy)) return undefined;
  return {
    session: bytes.toString('hex', sessionOffset, counterOffset),
    counter: bytes.readUIntBE(counterOffset, counterBytes),
    message: bytes.subarray(headerBytes, end),
  };
}

function computeTag(content: Buffer, key: string): Buffer {
  return createHmac('sha256', key).update(content).digest().subarray(0, tagBytes);
}

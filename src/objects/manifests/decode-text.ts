import { isUtf8 } from 'node:buffer';
import { positionOfOffset } from './position.ts';

/** Why there is no text, and where. */
export interface TextFailure {
  readonly ok: false;
  readonly message: string;
  readonly line: number;
  readonly column: number;
}

export interface DecodeOptions {
  /** Whether text that is not UTF-8 is read as Latin-1. The files of other programs have comments in any encoding. */
  readonly fallsBackToLatin1?: boolean;
  /** Whether bytes that are not UTF-8 become U+FFFD, as they do for kubectl. */
  readonly replacesInvalidBytes?: boolean;
}

type Decoded = { readonly ok: true; readonly text: string } | TextFailure;

/**
 * Decodes UTF-8, or UTF-16 as Windows PowerShell writes it. The text has LF for all line ends, and neither the byte
 * order marks that `cat` leaves between files, nor the Ctrl-Z that `copy` appends.
 */
export function decodeText(bytes: Uint8Array, options: DecodeOptions = {}): Decoded {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const firstBytesHex = buffer.toString('hex', 0, 4);
  if (firstBytesHex === 'fffe0000' || firstBytesHex === '0000feff')
    return rejectAt('', 0, 'is UTF-32; save the file as UTF-8');
  const encoding = utf16Encodings.find(({ starts }) => starts.test(firstBytesHex));
  const decoded =
    encoding === undefined ? decodeUtf8(buffer, options) : decodeUtf16(buffer, encoding.isBigEndian);
  if (!decoded.ok) return decoded;
  const text = decoded.text.replaceAll(/\r{1,2}\n?/g, toLineFeeds).replaceAll(/^\ufeff+/gm, '');
  const zeroByteIndex = text.indexOf('\0');
  if (zeroByteIndex >= 0)
    return rejectAt(text, zeroByteIndex, describeZero(text.slice(zeroByteIndex, zeroByteIndex + 8)));
  return { ok: true, text: text.endsWith('\x1a') ? text.slice(0, -1) : text };
}

/** In UTF-16, every second byte of ASCII text is zero. */
function describeZero(following: string): string {
  return /^(\0[^\0]){4}/.test(following)
    ? 'continues in UTF-16, as >> of Windows PowerShell appends it; save all parts as UTF-8'
    : 'holds a zero byte: this is not a text file';
}

/** UTF-16 begins with a byte order mark, or with two ASCII characters. */
const utf16Encodings = [
  { starts: /^(fffe|(?!00)..00(?!00)..00)/, isBigEndian: false },
  { starts: /^(feff|00(?!00)..00(?!00)..)/, isBigEndian: true },
];

/** CR CR LF is one line end that was converted twice. */
function toLineFeeds(end: string): string {
  return end === '\r\r' ? '\n\n' : '\n';
}

function decodeUtf8(bytes: Buffer, { fallsBackToLatin1, replacesInvalidBytes }: DecodeOptions): Decoded {
  const text = bytes.toString('utf8');
  if (replacesInvalidBytes === true || isUtf8(bytes)) return { ok: true, text };
  if (fallsBackToLatin1 === true) return { ok: true, text: bytes.toString('latin1') };
  // Finds the first invalid byte: decoding has replaced it by U+FFFD, so the re-encoded text differs there. The offset
  // is a little too high if the invalid bytes begin like the encoding of U+FFFD.
  const offset = Buffer.from(text).findIndex((byte, index) => byte !== bytes[index]);
  return rejectAt(bytes.toString('latin1'), offset, 'not valid UTF-8; save the file as UTF-8');
}

function decodeUtf16(bytes: Buffer, isBigEndian: boolean): Decoded {
  const pairs = bytes.subarray(0, bytes.length & ~1);
  const text = (isBigEndian ? Buffer.from(pairs).swap16() : pairs).toString('utf16le');
  if (pairs.length === bytes.length && text.isWellFormed()) return { ok: true, text };
  const loneSurrogate = text.search(/\p{Surrogate}/u);
  return rejectAt(
    text,
    loneSurrogate < 0 ? text.length : loneSurrogate,
    'not valid UTF-16; save the file as UTF-8',
  );
}

function rejectAt(text: string, offset: number, message: string): TextFailure {
  return { ok: false, message, ...positionOfOffset(text, offset, 1) };
}

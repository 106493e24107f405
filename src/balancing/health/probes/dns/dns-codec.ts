import { RECURSION_DESIRED, decode, encode, type Answer, type DecodedPacket } from 'dns-packet';
import type { FailureReason } from '../../policy/outcome.ts';
import { formatName, formatRecord, type DnsSettings } from './dns-record.ts';

/**
 * The size limit of a response. Each name may follow a chain of compression pointers through the whole message, so
 * decoding time is quadratic in the length: 3 ms at this limit, and 150 ms for 64 KiB.
 */
export const maxResponseBytes = 8 * 1024;
const headerBytes = 12;
/** RFC 1035, section 4.1.1, with the names that dig prints. */
const responseCodes = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED'];

type DnsQuery = Pick<DnsSettings, 'name' | 'type'>;

/** @param id distinguishes our response from others, 0..65535 */
export function encodeDnsQuery({ name, type }: DnsQuery, id: number): Uint8Array {
  return encode({ type: 'query', id, flags: RECURSION_DESIRED, questions: [{ name, type }] });
}

export type DecodedDnsResponse =
  /** Not a response to this query, but a late response to another one, or a forgery. */
  | { readonly kind: 'foreign' }
  | { readonly kind: 'failed'; readonly reason: FailureReason; readonly status?: string }
  /** The records of the queried type, as `formatRecord` formats them. */
  | { readonly kind: 'answers'; readonly records: readonly string[] };

const malformed: DecodedDnsResponse = { kind: 'failed', reason: 'AnswerMalformed' };

export function decodeDnsResponse(
  bytes: Uint8Array,
  { name, type }: DnsQuery,
  id: number,
): DecodedDnsResponse {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (buffer.length < headerBytes) return malformed;
  // This check precedes decoding, because a malformed forged response must not fail the probe. In a response, the QR
  // bit makes the third byte negative.
  if (buffer.readUInt16BE(0) !== id || buffer.readInt8(2) >= 0) return { kind: 'foreign' };
  if (buffer.length > maxResponseBytes) return { kind: 'failed', reason: 'AnswerTooLarge' };
  const message = tryDecode(buffer);
  if (message === undefined) return malformed;
  const { questions: [question] = [], answers = [], flags = 0 } = message;
  const matchesQuery = question?.type === type && formatName(question.name) === formatName(name);
  if (question !== undefined && !matchesQuery) return { kind: 'foreign' };
  // A server that cannot read the query (FORMERR) may leave it out of its response.
  const code = flags & 0x0f;
  if (code !== 0)
    return { kind: 'failed', reason: 'StatusUnexpected', status: responseCodes[code] ?? `RCODE ${code}` };
  if (question === undefined) return malformed;
  const records = answers
    .filter((record) => record.type === type)
    .map((record) => formatRecord(type, textOf(record)));
  return { kind: 'answers', records };
}

/** Returns undefined if the message is malformed. */
function tryDecode(buffer: Buffer): DecodedPacket | undefined {
  try {
    const message = decode(buffer);
    return decode.bytes > buffer.length ? undefined : message;
  } catch {
    return undefined;
  }
}

/** The fields of a record. dns-packet has them in the order of a zone file. */
function textOf(record: Answer): string {
  if (!('data' in record)) return '';
  const { data } = record;
  if (typeof data === 'string') return data;
  return Array.isArray(data) ? data.join('') : Object.values(data).join(' ');
}

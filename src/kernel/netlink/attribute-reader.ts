import { LvsError } from '#base';
import { isLittleEndianHost } from './message-writer.ts';
import { NLA_HDRLEN, NLA_TYPE_MASK, netlinkAlign } from './uapi.ts';

const textDecoder = new TextDecoder('utf-8');

/**
 * Iterates over a sequence of attributes (struct nlattr). `next()` advances, and the typed getters read the current
 * attribute. They require the exact length of their type, and name the attribute in the error. Callers skip unknown
 * attributes by not reading them; a malformed one is an error.
 *
 * Returned byte views share the socket's receive buffer, which the next message overwrites. Copy those that you keep.
 *
 * @throws LvsError LVS_NETLINK_TRUNCATED when a length field points outside the sequence,
 * LVS_NETLINK_MALFORMED when a getter meets a length that its type does not allow.
 */
export class AttributeReader {
  readonly #view: DataView;
  readonly #end: number;
  readonly #context: string;
  #nextOffset: number;
  #payloadStart = 0;
  #length = 0;
  #type = 0;

  /** @param context names the sequence in errors, such as `IPVS_CMD_ATTR_SERVICE`. */
  constructor(view: DataView, start: number, end: number, context: string) {
    this.#view = view;
    this.#nextOffset = start;
    this.#end = end;
    this.#context = context;
  }

  next(): boolean {
    const bytesLeft = this.#end - this.#nextOffset;
    // Fewer bytes than a header can only be padding; the kernel's nla_ok() stops here too.
    if (bytesLeft < NLA_HDRLEN) return false;
    const length = this.#view.getUint16(this.#nextOffset, isLittleEndianHost);
    if (length < NLA_HDRLEN || length > bytesLeft) {
      throw new LvsError(
        'LVS_NETLINK_TRUNCATED',
        `${this.#context}: an attribute claims ${length} bytes where ${bytesLeft} are left.`,
      );
    }
    this.#type = this.#view.getUint16(this.#nextOffset + 2, isLittleEndianHost) & NLA_TYPE_MASK;
    this.#payloadStart = this.#nextOffset + NLA_HDRLEN;
    this.#length = length - NLA_HDRLEN;
    this.#nextOffset += netlinkAlign(length);
    return true;
  }

  /** Type of the current attribute without its two flag bits. */
  get type(): number {
    return this.#type;
  }

  /** Payload bytes of the current attribute. */
  get length(): number {
    return this.#length;
  }

  u8(name: string): number {
    this.#expect(name, 1);
    return this.#view.getUint8(this.#payloadStart);
  }

  u16(name: string): number {
    this.#expect(name, 2);
    return this.#view.getUint16(this.#payloadStart, isLittleEndianHost);
  }

  u16be(name: string): number {
    this.#expect(name, 2);
    return this.#view.getUint16(this.#payloadStart, false);
  }

  u32(name: string): number {
    this.#expect(name, 4);
    return this.#view.getUint32(this.#payloadStart, isLittleEndianHost);
  }

  u32be(name: string): number {
    this.#expect(name, 4);
    return this.#view.getUint32(this.#payloadStart, false);
  }

  i32(name: string): number {
    this.#expect(name, 4);
    return this.#view.getInt32(this.#payloadStart, isLittleEndianHost);
  }

  u64(name: string): bigint {
    this.#expect(name, 8);
    return this.#view.getBigUint64(this.#payloadStart, isLittleEndianHost);
  }

  /** A view into the receive buffer; copy it to keep it. */
  bytes(name: string, expectedLength?: number): Uint8Array {
    if (expectedLength !== undefined) this.#expect(name, expectedLength);
    return new Uint8Array(this.#view.buffer, this.#view.byteOffset + this.#payloadStart, this.#length);
  }

  /** Text up to the first NUL, which the kernel always sends. */
  string(name: string): string {
    const bytes = this.bytes(name);
    const end = bytes.indexOf(0);
    return textDecoder.decode(end < 0 ? bytes : bytes.subarray(0, end));
  }

  nested(name: string): AttributeReader {
    return new AttributeReader(this.#view, this.#payloadStart, this.#payloadStart + this.#length, name);
  }

  /** Creates the error for an attribute that has the right length but an invalid value. */
  malformed(name: string, reason: string): LvsError {
    return new LvsError('LVS_NETLINK_MALFORMED', `${this.#context}: ${name} ${reason}.`);
  }

  #expect(name: string, length: number): void {
    if (this.#length !== length) throw this.malformed(name, `has ${this.#length} bytes instead of ${length}`);
  }
}

import { assert } from '#base';
import { NLA_F_NESTED, NLA_HDRLEN, NLMSG_HDRLEN, netlinkAlign } from './uapi.ts';

/** True on every machine that we run on (amd64, arm64); netlink integers are in host order. */
export const isLittleEndianHost = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;

const initialBytes = 16 * 1024;
const limitBytes = 16 * 1024 * 1024;
const textEncoder = new TextEncoder();

/**
 * Builds netlink messages one after the other in a single buffer that is reused for ever: encoding allocates nothing,
 * which is what makes bulk programming fast (allocation cost five times more than the kernel did).
 *
 * ```
 * begin(type, flags, seq) … header of the family … attributes … end()     begin(…) … end()
 * └ nlmsghdr: length is reserved, patched by end()                        └ starts at the next multiple of 4
 * ```
 * Byte order is in the method name: `u16be` and `u32be` are network order, all others host order.
 */
export class MessageWriter {
  #bytes = new Uint8Array(initialBytes);
  #view = new DataView(this.#bytes.buffer);
  /** The length of `#bytes`, cached because a field is faster to read. */
  #capacity = initialBytes;
  #length = 0;
  #messageStart = -1;
  /** The object whose bytes `repeatBytesOf` copies, and their position. */
  #subject: object | undefined;
  #subjectStart = 0;
  #subjectEnd = 0;

  /** Everything written since `reset`. Valid until the next write. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** The backing buffer, of which the first `length` bytes are meaningful. Using it avoids a view per send. */
  get buffer(): Uint8Array {
    return this.#bytes;
  }

  get length(): number {
    return this.#length;
  }

  reset(): void {
    this.#length = 0;
    this.#messageStart = -1;
    this.#subject = undefined;
  }

  /** struct nlmsghdr. The port id is 0: the kernel knows the sender. */
  begin(type: number, flags: number, sequence: number): void {
    assert(this.#messageStart < 0, 'a netlink message was begun inside another');
    const start = this.#length;
    this.#reserve(NLMSG_HDRLEN);
    const view = this.#view;
    view.setUint16(start + 4, type, isLittleEndianHost);
    view.setUint16(start + 6, flags, isLittleEndianHost);
    view.setUint32(start + 8, sequence, isLittleEndianHost);
    view.setUint32(start + 12, 0);
    this.#messageStart = start;
    this.#length = start + NLMSG_HDRLEN;
  }

  end(): void {
    assert(this.#messageStart >= 0, 'a netlink message was ended that was not begun');
    const length = this.#length - this.#messageStart;
    assert(length >= NLMSG_HDRLEN, 'a netlink message is shorter than its header');
    this.#view.setUint32(this.#messageStart, length, isLittleEndianHost);
    this.#pad();
    this.#messageStart = -1;
  }

  u8(value: number): void {
    this.#reserve(1);
    this.#view.setUint8(this.#length, value);
    this.#length += 1;
  }

  u16(value: number): void {
    this.#reserve(2);
    this.#view.setUint16(this.#length, value, isLittleEndianHost);
    this.#length += 2;
  }

  u16be(value: number): void {
    this.#reserve(2);
    this.#view.setUint16(this.#length, value, false);
    this.#length += 2;
  }

  u32(value: number): void {
    this.#reserve(4);
    this.#view.setUint32(this.#length, value, isLittleEndianHost);
    this.#length += 4;
  }

  u32be(value: number): void {
    this.#reserve(4);
    this.#view.setUint32(this.#length, value, false);
    this.#length += 4;
  }

  i32(value: number): void {
    this.#reserve(4);
    this.#view.setInt32(this.#length, value, isLittleEndianHost);
    this.#length += 4;
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  zeros(count: number): void {
    this.#reserve(count);
    this.#bytes.fill(0, this.#length, this.#length + count);
    this.#length += count;
  }

  /** Opens an attribute of any length; write its payload, then `endAttribute` with the offset returned here. */
  beginAttribute(type: number): number {
    const start = this.#length;
    this.u16(0);
    this.u16(type);
    return start;
  }

  endAttribute(start: number): void {
    const length = this.#length - start;
    assert(length <= 0xffff, 'a netlink attribute is longer than 65535 bytes');
    this.#view.setUint16(start, length, isLittleEndianHost);
    this.#pad();
  }

  beginNested(type: number): number {
    return this.beginAttribute(type | NLA_F_NESTED);
  }

  endNested(start: number): void {
    this.endAttribute(start);
  }

  attributeU8(type: number, value: number): void {
    const at = this.#beginSmallAttribute(type, 1);
    this.#view.setUint8(at, value);
  }

  attributeU16(type: number, value: number): void {
    const at = this.#beginSmallAttribute(type, 2);
    this.#view.setUint16(at, value, isLittleEndianHost);
  }

  attributeU16be(type: number, value: number): void {
    const at = this.#beginSmallAttribute(type, 2);
    this.#view.setUint16(at, value, false);
  }

  attributeU32(type: number, value: number): void {
    const at = this.#beginSmallAttribute(type, 4);
    this.#view.setUint32(at, value, isLittleEndianHost);
  }

  attributeU32be(type: number, value: number): void {
    const at = this.#beginSmallAttribute(type, 4);
    this.#view.setUint32(at, value, false);
  }

  attributeI32(type: number, value: number): void {
    const at = this.#beginSmallAttribute(type, 4);
    this.#view.setInt32(at, value, isLittleEndianHost);
  }

  attributeBytes(type: number, bytes: Uint8Array): void {
    this.#header(type, bytes.length);
    this.raw(bytes);
    this.#pad();
  }

  /** Writes UTF-8 with a terminating NUL, as the kernel's NLA_NUL_STRING requires. */
  attributeString(type: number, text: string): void {
    assert(!text.includes('\0'), 'a netlink string holds a NUL byte');
    const start = this.beginAttribute(type);
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) {
        this.raw(textEncoder.encode(text.slice(i)));
        break;
      }
      this.u8(code);
    }
    this.u8(0);
    this.endAttribute(start);
  }

  /**
   * Copies the bytes that were written for `subject`, if it is the last one passed to `rememberBytesOf`. In a table
   * with many real servers, most requests begin like the previous one.
   * @returns whether the bytes were copied
   */
  repeatBytesOf(subject: object): boolean {
    if (subject !== this.#subject) return false;
    const count = this.#subjectEnd - this.#subjectStart;
    this.#reserve(count);
    this.#bytes.copyWithin(this.#length, this.#subjectStart, this.#subjectEnd);
    this.#length += count;
    return true;
  }

  /**
   * Records the bytes written for `subject`, such as the key of a service, for `repeatBytesOf`. They must not change
   * until `reset`.
   * @param start the offset of their first byte
   */
  rememberBytesOf(subject: object, start: number): void {
    this.#subject = subject;
    this.#subjectStart = start;
    this.#subjectEnd = this.#length;
  }

  /** The fast path for attributes of up to four bytes, which most are. @returns the offset for the value */
  #beginSmallAttribute(type: number, payloadLength: number): number {
    const start = this.#length;
    this.#reserve(NLA_HDRLEN + 4);
    const view = this.#view;
    view.setUint16(start, NLA_HDRLEN + payloadLength, isLittleEndianHost);
    view.setUint16(start + 2, type, isLittleEndianHost);
    view.setUint32(start + NLA_HDRLEN, 0);
    this.#length = start + NLA_HDRLEN + 4;
    return start + NLA_HDRLEN;
  }

  #header(type: number, payloadLength: number): void {
    this.u16(NLA_HDRLEN + payloadLength);
    this.u16(type);
  }

  #pad(): void {
    const count = netlinkAlign(this.#length) - this.#length;
    if (count > 0) this.zeros(count);
  }

  #reserve(count: number): void {
    if (this.#length + count > this.#capacity) this.#grow(this.#length + count);
  }

  #grow(needed: number): void {
    assert(needed <= limitBytes, 'a netlink batch is larger than 16 MiB');
    let capacity = this.#capacity * 2;
    while (capacity < needed) capacity *= 2;
    const bytes = new Uint8Array(capacity);
    bytes.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = bytes;
    this.#capacity = capacity;
    this.#view = new DataView(bytes.buffer);
  }
}

import { ipToBytes, type IpAddress, type IpFamily } from '#base';

/** A datagram that arrives with this TTL has passed no router, and no host's forwarding (RFC 5082). */
export const fullTtl = 255;

/** Loads relative to this offset read the IP header (linux/filter.h, SKF_NET_OFF). */
const ipHeader = -0x100000;
const offsets = { IPv4: { ttl: 8, source: 12 }, IPv6: { ttl: 7, source: 8 } } as const;
const op = { loadWord: 0x20, loadByte: 0x30, jumpIfEqual: 0x15, return: 0x06 } as const;

/** struct sock_filter. Jumps count the instructions that they skip. */
type Instruction = readonly [code: number, ifTrue: number, ifFalse: number, operand: number];

/**
 * Returns a classic BPF program that drops the datagrams of these senders unless they have the full TTL. Node.js does
 * not report the TTL of a datagram, and IP_MINTTL applies to TCP only.
 */
export function compileTtlFilter(family: IpFamily, senders: readonly IpAddress[]): Buffer {
  const { ttl, source } = offsets[family];
  const accept: Instruction = [op.return, 0, 0, -1];
  const dropIfFrom = (ip: IpAddress): readonly Instruction[] => {
    const bytes = Buffer.from(ipToBytes(ip));
    const words = bytes.length / 4;
    const compare = (index: number): readonly Instruction[] => [
      [op.loadWord, 0, 0, ipHeader + source + 4 * index],
      [op.jumpIfEqual, 0, 2 * (words - index) - 1, bytes.readInt32BE(4 * index)],
    ];
    return [...Array.from({ length: words }, (_, index) => compare(index)).flat(), [op.return, 0, 0, 0]];
  };
  const program: readonly Instruction[] = [
    [op.loadByte, 0, 0, ipHeader + ttl],
    [op.jumpIfEqual, 0, 1, fullTtl],
    accept,
    ...senders.flatMap(dropIfFrom),
    accept,
  ];
  const bytes = Buffer.alloc(8 * program.length);
  for (const [index, [code, ifTrue, ifFalse, operand]] of program.entries()) {
    bytes.set([code, 0, ifTrue, ifFalse], 8 * index);
    bytes.writeInt32LE(operand, 8 * index + 4);
  }
  return bytes;
}

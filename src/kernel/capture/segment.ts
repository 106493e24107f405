import { ipFromBytes, type IpAddress } from '#base';
import type { Frame } from './packet-ring.ts';
import * as uapi from './uapi.ts';

/** The header of a TCP segment, or its counterpart in SCTP. Addresses are cut to their last 32 bits. */
export interface Segment {
  readonly protocol: 'TCP' | 'SCTP';
  /** The offset of its IP header, which is not the first one in a tunnel or an ICMP error. */
  readonly ipOffset: number;
  readonly source: number;
  readonly destination: number;
  readonly sourcePort: number;
  readonly destinationPort: number;
  readonly flags: number;
  readonly seq: number;
  readonly ack: number;
  readonly dataBytes: number;
  /** Whether it lacks the TCP options that the SYN of every common operating system has. */
  readonly lacksTcpOptions: boolean;
  /** Whether the segment is quoted in an ICMP error. */
  readonly isQuotedInIcmp: boolean;
}

/** @returns undefined for other protocols, and for packets that are too short */
export function decodeSegment(
  frame: Frame,
  ipOffset = frame.networkOffset,
  isQuotedInIcmp = false,
): Segment | undefined {
  const { bytes, end } = frame;
  if (ipOffset + 28 > end) return undefined;
  const isIpv6 = isIpv6At(bytes, ipOffset);
  const at = ipOffset + (isIpv6 ? 40 : 4 * (bytes.readUInt8(ipOffset) & 0xf));
  // The shortest packet is an SCTP ABORT.
  if (at + 16 > end) return undefined;
  const protocol = bytes.readUInt8(ipOffset + (isIpv6 ? 6 : 9));
  const isTcp = protocol === uapi.IPPROTO_TCP;
  if (!isTcp && protocol !== uapi.IPPROTO_SCTP) {
    if (ipOffset !== frame.networkOffset || at === ipOffset) return undefined;
    return protocol === uapi.IPPROTO_ICMP || protocol === uapi.IPPROTO_ICMPV6
      ? decodeSegment(frame, at + 8, true)
      : decodeSegment(frame, at + tunnelHeaderBytes(protocol, bytes, at));
  }
  const headerBytes = 4 * (bytes.readUInt8(at + 12) >> 4);
  const statedBytes = bytes.readUInt16BE(ipOffset + (isIpv6 ? 4 : 2));
  // Ethernet pads short packets, and merged packets above 64 KiB state no length.
  const length = statedBytes === 0 ? frame.length : statedBytes + (isIpv6 ? 40 : 0);
  return {
    protocol: isTcp ? 'TCP' : 'SCTP',
    ipOffset,
    source: bytes.readInt32BE(ipOffset + (isIpv6 ? 20 : 12)),
    destination: bytes.readInt32BE(ipOffset + (isIpv6 ? 36 : 16)),
    sourcePort: bytes.readUInt16BE(at),
    destinationPort: bytes.readUInt16BE(at + 2),
    flags: isTcp
      ? bytes.readUInt8(at + 13) & (uapi.FIN | uapi.SYN | uapi.RST | uapi.ACK)
      : (uapi.tcpFlagsBySctpChunk.get(bytes.readUInt8(at + 12)) ?? 0),
    // In SCTP, the initiate tag of an INIT serves as `seq`, and the verification tag plus 1 as `ack`. An INIT ACK
    // repeats the tag of its INIT, as a SYN-ACK acknowledges the sequence number of its SYN.
    seq: bytes.readInt32BE(at + (isTcp || at + 20 > end ? 4 : 16)),
    ack: isTcp ? bytes.readInt32BE(at + 8) : (bytes.readInt32BE(at + 4) + 1) | 0,
    dataBytes: isTcp ? length - (at - ipOffset) - headerBytes : 0,
    lacksTcpOptions: isTcp && headerBytes < 28,
    isQuotedInIcmp,
  };
}

/** GRE may have a checksum, and GUE states its length behind the UDP header. IPIP has no header. */
function tunnelHeaderBytes(protocol: number, bytes: Buffer, at: number): number {
  if (protocol === uapi.IPPROTO_GRE) return bytes.readUInt8(at) >= 0x80 ? 8 : 4;
  return protocol === uapi.IPPROTO_UDP ? 12 + 4 * (bytes.readUInt8(at + 8) & 0x1f) : 0;
}

function isIpv6At(bytes: Buffer, ip: number): boolean {
  return bytes.readUInt8(ip) >> 4 === 6;
}

/** @param ip the offset of an IP header */
export function decodeAddress({ bytes }: Frame, ip: number, side: 'source' | 'destination'): IpAddress {
  const length = isIpv6At(bytes, ip) ? 16 : 4;
  const at = ip + (length === 16 ? 8 : 12) + (side === 'source' ? 0 : length);
  return ipFromBytes(bytes.subarray(at, at + length));
}

import { ipToBytes, parseIpAddress } from '#base';
import { inNetns, loadLibc } from '#netlink';
import type { LabHost } from './host.ts';

const AF_INET = 2;
const SOCK_RAW = 3;
const IPPROTO_RAW = 255;

/**
 * Sends one SYN from each of `count` addresses that belong to no host, 10.64.0.1 and following. The kernel fills in the
 * length and the checksum of the IP header.
 */
export function sendSpoofedSyns(
  host: LabHost,
  {
    vip,
    port,
    count,
    first = 1,
    hasOptions = false,
  }: {
    readonly first?: number;
    readonly hasOptions?: boolean;
    readonly vip: string;
    readonly port: number;
    readonly count: number;
  },
): void {
  const libc = loadLibc();
  const fd = inNetns(libc, host.netnsPath, () => libc.socket(AF_INET, SOCK_RAW, IPPROTO_RAW));
  if (fd < 0) throw new Error(`no raw socket: errno ${libc.errno()}`);
  const target = ipToBytes(parseIpAddress(vip));
  const address = new Uint8Array(16);
  new DataView(address.buffer).setUint16(0, AF_INET, true);
  address.set(target, 4);
  for (let index = first; index < first + count; index++) {
    const packet = synPacket(0x0a40_0000 + index, target, port, hasOptions ? 40 : 20);
    if (libc.sendto(fd, packet, packet.length, 0, address, address.length) < 0)
      throw new Error(`a SYN was not sent: errno ${libc.errno()}`);
  }
  libc.close(fd);
}

function synPacket(source: number, target: Uint8Array, port: number, tcpBytes: number): Uint8Array {
  const packet = new Uint8Array(20 + tcpBytes);
  const view = new DataView(packet.buffer);
  view.setUint8(0, 0x45);
  view.setUint8(8, 64);
  view.setUint8(9, 6);
  view.setUint32(12, source);
  packet.set(target, 16);
  view.setUint16(20, 1024 + (source % 60_000));
  view.setUint16(22, port);
  view.setUint32(24, source);
  view.setUint8(32, tcpBytes << 2);
  view.setUint8(33, 0x02);
  view.setUint16(34, 64_240);
  // The pseudo header: addresses, protocol and length.
  let sum = 6 + tcpBytes;
  for (let at = 12; at < packet.length; at += 2) sum += view.getUint16(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  view.setUint16(36, ~sum & 0xffff);
  return packet;
}

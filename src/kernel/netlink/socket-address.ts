import { ipFamily, ipToBytes, type IpAddress } from '#base';
import { isLittleEndianHost } from './message-writer.ts';
import { AF_INET, AF_INET6 } from './uapi.ts';

export const socketDomains = { IPv4: AF_INET, IPv6: AF_INET6 } as const;

/** struct sockaddr_in or sockaddr_in6: the family in host order, the port in network order. */
export function encodeSocketAddress(ip: IpAddress, port: number): Uint8Array {
  const family = ipFamily(ip);
  const bytes = new Uint8Array(family === 'IPv4' ? 16 : 28);
  const view = new DataView(bytes.buffer);
  view.setUint16(0, socketDomains[family], isLittleEndianHost);
  view.setUint16(2, port, false);
  bytes.set(ipToBytes(ip), family === 'IPv4' ? 4 : 8);
  return bytes;
}

import { createHash } from 'node:crypto';
import { ipFromBytes, type IpAddress } from '#base';
import type { NodeRecord } from './node.ts';

/**
 * The addresses by which directors reach the pods on a director node, bypassing the IPVS of that node. IPVS uses
 * `addresses` as the real server, although no device has them. A permanent neighbour entry maps them to
 * `hardwareAddress`, the MAC address of the interface `lvs-in` on that node.
 */
export interface NodePathRecord {
  readonly addresses: readonly IpAddress[];
  readonly hardwareAddress: string;
}

/** 169.254.80.0/20, away from the link-local addresses that clouds, DNS caches and pod networks use. */
const pathNetwork = [169, 254, 80, 0] as const;
const pathNetworkSize = 4096;

/**
 * Computes the path of each director node. Every director derives the same IP addresses, so that the hashing scheduler
 * `mh` picks the same node on all of them. These addresses never appear in a packet. The MAC address does, so it is
 * derived from the uid: two clusters in one network can have nodes with the same name.
 */
export function nodePaths(directors: readonly NodeRecord[]): ReadonlyMap<string, NodePathRecord> {
  const usedHostNumbers = new Set<number>();
  const paths = new Map<string, NodePathRecord>();
  for (const { name, uid } of directors.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    let hostNumber = digest(name).readUInt32BE(0) % pathNetworkSize;
    while (usedHostNumbers.has(hostNumber) && usedHostNumbers.size < pathNetworkSize)
      hostNumber = (hostNumber + 1) % pathNetworkSize;
    usedHostNumbers.add(hostNumber);
    const ip4 = [pathNetwork[0], pathNetwork[1], pathNetwork[2] + (hostNumber >> 8), hostNumber & 0xff];
    const ip6 = [0xfd, 0x4c, 0x56, 0, 0, 0, 0, 0, 0, 0, 0, 0, ...ip4];
    const macBytes = [0x02, 0x4c, ...digest(uid || name).subarray(0, 4)];
    paths.set(name, {
      addresses: [ip4, ip6].map((bytes) => ipFromBytes(Uint8Array.from(bytes))),
      hardwareAddress: macBytes.map((byte) => byte.toString(16).padStart(2, '0')).join(':'),
    });
  }
  return paths;
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}

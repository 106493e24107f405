import { createHash } from 'node:crypto';
import { ipFromBytes, type IpAddress } from '#base';
import type { NodeRecord } from './node.ts';

/** The addresses to which directors send packets for pods on a director node. See `plan` and `host-network`. */
export interface NodePathRecord {
  readonly addresses: readonly IpAddress[];
  readonly hardwareAddress: string;
}

/** 169.254.80.0/20, away from the link-local addresses that clouds, DNS caches and pod networks use. */
const network = [169, 254, 80, 0] as const;
const size = 4096;

/**
 * Computes the path of each director node. Every director derives the same IP addresses, so that `mh` picks the same
 * node on all of them. These addresses never appear in a packet. The MAC address does, so it is derived from the uid:
 * two clusters in one network can have nodes with the same name.
 */
export function nodePaths(directors: readonly NodeRecord[]): ReadonlyMap<string, NodePathRecord> {
  const taken = new Set<number>();
  const paths = new Map<string, NodePathRecord>();
  for (const { name, uid } of directors.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    let number = digest(name).readUInt32BE(0) % size;
    while (taken.has(number) && taken.size < size) number = (number + 1) % size;
    taken.add(number);
    const ip4 = [network[0], network[1], network[2] + (number >> 8), number & 0xff];
    const ip6 = [0xfd, 0x4c, 0x56, 0, 0, 0, 0, 0, 0, 0, 0, 0, ...ip4];
    const hardware = [0x02, 0x4c, ...digest(uid || name).subarray(0, 4)];
    paths.set(name, {
      addresses: [ip4, ip6].map((bytes) => ipFromBytes(Uint8Array.from(bytes))),
      hardwareAddress: hardware.map((byte) => byte.toString(16).padStart(2, '0')).join(':'),
    });
  }
  return paths;
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}

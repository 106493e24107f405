import { networkInterfaces } from 'node:os';
import { maskAddress, parseIpAddress } from '#base';
import type { OwnAddress } from '../flags/first-service-flags.ts';

/** All addresses that this host has now. */
export function listHostAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
}

/** The addresses of this host's links, with their subnets. */
export function listOwnSubnets(): readonly OwnAddress[] {
  return Object.values(networkInterfaces()).flatMap((list = []) =>
    list.flatMap(({ address, cidr, internal }) => {
      if (internal || cidr === null) return [];
      const [ip, prefixLength] = [parseIpAddress(address), Number(cidr.split('/')[1])];
      return [{ ip, subnet: { address: maskAddress(ip, prefixLength), prefixLength } }];
    }),
  );
}

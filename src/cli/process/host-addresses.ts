import { networkInterfaces } from 'node:os';

/** All addresses that this host has now. */
export function listHostAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
}

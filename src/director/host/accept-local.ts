import { readFileSync } from 'node:fs';
import type { Uplink } from '#plan';

/** Lists the uplinks that accept IPv4 packets from an address of this host (fib_validate_source). */
export function listUplinksAcceptingLocal(uplinks: readonly Uplink[]): readonly string[] {
  // For both settings, the higher of the interface's value and that of `all` applies.
  const effective = (name: string, setting: string): number =>
    Math.max(read('all', setting), read(name, setting));
  return uplinks
    .map(({ name }) => name)
    .filter((name) => effective(name, 'accept_local') > 0 && effective(name, 'rp_filter') !== 1);
}

function read(device: string, setting: string): number {
  try {
    return Number(readFileSync(`/proc/sys/net/ipv4/conf/${device}/${setting}`, 'latin1'));
  } catch {
    return 0;
  }
}

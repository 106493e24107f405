/**
 * Converts the `interfaces` of L2 advertisements into advice. MetalLB also announces on an interface that has no
 * address in the VIP's subnet. Directors do so only for the VIPs that are listed in `failover.interfaces`.
 */
import { ipFamily, ipFromBigInt, ipToBigInt, type IpAddress, type IpRange } from '#base';
import { behaviourChangeNote, notImportedNote, quote, type Note, type SourceLocation } from '../notes.ts';
import type { Advertisement } from './configuration.ts';

/** The limit of addresses in one entry of `failover.interfaces`. */
const maxAddresses = 4096;

export interface AdvertisedPool {
  readonly name: string;
  readonly ranges: readonly IpRange[];
  readonly advertisements: readonly Advertisement[];
}

/**
 * Returns a note with the `failover.interfaces` that replaces the `interfaces` of L2 advertisements. One note covers
 * all pools, because the setting is one list in the chart's values.
 */
export function noteInterfaces(pools: readonly AdvertisedPool[]): readonly Note[] {
  const notes: Note[] = [];
  const addressesByInterface = new Map<string, readonly IpAddress[]>();
  let firstAt: SourceLocation | undefined;
  for (const { name: pool, ranges, advertisements } of pools) {
    const interfaces = advertisements.flatMap((advertisement) => advertisement.interfaces ?? []);
    const [first] = interfaces;
    if (first === undefined) continue;
    const names = [...new Set(interfaces.map(({ name }) => quote(name)))];
    const noteDropped = (why: string): void =>
      void notes.push(notImportedNote(first.at, `interfaces of the pool ${quote(pool)}. ${why}`));
    if (names.length > 1) {
      noteDropped(
        'A director announces a VIP only on the interface that has its subnet. If the nodes have no address in that ' +
          `subnet, list the VIPs for one of ${names.join(' and ')} in director.configuration.failover.interfaces.`,
      );
      continue;
    }
    for (const range of ranges) {
      const earlier = addressesByInterface.get(first.name) ?? [];
      const addresses = listAddresses(range, maxAddresses - earlier.length);
      if (addresses === undefined)
        noteDropped(
          `${range.first}-${range.last} is too large for failover.interfaces. If the nodes have no address in its ` +
            `subnet, add that to the cidrs of ${quote(first.name)} in director.configuration.uplinks.`,
        );
      else {
        addressesByInterface.set(first.name, [...earlier, ...addresses]);
        firstAt ??= first.at;
      }
    }
  }
  if (firstAt === undefined) return notes;
  const entries = [...addressesByInterface].map(
    ([name, addresses]) =>
      `{ "name": ${JSON.stringify(name)}, "addresses": [${addresses.map((ip) => `"${ip}"`).join(', ')}] }`,
  );
  const message =
    'interfaces. A director announces a VIP on the interface that has its subnet. If the nodes have no address in that ' +
    `subnet, put this into the Helm value director.configuration.failover.interfaces: [${entries.join(', ')}]`;
  return [behaviourChangeNote(firstAt, message), ...notes];
}

/** @returns undefined if the range has more than `max` */
function listAddresses({ first, last }: IpRange, max: number): readonly IpAddress[] | undefined {
  const start = ipToBigInt(first);
  const length = Number(ipToBigInt(last) - start) + 1;
  if (length > max) return undefined;
  return Array.from({ length }, (_, index) => ipFromBigInt(start + BigInt(index), ipFamily(first)));
}

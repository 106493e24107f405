import type { DirectorStatus } from '#api';
import { isEqualJson, type IpAddress } from '#base';
import { listForeignAddresses, type DirectorFacts } from '#plan';
import type { LiveDirector } from '../directors/live-directors.ts';

/** An address that another host of the network has, as a director reports it. */
export type AddressInUse = DirectorStatus['addressesInUse'][number] & { readonly director: string };

type NetworkFacts = Pick<DirectorFacts, 'addressesOfOthers' | 'unservableAddresses'>;

/**
 * Adds the addresses that other hosts of the network have. Only directors can see these; the controller cannot. If one
 * director reports such an address, no new VirtualService gets it. A VirtualService that already has the address loses
 * it only if no director can serve it.
 * Returns the facts of the last call if nothing has changed, because `plan` compares them by `===`.
 */
export function addNetworkFacts(facts: DirectorFacts, directors: readonly LiveDirector[]): DirectorFacts {
  const lists = directors
    .filter(({ isServing, through }) => isServing && through !== undefined)
    .map(({ addressesInUse }) => listForeignAddresses(addressesInUse.filter(({ bound }) => !bound)));
  const addressesOfOthers = [...new Set<IpAddress>(lists.flat())].toSorted();
  if (addressesOfOthers.length === 0) return facts;
  const unservableAddresses = addressesOfOthers.filter((ip) => lists.every((list) => list.includes(ip)));
  const network: NetworkFacts = { addressesOfOthers, unservableAddresses };
  const last = known.get(facts);
  if (last !== undefined && isEqualJson(last.network, network)) return last.facts;
  const all = { ...facts, ...network };
  known.set(facts, { network, facts: all });
  return all;
}

const known = new WeakMap<DirectorFacts, { readonly network: NetworkFacts; readonly facts: DirectorFacts }>();

/** Groups the address conflicts that directors report by address. Usually there are none. */
export function reportsByAddress(
  directors: readonly LiveDirector[],
): ReadonlyMap<IpAddress, readonly AddressInUse[]> {
  return Map.groupBy(
    directors.flatMap(({ name, addressesInUse }) =>
      addressesInUse.map((report) => ({ ...report, director: name })),
    ),
    ({ ip }) => ip,
  );
}

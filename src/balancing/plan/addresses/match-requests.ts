import { ipFamily, objectKey, type IpAddress } from '#base';
import { requestedAddresses, type AddressRequest, type VirtualServiceResource } from '#api';
import type { AddressRecords } from '../types.ts';
import { ownerName } from './address-records.ts';
import type { Pools } from './pools.ts';

/** An address that a VirtualService has or had. */
export interface RecordedAddress {
  readonly ip: IpAddress;
  /** The AddressPool that it was taken from. */
  readonly pool: string | undefined;
  /** The AddressPool that the VirtualService named for it, if that is another one. */
  readonly namedPool?: string | undefined;
  /** Whether the VirtualService has given the address up, and the record only waits until it is free. */
  readonly isReleased: boolean;
}

/** The addresses of each VirtualService, by `namespace/name`. */
export function recordedByOwner(records: AddressRecords): ReadonlyMap<string, readonly RecordedAddress[]> {
  const byOwner = new Map<string, RecordedAddress[]>();
  for (const [ip, { pool, holders }] of Object.entries(records)) {
    for (const holder of holders) {
      const owner = objectKey(holder);
      const isReleased = holder.releasedAt !== undefined;
      const recorded = { ip: ip as IpAddress, pool, namedPool: holder.pool, isReleased };
      const others = byOwner.get(owner);
      if (others === undefined) byOwner.set(owner, [recorded]);
      else others.push(recorded);
    }
  }
  return byOwner;
}

/** Compares the addresses that VirtualServices request with those that they have. */
export class AddressRequestMatcher {
  readonly #pools: Pools;
  readonly #recorded: ReadonlyMap<string, readonly RecordedAddress[]>;

  constructor(records: AddressRecords, pools: Pools) {
    this.#pools = pools;
    this.#recorded = recordedByOwner(records);
  }

  /** Whether a VirtualService has an address and its spec still requests it. */
  keepsAddress(resource: VirtualServiceResource, ip: IpAddress): boolean {
    return [...this.match(resource).values()].includes(ip);
  }

  /** Addresses that a VirtualService has but its spec no longer requests. */
  listAbandoned(resource: VirtualServiceResource): readonly RecordedAddress[] {
    const kept = new Set(this.match(resource).values());
    const recorded = this.#recorded.get(ownerName(resource)) ?? [];
    return recorded.filter(({ ip, isReleased }) => !isReleased && !kept.has(ip));
  }

  /** Requests of a spec for which the VirtualService has no address. */
  listUnsatisfied(resource: VirtualServiceResource): readonly AddressRequest[] {
    const matches = this.match(resource);
    return requestedAddresses(resource.spec).filter((_request, index) => !matches.has(index));
  }

  /** Whether an address would satisfy a request. */
  canSatisfy(request: AddressRequest, address: Pick<RecordedAddress, 'ip' | 'pool'>): boolean {
    return canSatisfy(request, address, this.#pools);
  }

  /** The recorded address that satisfies each request, by index. */
  match(resource: VirtualServiceResource): ReadonlyMap<number, IpAddress> {
    const recorded = this.#recorded.get(ownerName(resource)) ?? [];
    return matchRequests(requestedAddresses(resource.spec), recorded, this.#pools);
  }
}

function canSatisfy(
  request: AddressRequest,
  { ip, pool, namedPool }: Pick<RecordedAddress, 'ip' | 'pool' | 'namedPool'>,
  pools: Pools,
): boolean {
  return (
    ipFamily(ip) === request.family &&
    (request.kind === 'pool' || request.ip === ip) &&
    (request.pool === undefined ||
      request.pool === pool ||
      request.pool === namedPool ||
      pools.get(request.pool)?.addresses.has(ip) === true)
  );
}

/**
 * Matches the recorded addresses with the requests of the spec, and returns them by the index of the request. Requests
 * for a specific address are matched first, then requests for a specific pool, so that no request takes an address that
 * another one needs. A released address is used only if no other address fits.
 */
export function matchRequests(
  requests: readonly AddressRequest[],
  recorded: readonly RecordedAddress[],
  pools: Pools,
): ReadonlyMap<number, IpAddress> {
  const matches = new Map<number, IpAddress>();
  if (recorded.length === 0) return matches;
  const unmatched = recorded.toSorted((a, b) => Number(a.isReleased) - Number(b.isReleased));
  const take = (fits: (request: AddressRequest, address: RecordedAddress) => boolean) => {
    for (const [index, request] of requests.entries()) {
      if (matches.has(index)) continue;
      const found = unmatched.findIndex(
        (address) => canSatisfy(request, address, pools) && fits(request, address),
      );
      const [address] = found < 0 ? [] : unmatched.splice(found, 1);
      if (address !== undefined) matches.set(index, address.ip);
    }
  };
  take((request) => request.kind === 'fixed');
  take(
    (request, { pool, namedPool = pool }) =>
      request.kind === 'pool' && request.pool !== undefined && request.pool === namedPool,
  );
  take((request) => request.kind === 'pool' && request.pool !== undefined);
  take((request) => request.kind === 'pool');
  return matches;
}

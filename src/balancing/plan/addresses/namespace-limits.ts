import type { IpAddress } from '#base';
import type { AddressRecords } from '../types.ts';
import type { Pool } from './pools.ts';

/**
 * Counts the addresses of each namespace against `maxAddressesPerNamespace`. An address counts once, for the namespace
 * that it belongs to. It goes on counting after its release until it is free again; otherwise a tenant could empty a
 * pool by creating and deleting VirtualServices.
 */
export class NamespaceLimits {
  readonly #records: AddressRecords;
  readonly #isEnforced: boolean;
  #addressesByNamespace: Map<string, Set<IpAddress>> | undefined;

  /** @param isEnforced false if no pool has a limit, or if another process has applied them */
  constructor(records: AddressRecords, isEnforced: boolean) {
    this.#records = records;
    this.#isEnforced = isEnforced;
  }

  /**
   * Whether the namespace may get one more address of the pool.
   * @param ip undefined for any free address
   * @param change the addresses that the VirtualService has just got (`gained`), and those that it is about to give up
   * (`left`)
   */
  hasRoom(
    { maxPerNamespace, addresses }: Pool,
    namespace: string,
    ip: IpAddress | undefined,
    change: Readonly<Record<'gained' | 'left', readonly IpAddress[]>>,
  ): boolean {
    if (!this.#isEnforced || maxPerNamespace === undefined) return true;
    if (ip !== undefined && !this.#isUncounted(namespace, ip)) return true;
    const gained = change.gained.filter((address) => this.#isUncounted(namespace, address));
    const addressesAfterChange = [...this.#addressesOf(namespace), ...gained].filter(
      (address) => !change.left.includes(address),
    );
    return addressesAfterChange.filter((address) => addresses.has(address)).length < maxPerNamespace;
  }

  add(namespace: string, ips: readonly IpAddress[]): void {
    if (!this.#isEnforced) return;
    for (const ip of ips) if (this.#isUncounted(namespace, ip)) this.#addressesOf(namespace).add(ip);
  }

  #isUncounted(namespace: string, ip: IpAddress): boolean {
    return this.#records[ip] === undefined && !this.#addressesOf(namespace).has(ip);
  }

  #addressesOf(namespace: string): Set<IpAddress> {
    this.#addressesByNamespace ??= new Map(
      [...Map.groupBy(Object.entries(this.#records), ([, { holders }]) => holders[0]?.namespace ?? '')].map(
        ([name, entries]) => [name, new Set(entries.map(([ip]) => ip as IpAddress))],
      ),
    );
    const counted = this.#addressesByNamespace.get(namespace) ?? new Set();
    this.#addressesByNamespace.set(namespace, counted);
    return counted;
  }
}

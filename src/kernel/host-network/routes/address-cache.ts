import { AF_INET, type MessageReader } from '#netlink';
import { decodeAddressEvent, type IndexedAddress } from './rtnetlink-codec.ts';
import { RTM_DELADDR, RTM_NEWADDR } from './rtnetlink-uapi.ts';

const keyOf = ({ ip, prefixLength }: IndexedAddress): string => `${ip}/${prefixLength}`;

/**
 * A cache of the host's IPv4 addresses, which netlink events keep current, so that a new VIP needs no dump of all
 * others. That does not work for IPv6, where the event of a new address comes only some time after the acknowledgement.
 */
export class AddressCache {
  /** Undefined while a dump is needed. */
  #byLink: Map<number, Map<string, IndexedAddress>> | undefined;

  /**
   * Returns the cached addresses, or calls `dump` to read them. The primary addresses of a link are in the kernel's
   * order.
   */
  list(dump: () => readonly IndexedAddress[]): readonly IndexedAddress[] {
    if (this.#byLink !== undefined)
      return [...this.#byLink.values()].flatMap((linkAddresses) => [...linkAddresses.values()]);
    const addresses = dump();
    const byLink = new Map<number, Map<string, IndexedAddress>>();
    for (const address of addresses) {
      const linkAddresses = byLink.get(address.linkIndex) ?? new Map<string, IndexedAddress>();
      // A point-to-point link can have one address with several peers. The cache cannot hold that, so it stays empty.
      if (linkAddresses.has(keyOf(address))) return addresses;
      byLink.set(address.linkIndex, linkAddresses.set(keyOf(address), address));
    }
    this.#byLink = byLink;
    return addresses;
  }

  /**
   * Applies an event to the cache. Only a /32 address of global scope is applied in place, because the kernel appends
   * it. Any other may reorder or promote the link's other addresses, and needs a dump.
   */
  applyEvent(event: MessageReader): void {
    const isAddressEvent = event.type === RTM_NEWADDR || event.type === RTM_DELADDR;
    if (this.#byLink === undefined || !isAddressEvent || event.u8(0) !== AF_INET) return;
    const address = decodeAddressEvent(event);
    const linkAddresses = address && this.#byLink.get(address.linkIndex);
    if (linkAddresses === undefined || address?.isGlobalHost !== true) this.forget();
    else if (event.type === RTM_DELADDR) linkAddresses.delete(keyOf(address));
    else if (linkAddresses.get(keyOf(address))?.isGlobalHost === false) this.forget();
    else linkAddresses.set(keyOf(address), address);
  }

  forget(): void {
    this.#byLink = undefined;
  }
}

import { AF_INET, type MessageReader } from '#netlink';
import { decodeAddressEvent, type IndexedAddress } from './rtnetlink-codec.ts';
import { RTM_DELADDR, RTM_NEWADDR } from './rtnetlink-uapi.ts';

const keyOf = ({ ip, prefixLength }: IndexedAddress): string => `${ip}/${prefixLength}`;

/**
 * The IPv4 addresses of a host, which follow its events, so that a new VIP needs no dump of all others. That does not
 * work for IPv6, where the event of a new address comes only some time after the acknowledgement.
 */
export class AddressCache {
  /** Undefined while a dump is needed. */
  #byLink: Map<number, Map<string, IndexedAddress>> | undefined;

  /** The primary addresses of a link are in the kernel's order. */
  list(dump: () => readonly IndexedAddress[]): readonly IndexedAddress[] {
    if (this.#byLink !== undefined)
      return [...this.#byLink.values()].flatMap((ofLink) => [...ofLink.values()]);
    const addresses = dump();
    const byLink = new Map<number, Map<string, IndexedAddress>>();
    for (const address of addresses) {
      const ofLink = byLink.get(address.linkIndex) ?? new Map<string, IndexedAddress>();
      // A point-to-point link can have one address with several peers.
      if (ofLink.has(keyOf(address))) return addresses;
      byLink.set(address.linkIndex, ofLink.set(keyOf(address), address));
    }
    this.#byLink = byLink;
    return addresses;
  }

  /** The kernel appends a global host address. Any other may reorder or promote its neighbours, and needs a dump. */
  note(event: MessageReader): void {
    const isOfAddress = event.type === RTM_NEWADDR || event.type === RTM_DELADDR;
    if (this.#byLink === undefined || !isOfAddress || event.u8(0) !== AF_INET) return;
    const address = decodeAddressEvent(event);
    const ofLink = address && this.#byLink.get(address.linkIndex);
    if (ofLink === undefined || address?.isGlobalHost !== true) this.forget();
    else if (event.type === RTM_DELADDR) ofLink.delete(keyOf(address));
    else if (ofLink.get(keyOf(address))?.isGlobalHost === false) this.forget();
    else ofLink.set(keyOf(address), address);
  }

  forget(): void {
    this.#byLink = undefined;
  }
}

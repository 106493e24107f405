import { ipFamily } from '../../base/index.ts';
import type { Link } from '../../host-network/index.ts';
import type { SharedGroup } from '../keepalived/address-groups.ts';
import { ownerAddress, type AddressOnDevice } from '../keepalived/keepalived-configuration.ts';
import { isMasterOf, listAddresses, toBinding, type InstanceAddresses } from '../vrrp/vrrp-instances.ts';
import type { VrrpRouter } from '../vrrp/vrrp-router.ts';

/**
 * The kernel removes the master's VIPs unless the director renews them within this time. keepalived then adds them
 * again within 0.2 s, unless it hangs as well.
 */
export const lifetimeSeconds = 60;
const renewMs = 15_000;
/** keepalived adds addresses without a lifetime. A renewal would add them back to a master that yields at once. */
const firstRenewalMs = 3000;

/**
 * Keeps the master's addresses on their interfaces. keepalived watches only those on the VRRP interface: it would leave
 * the election whenever the link of a watched address fails.
 */
export class AddressLifetimes {
  readonly #router: VrrpRouter;
  readonly #link: Pick<Link, 'observeAddresses' | 'limitVips' | 'announceVips'>;
  #missing: ReadonlySet<string> = new Set();
  #owned: readonly number[] = [];
  #renewAtMs = 0;

  constructor(router: VrrpRouter, link: Pick<Link, 'observeAddresses' | 'limitVips' | 'announceVips'>) {
    this.#router = router;
    this.#link = link;
  }

  /** Renews the lifetimes when that is due, which is expensive with thousands of addresses. Call it once a second. */
  renew(groups: readonly SharedGroup[], nowMs: number): void {
    const owned = groups.filter(({ isOwner }) => isOwner).map(({ virtualRouterId }) => virtualRouterId);
    if (owned.some((id) => !this.#owned.includes(id))) this.#renewAtMs = nowMs + firstRenewalMs;
    this.#owned = owned;
    if (owned.length === 0 || nowMs < this.#renewAtMs) return;
    this.#renewAtMs = nowMs + renewMs;
    this.#setLifetimes();
  }

  /** An instance without a watched VIP lets its placeholder expire too, so that keepalived adds all of them again. */
  #setLifetimes(): void {
    const { vrrpInterface } = this.#router.peers;
    const placeholders = this.#listOwn()
      .filter(({ addresses }) => addresses.every(({ device }) => device !== vrrpInterface?.device))
      .flatMap(({ virtualRouterId }) =>
        vrrpInterface === undefined
          ? []
          : { vip: ownerAddress(virtualRouterId, ipFamily(vrrpInterface.ip)), device: 'lo', announce: false },
      );
    this.#link.limitVips([...this.#router.observeHeld(), ...placeholders], lifetimeSeconds);
  }

  /** Adds the unwatched addresses that another program has removed. Call it once a second. */
  restore(hasLink: (device: string) => boolean): void {
    const { vrrpInterface } = this.#router.peers;
    const isUnwatched = ({ device }: AddressOnDevice): boolean =>
      device !== vrrpInterface?.device && hasLink(device);
    const before = this.#missing;
    this.#missing = new Set();
    if (!this.#router.configured.some(({ addresses }) => addresses.some(isUnwatched))) return;
    const present = new Set(this.#router.observeHeld().map(({ vip }) => vip));
    const missing = listAddresses(this.#listOwn()).filter(
      (address) => isUnwatched(address) && !present.has(address.ip),
    );
    this.#missing = new Set(missing.map(({ ip }) => ip));
    // An address that is missing only once may be one that keepalived is adding or removing right now.
    const lost = missing.filter(({ ip }) => before.has(ip)).map(toBinding);
    if (lost.length === 0) return;
    this.#link.limitVips(lost, lifetimeSeconds);
    this.#link.announceVips(lost);
  }

  #listOwn(): readonly InstanceAddresses[] {
    const host = this.#link.observeAddresses();
    return this.#router.configured.filter(({ virtualRouterId }) => isMasterOf(virtualRouterId, host));
  }
}

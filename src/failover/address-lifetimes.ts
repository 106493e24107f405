import { ipFamily } from '../base/index.ts';
import type { Link, VipBinding } from '../host-network/index.ts';
import type { SharedGroup } from './address-groups.ts';
import { ownerAddress, type AddressOnDevice } from './keepalived-configuration.ts';
import type { SharedAddresses } from './shared-addresses.ts';
import { hasOwnerAddress } from './shared-bindings.ts';

/**
 * The kernel removes the master's VIPs unless the director renews them within this time. keepalived then adds them
 * again within 0.2 s, unless it hangs as well.
 */
export const lifetimeSeconds = 60;
const renewMs = 15_000;
/** keepalived adds addresses without a lifetime. A renewal would add them back to a master that yields at once. */
const settleMs = 3000;

/**
 * Keeps the master's addresses on their interfaces. keepalived watches only those on the VRRP interface: it would leave
 * the election whenever the link of a watched address fails.
 */
export class AddressLifetimes {
  readonly #shared: SharedAddresses;
  readonly #link: Pick<Link, 'observeAddresses' | 'limitVips' | 'announceVips'>;
  #missing: ReadonlySet<string> = new Set();
  #owned: readonly number[] = [];
  #renewAtMs = 0;

  constructor(shared: SharedAddresses, link: Pick<Link, 'observeAddresses' | 'limitVips' | 'announceVips'>) {
    this.#shared = shared;
    this.#link = link;
  }

  /** Renews the lifetimes when that is due, which is expensive with thousands of addresses. Call it once a second. */
  tend(groups: readonly SharedGroup[], nowMs: number): void {
    const owned = groups.filter(({ isOwner }) => isOwner).map(({ virtualRouterId }) => virtualRouterId);
    if (owned.some((id) => !this.#owned.includes(id))) this.#renewAtMs = nowMs + settleMs;
    this.#owned = owned;
    if (owned.length === 0 || nowMs < this.#renewAtMs) return;
    this.#renewAtMs = nowMs + renewMs;
    this.#renew();
  }

  /** An instance without a watched VIP lets its placeholder expire too, so that keepalived adds all of them again. */
  #renew(): void {
    const { vrrpInterface, ownBindings } = this.#shared;
    const placeholders = this.#listOwn()
      .filter(({ addresses }) => addresses.every(({ device }) => device !== vrrpInterface?.device))
      .flatMap(({ virtualRouterId }) =>
        vrrpInterface === undefined
          ? []
          : { vip: ownerAddress(virtualRouterId, ipFamily(vrrpInterface.ip)), device: 'lo', announce: false },
      );
    this.#link.limitVips([...ownBindings, ...placeholders], lifetimeSeconds);
  }

  /** Adds the unwatched addresses that another program has removed. Call it once a second. */
  restore(hasLink: (device: string) => boolean): void {
    const { vrrpInterface, configuredInstances } = this.#shared;
    const isUnwatched = ({ device }: AddressOnDevice): boolean =>
      device !== vrrpInterface?.device && hasLink(device);
    const before = this.#missing;
    this.#missing = new Set();
    if (!configuredInstances.some(({ addresses }) => addresses.some(isUnwatched))) return;
    const present = new Set(this.#shared.ownBindings.map(({ vip }) => vip));
    const missing = this.#listOwn()
      .flatMap(({ addresses }) => addresses)
      .filter((address) => isUnwatched(address) && !present.has(address.ip));
    this.#missing = new Set(missing.map(({ ip }) => ip));
    // An address that is missing only once may be one that keepalived is adding or removing right now.
    const lost = missing
      .filter(({ ip }) => before.has(ip))
      .map(({ ip, device }): VipBinding => ({ vip: ip, device, announce: true }));
    if (lost.length === 0) return;
    this.#link.limitVips(lost, lifetimeSeconds);
    this.#link.announceVips(lost);
  }

  #listOwn(): SharedAddresses['configuredInstances'] {
    const there = this.#link.observeAddresses();
    return this.#shared.configuredInstances.filter(({ virtualRouterId }) =>
      hasOwnerAddress(there, virtualRouterId),
    );
  }
}

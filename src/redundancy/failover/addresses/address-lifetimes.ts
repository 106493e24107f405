import { attempt, ipBits, ipFamily, type LvsError } from '#base';
import type { HostNetwork, ObservedAddress, VipBinding } from '#host-network';
import { repairSubjects } from '#plan';
import type { SharedGroup } from '../keepalived/address-groups.ts';
import {
  ownerAddress,
  watchdogAddress,
  type AddressOnDevice,
} from '../keepalived/keepalived-configuration.ts';
import type { RepairGate } from '../repair-gate.ts';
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
/** keepalived has this long to add an address that is new in its configuration. */
const addingMs = 2000;

type AddressLink = Pick<
  HostNetwork,
  'observeLinks' | 'observeAddresses' | 'setVipLifetime' | 'announceVips' | 'removeAddresses'
>;

const nameOf = ({ ip, device }: AddressOnDevice): string => `VIP ${ip} on ${device}`;
const watchdogOf = ({ virtualRouterId }: InstanceAddresses): AddressOnDevice => ({
  ip: watchdogAddress(virtualRouterId),
  device: 'lo',
});

/** Keeps the master's addresses on their interfaces. keepalived does not watch them, because it would resign. */
export class AddressLifetimes {
  readonly #router: VrrpRouter;
  readonly #link: AddressLink;
  readonly #gate: RepairGate;
  /** For each address of this master, the time from which its absence is a loss. */
  #dueMs: ReadonlyMap<string, number> = new Map();
  /** The host's addresses when none of ours was missing. */
  #complete: readonly ObservedAddress[] | undefined;
  /** The VRIDs of which this director was the master at the last `restore`. */
  #mastered: readonly number[] = [];
  #owned: readonly number[] | undefined;
  #renewAtMs = 0;
  /** Why the addresses of an instance that has moved away are still here. */
  failure: LvsError | undefined;

  constructor(router: VrrpRouter, link: AddressLink, gate: RepairGate) {
    this.#router = router;
    this.#link = link;
    this.#gate = gate;
  }

  /** Renews the lifetimes when that is due, which is expensive with thousands of addresses. Call it once a second. */
  renew(groups: readonly SharedGroup[], nowMs: number): void {
    if (this.#owned === undefined) this.#keepPlaceholders();
    const owned = groups.filter(({ isOwner }) => isOwner).map(({ virtualRouterId }) => virtualRouterId);
    if (owned.some((id) => this.#owned?.includes(id) !== true)) this.#renewAtMs = nowMs + firstRenewalMs;
    this.#owned = owned;
    if (owned.length === 0 || nowMs < this.#renewAtMs) return;
    const own = this.#listOwn(this.#link.observeAddresses());
    this.#put([...this.#router.observeHeld(), ...own.map(watchdogOf).map(toBinding)], own);
    this.#renewAtMs = nowMs + renewMs;
  }

  /**
   * Adds the addresses that another program has removed. If that keeps happening, it calls an election instead.
   * @param host keeps its identity while no address or link changes
   */
  restore(host: readonly ObservedAddress[], nowMs: number): void {
    if (host === this.#complete) return;
    const current = this.#link.observeAddresses();
    this.#removeLeftOvers(current);
    const own = this.#listOwn(current);
    const missing = this.#findMissing(own, current, nowMs);
    this.#complete = missing.length === 0 && this.failure === undefined ? host : undefined;
    const lost = this.#selectRestorable(missing, current, nowMs);
    if (lost.length === 0) return;
    const isRestored = this.#gate.run(repairSubjects.sharedVips, () => {
      this.#put(lost.map(toBinding), own);
      const held = new Set(this.#router.observeHeld().map(({ vip }) => vip));
      const restored = lost.filter(({ ip }) => held.has(ip));
      this.#link.announceVips(restored.map(toBinding));
      return restored.map(nameOf);
    });
    if (isRestored) return;
    const all = new Set(lost);
    this.#remove(own.filter(({ addresses }) => addresses.some((one) => all.has(one))).map(watchdogOf));
  }

  /** A keepalived that resigns removes each address by the index that its interface had when it was added. */
  #removeLeftOvers(host: readonly ObservedAddress[]): void {
    const { configured } = this.#router;
    const before = this.#mastered;
    this.#mastered = configured
      .map(({ virtualRouterId }) => virtualRouterId)
      .filter((id) => isMasterOf(id, host));
    const lost = before.filter((id) => !this.#mastered.includes(id));
    this.failure = this.#remove(lost.flatMap((id) => listAddresses(configured, id)));
    if (this.failure !== undefined) this.#mastered = [...this.#mastered, ...lost];
  }

  #findMissing(
    own: readonly InstanceAddresses[],
    host: readonly ObservedAddress[],
    nowMs: number,
  ): readonly AddressOnDevice[] {
    const present = new Set(own.length === 0 ? [] : host.map(nameOf));
    const dueMs = new Map<string, number>();
    const missing = listAddresses(own).filter((address) => {
      const name = nameOf(address);
      dueMs.set(name, present.has(name) ? nowMs : (this.#dueMs.get(name) ?? nowMs + addingMs));
      return !present.has(name);
    });
    this.#dueMs = dueMs;
    return missing;
  }

  #selectRestorable(
    missing: readonly AddressOnDevice[],
    host: readonly ObservedAddress[],
    nowMs: number,
  ): readonly AddressOnDevice[] {
    const { keepalived, peers } = this.#router;
    // A master that can send no adverts is being replaced.
    if (
      missing.length === 0 ||
      !keepalived.isElecting ||
      !host.some(({ ip }) => ip === peers.vrrpInterface?.ip)
    )
      return [];
    const links = this.#link.observeLinks().filter(({ isUp, hasCarrier }) => isUp && hasCarrier);
    return missing.filter(
      (address) =>
        nowMs >= (this.#dueMs.get(nameOf(address)) ?? nowMs) &&
        links.some(({ name }) => name === address.device),
    );
  }

  /**
   * Adds or renews addresses, and takes them back if keepalived has resigned meanwhile. It removes its placeholder first
   * (vrrp_restore_interface), so while that is still there, it has yet to remove the others.
   */
  #put(bindings: readonly VipBinding[], own: readonly InstanceAddresses[]): void {
    this.#link.setVipLifetime(bindings, lifetimeSeconds);
    const host = this.#link.observeAddresses();
    const resigned = own.filter(({ virtualRouterId }) => !isMasterOf(virtualRouterId, host));
    if (resigned.length > 0) this.#remove([...listAddresses(resigned), ...resigned.map(watchdogOf)]);
  }

  #remove(addresses: readonly AddressOnDevice[]): LvsError | undefined {
    if (addresses.length === 0) return undefined;
    const names = new Set(addresses.map(nameOf));
    const found = this.#link
      .observeAddresses()
      .filter((address) => address.prefixLength === ipBits(address.family) && names.has(nameOf(address)));
    if (found.length === 0) return undefined;
    return attempt((): undefined => {
      this.#link.removeAddresses(found);
    });
  }

  /** Up to version 0.3.0, the placeholder of an instance without a VIP on the VRRP interface had a lifetime. */
  #keepPlaceholders(): void {
    const { vrrpInterface } = this.#router.peers;
    if (vrrpInterface === undefined) return;
    const host = this.#link.observeAddresses();
    const placeholders = this.#router.configured
      .filter(
        ({ virtualRouterId, addresses }) =>
          isMasterOf(virtualRouterId, host) &&
          addresses.every(({ device }) => device !== vrrpInterface.device),
      )
      .map(({ virtualRouterId }) =>
        toBinding({ ip: ownerAddress(virtualRouterId, ipFamily(vrrpInterface.ip)), device: 'lo' }),
      );
    this.#link.setVipLifetime(placeholders, undefined);
  }

  /** keepalived adds the watchdog last, so it has added all other addresses of these instances. */
  #listOwn(host: readonly ObservedAddress[]): readonly InstanceAddresses[] {
    const onLoopback = host.filter(({ device }) => device === 'lo');
    return this.#router.configured.filter(
      (instance) =>
        isMasterOf(instance.virtualRouterId, onLoopback) &&
        onLoopback.some(({ ip }) => ip === watchdogOf(instance).ip),
    );
  }
}

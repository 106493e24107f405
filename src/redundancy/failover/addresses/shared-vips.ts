import { attempt, ipBits, ipFamily, LvsError, type IpAddress } from '#base';
import {
  findAdoptable,
  isAnnouncingDevice,
  routedVipDevice,
  vipAddressProtocol,
  withdrawnVipLoopback,
  type HostNetwork,
  type ObservedAddress,
  type VipBinding,
  type VipOutcome,
} from '#host-network';
import type { AddressOnDevice } from '../keepalived/keepalived-configuration.ts';
import type { RoutedAddresses } from './routed-addresses.ts';
import { SharingPolicy, type SharingInput, type SharedVipChange } from '../keepalived/sharing.ts';
import { isMasterOf, listInstanceAddresses, toBinding } from '../vrrp/vrrp-instances.ts';
import { tryFindVrrpInterface } from '../vrrp/vrrp-peers.ts';
import type { VrrpRouter } from '../vrrp/vrrp-router.ts';

export type VipBinder = Pick<
  HostNetwork,
  'observeAddresses' | 'pollAddressesChanged' | 'bindVips' | 'releaseVips'
>;

/**
 * Binds and releases VIPs as the host's `HostNetwork` does. A shared VIP is one that VRRP moves between directors. It
 * counts as bound once it is in keepalived's configuration, on the master and the backups alike. Other VIPs are passed
 * on to the host.
 *
 * keepalived removes its addresses when it starts or exits. So while a VIP passes between the director and keepalived,
 * the `handover` keeps a copy of it on `lo`.
 */
export class SharedVips implements VipBinder {
  readonly #router: VrrpRouter;
  readonly #hostNetwork: VipBinder;
  readonly #routedAddresses: Pick<RoutedAddresses, 'release'>;
  /**
   * The shared VIPs. `uplink` can differ from the device of `binding`: while an uplink is down, the director binds its
   * VIPs to another device, but keepalived keeps them on the uplink.
   */
  readonly #vips = new Map<IpAddress, { readonly binding: VipBinding; readonly uplink: string }>();
  #all: readonly AddressOnDevice[] | undefined;
  /**
   * Whether the shared VIPs have changed since the last poll. The kernel sends no event for a VIP that another director
   * holds.
   */
  #hasChanged = false;
  /** Whether keepalived's configuration still has VIPs that are no longer shared. */
  #hasStaleVips = false;
  /**
   * The dual VIPs (announced on an uplink and also routed) that the director has withdrawn from `lvs0` to `lo`. They
   * are remembered here because kernels before 5.18 do not mark addresses as ours.
   */
  readonly #withdrawnVips = new Set<IpAddress>();
  /** The kernel's addresses at the last `observeAddresses`. */
  lastObserved: readonly ObservedAddress[] = [];

  constructor(router: VrrpRouter, hostNetwork: VipBinder, routed: Pick<RoutedAddresses, 'release'>) {
    this.#routedAddresses = routed;
    this.#router = router;
    this.#hostNetwork = hostNetwork;
    // keepalived also holds `failover.gatewayAddresses`, which move with the VIPs but are no VIPs themselves.
    const vips = listInstanceAddresses(router.instances).filter(
      ({ ip }) => !router.policy.isGatewayAddress(ip),
    );
    for (const vip of vips) this.#vips.set(vip.ip, { binding: toBinding(vip), uplink: vip.device });
    router.handover.resume(vips.map(toBinding));
  }

  get size(): number {
    return this.#vips.size;
  }

  /** Each VIP, with the uplink on which keepalived puts it. The list keeps its identity while unchanged. */
  get all(): readonly AddressOnDevice[] {
    return (this.#all ??= [...this.#vips.values()].map(({ binding, uplink }) => ({
      ip: binding.vip,
      device: uplink,
    })));
  }

  has(vip: IpAddress): boolean {
    return this.#vips.has(vip);
  }

  /**
   * Records which VIPs are to be shared, without changing the host. The next reconcile passes VIPs between the director
   * and keepalived accordingly.
   */
  updateSharingPolicy(sharing: SharingInput): SharedVipChange | undefined {
    const { policy: lastPolicy, keepalived, handover } = this.#router;
    const { directors, addressPools, isComplete } = sharing;
    // Until all objects have been read (`isComplete`), whatever an earlier process has shared stays unchanged.
    if (!isComplete && keepalived.configuration !== undefined) return undefined;
    if (
      lastPolicy.sharingInput?.addressPools === addressPools &&
      lastPolicy.sharingInput.directors === directors
    )
      return undefined;
    const policy = new SharingPolicy(lastPolicy.configuration, sharing, this.#isAloneAmong(directors));
    this.#router.policy = policy;
    const leaving = [...this.#vips.keys()].filter((ip) => !policy.isShared(ip));
    const released = handover.scheduleReturn(
      leaving,
      leaving.length === 0 ? [] : this.#router.observeHeldAddresses(),
    );
    this.#remove(released);
    this.#hasChanged = true;
    return {
      // The director probes a released VIP for other holders before it binds it. The last remaining director skips
      // that, so that it does not wait for one that is leaving.
      released: policy.isAlone ? [] : released,
      isNewlyShared: (vip) => policy.isSharedByPool(vip) && !lastPolicy.isSharedByPool(vip),
    };
  }

  /**
   * Advances the handovers, in which a VIP passes between the director and keepalived. Call it once a second, before
   * `configure`.
   */
  advanceHandover(): void {
    const { handover, keepalived } = this.#router;
    this.#remove(handover.beginReturn(() => this.#router.observeHeldAddresses()));
    handover.finish(this.#listReturning(), keepalived.isRunning);
  }

  /** Passes the VIPs to keepalived. It returns an error instead of throwing it, because the next reconcile retries. */
  configure(): LvsError | undefined {
    this.#hasStaleVips = false;
    return attempt(() => this.#router.configure(this.all));
  }

  pollAddressesChanged(): boolean {
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return this.#hostNetwork.pollAddressesChanged() || hasChanged;
  }

  /**
   * Lists the host's addresses as the director should see them. Each shared VIP appears as bound, whoever holds it, and
   * the addresses that belong to keepalived are hidden.
   */
  observeAddresses(): ObservedAddress[] {
    const { policy, handover, instances } = this.#router;
    const hostAddresses = this.#hostNetwork.observeAddresses();
    this.lastObserved = hostAddresses;
    const isRouted = ({ ip, device, protocol }: ObservedAddress): boolean =>
      device === routedVipDevice ||
      (device === withdrawnVipLoopback &&
        !handover.has(ip) &&
        (protocol === vipAddressProtocol || this.#withdrawnVips.has(ip)));
    // These are addresses of `failover.adoptAddresses`, which another program has added and the director may take over
    // as VIPs.
    const adoptable = findAdoptable(hostAddresses, policy.configuration);
    const isHidden = (address: ObservedAddress): boolean =>
      (adoptable.has(address) && policy.isShared(address.ip)) ||
      ((this.has(address.ip) || handover.has(address.ip)) && !isRouted(address)) ||
      this.#isBoundBeforeSharing(address) ||
      // keepalived marks a master by a placeholder address on `lo`. Newer kernels tag it with our protocol when its
      // lifetime is renewed, so it would look like a VIP.
      (address.device === 'lo' &&
        instances.some((instance) => isMasterOf(instance.virtualRouterId, [address])));
    const bound = [...this.#vips.values()].map(({ binding }) => binding).concat(this.#listReturning());
    return [...hostAddresses.filter((address) => !isHidden(address)), ...bound.map(toObserved)];
  }

  bindVips(bindings: readonly VipBinding[]): VipOutcome[] {
    const { policy } = this.#router;
    // `announce` is set for a binding on an uplink. A dual VIP has a second binding, for routing, which the host makes.
    const isShared = ({ vip, announce, isDual }: VipBinding): boolean =>
      announce ? this.has(vip) || policy.isShared(vip) : this.has(vip) && isDual !== true;
    const shared = new Set(bindings.filter(isShared));
    for (const { vip, device, isDual } of bindings)
      if (isDual === true && device === withdrawnVipLoopback) this.#withdrawnVips.add(vip);
    if (this.#hasStaleVips) this.configure();
    const hostOutcomes = this.#hostNetwork.bindVips(bindings.filter((binding) => !shared.has(binding)));
    for (const binding of shared) {
      const existing = binding.announce ? undefined : this.#vips.get(binding.vip);
      this.#vips.set(binding.vip, { binding, uplink: existing?.uplink ?? binding.device });
      this.#all = undefined;
    }
    if (shared.size > 0) this.#releaseBoundBeforeSharing();
    return this.#commit(bindings, shared, hostOutcomes);
  }

  releaseVips(bindings: readonly VipBinding[]): VipOutcome[] {
    const { handover } = this.#router;
    this.#routedAddresses.release(bindings);
    const shared = new Set(
      bindings.filter(({ vip, device }) => this.#vips.get(vip)?.binding.device === device),
    );
    this.#remove([...shared].map(({ vip }) => vip));
    // A VIP that was routed and is shared now stays on this host until keepalived has elected its master.
    const formerlyRouted = bindings.filter(({ vip, device }) => this.has(vip) && !isAnnouncingDevice(device));
    handover.begin(
      formerlyRouted.map(({ vip, device }) =>
        toBinding({ ip: vip, device: this.#vips.get(vip)?.uplink ?? device }),
      ),
    );
    for (const binding of formerlyRouted) shared.add(binding);
    for (const { vip, device } of bindings) if (!isAnnouncingDevice(device)) this.#withdrawnVips.delete(vip);
    const hostOutcomes = this.#hostNetwork.releaseVips(bindings.filter((binding) => !shared.has(binding)));
    handover.end(bindings.filter(({ vip }) => handover.has(vip) && !this.has(vip)));
    return this.#commit(bindings, shared, hostOutcomes);
  }

  /** Configures keepalived if shared VIPs have changed. @returns the outcomes in the order of `bindings` */
  #commit(
    bindings: readonly VipBinding[],
    shared: ReadonlySet<VipBinding>,
    hostOutcomes: VipOutcome[],
  ): VipOutcome[] {
    if (shared.size === 0) return hostOutcomes;
    this.#hasChanged = true;
    const sharedOutcome = { isChanged: true, isForeign: false, error: this.configure(), warning: undefined };
    const byBinding = new Map(hostOutcomes.map((outcome) => [outcome.binding, outcome]));
    return bindings.map((binding) => byBinding.get(binding) ?? { binding, ...sharedOutcome });
  }

  #remove(vips: readonly IpAddress[]): void {
    if (vips.length === 0) return;
    for (const vip of vips) this.#vips.delete(vip);
    this.#all = undefined;
    this.#hasStaleVips = this.#hasChanged = true;
  }

  #isAloneAmong(directors: SharingInput['directors']): boolean {
    if (directors === undefined || directors.length < 2) return directors !== undefined;
    const found = tryFindVrrpInterface(directors, this.#hostNetwork.observeAddresses());
    return !(found instanceof LvsError) && found.others.length === 0;
  }

  /** Lists the addresses that the director gets back from keepalived. */
  #listReturning(): readonly VipBinding[] {
    const { policy, handover } = this.#router;
    return handover.bindings.filter(
      ({ vip }) => !policy.isShared(vip) && !this.has(vip) && !policy.isGatewayAddress(vip),
    );
  }

  /** Whether the director bound this address itself before it became shared. */
  #isBoundBeforeSharing({ ip, device, protocol }: ObservedAddress): boolean {
    return protocol === vipAddressProtocol && isAnnouncingDevice(device) && this.#router.policy.isShared(ip);
  }

  #releaseBoundBeforeSharing(): void {
    const leftOvers = this.#hostNetwork
      .observeAddresses()
      .filter((address) => this.#isBoundBeforeSharing(address));
    if (leftOvers.length === 0) return;
    // Newer kernels tag keepalived's addresses with our protocol when the director renews their lifetime.
    const held = new Set(this.#router.observeHeldAddresses().map(({ vip }) => vip));
    const bindings = leftOvers.filter(({ ip }) => !held.has(ip)).map(toBinding);
    this.#router.handover.begin(bindings.filter(({ vip }) => this.has(vip)));
    this.#hostNetwork.releaseVips(bindings);
  }
}

function toObserved({ vip, device }: VipBinding): ObservedAddress {
  const family = ipFamily(vip);
  return {
    ip: vip,
    prefixLength: ipBits(family),
    device,
    family,
    protocol: vipAddressProtocol,
    isTentative: false,
  };
}

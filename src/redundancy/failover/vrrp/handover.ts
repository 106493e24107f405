/**
 * Keeps a VIP on this host while it passes from the director to keepalived, or back. keepalived removes its addresses
 * when it starts and when it exits, regardless of who added them, so the host keeps a copy on the loopback device in
 * the meantime.
 */
import type { Clock, IpAddress } from '#base';
import {
  vipAddressProtocol,
  withdrawnVipLoopback,
  type HostNetwork,
  type ObservedAddress,
  type VipBinding,
} from '#host-network';
import type { AddressOnDevice } from '../keepalived/keepalived-configuration.ts';
import { toBinding } from './vrrp-instances.ts';

/** The handover timeout, which is longer than keepalived's start or its removal of addresses. */
const timeoutMs = 10_000;
/** This wait is longer than another director needs to take over, or to reply to an ARP or NDP probe for a VIP. */
const replyWaitMs = 500;
/**
 * When a VIP is no longer to be shared, the master keeps it in keepalived this much longer than the backups do.
 * Otherwise they would take it over.
 */
const lingerMs = 3000;

type HandoverNetwork = Pick<
  HostNetwork,
  | 'observeAddresses'
  | 'bindVips'
  | 'releaseVips'
  | 'removeAddresses'
  | 'setVipLifetime'
  | 'probeDuplicates'
  | 'receiveAddressAnnouncements'
>;

export class Handover {
  readonly #hostNetwork: HandoverNetwork;
  readonly #clock: Clock;
  readonly #electionMs: number;
  readonly #copies = new Map<IpAddress, { readonly binding: VipBinding; readonly sinceMs: number }>();
  #returnsAtMs = new Map<IpAddress, number>();

  /** @param electionMs how long keepalived listens before it becomes master */
  constructor(hostNetwork: HandoverNetwork, clock: Clock, electionMs = 0) {
    this.#electionMs = electionMs;
    this.#hostNetwork = hostNetwork;
    this.#clock = clock;
  }

  /** The addresses that have a copy, each with its uplink. */
  get bindings(): readonly VipBinding[] {
    return [...this.#copies.values()].map(({ binding }) => binding);
  }

  has(vip: IpAddress): boolean {
    return this.#copies.has(vip);
  }

  /**
   * Puts a copy of each address on the loopback device.
   * @param bindings addresses that this host has on an uplink
   */
  begin(bindings: readonly VipBinding[]): void {
    if (bindings.length === 0) return;
    this.#hostNetwork.bindVips(bindings.map(copyOf));
    const sinceMs = this.#clock.monotonicMs();
    for (const binding of bindings) this.#copies.set(binding.vip, { binding, sinceMs });
  }

  /** Resumes the handovers that an earlier process left unfinished. @param shared the VIPs that keepalived manages */
  resume(shared: readonly VipBinding[]): void {
    if (shared.length === 0) return;
    const copies = new Set(
      this.#hostNetwork
        .observeAddresses()
        .filter(({ device, protocol }) => device === withdrawnVipLoopback && protocol === vipAddressProtocol)
        .map(({ ip }) => ip),
    );
    this.begin(shared.filter(({ vip }) => copies.has(vip)));
  }

  /**
   * Replaces the addresses that another program has left on this host by copies on the loopback device, if keepalived
   * is about to get them. keepalived would not remove an address with another prefix length or interface, so it would
   * stay here after a failover.
   */
  adopt(adoptable: ReadonlySet<ObservedAddress>, incoming: readonly AddressOnDevice[]): void {
    const devices = new Map(incoming.map(({ ip, device }) => [ip, device]));
    const adopted = [...adoptable].filter(({ ip }) => devices.has(ip));
    this.begin(adopted.map(({ ip, device }) => toBinding({ ip, device: devices.get(ip) ?? device })));
    if (adopted.length > 0) this.#hostNetwork.removeAddresses(adopted);
  }

  end(bindings: readonly VipBinding[]): void {
    if (bindings.length === 0) return;
    this.#hostNetwork.releaseVips(bindings.map(copyOf));
    for (const { vip } of bindings) this.#copies.delete(vip);
  }

  /**
   * Schedules the return of VIPs from keepalived to the director, because they are no longer to be shared.
   * @param heldVips the VIPs for which this host is the master
   * @returns the other VIPs, which keepalived can drop at once
   */
  scheduleReturn(leaving: readonly IpAddress[], heldVips: readonly VipBinding[]): readonly IpAddress[] {
    const heldIps = new Set(heldVips.map(({ vip }) => vip));
    const dueMs = this.#clock.monotonicMs() + lingerMs;
    this.#returnsAtMs = new Map(
      leaving.filter((ip) => heldIps.has(ip)).map((ip) => [ip, this.#returnsAtMs.get(ip) ?? dueMs]),
    );
    return leaving.filter((ip) => !heldIps.has(ip));
  }

  /** @returns the VIPs that keepalived must release now */
  beginReturn(observeHeld: () => readonly VipBinding[]): readonly IpAddress[] {
    const nowMs = this.#clock.monotonicMs();
    const due = new Set([...this.#returnsAtMs].flatMap(([ip, atMs]) => (atMs <= nowMs ? [ip] : [])));
    if (due.size > 0) this.begin(observeHeld().filter(({ vip }) => due.has(vip)));
    for (const ip of due) this.#returnsAtMs.delete(ip);
    return [...due];
  }

  /**
   * Removes the copies that are not needed any more.
   * @param returning addresses that the director binds again once keepalived has removed them. All others go to keepalived
   */
  finish(returning: readonly VipBinding[], isKeepalivedRunning: boolean): void {
    if (this.#copies.size === 0) return;
    const isOnUplink = this.#observePresence();
    const returningSet = new Set(returning);
    const passedToKeepalived = this.bindings.filter(
      (binding) =>
        !returningSet.has(binding) &&
        (isOnUplink(binding) || (isKeepalivedRunning && this.#isOverdue(binding))),
    );
    const reboundVips = this.#hostNetwork.bindVips(returning.filter((binding) => !isOnUplink(binding)));
    const neverRemoved = returning.filter((binding) => isOnUplink(binding) && this.#isOverdue(binding));
    this.#hostNetwork.setVipLifetime(neverRemoved, undefined);
    this.end([...passedToKeepalived, ...reboundVips.map(({ binding }) => binding), ...neverRemoved]);
  }

  /**
   * Performs the whole handover from keepalived for a director that starts without failover. It blocks for about a
   * second. If another director still runs keepalived, that director takes the VIPs over when our keepalived exits, and
   * keeps them.
   */
  takeFromKeepalived(bindings: readonly VipBinding[], stopKeepalived: () => void): void {
    const heldVips = bindings.filter(this.#observePresence());
    this.begin(heldVips);
    // The first call of `receiveAddressAnnouncements` starts to listen for other hosts that announce an address.
    if (heldVips.length > 0) this.#hostNetwork.receiveAddressAnnouncements(() => false);
    stopKeepalived();
    if (heldVips.length === 0) return;
    this.#awaitRemoval(heldVips);
    sleepSync(replyWaitMs);
    this.#hostNetwork.probeDuplicates(heldVips);
    sleepSync(replyWaitMs);
    const heldByOtherHosts = this.#hostNetwork.receiveAddressAnnouncements((ip) => this.has(ip));
    this.#hostNetwork.bindVips(heldVips.filter(({ vip }) => !heldByOtherHosts.has(vip)));
    this.end(heldVips);
  }

  /**
   * Ends keepalived, and leaves copies of the VIPs on the loopback device that expire after `seconds`. Another VRRP
   * daemon removes the addresses from the uplink when it starts, and the copies bridge the time until it has been
   * elected.
   * @returns the addresses that this host held
   */
  leaveToSuccessor(
    bindings: readonly VipBinding[],
    stopKeepalived: () => void,
    seconds: number,
  ): readonly IpAddress[] {
    const heldVips = bindings.filter(this.#observePresence());
    this.#hostNetwork.setVipLifetime(heldVips.map(copyOf), seconds);
    stopKeepalived();
    this.#awaitRemoval(heldVips);
    return heldVips.map(({ vip }) => vip);
  }

  #awaitRemoval(bindings: readonly VipBinding[]): void {
    for (let waitedMs = 0; waitedMs < timeoutMs && bindings.some(this.#observePresence()); waitedMs += 50)
      sleepSync(50);
  }

  #isOverdue({ vip }: VipBinding): boolean {
    return this.#clock.monotonicMs() - (this.#copies.get(vip)?.sinceMs ?? 0) >= timeoutMs + this.#electionMs;
  }

  /** Reads the host's addresses, and returns a test of whether a VIP is on its device. */
  #observePresence(): (binding: VipBinding) => boolean {
    const observed = new Set(this.#hostNetwork.observeAddresses().map(({ ip, device }) => `${ip} ${device}`));
    return ({ vip, device }) => observed.has(`${vip} ${device}`);
  }
}

/** Returns the binding of a VIP's copy on the loopback device (`withdrawnVipLoopback`). */
function copyOf({ vip }: VipBinding): VipBinding {
  return { vip, device: withdrawnVipLoopback, announce: false };
}

function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

import { isSameMap, type IpAddress } from '#base';
import type { SharedVipChange } from '#failover';
import type { HostNetwork, VipBinding } from '#host-network';
import { listForeignAddresses, type Change, type ContestedVip } from '#plan';
import { probeTimeoutMs, probeRepeatMs } from '#restart';

/** An address in use by another host is probed again after this time. */
const recheckMs = 10_000;
/**
 * After the first reply from another host, the next probe comes this soon, because a load balancer that we replace may
 * be about to release the address. The same delay applies when a VIP becomes shared (VRRP decides which director holds
 * it). The director that has the VIP then gets a head start in the election.
 */
const firstRecheckMs = 2000;
/**
 * A host that takes one of our VIPs may not announce it: Linux does not when a user adds an address. Each VIP is
 * therefore probed at this interval, with at most `probesPerCheck` probes per drift check.
 */
const duplicateCheckMs = 30_000;
const probesPerCheck = 256;
/**
 * When another host announces one of our bound VIPs, that conflict is reported for this long after it was last seen.
 */
const conflictReportMs = 60_000;

interface PendingProbe {
  readonly binding: VipBinding;
  readonly sentMs: number;
  readonly isRepeated: boolean;
}

/** Another host that has replied for an address, or has announced it. */
interface Holder {
  readonly binding: VipBinding;
  readonly hardwareAddress: string;
  readonly heardMs: number;
}

/**
 * Detects duplicate addresses: it probes a VIP before binding it, and listens for announcements of other hosts while it
 * is bound. An on-link VIP is bound only if no other host replies for it. A VIP that this process has bound before is
 * not probed again, so that a repair is immediate. All times are monotonic, in milliseconds.
 *
 * A binding with `announce` is on an uplink, where the VIP is announced by ARP or NDP. A VIP with `isDual` has two
 * bindings: that one, and another on `lvs0`.
 */
export class AddressConflicts {
  readonly #hostNetwork: Pick<
    HostNetwork,
    'probeForVips' | 'listProbeReplies' | 'probeDuplicates' | 'receiveAddressAnnouncements'
  >;
  readonly #isProbing: boolean;
  readonly #observeNeighbours: HostNetwork['routes']['listAllNeighbours'];
  readonly #pendingProbes = new Map<string, PendingProbe>();
  readonly #bound = new Map<IpAddress, VipBinding>();
  /** Addresses that another host held, and that a new probe found free. */
  #freed: ReadonlySet<IpAddress> = new Set();
  #vipsAwaitingReply: readonly IpAddress[] = [];
  #lastDuplicateCheckMs = Number.NEGATIVE_INFINITY;
  /** Bound VIPs that remain to be probed in the current round. */
  #unprobed: readonly VipBinding[] = [];
  #changeCount = 0;
  #addressesOfOthers: readonly IpAddress[] = [];
  #heldByOthers: ReadonlyMap<IpAddress, Holder> = new Map();
  /** The VIPs that this director has bound, and that another host has announced too. */
  #announcedByOthers: ReadonlyMap<IpAddress, Holder> = new Map();

  /**
   * @param isProbing if false, VIPs are bound without a probe, and are probed only after another host announces them
   */
  constructor(
    hostNetwork: Pick<
      HostNetwork,
      'probeForVips' | 'listProbeReplies' | 'probeDuplicates' | 'receiveAddressAnnouncements'
    >,
    isProbing = true,
    observeNeighbours: HostNetwork['routes']['listAllNeighbours'] = () => [],
  ) {
    this.#observeNeighbours = observeNeighbours;
    this.#hostNetwork = hostNetwork;
    this.#isProbing = isProbing;
  }

  /** A counter that increases whenever `addressesOfOthers` or `contested` changes. */
  get changeCount(): number {
    return this.#changeCount;
  }

  /** Addresses that are not bound because other hosts hold them. The list keeps its identity while unchanged. */
  get addressesOfOthers(): readonly IpAddress[] {
    return this.#addressesOfOthers;
  }

  /** The `addressesOfOthers`, plus the VIPs that this director holds and another host announces too. */
  get contested(): readonly ContestedVip[] {
    if (this.#heldByOthers.size + this.#announcedByOthers.size === 0) return [];
    const hosts = Map.groupBy(this.#observeNeighbours(), ({ hardwareAddress }) => hardwareAddress);
    const describe = (holders: ReadonlyMap<IpAddress, Holder>, isHeld: boolean): readonly ContestedVip[] =>
      [...holders].map(([ip, { hardwareAddress }]) => {
        const neighbours = hosts.get(hardwareAddress)?.map((neighbour) => neighbour.ip);
        return { ip, hardwareAddress, isHeld, ...(neighbours && { neighbours }) };
      });
    return [...describe(this.#heldByOthers, false), ...describe(this.#announcedByOthers, true)];
  }

  /** Addresses that the last `selectApplicable` withheld to give other hosts time to reply. */
  get vipsAwaitingReply(): readonly IpAddress[] {
    return this.#vipsAwaitingReply;
  }

  /**
   * Returns the changes that may be applied now. A binding is withheld while its probe is pending, and `wakeAfterMs`
   * tells when to call again. If another host replies, the binding is dropped and its address appears in `contested`.
   * @param listStartingVips returns the VIPs whose servers are not ready yet. They are not bound yet, because that would
   * take the clients from a load balancer that we replace, and refuse them.
   */
  selectApplicable(
    changes: readonly Change[],
    nowMs: number,
    listStartingVips?: () => ReadonlySet<IpAddress>,
  ): { readonly changes: readonly Change[]; readonly wakeAfterMs: number | undefined } {
    const desired = changes.flatMap((change) =>
      change.type === 'bindVip' && this.#needsProbe(change.binding) ? [change.binding] : [],
    );
    this.#vipsAwaitingReply = [];
    if (desired.length === 0 || !this.#isProbing) return { changes, wakeAfterMs: undefined };
    const freed = this.#freed;
    this.#freed = new Set();
    const free = this.#probe(
      desired.filter(({ vip }) => !this.#heldByOthers.has(vip) && !freed.has(vip)),
      nowMs,
      listStartingVips?.(),
    );
    this.#vipsAwaitingReply = desired.flatMap(({ vip }) =>
      this.#pendingProbes.has(vip) && !this.#heldByOthers.has(vip) ? [vip] : [],
    );
    const bindingsToProbe = new Set(desired);
    const withheld = new Set(desired.filter(({ vip }) => !free.has(vip) && !freed.has(vip)));
    return {
      changes: changes.flatMap((change) => {
        if (change.type !== 'bindVip' || !bindingsToProbe.has(change.binding)) return change;
        // This is no repair of drift: the VIP was desired in the last reconcile too, but its probe kept it off the
        // host.
        return withheld.has(change.binding) ? [] : { ...change, isRepair: false };
      }),
      wakeAfterMs: this.#vipsAwaitingReply.length > 0 ? this.#nextStepInMs(nowMs) : undefined,
    };
  }

  /** Records VIPs that are already on the host, bound by an earlier process or through failover. */
  adopt(bindings: readonly VipBinding[]): void {
    // The announced bindings come last, so that the one on the uplink remains for an `isDual` VIP.
    for (const binding of bindings.toSorted((a, b) => Number(a.announce) - Number(b.announce)))
      this.#bound.set(binding.vip, binding);
  }

  /** Handles VIPs that have started or stopped being shared with other directors. */
  followSharing({ released, isNewlyShared }: SharedVipChange, nowMs: number): void {
    for (const vip of released) this.#bound.delete(vip);
    // The reply is backdated, so that the next probe is due after `firstRecheckMs` instead of `recheckMs`.
    const heardMs = nowMs + firstRecheckMs - recheckMs;
    this.#heldByOthers = new Map(
      [...this.#heldByOthers].map(([ip, holder]) => [
        ip,
        isNewlyShared(ip) ? { ...holder, heardMs } : holder,
      ]),
    );
  }

  isBound(vip: IpAddress): boolean {
    return this.#bound.has(vip);
  }

  /** Remembers what was bound and released. */
  record(applied: readonly Change[]): void {
    for (const change of applied) {
      // Of the two bindings of an `isDual` VIP, only the one on the uplink is recorded.
      if (change.type === 'bindVip' && change.binding.isDual === true && !change.binding.announce) continue;
      if (change.type === 'bindVip') this.#bound.set(change.binding.vip, change.binding);
      // A VIP that moves to another device is bound there before it is released here.
      else if (
        change.type === 'releaseVip' &&
        this.#bound.get(change.binding.vip)?.device === change.binding.device
      )
        this.#bound.delete(change.binding.vip);
    }
  }

  /**
   * Collects the announcements of other hosts, and probes again for addresses that were in use. Call it once a second.
   */
  check(nowMs: number): void {
    const heard = this.#hostNetwork.receiveAddressAnnouncements(
      (ip) => this.#bound.get(ip)?.announce === true,
    );
    const conflicts = new Map(
      [...this.#announcedByOthers].filter(
        ([ip, { heardMs }]) => this.#bound.has(ip) && nowMs - heardMs < conflictReportMs,
      ),
    );
    for (const [ip, hardwareAddress] of heard) {
      const binding = this.#bound.get(ip);
      if (binding !== undefined) conflicts.set(ip, { binding, hardwareAddress, heardMs: nowMs });
    }
    if (!isSameMap(hardwareAddresses(conflicts), hardwareAddresses(this.#announcedByOthers)))
      this.#changeCount++;
    this.#announcedByOthers = conflicts;
    this.#probeDuplicates(nowMs);
    const due = [...this.#heldByOthers.values()].filter(({ heardMs }) => nowMs - heardMs >= recheckMs);
    this.#freed = this.#probe(
      due.map(({ binding }) => binding),
      nowMs,
    );
    if (this.#freed.size > 0)
      this.#setHeldByOthers(new Map([...this.#heldByOthers].filter(([ip]) => !this.#freed.has(ip))));
  }

  /**
   * Returns the time until replies are read next: after `probeRepeatMs`, or sooner if a probe reaches `probeTimeoutMs`.
   */
  #nextStepInMs(nowMs: number): number {
    return this.#vipsAwaitingReply
      .map((vip) => (this.#pendingProbes.get(vip)?.sentMs ?? nowMs) + probeTimeoutMs - nowMs)
      .reduce((soonestMs, leftMs) => (leftMs > 0 ? Math.min(soonestMs, leftMs) : soonestMs), probeRepeatMs);
  }

  #needsProbe({ vip, announce, isDual }: VipBinding): boolean {
    const bound = this.#bound.get(vip);
    return announce && (bound === undefined || (isDual === true && !bound.announce));
  }

  #probeDuplicates(nowMs: number): void {
    if (this.#unprobed.length === 0 && nowMs - this.#lastDuplicateCheckMs >= duplicateCheckMs) {
      this.#lastDuplicateCheckMs = nowMs;
      const held = this.#isProbing
        ? [...this.#bound.values()]
        : [...this.#announcedByOthers.values()].map(({ binding }) => binding);
      this.#unprobed = held.filter(({ announce }) => announce);
    }
    if (this.#unprobed.length === 0) return;
    const batch = this.#unprobed.slice(0, probesPerCheck);
    this.#unprobed = this.#unprobed.slice(probesPerCheck);
    this.#hostNetwork.probeDuplicates(batch.filter(({ vip }) => this.#bound.has(vip)));
  }

  /** Sends, repeats and evaluates probes. @returns the addresses for which no other host replied in time */
  #probe(
    bindings: readonly VipBinding[],
    nowMs: number,
    startingVips?: ReadonlySet<IpAddress>,
  ): ReadonlySet<IpAddress> {
    if (bindings.length === 0) return new Set();
    const probedBindings = bindings.filter(({ vip }) => this.#pendingProbes.has(vip));
    const replies =
      probedBindings.length === 0
        ? new Map<VipBinding, string>()
        : this.#hostNetwork.listProbeReplies(probedBindings);
    const free = new Set<IpAddress>();
    const toProbe: VipBinding[] = [];
    for (const binding of bindings) {
      const pending = this.#pendingProbes.get(binding.vip);
      const hardwareAddress = replies.get(binding);
      if (hardwareAddress !== undefined) {
        this.#pendingProbes.delete(binding.vip);
        const heardMs = this.#heldByOthers.has(binding.vip) ? nowMs : nowMs + firstRecheckMs - recheckMs;
        this.#setHeldByOthers(
          new Map([...this.#heldByOthers, [binding.vip, { binding, hardwareAddress, heardMs }]]),
        );
      } else if (pending === undefined) {
        toProbe.push(binding);
        this.#pendingProbes.set(binding.vip, { binding, sentMs: nowMs, isRepeated: false });
      } else if (nowMs - pending.sentMs >= probeTimeoutMs && startingVips?.has(binding.vip) !== true) {
        this.#pendingProbes.delete(binding.vip);
        free.add(binding.vip);
      } else if (!pending.isRepeated && nowMs - pending.sentMs >= probeRepeatMs) {
        toProbe.push(binding);
        this.#pendingProbes.set(binding.vip, { ...pending, isRepeated: true });
      }
    }
    if (toProbe.length > 0) this.#hostNetwork.probeForVips(toProbe);
    return free;
  }

  #setHeldByOthers(holders: ReadonlyMap<IpAddress, Holder>): void {
    if (!isSameMap(hardwareAddresses(holders), hardwareAddresses(this.#heldByOthers))) {
      this.#changeCount++;
      this.#addressesOfOthers = listForeignAddresses(
        [...holders].map(([ip, { hardwareAddress }]) => ({ ip, hardwareAddress })),
      );
    }
    this.#heldByOthers = holders;
  }
}

function hardwareAddresses(holders: ReadonlyMap<IpAddress, Holder>): ReadonlyMap<IpAddress, string> {
  return new Map([...holders].map(([ip, { hardwareAddress }]) => [ip, hardwareAddress]));
}

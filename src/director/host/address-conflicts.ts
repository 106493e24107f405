import { isSameMap, type IpAddress } from '#base';
import type { SharedVipChange } from '#failover';
import type { HostNetwork, VipBinding } from '#host-network';
import { listForeignAddresses, type Change, type ContestedVip } from '#plan';
import { answerMs, repeatMs } from '#restart';

/** An address in use by another host is probed again after this time. */
const recheckMs = 10_000;
/**
 * The first of these probes comes sooner, because a load balancer that we replace may be about to let go. A director that
 * holds a VIP when it becomes shared gets the same head start in the VRRP election.
 */
const headStartMs = 2000;
/**
 * A host that takes one of our VIPs may not announce it: Linux does not when a user adds an address. Each VIP is
 * therefore probed at this interval, with at most `probesPerCheck` probes per drift check.
 */
const rivalsEveryMs = 30_000;
const probesPerCheck = 256;
/** Another host's claim is reported for this long after it was last seen. */
const claimMs = 60_000;

interface Inquiry {
  readonly binding: VipBinding;
  readonly askedMs: number;
  readonly isRepeated: boolean;
}

interface Holder {
  readonly binding: VipBinding;
  readonly hardwareAddress: string;
  readonly heardMs: number;
}

/**
 * Detects duplicate addresses: it probes a VIP before binding it, and listens for claims while it is bound. An on-link
 * VIP is bound only if no other host replies for it. A VIP that this process has bound before is not probed again, so
 * that a repair is immediate. All times are monotonic, in milliseconds.
 */
export class AddressConflicts {
  readonly #link: Pick<
    HostNetwork,
    'probeForVips' | 'listProbeReplies' | 'probeDuplicates' | 'receiveAddressClaims'
  >;
  readonly #isAsking: boolean;
  readonly #observeNeighbours: HostNetwork['routes']['listAllNeighbours'];
  readonly #inquiries = new Map<string, Inquiry>();
  readonly #bound = new Map<IpAddress, VipBinding>();
  /** Addresses that another host held, and that a new probe found free. */
  #freed: ReadonlySet<IpAddress> = new Set();
  #awaited: readonly IpAddress[] = [];
  #rivalsAskedMs = Number.NEGATIVE_INFINITY;
  /** Bound VIPs that remain to be probed in the current round. */
  #unasked: readonly VipBinding[] = [];
  #changes = 0;
  #addressesOfOthers: readonly IpAddress[] = [];
  #taken: ReadonlyMap<IpAddress, Holder> = new Map();
  #claims: ReadonlyMap<IpAddress, Holder> = new Map();

  /** @param isAsking if false, VIPs are bound without a probe, and are probed only after another host claims them */
  constructor(
    link: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies' | 'probeDuplicates' | 'receiveAddressClaims'>,
    isAsking = true,
    observeNeighbours: HostNetwork['routes']['listAllNeighbours'] = () => [],
  ) {
    this.#observeNeighbours = observeNeighbours;
    this.#link = link;
    this.#isAsking = isAsking;
  }

  /** A counter that increases whenever `addressesOfOthers` or `contested` changes. */
  get changes(): number {
    return this.#changes;
  }

  /** Addresses that are not bound because other hosts hold them. The list keeps its identity while unchanged. */
  get addressesOfOthers(): readonly IpAddress[] {
    return this.#addressesOfOthers;
  }

  /** The `addressesOfOthers`, plus the VIPs that this director holds and another host claims. */
  get contested(): readonly ContestedVip[] {
    if (this.#taken.size + this.#claims.size === 0) return [];
    const hosts = Map.groupBy(this.#observeNeighbours(), ({ hardwareAddress }) => hardwareAddress);
    const describe = (holders: ReadonlyMap<IpAddress, Holder>, isHeld: boolean): readonly ContestedVip[] =>
      [...holders].map(([ip, { hardwareAddress }]) => {
        const neighbours = hosts.get(hardwareAddress)?.map((one) => one.ip);
        return { ip, hardwareAddress, isHeld, ...(neighbours && { neighbours }) };
      });
    return [...describe(this.#taken, false), ...describe(this.#claims, true)];
  }

  /** Addresses that the last `select` withheld to give other hosts time to reply. */
  get awaited(): readonly IpAddress[] {
    return this.#awaited;
  }

  /**
   * Returns the changes that may be applied now. A binding is withheld while its probe is pending, and `wakeAfterMs`
   * tells when to call again. If another host replies, the binding is dropped and its address appears in `contested`.
   * @param listStarting returns the VIPs that would refuse clients for a moment. Their probes stay pending, because
   * binding ends the path through a load balancer that we replace.
   */
  select(
    changes: readonly Change[],
    nowMs: number,
    listStarting?: () => ReadonlySet<IpAddress>,
  ): { readonly changes: readonly Change[]; readonly wakeAfterMs: number | undefined } {
    const desired = changes.flatMap((change) =>
      change.type === 'bindVip' && this.#needsProbe(change.binding) ? [change.binding] : [],
    );
    this.#awaited = [];
    if (desired.length === 0 || !this.#isAsking) return { changes, wakeAfterMs: undefined };
    const freed = this.#freed;
    this.#freed = new Set();
    const free = this.#inquire(
      desired.filter(({ vip }) => !this.#taken.has(vip) && !freed.has(vip)),
      nowMs,
      listStarting?.(),
    );
    this.#awaited = desired.flatMap(({ vip }) =>
      this.#inquiries.has(vip) && !this.#taken.has(vip) ? [vip] : [],
    );
    const isFirst = new Set(desired);
    const isWithheld = new Set(desired.filter(({ vip }) => !free.has(vip) && !freed.has(vip)));
    return {
      changes: changes.flatMap((change) => {
        if (change.type !== 'bindVip' || !isFirst.has(change.binding)) return change;
        // The VIP was desired in the last reconcile too, but it was this probe that kept it off the host.
        return isWithheld.has(change.binding) ? [] : { ...change, isRepair: false };
      }),
      wakeAfterMs: this.#awaited.length > 0 ? this.#nextStepInMs(nowMs) : undefined,
    };
  }

  /** Records VIPs that are already on the host, bound by an earlier process or through failover. */
  adopt(bindings: readonly VipBinding[]): void {
    for (const binding of bindings.toSorted((a, b) => Number(a.announce) - Number(b.announce)))
      this.#bound.set(binding.vip, binding);
  }

  /** Handles VIPs that have started or stopped being shared with other directors. */
  followSharing({ released, isNewlyShared }: SharedVipChange, nowMs: number): void {
    for (const vip of released) this.#bound.delete(vip);
    const heardMs = nowMs + headStartMs - recheckMs;
    this.#taken = new Map(
      [...this.#taken].map(([ip, holder]) => [ip, isNewlyShared(ip) ? { ...holder, heardMs } : holder]),
    );
  }

  isBound(vip: IpAddress): boolean {
    return this.#bound.has(vip);
  }

  /** Remembers what was bound and released. */
  record(applied: readonly Change[]): void {
    for (const change of applied) {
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

  /** Collects the claims of other hosts, and probes again for addresses that were in use. Call it once a second. */
  check(nowMs: number): void {
    const heard = this.#link.receiveAddressClaims((ip) => this.#bound.get(ip)?.announce === true);
    const claims = new Map(
      [...this.#claims].filter(([ip, { heardMs }]) => this.#bound.has(ip) && nowMs - heardMs < claimMs),
    );
    for (const [ip, hardwareAddress] of heard) {
      const binding = this.#bound.get(ip);
      if (binding !== undefined) claims.set(ip, { binding, hardwareAddress, heardMs: nowMs });
    }
    if (!isSameMap(hardwareAddresses(claims), hardwareAddresses(this.#claims))) this.#changes++;
    this.#claims = claims;
    this.#probeDuplicates(nowMs);
    const due = [...this.#taken.values()].filter(({ heardMs }) => nowMs - heardMs >= recheckMs);
    this.#freed = this.#inquire(
      due.map(({ binding }) => binding),
      nowMs,
    );
    if (this.#freed.size > 0) this.#take(new Map([...this.#taken].filter(([ip]) => !this.#freed.has(ip))));
  }

  /** Replies are read at each `repeatMs`, and as soon as the time for them is over. */
  #nextStepInMs(nowMs: number): number {
    return this.#awaited
      .map((vip) => (this.#inquiries.get(vip)?.askedMs ?? nowMs) + answerMs - nowMs)
      .reduce((soonestMs, leftMs) => (leftMs > 0 ? Math.min(soonestMs, leftMs) : soonestMs), repeatMs);
  }

  #needsProbe({ vip, announce, isDual }: VipBinding): boolean {
    const bound = this.#bound.get(vip);
    return announce && (bound === undefined || (isDual === true && !bound.announce));
  }

  #probeDuplicates(nowMs: number): void {
    if (this.#unasked.length === 0 && nowMs - this.#rivalsAskedMs >= rivalsEveryMs) {
      this.#rivalsAskedMs = nowMs;
      const held = this.#isAsking
        ? [...this.#bound.values()]
        : [...this.#claims.values()].map(({ binding }) => binding);
      this.#unasked = held.filter(({ announce }) => announce);
    }
    if (this.#unasked.length === 0) return;
    const asked = this.#unasked.slice(0, probesPerCheck);
    this.#unasked = this.#unasked.slice(probesPerCheck);
    this.#link.probeDuplicates(asked.filter(({ vip }) => this.#bound.has(vip)));
  }

  /** Sends, repeats and evaluates probes. @returns the addresses for which no other host replied in time */
  #inquire(
    bindings: readonly VipBinding[],
    nowMs: number,
    starting?: ReadonlySet<IpAddress>,
  ): ReadonlySet<IpAddress> {
    if (bindings.length === 0) return new Set();
    const open = bindings.filter(({ vip }) => this.#inquiries.has(vip));
    const answers = open.length === 0 ? new Map<VipBinding, string>() : this.#link.listProbeReplies(open);
    const free = new Set<IpAddress>();
    const ask: VipBinding[] = [];
    for (const binding of bindings) {
      const inquiry = this.#inquiries.get(binding.vip);
      const hardwareAddress = answers.get(binding);
      if (hardwareAddress !== undefined) {
        this.#inquiries.delete(binding.vip);
        const heardMs = this.#taken.has(binding.vip) ? nowMs : nowMs + headStartMs - recheckMs;
        this.#take(new Map([...this.#taken, [binding.vip, { binding, hardwareAddress, heardMs }]]));
      } else if (inquiry === undefined) {
        ask.push(binding);
        this.#inquiries.set(binding.vip, { binding, askedMs: nowMs, isRepeated: false });
      } else if (nowMs - inquiry.askedMs >= answerMs && starting?.has(binding.vip) !== true) {
        this.#inquiries.delete(binding.vip);
        free.add(binding.vip);
      } else if (!inquiry.isRepeated && nowMs - inquiry.askedMs >= repeatMs) {
        ask.push(binding);
        this.#inquiries.set(binding.vip, { ...inquiry, isRepeated: true });
      }
    }
    if (ask.length > 0) this.#link.probeForVips(ask);
    return free;
  }

  #take(taken: ReadonlyMap<IpAddress, Holder>): void {
    if (!isSameMap(hardwareAddresses(taken), hardwareAddresses(this.#taken))) {
      this.#changes++;
      this.#addressesOfOthers = listForeignAddresses(
        [...taken].map(([ip, { hardwareAddress }]) => ({ ip, hardwareAddress })),
      );
    }
    this.#taken = taken;
  }
}

function hardwareAddresses(holders: ReadonlyMap<IpAddress, Holder>): ReadonlyMap<IpAddress, string> {
  return new Map([...holders].map(([ip, { hardwareAddress }]) => [ip, hardwareAddress]));
}

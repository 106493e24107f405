import { compareIpAddresses, isEqualJson, isLvsError, type IpAddress, type LvsError } from '#base';
import {
  hasTrait,
  isContention,
  withHostWide,
  isSamePacketRules,
  normalizePacketRules,
  relayedPorts,
  rulesOfVip,
  WriteQueue,
  type HostNetwork,
  type PacketRules,
  type VrrpRelayPath,
  type VipBinding,
} from '#host-network';
import type { RulesLink } from './sync-filter.ts';

type VrrpRelayLink = Pick<
  HostNetwork,
  'listProbeReplies' | 'keepVrrpRelayRoutes' | 'observeVrrpRelay' | 'probeNeighbours'
>;

export interface Ring {
  /** The other directors. */
  readonly neighbours: readonly VipBinding[];
  readonly own: IpAddress;
  /** The interfaces of the shared VIPs. */
  readonly devices: readonly string[];
}

/** How often the routes are compared with those of the kernel. */
const keepMs = 15_000;
/** The kernel sends three neighbour probes, one per second. The neighbour table is read only after that. */
const answerMs = 4000;

/**
 * Lets directors relay SNAT (`sourceNAT`) connections to each other, so that they survive a planned failover (see
 * `host-network/rules/vrrp-relay-rules.ts`). The rules are in place before a VIP moves, and need no process. This class
 * only learns the other directors' MAC addresses and which of them is down, so that its clients get an error at once.
 */
export class VrrpRelay {
  /** See `VrrpRelayPath`. The next `reconcile` writes them. */
  pendingVips: readonly IpAddress[] = [];
  readonly #link: VrrpRelayLink;
  readonly #iptables: RulesLink;
  readonly #writes = new WriteQueue();
  /** The MAC address of each other director. One that is temporarily down keeps its place in the rules. */
  readonly #hardwareAddresses = new Map<IpAddress, string>();
  /** The directors and devices that the relay rules name. */
  #passing: VrrpRelayPath | undefined;
  /** All other iptables rules, as last read or written. Undefined if the director does not manage iptables. */
  #rules: PacketRules | undefined;
  #whole: PacketRules | undefined;
  /** Maps the host's rules to the same rules without the relay part, as the director sees them. */
  readonly #parts = new WeakMap<PacketRules, PacketRules>();
  #next: string | undefined;
  #answering = 0;
  #hasLostDirector = false;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** Whether the other directors have had time to reply to the first probe. */
  #hasAsked = false;
  #keptMs = Number.NEGATIVE_INFINITY;
  /** Why the kernel rejected the relay rules. */
  #rejection: LvsError | undefined;

  constructor(link: VrrpRelayLink, iptables: RulesLink) {
    this.#link = link;
    this.#iptables = iptables;
  }

  get isInUse(): boolean {
    return this.#passing !== undefined && this.#rejection === undefined;
  }

  /** Whether any port is relayed. */
  get hasPorts(): boolean {
    return this.#whole !== undefined && normalizePacketRules(this.#whole).passing !== undefined;
  }

  /** The iptables rules in effect, in normal form, or undefined if they are unknown. */
  get rules(): PacketRules | undefined {
    return this.#rules && normalizePacketRules(this.#rules);
  }

  get problem(): LvsError | undefined {
    return this.#rejection;
  }

  observePacketRules(options: { readonly isFull: boolean } | undefined): PacketRules | undefined {
    const whole = this.#iptables.observePacketRules(options);
    this.#whole = whole;
    // Adopt the peers that an earlier director process wrote into the rules, also if those need a repair.
    this.#passing ??= whole === undefined ? this.#link.observeVrrpRelay() : whole.passing;
    if (whole === undefined) return undefined;
    this.#rules = this.#withoutVrrpRelay(whole);
    return this.#rules;
  }

  writePacketRules(rules: PacketRules): Promise<void> {
    return this.#writes.run(() => this.#write(rules));
  }

  async #write(rules: PacketRules): Promise<void> {
    this.#rules = rules;
    const whole = this.#withVrrpRelay(rules);
    if (!this.isInUse) await this.#commit(rules);
    else if ((await this.#tryWhole(whole)) !== undefined) {
      // This kernel may lack a match that only the relay rules need, and the other rules matter more.
      await this.#commit(rules);
      // The failure may also have been caused by another program, so the full set is tried once more.
      this.#rejection = await this.#tryWhole(whole);
    }
  }

  async #commit(whole: PacketRules): Promise<void> {
    await this.#iptables.writePacketRules(whole);
    this.#whole = whole;
    this.#rules = this.#withoutVrrpRelay(whole);
  }

  async #tryWhole(whole: PacketRules): Promise<LvsError | undefined> {
    try {
      // The routes come first, because marked packets need them as soon as the rules exist.
      this.#keepRoutes(whole);
      await this.#commit(whole);
      return undefined;
    } catch (error) {
      if (!isLvsError(error) || isContention(error)) throw error;
      return error;
    }
  }

  /**
   * Probes the other directors, and updates the relay rules and routes. Call it once a second.
   * @param hasTurned whether this director has gained or lost VIPs
   * @throws LvsError
   */
  reconcile({ neighbours, own, devices }: Ring, hasTurned: boolean, nowMs: number): void {
    if (this.#rules === undefined || this.#rejection !== undefined) return;
    const isAnswered = nowMs - this.#askedMs >= answerMs;
    const isFirstAnswer = isAnswered && !this.#hasAsked && Number.isFinite(this.#askedMs);
    this.#hasAsked ||= isFirstAnswer;
    const hasChanged = isAnswered && (this.#readAnswers(neighbours, own, devices) || isFirstAnswer);
    if (isAnswered || hasTurned) {
      this.#askedMs = nowMs;
      this.#link.probeNeighbours(neighbours);
    }
    if (hasChanged || nowMs - this.#keptMs >= keepMs) {
      this.#keptMs = nowMs;
      this.#keepRoutes(this.#withVrrpRelay(this.#rules));
    }
    this.#keepRules();
  }

  /** Leaves out the directors that have missed a `RollCall`. @throws LvsError */
  followRollCall(state: 'Asking' | 'Ended', { neighbours, own, devices }: Ring, nowMs: number): void {
    // The neighbour table is incomplete meanwhile, so `reconcile` must not read it.
    this.#askedMs = nowMs;
    this.#hasLostDirector = false;
    if (state === 'Asking' || this.#rules === undefined) return;
    const before = this.#answering;
    this.#readAnswers(neighbours, own, devices);
    this.#hasAsked = true;
    this.#hasLostDirector = this.#answering < Math.max(1, before);
    this.#keepRoutes(this.#withVrrpRelay(this.#rules));
  }

  /** Whether a director has died in the last takeover, and no other can continue its connections to this TCP port. */
  isLost(vip: IpAddress, port: number): boolean {
    if (!this.#hasLostDirector) return false;
    const rules = rulesOfVip(this.rules, vip);
    return (
      rules.sourceVips.length === 0 &&
      relayedPorts(rules).some((span) => span.port <= port && port <= span.endPort)
    );
  }

  /** Removes the relay rules and routes once no VIP is shared. @throws LvsError */
  end(): void {
    if (this.#passing === undefined || this.#writes.isBusy) return;
    this.#passing = undefined;
    this.#keepRules();
    this.#link.keepVrrpRelayRoutes(undefined);
  }

  /** @returns whether something has changed */
  #readAnswers(neighbours: readonly VipBinding[], own: IpAddress, devices: readonly string[]): boolean {
    const answers = new Map(
      [...this.#link.listProbeReplies(neighbours)].map(([{ vip }, from]) => [vip, from]),
    );
    for (const [ip, hardwareAddress] of answers) this.#hardwareAddresses.set(ip, hardwareAddress);
    this.#answering = answers.size;
    const next = nextDirector([...answers.keys()], own);
    const nextAddress = next && answers.get(next);
    const known = neighbours.flatMap(({ vip }) => this.#hardwareAddresses.get(vip) ?? []);
    // Until every director has replied once, those known to an earlier process are kept.
    const earlier = known.length < neighbours.length ? (this.#passing?.directors ?? []) : [];
    const directors = [...new Set([...known, ...earlier])].toSorted();
    const device = neighbours[0]?.device;
    const clientDevices = devices.filter((name) => name !== device).toSorted();
    const passing =
      device === undefined || directors.length === 0 ? undefined : { device, directors, clientDevices };
    const isSame = isEqualJson(passing, this.#passing);
    if (isSame && nextAddress === this.#next) return false;
    this.#next = nextAddress;
    if (!isSame) this.#passing = passing;
    return true;
  }

  #keepRoutes(whole: PacketRules): void {
    // `passing` is undefined if no service has connections to relay.
    const { passing } = normalizePacketRules(whole);
    this.#link.keepVrrpRelayRoutes(
      passing && {
        device: passing.device,
        clientDevices: passing.clientDevices ?? [],
        next: this.#next,
        // An earlier process may have found the next director, and connections depend on it.
        ...(this.#hasAsked ? {} : { keepsNext: true }),
        ...(this.#whole?.hasLegacyMarks === true ? { hasLegacyMarks: true } : {}),
        ...(hasTrait(whole, 'servedHere') ? { hasOwnClients: true } : {}),
      },
    );
  }

  /** Repairs the relay rules. The director compares all other rules itself. */
  #keepRules(): void {
    const rules = this.#rules;
    if (rules === undefined) return;
    const desired = this.#withVrrpRelay(rules);
    if (this.#whole !== undefined && isSamePacketRules(this.#whole, desired)) return;
    this.#writes.repair(() => this.#write(rules));
  }

  #withVrrpRelay(rules: PacketRules): PacketRules {
    const passing = this.#rejection === undefined ? this.#passing : undefined;
    return passing === undefined
      ? rules
      : withHostWide(rules, { passing: { ...passing, pendingVips: this.pendingVips } });
  }

  /** Strips the relay rules. Equal input yields the same object, because the director detects changes by identity. */
  #withoutVrrpRelay(whole: PacketRules): PacketRules {
    if (whole.passing === undefined) return whole;
    const known = this.#parts.get(whole);
    if (known !== undefined) return known;
    const rules = withHostWide(whole, { passing: undefined });
    this.#parts.set(whole, rules);
    return rules;
  }
}

/** Returns the next director in the ring. All directors use the same order, in which the first follows the last. */
export function nextDirector(others: readonly IpAddress[], own: IpAddress): IpAddress | undefined {
  const sorted = others.toSorted(compareIpAddresses);
  return sorted.find((ip) => compareIpAddresses(ip, own) > 0) ?? sorted[0];
}

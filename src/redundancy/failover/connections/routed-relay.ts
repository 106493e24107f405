import { attempt, ipFamily, isEqualJson, isLvsError, LvsError, type IpAddress, type IpFamily } from '#base';
import {
  computeUplinks,
  hasTrait,
  isContention,
  isSamePacketRules,
  makeJoiningRing,
  ringStates,
  ringTunnel,
  withHostWide,
  WriteQueue,
  type HostNetwork,
  type PacketRules,
  type Ring,
  type RingRoute,
  type RingState,
} from '#host-network';
import type { FailoverConfiguration, VrrpInterface } from '../keepalived/keepalived-configuration.ts';
import { nextDirector } from './vrrp-relay.ts';
import type { SyncDaemons } from './connection-sync.ts';
import {
  describeRecording,
  describeRejection,
  findSysctlProblem,
  forwardingPaths,
  suggestTunnel,
} from './relay-problems.ts';
import { RingMembers, type RingMembersOptions } from './ring-members.ts';
import { listFamilies, RingRecord } from './ring-record.ts';
import type { RulesLink } from './sync-filter.ts';

export interface RoutedRelayOptions extends RingMembersOptions {
  readonly configuration: Pick<FailoverConfiguration, 'relay'>;
  readonly link: RingMembersOptions['link'] &
    Pick<
      HostNetwork,
      | 'keepRingRoutes'
      | 'listFirewalls'
      | 'observeAddresses'
      | 'observeLinks'
      | 'sysctls'
      | 'ringSets'
      | 'ringTable'
    >;
  readonly syncDaemons: Pick<SyncDaemons, 'getTimeouts'>;
}

/** What the relay needs to know of its director. */
export interface RelayFacts {
  /** The interfaces on which clients arrive. */
  readonly uplinks: readonly string[];
  /** The interfaces of the IPv4 default route. */
  readonly defaultDevices: readonly string[];
  /** Whether a drain is complete, so that the host may be switched off at any moment. */
  readonly isEmpty: boolean;
  /** Counts the open connections that IPVS has for relayed ports. */
  readonly countConnections: () => number;
}

/** How long a new member waits to hear of all other directors. */
const joiningMs = 6000;
/** How long the relay stays off after the kernel has rejected it. */
const retryMs = 60_000;
/** How long an upgraded director waits for a packet of each old connection, and how often it counts them. */
const recordingSeconds = 900;
const recountMs = 10_000;

/**
 * Keeps the ring in which directors relay packets of routed VIPs (see `host-network/rules/ring-rules.ts`). Its members
 * are learnt at run time, so it is hidden from the plan, and that of an earlier process stays until `reconcile`.
 */
export class RoutedRelay implements RulesLink {
  readonly #options: RoutedRelayOptions;
  readonly #iptables: RulesLink;
  readonly #members: RingMembers;
  readonly #record: RingRecord;
  readonly #hasTunnel: boolean;
  readonly #writes = new WriteQueue();
  /** The rules as last read or written, with and without the ring. Undefined if they are unknown or not managed. */
  #last: { readonly whole: PacketRules; readonly others: PacketRules } | undefined;
  #ring: Ring | undefined;
  #route: RingRoute | undefined;
  /** Whether others may take this director for a member although it has no relayed port. */
  #hasLeft = false;
  #hasBegun = false;
  #soloUntilMs = Number.NEGATIVE_INFINITY;
  #recountAtMs = 0;
  #joinedAtMs = Number.NEGATIVE_INFINITY;
  #rejection: { readonly error: LvsError; readonly untilMs: number } | undefined;

  constructor(iptables: RulesLink, options: RoutedRelayOptions) {
    this.#options = options;
    this.#iptables = iptables;
    this.#hasTunnel = options.configuration.relay === 'AcrossSubnets';
    this.#record = new RingRecord(options);
    this.#members = new RingMembers(this.#hasTunnel, options);
  }

  /** Where the rules in force record connections. */
  get record(): Ring['record'] | undefined {
    return this.#last?.whole.ring?.record;
  }

  /** Counts the connections for which other directors relay packets to this one. */
  countOwnConnections(state: RingState): number {
    const whole = this.#last?.whole;
    if (whole?.ring === undefined || whole.ring.members.length === 0) return 0;
    const count = attempt(() => this.#count([state], listFamilies(whole)));
    return count instanceof LvsError ? Number.POSITIVE_INFINITY : count;
  }

  /** Reads all other rules. Equal rules keep their identity, by which the director detects changes. */
  observePacketRules(options?: { readonly isFull: boolean }): PacketRules | undefined {
    const whole = this.#iptables.observePacketRules(options);
    if (whole === this.#last?.whole) return this.#last?.others;
    if (whole === undefined) return (this.#last = undefined);
    const { ring } = whole;
    if (this.#ring === undefined && ring?.hasTunnel === this.#hasTunnel)
      for (const ip of ring.members) this.#members.add(ip);
    this.#hasBegun ||= this.#ring === undefined && ring?.isJoining === false;
    this.#ring ??= ring;
    this.#last = { whole, others: ring === undefined ? whole : withHostWide(whole, { ring: undefined }) };
    return this.#last.others;
  }

  writePacketRules(others: PacketRules): Promise<void> {
    return this.#writes.run(() => this.#write(others));
  }

  /**
   * Call it once a second.
   * @param place undefined while the directors are unknown
   * @returns why some connections break when routers move them
   * @throws LvsError
   */
  reconcile(
    place: VrrpInterface | undefined,
    directors: readonly IpAddress[],
    facts: RelayFacts,
  ): LvsError | undefined {
    const last = this.#last;
    if (last === undefined) return undefined;
    if (!hasTrait(last.others, 'routed')) return this.#end();
    if (this.#options.clock.monotonicMs() >= (this.#rejection?.untilMs ?? 0)) this.#rejection = undefined;
    if (this.#rejection !== undefined || facts.isEmpty || this.#isSolo) this.#members.announce(false);
    else if (last.whole.ring !== undefined) this.#members.announce(true);
    if (place === undefined) this.#limitJoining();
    // A write under way has already prepared the record for its own ring.
    const ring = this.#writes.isBusy ? undefined : last.whole.ring;
    const loss = ring && attempt(() => this.#record.follow(last.whole, ring));
    const problem = this.#rejection?.error ?? (place && this.#join(last.others, place, directors, facts));
    if (!isSamePacketRules(last.whole, this.#addRing(last.others)))
      this.#writes.repair(() => this.#write(last.others));
    return loss instanceof LvsError ? describeRejection(loss) : problem;
  }

  /** A director that never learns its place must not drop unknown packets for ever. */
  #limitJoining(): void {
    if (this.#ring?.isJoining !== true) return;
    const nowMs = this.#options.clock.monotonicMs();
    if (!Number.isFinite(this.#joinedAtMs)) this.#joinedAtMs = nowMs + joiningMs;
    if (nowMs >= this.#joinedAtMs) this.#ring = { ...this.#ring, isJoining: false };
  }

  #join(
    rules: PacketRules,
    place: VrrpInterface,
    directors: readonly IpAddress[],
    facts: RelayFacts,
  ): LvsError | undefined {
    const distant = directors.filter(
      (ip) => ip !== place.ip && !place.others.includes(ip) && ipFamily(ip) === ipFamily(place.ip),
    );
    const candidates = this.#hasTunnel ? [...place.others, ...distant] : place.others;
    const failure = attempt(() => this.#follow(rules, { ...place, others: candidates }, facts));
    if (failure !== undefined) return this.#hasBegun ? failure : this.#reject(failure);
    if (!this.#hasTunnel && distant.length > 0) return suggestTunnel(distant);
    if (candidates.length === 0) return undefined;
    if (this.#isSolo) return describeRecording();
    return this.#route && findSysctlProblem(this.#route, facts.defaultDevices, this.#options.link);
  }

  #follow(rules: PacketRules, place: VrrpInterface, facts: RelayFacts): undefined {
    const { link, clock, syncDaemons } = this.#options;
    const families = listFamilies(rules);
    if (!this.#hasBegun) this.#begin(families, facts);
    else if (this.#isSolo) this.#recount(families, facts);
    const found = this.#members.survey(this.#isSolo ? [] : place.others, place);
    if (place.others.every((ip) => this.#members.knows(ip))) this.#joinedAtMs = Number.NEGATIVE_INFINITY;
    const members = [...found].flatMap(([ip, hardwareAddress]) =>
      hardwareAddress !== undefined || this.#ring?.members.includes(ip) === true ? ip : [],
    );
    const forwarding = link.sysctls.read(Object.values(forwardingPaths));
    const copies = families.filter((family) => forwarding.get(forwardingPaths[family]) === '0');
    const devices = [...new Set([place.device, ...facts.uplinks])].filter(
      (name) => name !== ringTunnel.device,
    );
    const ip = nextDirector(members, place.ip);
    const hardwareAddress = ip && found.get(ip);
    const route: RingRoute = {
      families,
      copies,
      devices,
      device: place.device,
      tunnelSource: this.#hasTunnel ? place.ip : undefined,
      next: ip === undefined || hardwareAddress === undefined ? undefined : { ip, hardwareAddress },
    };
    // The routes come first, because marked packets need them as soon as the rules exist. A tunnel needs its filter first.
    const isGuarded = !this.#hasTunnel || this.#last?.whole.ring?.hasTunnel === true;
    if (isGuarded && !isEqualJson(route, this.#route)) {
      link.keepRingRoutes(route);
      this.#route = route;
    }
    const { tcp, tcpFin } = syncDaemons.getTimeouts();
    this.#ring = {
      devices,
      members,
      copies,
      idleSeconds: tcp,
      finSeconds: tcpFin,
      isJoining: !isGuarded || clock.monotonicMs() < this.#joinedAtMs,
      hasTunnel: this.#hasTunnel,
      record: this.#record.choose(this.#ring?.record),
    };
    this.#hasBegun = true;
  }

  /**
   * Connections that are older than the sets, as after an upgrade, are recorded when a packet returns from the ring. It
   * may not return while members join, or past a firewall. So the director first stays by itself to record them.
   */
  #begin(families: readonly IpFamily[], facts: RelayFacts): void {
    const { link, clock, syncDaemons } = this.#options;
    if (this.#record.choose() === 'Ipsets') link.ringSets.create(families);
    const { tcp } = syncDaemons.getTimeouts();
    const seconds = link.listFirewalls().length > 0 ? tcp : Math.min(tcp, recordingSeconds);
    if (facts.countConnections() > 0 && this.#count(ringStates, families) === 0)
      this.#soloUntilMs = clock.monotonicMs() + 1000 * seconds;
    else this.#joinedAtMs = clock.monotonicMs() + joiningMs;
  }

  #recount(families: readonly IpFamily[], facts: RelayFacts): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#recountAtMs) return;
    this.#recountAtMs = nowMs + recountMs;
    if (facts.countConnections() <= this.#count(['open', 'stray'], families)) this.#soloUntilMs = nowMs;
  }

  #count(states: readonly RingState[], families: readonly IpFamily[]): number {
    return this.#record.count(this.record ?? this.#record.choose(), states, families);
  }

  get #isSolo(): boolean {
    return this.#options.clock.monotonicMs() < this.#soloUntilMs;
  }

  #end(): undefined {
    this.#hasLeft ||= this.#ring !== undefined || this.#options.configuration.relay === 'Off';
    if (this.#hasLeft) this.#members.announce(false);
    if (this.#ring === undefined || this.#last?.whole.ring !== undefined) return;
    this.#removeRoutes();
    this.#record.remove();
    this.#ring = undefined;
    this.#hasBegun = false;
  }

  #removeRoutes(): void {
    this.#route = undefined;
    this.#options.link.keepRingRoutes(undefined);
  }

  async #write(others: PacketRules): Promise<void> {
    const { link, syncDaemons } = this.#options;
    if (this.#ring === undefined && hasTrait(others, 'routed') && this.#last?.whole.vips.length === 0)
      this.#ring = makeJoiningRing(
        computeUplinks(link.observeLinks(), link.observeAddresses()),
        syncDaemons.getTimeouts(),
        this.#record.choose(),
      );
    const whole = this.#addRing(others);
    // The tunnel must not outlive its filter.
    if (this.#last?.whole.ring !== undefined && whole.ring === undefined) this.#removeRoutes();
    if (whole.ring === undefined) return this.#commit(others, others);
    if ((await this.#tryRing(whole, others)) === undefined) return;
    // This kernel may lack a match that only the relay needs, and the other rules matter more.
    await this.#commit(others, others);
    // The failure may also have been caused by another program, so the ring is tried once more.
    const error = await this.#tryRing(whole, others);
    if (error === undefined) return;
    this.#reject(error);
    this.#removeRoutes();
    await this.#commit(others, others);
  }

  async #tryRing(whole: PacketRules, others: PacketRules): Promise<LvsError | undefined> {
    try {
      if (whole.ring !== undefined) this.#record.provide(whole.ring, listFamilies(whole), this.#last?.whole);
      await this.#commit(whole, others);
      if (whole.ring !== undefined) this.#record.provide(whole.ring, listFamilies(whole), whole);
      return undefined;
    } catch (error) {
      if (!isLvsError(error) || isContention(error)) throw error;
      return error;
    }
  }

  async #commit(whole: PacketRules, others: PacketRules): Promise<void> {
    await this.#iptables.writePacketRules(whole);
    this.#last = { whole, others };
  }

  #reject(cause: LvsError): LvsError {
    const error = describeRejection(cause);
    this.#rejection = { error, untilMs: this.#options.clock.monotonicMs() + retryMs };
    return error;
  }

  #addRing(others: PacketRules): PacketRules {
    const ring = this.#rejection === undefined ? this.#ring : undefined;
    return ring === undefined ? others : withHostWide(others, { ring });
  }
}

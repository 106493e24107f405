import type { DirectorConfiguration } from '#api';
import { attempt, ipFamily, LvsError, type Clock, type IpAddress } from '#base';
import {
  findAdoptable,
  relayedPorts,
  vipAddressProtocol,
  type HostNetwork,
  type Tuple,
  type VipBinding,
} from '#host-network';
import type { Peers } from '#peers';
import type { VrrpRole } from '#plan';
import type { SharedGroup } from './keepalived/address-groups.ts';
import { AddressLifetimes } from './addresses/address-lifetimes.ts';
import { AdvertEntries } from './vrrp/advert-entries.ts';
import { VrrpRelay, type Ring } from './connections/vrrp-relay.ts';
import { ConnectionSync, syncId, type SyncDaemons } from './connections/connection-sync.ts';
import { Election, type ElectionFacts, type ElectionState } from './election/election.ts';
import type { FailoverConfiguration, VrrpInterface } from './keepalived/keepalived-configuration.ts';
import { KeepalivedProcess } from './keepalived/keepalived-process.ts';
import { PeerSync } from './connections/peer-sync.ts';
import { SyncComparison, type CountConnections } from './connections/sync-comparison.ts';
import { openGate, type RepairGate } from './repair-gate.ts';
import { RelayEntries } from './connections/relay-entries.ts';
import { RollCall } from './connections/roll-call.ts';
import { RoutedRelay, type RelayFacts } from './connections/routed-relay.ts';
import { Takeover } from './connections/takeover.ts';
import { SyncFilter } from './connections/sync-filter.ts';
import { RoutedElection } from './election/routed-election.ts';
import { SharedProbes } from './election/shared-probes.ts';
import { SharedVips } from './addresses/shared-vips.ts';
import { isMasterOf } from './vrrp/vrrp-instances.ts';
import { locate } from './vrrp/vrrp-peers.ts';
import { VrrpRouter } from './vrrp/vrrp-router.ts';

/** This director's current role in the VRRP election. `problem` is set if the election does not work. */
export interface FailoverState extends ElectionState {
  /** Whether this director is the master of any VRRP instance. */
  readonly isOwner: boolean;
  /** The VRRP instances. There is only one unless the VIPs are spread over directors. */
  readonly groups: readonly SharedGroup[];
  /** Whether no other director replies, so that none can take over. */
  readonly isAlone: boolean;
  /** Whether another director holds the same VIPs because the two miss each other's adverts (split brain). */
  readonly hasSplitBrain: boolean;
  /** The VIPs that another director should hold, and for which no host replies. */
  readonly unheld: readonly VipBinding[];
  /** With a `problem`, the shared VIPs that this host lacks, also those that keepalived has never got. */
  readonly unelected?: readonly IpAddress[] | undefined;
  /** The VIPs that no director is allowed to hold. */
  readonly unassigned: readonly IpAddress[];
  /** The gateway addresses, which move with the VIPs that have no preferred director. */
  readonly gatewayAddresses: readonly IpAddress[];
  /** Whether this director can hold the VIPs: keepalived runs, and the director is able to serve. */
  readonly canServe: boolean;
  /** The subnet in which the election runs, such as `192.0.2.0/24`. Undefined until the VRRP interface is known. */
  readonly network: string | undefined;
  /** Why this director ranks where it does, such as "drained". Undefined without a fault or a preference. */
  readonly rankReason?: string | undefined;
  readonly problem: LvsError | undefined;
  /** Why connections are not synchronized or relayed to other directors. */
  readonly syncProblem: LvsError | undefined;
}

/** The health that a director reports about itself for the election. */
export interface Ability extends ElectionFacts {
  /** If false, keepalived prefers a director that can serve. */
  readonly canServe: boolean;
  /** If false, other directors are preferred as routed master, as when some VIP has no healthy real server here. */
  readonly hasHealthyServers: boolean;
  /** The VIPs that this director wants on `lvs0`, or undefined if none of its VIPs is routed. */
  readonly routedVips: readonly IpAddress[] | undefined;
  /** The VIPs of services that get no clients yet. @default none */
  readonly startingVips?: readonly IpAddress[];
  /** Without it, the directors do not compare their connections. */
  readonly countConnections?: CountConnections;
  /** Undefined leaves the relay for routed VIPs as it is. */
  readonly relay?: RelayFacts;
}

export interface FailoverOptions {
  readonly configuration: FailoverConfiguration;
  readonly keepalived: DirectorConfiguration['keepalived'];
  /** With `Off`, a router may reply to every probe (proxy ARP). @default Ask */
  readonly addressCheck?: DirectorConfiguration['addressCheck'];
  readonly stateDirectory: string;
  readonly link: HostNetwork;
  readonly syncDaemons: SyncDaemons;
  /** Undefined in a process that does not serve, which sends nothing to other directors. */
  readonly peers?: Peers | undefined;
  readonly clock: Clock;
  /** @default no log and no back-off */
  readonly repairs?: RepairGate;
}

/** The failover of one director. The director binds VIPs, probes them and writes its rules through the three parts. */
export class Failover {
  readonly vips: SharedVips;
  readonly probes: SharedProbes;
  /** Adds the rules that relay connections to those of the director. */
  readonly packetRules: VrrpRelay;
  readonly routedRelay: RoutedRelay;
  readonly peerSync: PeerSync;
  readonly #takeover = new Takeover();
  readonly #options: FailoverOptions;
  readonly #router: VrrpRouter;
  readonly #election: Election;
  readonly #routed: RoutedElection;
  readonly #lifetimes: AddressLifetimes;
  readonly #adverts: AdvertEntries;
  readonly #sync: ConnectionSync;
  readonly #relayEntries: RelayEntries;
  readonly #rollCall: RollCall;
  readonly #comparison: SyncComparison;
  readonly #syncFilter: SyncFilter;
  /** Whether the last attempt to configure keepalived failed, so that it may lack VIPs. */
  #isBehind = false;
  #hasSplitBrain = false;
  #priorityChanges = 0;
  #relayProblem: LvsError | undefined;

  /** @throws LvsError LVS_CONFIG_INVALID if keepalived cannot use the state directory */
  constructor(options: FailoverOptions) {
    const { stateDirectory, clock, keepalived, link, syncDaemons, repairs = openGate } = options;
    if (!/^[\w./-]+$/.test(stateDirectory))
      throw new LvsError(
        'LVS_CONFIG_INVALID',
        `keepalived cannot use the state directory "${stateDirectory}".`,
        {
          hint: 'With failover, its path may have letters, digits, ".", "_" and "-" only.',
        },
      );
    const router = new VrrpRouter(new KeepalivedProcess(stateDirectory, clock, keepalived), options);
    this.#options = options;
    this.#router = router;
    this.#routed = new RoutedElection(router, options);
    this.vips = new SharedVips(router, link, this.#routed.addresses);
    this.#election = new Election(router, this.vips, options);
    const hasProxy = options.addressCheck === 'Off';
    this.probes = new SharedProbes({
      router,
      vips: this.vips,
      election: this.#election,
      link,
      clock,
      hasProxy,
    });
    this.#syncFilter = new SyncFilter(link);
    this.#lifetimes = new AddressLifetimes(router, link, repairs);
    this.routedRelay = new RoutedRelay(this.#syncFilter, options);
    this.packetRules = new VrrpRelay(link, this.routedRelay);
    this.#adverts = new AdvertEntries(router, link);
    this.#sync = new ConnectionSync(syncDaemons, stateDirectory, repairs);
    this.#comparison = new SyncComparison(options.peers);
    this.#relayEntries = new RelayEntries(link.conntrack);
    this.#rollCall = new RollCall(link, options.peers);
    this.peerSync = new PeerSync(options);
  }

  /** The VRRP peers, including directors that were removed a short while ago. */
  get peers(): readonly IpAddress[] {
    return this.#router.peers.all;
  }

  /** Whether the VRRP master synchronizes its connections to the other directors. */
  get synchronizesConnections(): boolean {
    return this.#options.configuration.synchronizeConnections && this.sharesAddresses;
  }

  /** The same text on all directors that copy each other's connections. */
  get syncGroup(): string | undefined {
    const { vrrpInterface } = this.#router.peers;
    if (!this.synchronizesConnections || vrrpInterface === undefined) return undefined;
    return `${vrrpInterface.network} ${syncId(vrrpInterface)}`;
  }

  /** Whether `reconcile` has to be called. */
  get isInUse(): boolean {
    return this.#needsElection || this.#router.handover.bindings.length > 0;
  }

  /** Whether keepalived moves any address. With routed VIPs, that may be only the gateway addresses. */
  get sharesAddresses(): boolean {
    return this.vips.size > 0 || (this.#router.electsRoutedMaster && this.#router.instances.length > 0);
  }

  /** Whether another director is the routed master, so that this one may withdraw routed VIPs that it cannot serve. */
  get hasOtherRoutedMaster(): boolean {
    return this.#routed.hasOtherMaster(this.#options.clock.monotonicMs());
  }

  /** Whether no other director is known to be able to serve the routed VIPs. If so, a drain does not withdraw them. */
  get isLastWithRouted(): boolean {
    return this.#router.policy.isOnlyDirector || this.#routed.findMaster(this.vips.lastObserved) === 'This';
  }

  /** Whether this director is the master of any VRRP instance. */
  get isOwner(): boolean {
    return this.#election.isOwner;
  }

  /** Whether keepalived runs. Before the first reconcile, it is that of the last director. */
  get isRunning(): boolean {
    return this.#router.keepalived.isRunning;
  }

  /** Whether this host has shared addresses, also those that it has yet to adopt. */
  get isHolding(): boolean {
    const { link, configuration } = this.#options;
    return this.isOwner || findAdoptable(link.observeAddresses(), configuration).size > 0;
  }

  /** @param onChange called when the scripts of another director have changed its priority */
  onPriorities(onChange: () => void): void {
    this.#options.peers?.listen('priorities', (bytes, _from, previous) => {
      if (previous?.equals(bytes) === true) return;
      this.#priorityChanges++;
      onChange();
    });
  }

  /** Grows with each such change, after which `reconcile` is due. */
  get priorityChanges(): number {
    return this.#priorityChanges;
  }

  /** Undefined while no VIP is shared. */
  get role(): VrrpRole | undefined {
    if (this.vips.size === 0) return undefined;
    const loopbackVips = this.vips.lastObserved.flatMap(({ ip, device, protocol }) =>
      device === 'lo' && protocol !== vipAddressProtocol && this.vips.has(ip) ? ip : [],
    );
    const isMaster = this.isOwner && !this.#hasSplitBrain;
    // In a cluster, directors exchange no settings. Up to 0.3.0, they report no fitness.
    const heard = (['settings', 'fitness'] as const).flatMap((kind) => [
      ...(this.#options.peers?.heard(kind).keys() ?? []),
    ]);
    return {
      loopbackVips,
      heldVips: loopbackVips.filter((vip) => isMaster && !this.isElsewhere(vip)),
      isMaster,
      livePeers: [...new Set(heard)].toSorted(),
    };
  }

  /** The gateway addresses that this director currently holds. */
  get gatewayBindings(): readonly VipBinding[] {
    return this.#election.gatewayBindings;
  }

  /** Whether another director currently holds this VIP, as far as is known. */
  isElsewhere(vip: IpAddress): boolean {
    return this.#election.isElsewhere(vip);
  }

  /** Whether another director holds this VIP and relays the connections that only this director knows. */
  passesConnectionsOf(vip: IpAddress): boolean {
    return this.packetRules.isInUse && this.isElsewhere(vip);
  }

  /** Whether the VIP has moved away, and the new master may still lack the SNAT state of its youngest connections. */
  isHandingOver(vip: IpAddress): boolean {
    return this.peerSync.isHandingOver(vip) && this.isElsewhere(vip);
  }

  /** Whether VIPs have moved away so recently that the sync of their youngest connections may not have left yet. */
  get owesConnections(): boolean {
    return this.peerSync.owesConnections;
  }

  /**
   * Returns a test for the host's queued responses. After a takeover they wait for the sync, except for the connections
   * that have died with their director.
   */
  judgeAnswers(): (reset: Tuple | undefined) => boolean {
    const [isEarly, { packetRules }] = [this.#awaitsConnections, this];
    return (reset) => {
      if (reset === undefined || !packetRules.hasPorts) return !isEarly;
      if (isEarly && !packetRules.isLost(reset.source, reset.sourcePort)) return false;
      this.#relayEntries.forget(reset);
      return true;
    };
  }

  /** Whether VIPs have moved here so recently that this sync may not have arrived yet. */
  get #awaitsConnections(): boolean {
    const readHeld = () => {
      const held = attempt(() => this.#router.observeHeld());
      return held instanceof LvsError ? [] : held.map(({ vip }) => vip);
    };
    return (
      this.synchronizesConnections && this.#takeover.isPending(readHeld, this.#options.clock.monotonicMs())
    );
  }

  /** The old master still synchronizes its relayed connections, which can bring back the entries of a deleted server. */
  noteDeletedServers(): void {
    if (this.isOwner && this.#relayEntries.areInUse) this.peerSync.inheritAgain();
  }

  /** The last refusals of the kernel that stop neither the election nor the sync. */
  get failedRepairs(): readonly LvsError[] {
    return [this.#adverts.failure, this.#lifetimes.failure].filter((one) => one !== undefined);
  }

  /** Why some connections to routed VIPs break when routers move them. */
  get relayProblem(): LvsError | undefined {
    return this.#relayProblem;
  }

  /**
   * Renews the heartbeat. Call it after each successful reconcile of the host, and at least once a second. Without it,
   * keepalived prefers another director after 15 seconds, and routed VIPs expire on this one after a minute.
   * @returns undefined while no VIP is shared
   */
  reconcile(ability: Ability): FailoverState | undefined {
    const election = this.#election;
    // The election comes first, because routed VIPs, connections and probes all follow its result.
    const { state, problem } = this.#runElection(ability);
    const nowMs = this.#options.clock.monotonicMs();
    this.#adverts.keep(this.packetRules.rules, nowMs);
    this.#announceRouted(ability, problem === undefined, nowMs);
    const syncProblem = this.#shareConnections(ability, nowMs);
    const lag = this.#compareConnections(ability, nowMs);
    this.#relayProblem = attempt(() => this.#relayRouted(ability));
    this.#followTakeover(state, nowMs);
    this.probes.holders.watch(problem === undefined && state.isDecided ? election.listHeldElsewhere() : []);
    if (!this.sharesAddresses && problem === undefined) return this.#describeOnlyDirector();
    this.#lifetimes.renew(election.groups, nowMs);
    this.#lifetimes.restore(this.vips.lastObserved, nowMs);
    this.#hasSplitBrain = this.probes.detectSplitBrain(nowMs);
    return {
      ...state,
      isOwner: this.isOwner,
      isAlone: election.observeIsolation(nowMs),
      hasSplitBrain: this.#hasSplitBrain,
      unheld: this.probes.holders.unheld,
      unelected: problem && election.listLacking(),
      unassigned: this.#router.policy.listUnassigned(this.vips.all),
      gatewayAddresses: this.#options.configuration.gatewayAddresses,
      groups: election.groups,
      rankReason:
        state.deadVrrpDevice === undefined ? election.rankReason : `no link on ${state.deadVrrpDevice}`,
      canServe:
        ability.canServe && problem === undefined && state.deadVrrpDevice === undefined && !state.hasLeft,
      network: this.#router.peers.vrrpInterface?.network,
      problem,
      syncProblem: syncProblem ?? lag,
    };
  }

  /** Notices a takeover without waiting for `reconcile`. Call it ten times a second. @throws LvsError */
  watchForTakeover(): void {
    const { link, clock } = this.#options;
    if (!this.packetRules.hasPorts) return;
    const held = this.#election.groups.filter(
      ({ isOwner, virtualRouterId }) => isOwner || isMasterOf(virtualRouterId, link.observeAddresses()),
    );
    const state = this.#rollCall.step(held.length, () => this.#router.neighbours);
    if (state === 'Idle') return;
    const ring = this.#describeRing();
    if (ring !== undefined) this.packetRules.followRollCall(state, ring, clock.monotonicMs());
  }

  /** Adds the shared addresses that this master has lost, without waiting for `reconcile`. @throws LvsError */
  restoreAddresses(): void {
    const { link, clock } = this.#options;
    if (this.isOwner) this.#lifetimes.restore(link.observeAddresses(), clock.monotonicMs());
  }

  /** Closes the sockets. keepalived keeps running. */
  close(): void {
    this.peerSync.close();
  }

  get #needsElection(): boolean {
    return this.vips.size > 0 || this.#router.electsRoutedMaster;
  }

  #runElection(ability: Ability): { readonly state: ElectionState; readonly problem: LvsError | undefined } {
    // These two decide which addresses and instances keepalived gets.
    this.vips.advanceHandover();
    this.#routed.prepare(ability.routedVips);
    const hasHeartbeat = ability.canServe && !this.#isBehind;
    const failure = attempt(() => this.#reconcileKeepalived(ability, hasHeartbeat));
    // The priorities depend on what this director is seen to hold.
    const state = this.#election.observe(ability, hasHeartbeat);
    const unweighed = this.sharesAddresses ? attempt(() => this.#election.writeWeights(ability)) : undefined;
    return { state, problem: failure ?? unweighed ?? this.#findProblem() };
  }

  /** Without a working election, no other director is known to serve the routed VIPs. */
  #announceRouted({ routedVips = [] }: Ability, hasElection: boolean, nowMs: number): void {
    const master = hasElection ? this.#routed.findMaster(this.vips.lastObserved) : undefined;
    this.#routed.reconcile(routedVips, master, nowMs);
  }

  /** Relay and sync both need the current groups, and each must keep working while the other does not. */
  #shareConnections({ startingVips = [] }: Ability, nowMs: number): LvsError | undefined {
    this.packetRules.pendingVips = startingVips.filter(
      (vip) => !this.vips.has(vip) && this.#router.policy.isShared(vip),
    );
    const hasTurned = this.#election.observeGroups();
    const relayProblem = attempt(() => this.#relayConnections(hasTurned, nowMs));
    const neighbourProblem = hasTurned ? attempt(() => this.#forgetFormerMasters()) : undefined;
    return attempt(() => this.#synchronize()) ?? relayProblem ?? neighbourProblem;
  }

  /**
   * The neighbour table still has the last master for VIPs that have moved here. In their next move, while no director
   * has them, the two would forward packets to each other until the TTL expires, and clients would get "No route to
   * host". Without an entry, the kernel keeps those packets until the next master announces itself.
   *
   * IPv6 entries stay, because the next master can announce an address before it accepts its packets, and would fail
   * clients that otherwise only repeat their SYN.
   */
  #forgetFormerMasters(): undefined {
    const { link } = this.#options;
    const held = this.#router.observeHeld().filter(({ vip }) => ipFamily(vip) === 'IPv4');
    const stale = [...link.listProbeReplies(held).keys()];
    if (stale.length > 0) link.deleteNeighbours(stale);
  }

  #findProblem(): LvsError | undefined {
    const { isRunning, isStarting, lastLogLine } = this.#router.keepalived;
    if (!this.#needsElection || ((isRunning || isStarting) && !this.#election.isOverdue)) return undefined;
    const subject = isRunning ? "keepalived's VRRP process" : 'keepalived';
    return new LvsError('LVS_FAILOVER_UNAVAILABLE', `${subject} does not run: ${lastLogLine}`);
  }

  /** @returns an error if keepalived could not be configured, or was killed because it hung */
  #reconcileKeepalived(
    { canServe, hasHealthyServers }: Ability,
    hasHeartbeat: boolean,
  ): LvsError | undefined {
    const { keepalived } = this.#router;
    if (this.isInUse)
      keepalived.writeHeartbeat({
        canServe: hasHeartbeat,
        mayPreempt: canServe && this.#election.mayPreempt,
        hasHealthyServers,
      });
    const problem = this.isInUse ? keepalived.endHanging() : undefined;
    const failure = this.vips.configure();
    this.#isBehind = failure !== undefined;
    return failure ?? problem;
  }

  #synchronize(): LvsError | undefined {
    const { vrrpInterface } = this.#router.peers;
    if (!this.synchronizesConnections) {
      this.peerSync.close();
      this.#sync.end();
      this.#syncFilter.keep(undefined);
    } else if (vrrpInterface !== undefined) {
      // The daemons would stay bound to no address, or to a VIP, if they started before the director's own is back.
      const linkIndex = this.#findLinkIndex(vrrpInterface);
      if (linkIndex !== undefined && this.#sync.ensure(vrrpInterface, linkIndex)) this.peerSync.restart();
      const problem = this.peerSync.reconcile(vrrpInterface, this.#election.groups, this.packetRules.rules);
      this.peerSync.keepFilter(this.#syncFilter, this.peers);
      return problem;
    }
    return undefined;
  }

  #findLinkIndex({ ip, device }: VrrpInterface): number | undefined {
    const { link } = this.#options;
    if (!link.observeAddresses().some((own) => own.ip === ip && own.device === device)) return undefined;
    return link.observeLinks().find(({ name, isUp }) => name === device && isUp)?.index;
  }

  #compareConnections({ countConnections }: Ability, nowMs: number): LvsError | undefined {
    if (countConnections === undefined || !this.synchronizesConnections) return undefined;
    const count: CountConnections = (lists) => {
      // A new backup does not get the idle connections that it could only relay.
      const { rules } = this.packetRules;
      const relayed = new Set(rules && relayedPorts(rules).map(({ vip }) => vip));
      for (const vip of rules?.sourceVips ?? []) relayed.delete(vip);
      return countConnections(lists.map((vips) => vips.filter((vip) => !relayed.has(vip))));
    };
    return this.#comparison.check(this.#election.groups, this.peers, count, nowMs);
  }

  #relayConnections(hasTurned: boolean, nowMs: number): LvsError | undefined {
    const ring = this.#describeRing();
    if (this.vips.all.length === 0) this.packetRules.end();
    else if (ring !== undefined) this.packetRules.reconcile(ring, hasTurned, nowMs);
    if (this.isOwner && this.packetRules.hasPorts) void this.#relayEntries.sweep(nowMs);
    return this.packetRules.problem ?? this.#relayEntries.problem;
  }

  #describeRing(): Ring | undefined {
    const own = this.#router.peers.vrrpInterface?.ip;
    const devices = [...new Set(this.vips.all.map(({ device }) => device))];
    return own && { neighbours: this.#router.neighbours, own, devices };
  }

  #relayRouted({ relay }: Ability): LvsError | undefined {
    if (relay === undefined) return undefined;
    const { peers, policy } = this.#router;
    // A single director has no election, but records its connections for the day that a second one comes.
    const place = peers.vrrpInterface ?? locate(policy.directors, this.vips.lastObserved);
    const directors = policy.directors.map(({ ip }) => ip);
    return this.routedRelay.reconcile(place instanceof LvsError ? undefined : place, directors, relay);
  }

  #followTakeover({ isDecided }: ElectionState, nowMs: number): void {
    const { link, peers } = this.#options;
    const list = (isHeld: boolean) =>
      this.#election.groups.flatMap(({ isOwner, vips }) => (isOwner === isHeld ? vips : []));
    const countHeard = () => peers?.heard('connectionSync').size ?? 0;
    this.#takeover.follow(
      { held: list(true), elsewhere: isDecided || countHeard() > 0 ? list(false) : [] },
      () => link.listProbeReplies(this.#router.neighbours).size > countHeard(),
      nowMs,
    );
  }

  /** A director that is alone in its network shares nothing, and has bound the VIPs of L2 pools itself. */
  #describeOnlyDirector(): FailoverState | undefined {
    const { policy } = this.#router;
    if (!policy.isAlone || policy.addressPools.every(({ spec }) => spec.announce?.l2 === undefined))
      return undefined;
    const vips = this.#options.link
      .observeAddresses()
      .flatMap(({ ip, protocol }) =>
        protocol === vipAddressProtocol && policy.isAnnounced(ip, 'l2') ? ip : [],
      );
    return vips.length === 0
      ? undefined
      : { ...onlyDirector, groups: [{ virtualRouterId: 0, vips, isOwner: true }] };
  }
}

const onlyDirector: Omit<FailoverState, 'groups'> = {
  isOwner: true,
  isAlone: true,
  deadVrrpDevice: undefined,
  unreachable: [],
  isDecided: true,
  hasLeft: false,
  heldUnheard: [],
  hasSplitBrain: false,
  unheld: [],
  unassigned: [],
  gatewayAddresses: [],
  canServe: true,
  network: undefined,
  problem: undefined,
  syncProblem: undefined,
};

import type { TrackedScriptSpec } from '#api';
import {
  Caches,
  isPlaceholderVip,
  isEqualJson,
  harmlessReasons,
  type Cidr,
  type Clock,
  type IpAddress,
} from '#base';
import type { HostNetwork, VipBinding } from '#host-network';
import { ReportExchange, type Peers } from '#peers';
import { isInPool, type VrrpGroup } from '../keepalived/address-groups.ts';
import { Candidacy, type InstanceHealth, type CandidacyFacts, type InstanceScope } from './candidacy.ts';
import { NetworkPreference, type PeerWithoutSubnet, type Candidate } from './network-preference.ts';
import { PriorityExchange, type PriorityReport } from './priority-exchange.ts';
import { readPeers, type AddressOnDevice } from '../keepalived/keepalived-configuration.ts';
import {
  computeFaultPoints,
  faultWeight,
  rankDirector,
  sumScriptWeights,
  type DirectorState,
  type UnfitReason,
  type VrrpRank,
} from '../keepalived/priority.ts';
import type { SharedVips } from '../addresses/shared-vips.ts';
import {
  isMasterOf,
  listInstanceAddresses,
  toBinding,
  type InstanceAddresses,
} from '../vrrp/vrrp-instances.ts';
import type { RouterOptions, VrrpRouter } from '../vrrp/vrrp-router.ts';

/** What the director tells `Election` about itself each second. */
export interface ElectionFacts extends Omit<
  CandidacyFacts,
  'hasContact' | 'isAlone' | 'cordon' | 'hasHeartbeat' | 'deadLinks'
> {
  /** Why this director cannot serve. A drain is not among these reasons. */
  readonly unfitReason?: UnfitReason | undefined;
  /** Whether the kernel knows open connections to shared VIPs, which are the VIPs that VRRP moves. */
  readonly hasConnections: boolean;
  /** Whether an interface is up and has a carrier. */
  readonly hasLink: (device: string) => boolean;
  /** The uplinks with their subnets, including the subnets that the configuration assigns to them. @default none */
  readonly uplinks?: readonly { readonly name: string; readonly subnets: readonly Cidr[] }[] | undefined;
  /** The user's tracked scripts whose weights are now added to the configured priority. Undefined without scripts. */
  readonly weightedScripts?: readonly TrackedScriptSpec[] | undefined;
}

/** What this director knows about the election, besides which instances it is master of. */
export interface ElectionState {
  /** The VRRP interface, if it has no link. keepalived then takes no part. */
  readonly deadVrrpDevice: string | undefined;
  /** The addresses that VRRP moves and whose interface has no link. */
  readonly unreachable: readonly AddressOnDevice[];
  /** Whether keepalived has listened for so long that it would be master if it heard no adverts. */
  readonly isDecided: boolean;
  /** Whether this director has left every VRRP instance, because tracked scripts with weight 0 fail. */
  readonly hasLeft: boolean;
  /** Whether this director's node is cordoned, and so ranks below equally healthy directors. */
  readonly isCordoned?: boolean;
  /**
   * The addresses that another director holds although its VRRP adverts do not arrive. This director leaves them alone.
   */
  readonly heldWithoutAdverts: readonly IpAddress[];
  /**
   * The VIPs that this director may get although it has no address in their subnet, while another director has one.
   * @default none
   */
  readonly vipsOutsideSubnets?: readonly IpAddress[];
  /** The other directors that may get VIPs although they lack the subnet, which this director has. @default none */
  readonly distantPeers?: readonly PeerWithoutSubnet[];
}

/** This director's state in one VRRP instance, from which its priority there is computed. */
interface InstanceState extends InstanceAddresses, Candidate {
  readonly isMaster: boolean;
  readonly fitness: InstanceHealth;
  /** Why this director must not win the instance, if so. */
  readonly exclusion: DirectorState['exclusion'];
  /**
   * Set if the user has configured a priority. Directors compare configured priorities in a second VRRP instance
   * without VIPs. This holds the director's priority in that instance, and the weight that keepalived adds there for
   * scripts.
   */
  readonly priorityReport: (PriorityReport & { readonly weight: number }) | undefined;
}

/** Added for a node among a pool's `preferredNodes`, so that it ranks above any configured priority (at most 254). */
const preferredNodeRank = 256;

/** keepalived needs this long to start or reload, even on a busy host. */
const keepalivedStartMs = 1500;
/** The pause between probes of the other directors. The kernel needs three seconds to give up on a neighbour. */
const probeIntervalMs = 4000;
/** How often the master checks for other directors, which is expensive with thousands of neighbours. */
const peerCheckIntervalMs = 15_000;

const toIpSet = (addresses: readonly AddressOnDevice[]) => new Set(addresses.map(({ ip }) => ip));

/**
 * Groups addresses by the interfaces whose links keepalived tracks with a weight. The VRRP interface is left out,
 * because keepalived leaves the election altogether when that one loses its link.
 */
function groupByLink(
  addresses: readonly AddressOnDevice[],
  { vrrpDevice }: { readonly vrrpDevice: string | undefined },
): InstanceScope['vipsByLink'] {
  const tracked = addresses.filter(({ device }) => device !== vrrpDevice);
  return new Map(
    [...Map.groupBy(tracked, ({ device }) => device)].map(([name, onDevice]) => [name, toIpSet(onDevice)]),
  );
}

/**
 * Sets this director's VRRP priorities, and reads from the host's addresses in which instances it is the master.
 * keepalived runs the election itself.
 */
export class Election {
  readonly #router: VrrpRouter;
  readonly #vips: SharedVips;
  readonly #hostNetwork: HostNetwork;
  readonly #clock: Clock;
  readonly #candidacy: Candidacy;
  readonly #priorities: PriorityExchange;
  readonly #networkPreference: NetworkPreference;
  readonly #caches = new Caches();
  /**
   * Since when keepalived's VRRP process has run with a link on its interface, so that it can hear adverts. Monotonic.
   */
  #listeningSinceMs: number | undefined;
  #undecidedSinceMs: number | undefined;
  /** Whose node is cordoned: this director's (`Own`), or only another's (`Other`). */
  #cordon: CandidacyFacts['cordon'];
  #probedMs = Number.NEGATIVE_INFINITY;
  #unreachable: readonly AddressOnDevice[] = [];
  #lastPeerCheck: { readonly isAlone: boolean; readonly checkedMs: number };
  /** The VRRP instances at the last `observeGroups`, each with its VIPs and whether this director is its master. */
  groups: readonly VrrpGroup[] = [];
  /**
   * Why this director has its priority, such as "drained", as of the last `writePriorityWeights`. With several instances, it is
   * the reason for the lowest priority.
   */
  rankReason: string | undefined;

  constructor(
    router: VrrpRouter,
    vips: SharedVips,
    { configuration, hostNetwork, clock, peers }: RouterOptions & { readonly peers?: Peers | undefined },
  ) {
    this.#priorities = new PriorityExchange(peers);
    this.#networkPreference = new NetworkPreference(peers && new ReportExchange(peers, 'networks', clock));
    this.#candidacy = new Candidacy(configuration.preemptDelaySeconds);
    this.#router = router;
    this.#vips = vips;
    this.#hostNetwork = hostNetwork;
    this.#clock = clock;
    this.#lastPeerCheck = { isAlone: false, checkedMs: clock.monotonicMs() };
    this.observeGroups();
  }

  /** Whether this director is the master of any VRRP instance. */
  get isMaster(): boolean {
    return this.groups.some((group) => group.isMaster);
  }

  /** The addresses of `failover.gatewayAddresses` that this host currently holds. */
  get gatewayBindings(): readonly VipBinding[] {
    const { policy } = this.#router;
    if (!this.isMaster || policy.configuration.gatewayAddresses.length === 0) return [];
    return this.#router.observeHeldAddresses().filter(({ vip }) => policy.isGatewayAddress(vip));
  }

  /** Whether this is a shared address of which this director is not the master. */
  isHeldElsewhere(vip: IpAddress): boolean {
    // A service that intercepts whole networks has no VIP. Its clients may use any shared address as their gateway, so
    // it is elsewhere only if this director holds none.
    if (isPlaceholderVip(vip)) return this.groups.length > 0 && !this.isMaster;
    if (this.#router.policy.isGatewayAddress(vip))
      return !this.gatewayBindings.some((held) => held.vip === vip);
    return this.#vips.has(vip) && !this.groups.some((group) => group.isMaster && group.vips.includes(vip));
  }

  /**
   * Whether this director may take back the VIPs for which it is preferred. It must have been able to serve for the
   * whole preempt delay (`isSteady`), and its node must not be cordoned.
   */
  get mayPreempt(): boolean {
    return this.#candidacy.isSteady && this.#cordon !== 'Own';
  }

  /** Whether the election has been undecided for too long, which means that keepalived does not listen for adverts. */
  get isOverdue(): boolean {
    // The status treats the reason `Electing` as harmless for this many seconds.
    const limitMs = Math.max(harmlessReasons.Electing.seconds * 1000, 2 * this.#electionMs);
    return this.#clock.monotonicMs() - (this.#undecidedSinceMs ?? Infinity) >= limitMs;
  }

  /** The time after which a keepalived that starts and hears no adverts is master. */
  get #electionMs(): number {
    return keepalivedStartMs + 4 * this.#router.policy.configuration.advertMilliseconds;
  }

  /**
   * Updates the director's health, and its wait before it joins a VRRP instance. Call it once a second, after
   * keepalived is configured.
   * @param hasHeartbeat whether the director renews the file that tells keepalived that it can serve
   */
  observe(facts: ElectionFacts, hasHeartbeat: boolean): ElectionState {
    const nowMs = this.#clock.monotonicMs();
    const { instances, peers, joinGuard, keepalived, policy } = this.#router;
    const electionMs = this.#electionMs;
    // Whether another director or a client has been heard.
    const hasContact =
      this.#candidacy.hasContact || facts.hasClients || facts.hasConnections || this.#hearsPeer(nowMs);
    const deadVrrpDevice = [peers.vrrpInterface?.device].find(
      (name) => name !== undefined && !facts.hasLink(name),
    );
    const isListening = keepalived.isElecting && deadVrrpDevice === undefined && instances.length > 0;
    this.#listeningSinceMs = isListening ? (this.#listeningSinceMs ?? nowMs) : undefined;
    const { isAlone } = this.#lastPeerCheck;
    this.#cordon = policy.findCordon(peers.vrrpInterface);
    this.#followLinks(facts.hasLink);
    const deadLinks = [...new Set(this.#unreachable.map(({ device }) => device))];
    const canServe = facts.canServe && isListening;
    this.#candidacy.observe(
      { ...facts, canServe, hasHeartbeat, deadLinks, hasContact, isAlone, cordon: this.#cordon },
      nowMs,
    );
    const isMaster = this.#observeMasters();
    for (const instance of instances) {
      // `joinGuard` keeps VIPs out of keepalived's configuration while the director that holds them may not be sending
      // its adverts to this host yet.
      const role = isMaster(instance.virtualRouterId) ? 'Master' : 'Backup';
      joinGuard.reconcile(
        instance,
        isListening && !this.#isInFaultState(instance, facts) ? role : undefined,
        electionMs,
        nowMs,
      );
    }
    const isDecided = nowMs - (this.#listeningSinceMs ?? nowMs) >= electionMs;
    const isElectionPending = !isDecided && deadVrrpDevice === undefined && instances.length > 0;
    this.#undecidedSinceMs = isElectionPending ? (this.#undecidedSinceMs ?? nowMs) : undefined;
    const vipsOutsideSubnets = instances.flatMap((instance) =>
      this.#networkPreference.listVipsOutsideSubnets(instance),
    );
    const distantPeers = instances.flatMap((instance) =>
      this.#networkPreference.listPeersWithoutSubnet(instance),
    );
    return {
      ...(vipsOutsideSubnets.length > 0 && { vipsOutsideSubnets }),
      ...(distantPeers.length > 0 && { distantPeers }),
      deadVrrpDevice,
      unreachable: this.#unreachable,
      isDecided,
      hasLeft: instances.length > 0 && instances.every((instance) => this.#isInFaultState(instance, facts)),
      isCordoned: this.#cordon === 'Own',
      heldWithoutAdverts: instances.flatMap(({ virtualRouterId: id, addresses }) =>
        isMaster(id) ? addresses.map(({ ip }) => ip).filter((ip) => joinGuard.isWithheld(id, ip)) : [],
      ),
    };
  }

  /**
   * Reads from the host in which instances this director is the master, and updates `groups`.
   * @returns whether this director has gained or lost VIPs
   */
  observeGroups(): boolean {
    const { instances, configuredInstances } = this.#router;
    const hostAddresses = instances.length === 0 ? [] : this.#hostNetwork.observeAddresses();
    const before = this.groups;
    this.groups = instances.map(({ virtualRouterId, addresses }) => {
      const configuredAddresses = listInstanceAddresses(configuredInstances, virtualRouterId);
      const isMaster = configuredAddresses.length > 0 && isMasterOf(virtualRouterId, hostAddresses);
      const ips = (isMaster ? configuredAddresses : addresses).map(({ ip }) => ip);
      return {
        virtualRouterId,
        vips: ips.filter((ip) => this.#vips.size === 0 || this.#vips.has(ip)),
        isMaster,
      };
    });
    return !isEqualJson(this.groups, before);
  }

  /** Whether this director is a master and reaches no peer, according to the kernel's neighbour table. */
  observeIsAlone(nowMs: number): boolean {
    if (!this.isMaster) this.#lastPeerCheck = { isAlone: false, checkedMs: nowMs };
    else if (nowMs - this.#lastPeerCheck.checkedMs >= peerCheckIntervalMs) {
      // `neighbours` are the other directors.
      const { peers, neighbours } = this.#router;
      const isAlone =
        peers.vrrpInterface !== undefined && this.#hostNetwork.listProbeReplies(neighbours).size === 0;
      this.#lastPeerCheck = { isAlone, checkedMs: nowMs };
    }
    return this.#lastPeerCheck.isAlone;
  }

  /** Lists the shared VIPs of which this director is not the master. */
  listVipsNotHeld(): readonly IpAddress[] {
    const held = new Set(this.groups.flatMap(({ isMaster, vips }) => (isMaster ? vips : [])));
    return this.#vips.all.map(({ ip }) => ip).filter((ip) => !held.has(ip));
  }

  /**
   * Lists the VIPs of the instances in which this director is a backup. VIPs on a dead link are left out, because they
   * cannot be probed.
   */
  listHeldElsewhere(): readonly VipBinding[] {
    const deadDevices = new Set(this.#unreachable.map(({ device }) => device));
    const masterIds = new Set(
      this.groups.flatMap((group) => (group.isMaster ? [group.virtualRouterId] : [])),
    );
    return listInstanceAddresses(
      this.#router.instances.filter(({ virtualRouterId }) => !masterIds.has(virtualRouterId)),
    )
      .filter(({ ip, device }) => this.#vips.has(ip) && !deadDevices.has(device))
      .map(toBinding);
  }

  /**
   * Sets the priority in each instance, by writing the weight that keepalived adds to its base priority.
   * @throws LvsError LVS_FAILOVER_UNAVAILABLE
   */
  writePriorityWeights(facts: ElectionFacts): undefined {
    const { instances, keepalived } = this.#router;
    const isMaster = this.#observeMasters();
    const states = instances.map((instance) => this.#assessInstance(instance, isMaster, facts));
    const { uplinks = [] } = facts;
    const subnets = uplinks.flatMap((uplink) => uplink.subnets);
    const subnetsWithLink = uplinks.flatMap((uplink) => (facts.hasLink(uplink.name) ? uplink.subnets : []));
    this.#networkPreference.publish(states, subnets, subnetsWithLink);
    let lowest: VrrpRank | undefined;
    for (const state of states) {
      const rank = this.#rank(state, facts);
      if (rank.priority < (lowest?.priority ?? Infinity)) lowest = rank;
      if (state.priorityReport !== undefined)
        keepalived.writeWeight(state.priorityReport.virtualRouterId, state.priorityReport.weight);
      keepalived.writeWeight(state.virtualRouterId, rank.weight);
    }
    this.rankReason = lowest?.reason;
    const priorityReports = states.flatMap(({ priorityReport }) => priorityReport ?? []);
    if (facts.weightedScripts !== undefined)
      this.#priorities.announce(priorityReports, this.#clock.monotonicMs());
  }

  #assessInstance(
    instance: InstanceAddresses,
    isMasterIn: (id: number) => boolean,
    facts: ElectionFacts,
  ): InstanceState {
    const { virtualRouterId, addresses, preference } = instance;
    const coversVip = this.#makeVipFilter(instance);
    // `configured` has the instances as keepalived's configuration lists them. This director must not win an instance
    // while some of its addresses are missing there.
    const isJoining =
      listInstanceAddresses(this.#router.configuredInstances, virtualRouterId).length <
      Math.max(1, addresses.length);
    const isFaulty = this.#isInFaultState(instance, facts);
    const exclusion = isFaulty ? 'Fault' : isJoining ? 'Joining' : undefined;
    const canCompete = facts.canServe && this.#listeningSinceMs !== undefined;
    const scriptWeight = sumScriptWeights(
      (facts.weightedScripts ?? []).filter(({ vip }) => vip === undefined || coversVip(vip)),
    );
    const priority =
      preference === undefined ? 0 : Math.max(1, Math.min(254, preference.priority + scriptWeight));
    const isExcluded = isFaulty || this.#cordon === 'Own';
    const priorityReport = preference && {
      virtualRouterId: preference.virtualRouterId,
      priority: canCompete && !isExcluded ? priority : 0,
      isMaster: isMasterIn(preference.virtualRouterId),
      weight: isExcluded ? faultWeight : scriptWeight,
    };
    const isMaster = isMasterIn(virtualRouterId);
    const vrrpDevice = this.#router.peers.vrrpInterface?.device;
    const vipsByLink = this.#caches.memo(groupByLink, addresses, { vrrpDevice });
    const fitness = this.#candidacy.assess(isMaster, { covers: coversVip, vipsByLink });
    const rank = {
      health: computeFaultPoints(fitness),
      configuredPriority: priority + (this.#isOnPreferredNode(instance) ? preferredNodeRank : 0),
    };
    const isCandidate = canCompete && exclusion === undefined;
    return {
      ...instance,
      isMaster,
      exclusion,
      priorityReport,
      fitness,
      rank: isCandidate ? rank : undefined,
    };
  }

  #rank(state: InstanceState, { unfitReason }: ElectionFacts): VrrpRank {
    const { isMaster, isPreferred = false, exclusion, priorityReport, fitness } = state;
    const hasBestPriority =
      priorityReport !== undefined &&
      state.preference?.preempts === true &&
      this.#priorities.isWinning(priorityReport);
    // `Home` means that an AddressPool prefers this director, and `Priority` that its configured priority is the
    // highest.
    const preference = isPreferred ? 'Home' : hasBestPriority ? 'Priority' : undefined;
    // The standing is the director's role, such as master or backup, which adds a few points to its priority. `Distant`
    // ranks it below a director that has addresses in more subnets of the VIPs.
    const standing = this.#networkPreference.hasBetterConnectedPeer(state)
      ? 'Distant'
      : this.#candidacy.findStanding(isMaster, isPreferred || (hasBestPriority && this.mayPreempt));
    return rankDirector({
      ...fitness,
      standing,
      exclusion,
      unfitReason,
      preference: this.mayPreempt ? preference : undefined,
    });
  }

  /**
   * Whether a pool's `preferredNodes` selects this director. A pool with `spread` also sets `isPreferred`, for one
   * director per VIP, but that does not count, because the user has not chosen the director.
   */
  #isOnPreferredNode({ isPreferred = false, addresses }: InstanceAddresses): boolean {
    return (
      isPreferred &&
      this.#router.policy.addressPools.some(
        (pool) =>
          pool.spec.announce?.l2?.preferredNodes !== undefined &&
          addresses.some(({ ip }) => isInPool(ip, pool)),
      )
    );
  }

  /** Returns a test for whether the services of a VIP count for this director's health in the instance. */
  #makeVipFilter({ addresses }: InstanceAddresses): (vip: IpAddress) => boolean {
    const ips = this.#caches.memo(toIpSet, addresses, {});
    // An instance with only gateway addresses carries the responses of routed services, so every VIP counts in it.
    return addresses.some(({ ip }) => this.#vips.has(ip))
      ? (vip) => ips.has(vip) || isPlaceholderVip(vip)
      : () => true;
  }

  /**
   * Whether a tracked script with weight 0 fails for this instance. As in keepalived, that puts it in the FAULT state.
   */
  #isInFaultState(instance: InstanceAddresses, { failingScripts = [] }: ElectionFacts): boolean {
    return failingScripts.some(
      ({ vip, weight }) => weight === 0 && (vip === undefined || this.#makeVipFilter(instance)(vip)),
    );
  }

  /** Returns a test for whether this director is the master of an instance. */
  #observeMasters(): (virtualRouterId: number) => boolean {
    // A keepalived that was killed leaves its addresses behind, so they show a master only while it runs.
    const hostAddresses = this.#listeningSinceMs === undefined ? [] : this.#hostNetwork.observeAddresses();
    return (virtualRouterId) => isMasterOf(virtualRouterId, hostAddresses);
  }

  /** Whether another director replies to ARP or neighbour solicitations. If none does, it probes them again. */
  #hearsPeer(nowMs: number): boolean {
    if (this.#router.instances.length === 0) return false;
    // The peers come from keepalived's configuration, because that is available before the cluster has been read.
    const neighbours = readPeers(this.#router.keepalived.configuration ?? '').map(toBinding);
    if (this.#hostNetwork.listProbeReplies(neighbours).size > 0) return true;
    if (nowMs - this.#probedMs >= probeIntervalMs) {
      this.#probedMs = nowMs;
      this.#hostNetwork.probeNeighbours(neighbours);
    }
    return false;
  }

  /** Announces the addresses on a link that has come back, because they may have moved here in the meantime. */
  #followLinks(hasLink: ElectionFacts['hasLink']): void {
    const vipsOnRestoredLinks = new Set(
      this.#unreachable.filter(({ device }) => hasLink(device)).map(({ ip }) => ip),
    );
    const instanceAddresses = listInstanceAddresses(this.#router.instances);
    this.#unreachable = instanceAddresses.filter(({ device }) => !hasLink(device));
    if (vipsOnRestoredLinks.size > 0)
      this.#hostNetwork.announceVips(
        this.#router.observeHeldAddresses().filter(({ vip }) => vipsOnRestoredLinks.has(vip)),
      );
  }
}

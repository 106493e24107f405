import type { TrackedScriptSpec } from '#api';
import {
  Caches,
  isAnyDestination,
  isEqualJson,
  harmlessReasons,
  type Cidr,
  type Clock,
  type IpAddress,
} from '#base';
import type { HostNetwork, VipBinding } from '#host-network';
import { ReportExchange, type Peers } from '#peers';
import { isInPool, type SharedGroup } from '../keepalived/address-groups.ts';
import { Candidacy, type Assessment, type CandidacyFacts, type InstanceScope } from './candidacy.ts';
import { NetworkPreference, type DistantPeer, type Entrant } from './network-preference.ts';
import { PriorityExchange, type Bid } from './priority-exchange.ts';
import { readPeers, type AddressOnDevice } from '../keepalived/keepalived-configuration.ts';
import {
  computeHealth,
  faultWeight,
  rankDirector,
  sumScriptWeights,
  type DirectorState,
  type Handicap,
  type Rank,
} from '../keepalived/priority.ts';
import type { SharedVips } from '../addresses/shared-vips.ts';
import { isMasterOf, listAddresses, toBinding, type InstanceAddresses } from '../vrrp/vrrp-instances.ts';
import type { RouterOptions, VrrpRouter } from '../vrrp/vrrp-router.ts';

export interface ElectionFacts extends Omit<
  CandidacyFacts,
  'hasContact' | 'isAlone' | 'cordon' | 'hasHeartbeat' | 'deadLinks'
> {
  /** Why it cannot serve, unless it is drained. */
  readonly handicap?: Handicap | undefined;
  /** Whether the kernel knows open connections to shared VIPs. */
  readonly hasConnections: boolean;
  /** Whether an interface is up and has a carrier. */
  readonly hasLink: (device: string) => boolean;
  /** With the subnets that the configuration adds. @default none */
  readonly uplinks?: readonly { readonly name: string; readonly subnets: readonly Cidr[] }[] | undefined;
  /** The tracked scripts whose weight is added to the configured priority. Undefined without scripts. */
  readonly weighingScripts?: readonly TrackedScriptSpec[] | undefined;
}

/** What this director knows about the election, besides which instances it is master of. */
export interface ElectionState {
  /** The VRRP interface, if it has no link. keepalived then takes no part. */
  readonly deadVrrpDevice: string | undefined;
  /** The shared addresses on an interface without a link. */
  readonly unreachable: readonly AddressOnDevice[];
  /** Whether keepalived has listened for so long that it would be master if it heard no adverts. */
  readonly isDecided: boolean;
  /** Whether tracked scripts keep this director out of every VRRP instance. */
  readonly hasLeft: boolean;
  /** Whether a cordon of its node ranks this director last. */
  readonly isCordoned?: boolean;
  /** The addresses that another director holds although no adverts arrive. This director leaves them alone. */
  readonly heldUnheard: readonly IpAddress[];
  /** The addresses that it may hold outside its subnets, although another director is in theirs. @default none */
  readonly distant?: readonly IpAddress[];
  /** The other directors for which that is so. @default none */
  readonly distantPeers?: readonly DistantPeer[];
}

/** This director's part in one instance. */
interface Entry extends InstanceAddresses, Entrant {
  readonly isMaster: boolean;
  readonly fitness: Assessment;
  readonly exclusion: DirectorState['exclusion'];
  /** For the instance that compares configured priorities. */
  readonly bid: (Bid & { readonly weight: number }) | undefined;
}

/** Above any configured priority. */
const preferredNodeRank = 256;

/** keepalived needs this long to start or reload, even on a busy host. */
const startMs = 1500;
/** The kernel needs three seconds to give up on a neighbour. */
const probeMs = 4000;
/** How often the master checks for other directors, which is expensive with thousands of neighbours. */
const peerCheckMs = 15_000;

const toIpSet = (addresses: readonly AddressOnDevice[]) => new Set(addresses.map(({ ip }) => ip));

/** keepalived tracks the links of these addresses, and leaves the election without that of the VRRP interface. */
function groupByLink(
  addresses: readonly AddressOnDevice[],
  { vrrpDevice }: { readonly vrrpDevice: string | undefined },
): InstanceScope['links'] {
  const tracked = addresses.filter(({ device }) => device !== vrrpDevice);
  return new Map(
    [...Map.groupBy(tracked, ({ device }) => device)].map(([name, own]) => [name, toIpSet(own)]),
  );
}

/** Sets this director's priorities, and reads from the host how the election stands. */
export class Election {
  readonly #router: VrrpRouter;
  readonly #vips: SharedVips;
  readonly #link: HostNetwork;
  readonly #clock: Clock;
  readonly #candidacy: Candidacy;
  readonly #priorities: PriorityExchange;
  readonly #networks: NetworkPreference;
  readonly #caches = new Caches();
  #listeningSinceMs: number | undefined;
  #undecidedSinceMs: number | undefined;
  #cordon: CandidacyFacts['cordon'];
  #probedMs = Number.NEGATIVE_INFINITY;
  #unreachable: readonly AddressOnDevice[] = [];
  #peers: { readonly isAlone: boolean; readonly checkedMs: number };
  /** The VRRP instances at the last `observeGroups`. */
  groups: readonly SharedGroup[] = [];
  /** Why this director ranks where it does at the last `writeWeights`, in the instance in which it ranks lowest. */
  rankReason: string | undefined;

  constructor(
    router: VrrpRouter,
    vips: SharedVips,
    { configuration, link, clock, peers }: RouterOptions & { readonly peers?: Peers | undefined },
  ) {
    this.#priorities = new PriorityExchange(peers);
    this.#networks = new NetworkPreference(peers && new ReportExchange(peers, 'networks', clock));
    this.#candidacy = new Candidacy(configuration.preemptDelaySeconds);
    this.#router = router;
    this.#vips = vips;
    this.#link = link;
    this.#clock = clock;
    this.#peers = { isAlone: false, checkedMs: clock.monotonicMs() };
    this.observeGroups();
  }

  get isOwner(): boolean {
    return this.groups.some((group) => group.isOwner);
  }

  /** The gateway addresses that this host currently holds. */
  get gatewayBindings(): readonly VipBinding[] {
    const { policy } = this.#router;
    if (!this.isOwner || policy.configuration.gatewayAddresses.length === 0) return [];
    return this.#router.observeHeld().filter(({ vip }) => policy.isGateway(vip));
  }

  isElsewhere(vip: IpAddress): boolean {
    // Any shared address may be the gateway of intercepted clients.
    if (isAnyDestination(vip)) return this.groups.length > 0 && !this.isOwner;
    if (this.#router.policy.isGateway(vip)) return !this.gatewayBindings.some((held) => held.vip === vip);
    return this.#vips.has(vip) && !this.groups.some((group) => group.isOwner && group.vips.includes(vip));
  }

  /** Whether this director may take back the VIPs for which it is preferred. */
  get mayPreempt(): boolean {
    return this.#candidacy.isSteady && this.#cordon !== 'Own';
  }

  /** Whether keepalived should long have been listening for adverts. */
  get isOverdue(): boolean {
    const limitMs = Math.max(harmlessReasons.Electing.seconds * 1000, 2 * this.#electionMs);
    return this.#clock.monotonicMs() - (this.#undecidedSinceMs ?? Infinity) >= limitMs;
  }

  get #electionMs(): number {
    return startMs + 4 * this.#router.policy.configuration.advertMilliseconds;
  }

  /** Call it once a second, after keepalived is configured. */
  observe(facts: ElectionFacts, hasHeartbeat: boolean): ElectionState {
    const nowMs = this.#clock.monotonicMs();
    const { instances, peers, joining, keepalived, policy } = this.#router;
    const electionMs = this.#electionMs;
    const hasContact =
      this.#candidacy.hasContact || facts.hasClients || facts.hasConnections || this.#hearsPeer(nowMs);
    const deadVrrpDevice = [peers.vrrpInterface?.device].find(
      (name) => name !== undefined && !facts.hasLink(name),
    );
    const isListening = keepalived.isElecting && deadVrrpDevice === undefined && instances.length > 0;
    this.#listeningSinceMs = isListening ? (this.#listeningSinceMs ?? nowMs) : undefined;
    const { isAlone } = this.#peers;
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
      const role = isMaster(instance.virtualRouterId) ? 'Master' : 'Backup';
      joining.reconcile(
        instance,
        isListening && !this.#isFaulty(instance, facts) ? role : undefined,
        electionMs,
        nowMs,
      );
    }
    const isDecided = nowMs - (this.#listeningSinceMs ?? nowMs) >= electionMs;
    const isAwaited = !isDecided && deadVrrpDevice === undefined && instances.length > 0;
    this.#undecidedSinceMs = isAwaited ? (this.#undecidedSinceMs ?? nowMs) : undefined;
    const distant = instances.flatMap((instance) => this.#networks.listDistant(instance));
    const distantPeers = instances.flatMap((instance) => this.#networks.listDistantPeers(instance));
    return {
      ...(distant.length > 0 && { distant }),
      ...(distantPeers.length > 0 && { distantPeers }),
      deadVrrpDevice,
      unreachable: this.#unreachable,
      isDecided,
      hasLeft: instances.length > 0 && instances.every((instance) => this.#isFaulty(instance, facts)),
      isCordoned: this.#cordon === 'Own',
      heldUnheard: instances.flatMap(({ virtualRouterId: id, addresses }) =>
        isMaster(id) ? addresses.map(({ ip }) => ip).filter((ip) => joining.isWithheld(id, ip)) : [],
      ),
    };
  }

  /** @returns whether this director has gained or lost VIPs */
  observeGroups(): boolean {
    const { instances, configured } = this.#router;
    const host = instances.length === 0 ? [] : this.#link.observeAddresses();
    const before = this.groups;
    this.groups = instances.map(({ virtualRouterId, addresses }) => {
      const admitted = listAddresses(configured, virtualRouterId);
      const isOwner = admitted.length > 0 && isMasterOf(virtualRouterId, host);
      const ips = (isOwner ? admitted : addresses).map(({ ip }) => ip);
      return {
        virtualRouterId,
        vips: ips.filter((ip) => this.#vips.size === 0 || this.#vips.has(ip)),
        isOwner,
      };
    });
    return !isEqualJson(this.groups, before);
  }

  /** Whether this director is a master and reaches no peer, according to the kernel's neighbour table. */
  observeIsolation(nowMs: number): boolean {
    if (!this.isOwner) this.#peers = { isAlone: false, checkedMs: nowMs };
    else if (nowMs - this.#peers.checkedMs >= peerCheckMs) {
      const { peers, neighbours } = this.#router;
      const isAlone = peers.vrrpInterface !== undefined && this.#link.listProbeReplies(neighbours).size === 0;
      this.#peers = { isAlone, checkedMs: nowMs };
    }
    return this.#peers.isAlone;
  }

  /** Lists the shared VIPs of which this director is not the master. */
  listLacking(): readonly IpAddress[] {
    const held = new Set(this.groups.flatMap(({ isOwner, vips }) => (isOwner ? vips : [])));
    return this.#vips.all.map(({ ip }) => ip).filter((ip) => !held.has(ip));
  }

  /** Lists the VIPs of the instances in which this director is a backup, as far as it has a link to probe them. */
  listHeldElsewhere(): readonly VipBinding[] {
    const dead = new Set(this.#unreachable.map(({ device }) => device));
    const owned = new Set(this.groups.flatMap((group) => (group.isOwner ? [group.virtualRouterId] : [])));
    return listAddresses(this.#router.instances.filter(({ virtualRouterId }) => !owned.has(virtualRouterId)))
      .filter(({ ip, device }) => this.#vips.has(ip) && !dead.has(device))
      .map(toBinding);
  }

  /** Sets the priority in each instance. @throws LvsError LVS_FAILOVER_UNAVAILABLE */
  writeWeights(facts: ElectionFacts): undefined {
    const { instances, keepalived } = this.#router;
    const isMaster = this.#observeMasters();
    const entries = instances.map((one) => this.#enter(one, isMaster, facts));
    const { uplinks = [] } = facts;
    const subnets = uplinks.flatMap((one) => one.subnets);
    const linked = uplinks.flatMap((one) => (facts.hasLink(one.name) ? one.subnets : []));
    this.#networks.tell(entries, subnets, linked);
    let lowest: Rank | undefined;
    for (const entry of entries) {
      const rank = this.#rank(entry, facts);
      if (rank.priority < (lowest?.priority ?? Infinity)) lowest = rank;
      if (entry.bid !== undefined) keepalived.writeWeight(entry.bid.virtualRouterId, entry.bid.weight);
      keepalived.writeWeight(entry.virtualRouterId, rank.weight);
    }
    this.rankReason = lowest?.reason;
    const bids = entries.flatMap(({ bid }) => bid ?? []);
    if (facts.weighingScripts !== undefined) this.#priorities.announce(bids, this.#clock.monotonicMs());
  }

  #enter(instance: InstanceAddresses, isMasterIn: (id: number) => boolean, facts: ElectionFacts): Entry {
    const { virtualRouterId, addresses, preference } = instance;
    const covers = this.#coverageOf(instance);
    // An instance that lacks some of its addresses must not be won.
    const isJoining =
      listAddresses(this.#router.configured, virtualRouterId).length < Math.max(1, addresses.length);
    const isFaulty = this.#isFaulty(instance, facts);
    const exclusion = isFaulty ? 'Fault' : isJoining ? 'Joining' : undefined;
    const isAble = facts.canServe && this.#listeningSinceMs !== undefined;
    const added = sumScriptWeights(
      (facts.weighingScripts ?? []).filter(({ vip }) => vip === undefined || covers(vip)),
    );
    const priority = preference === undefined ? 0 : Math.max(1, Math.min(254, preference.priority + added));
    const isOut = isFaulty || this.#cordon === 'Own';
    const bid = preference && {
      virtualRouterId: preference.virtualRouterId,
      priority: isAble && !isOut ? priority : 0,
      isMaster: isMasterIn(preference.virtualRouterId),
      weight: isOut ? faultWeight : added,
    };
    const isMaster = isMasterIn(virtualRouterId);
    const vrrpDevice = this.#router.peers.vrrpInterface?.device;
    const links = this.#caches.memo(groupByLink, addresses, { vrrpDevice });
    const fitness = this.#candidacy.assess(isMaster, { covers, links });
    const rank = {
      health: computeHealth(fitness),
      written: priority + (this.#isOnPreferredNode(instance) ? preferredNodeRank : 0),
    };
    const isCandidate = isAble && exclusion === undefined;
    return { ...instance, isMaster, exclusion, bid, fitness, rank: isCandidate ? rank : undefined };
  }

  #rank(entry: Entry, { handicap }: ElectionFacts): Rank {
    const { isMaster, isHome = false, exclusion, bid, fitness } = entry;
    const hasBestPriority =
      bid !== undefined && entry.preference?.preempts === true && this.#priorities.isWinning(bid);
    const preference = isHome ? 'Home' : hasBestPriority ? 'Priority' : undefined;
    const standing = this.#networks.yields(entry)
      ? 'Distant'
      : this.#candidacy.findStanding(isMaster, isHome || (hasBestPriority && this.mayPreempt));
    return rankDirector({
      ...fitness,
      standing,
      exclusion,
      handicap,
      preference: this.mayPreempt ? preference : undefined,
    });
  }

  /** `spread` also gives VIPs a home, but the user has not chosen that director. */
  #isOnPreferredNode({ isHome = false, addresses }: InstanceAddresses): boolean {
    return (
      isHome &&
      this.#router.policy.addressPools.some(
        (pool) =>
          pool.spec.announce?.l2?.preferredNodes !== undefined &&
          addresses.some(({ ip }) => isInPool(ip, pool)),
      )
    );
  }

  /** Returns a test for whether a VIP depends on the instance. */
  #coverageOf({ addresses }: InstanceAddresses): (vip: IpAddress) => boolean {
    const ips = this.#caches.memo(toIpSet, addresses, {});
    // Gateway addresses without VIPs carry the responses of routed services.
    return addresses.some(({ ip }) => this.#vips.has(ip))
      ? (vip) => ips.has(vip) || isAnyDestination(vip)
      : () => true;
  }

  #isFaulty(instance: InstanceAddresses, { failingScripts = [] }: ElectionFacts): boolean {
    return failingScripts.some(
      ({ vip, weight }) => weight === 0 && (vip === undefined || this.#coverageOf(instance)(vip)),
    );
  }

  #observeMasters(): (virtualRouterId: number) => boolean {
    // A keepalived that was killed leaves its addresses behind.
    const host = this.#listeningSinceMs === undefined ? [] : this.#link.observeAddresses();
    return (virtualRouterId) => isMasterOf(virtualRouterId, host);
  }

  #hearsPeer(nowMs: number): boolean {
    if (this.#router.instances.length === 0) return false;
    // These are known before the cluster has been read.
    const neighbours = readPeers(this.#router.keepalived.configuration ?? '').map(toBinding);
    if (this.#link.listProbeReplies(neighbours).size > 0) return true;
    if (nowMs - this.#probedMs >= probeMs) {
      this.#probedMs = nowMs;
      this.#link.probeNeighbours(neighbours);
    }
    return false;
  }

  /** Announces the addresses on a link that has come back, because they may have moved here in the meantime. */
  #followLinks(hasLink: ElectionFacts['hasLink']): void {
    const revived = new Set(this.#unreachable.filter(({ device }) => hasLink(device)).map(({ ip }) => ip));
    const all = listAddresses(this.#router.instances);
    this.#unreachable = all.filter(({ device }) => !hasLink(device));
    if (revived.size > 0)
      this.#link.announceVips(this.#router.observeHeld().filter(({ vip }) => revived.has(vip)));
  }
}

import type { DirectorConfiguration } from '#api';
import { emptyMap, Caches, type Clock, type IpAddress, type Logger } from '#base';
import { isCutOffFromRouters, type BgpState } from '#bgp';
import { formatVips } from '#failover';
import { isOwnAddress, routedVipDevice } from '#host-network';
import { ReportExchange, type Peers } from '#peers';
import {
  findLostVips,
  hasRoutedVips,
  listCheckIntervals,
  listIsolatedServices,
  type DesiredState,
  type HealthMemory,
  type ServiceHealth,
} from '#plan';
import type { Host } from '../host/host.ts';
import type { SourceSnapshot } from '../source/desired-source.ts';
import { routeCheckCycleMs, ServerRoutes } from './server-routes.ts';
import {
  decideFitness,
  type Fitness,
  type FitnessFacts,
  type HostFault,
  type FitnessDecision,
} from './fitness-decision.ts';

export interface FitnessOptions {
  readonly host: Host;
  readonly configuration: DirectorConfiguration;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Undefined without a cluster. */
  readonly nodeName?: string | undefined;
  /** Undefined in a process that does not serve. */
  readonly peers?: Pick<Peers, 'lastMessagesOf' | 'send' | 'setClusterDirectors'> | undefined;
  readonly bgp?: { readonly state: BgpState | undefined } | undefined;
}

interface FitnessInput {
  /** The objects as their source has supplied them. */
  readonly sourceSnapshot: SourceSnapshot;
  readonly declared: DesiredState;
  /** The desired state after health checks. */
  readonly effective: DesiredState;
  readonly health: HealthMemory;
  readonly isDrained: boolean;
}

/**
 * After this long, a new process has received the reports of the other directors and the result of the VRRP election.
 */
const startupMs = 20_000;

/**
 * Collects the facts for `decideFitness`, and exchanges them with the other directors. Routed VIPs are those that are
 * announced by routing (BGP), and not held by one VRRP master.
 */
export class FitnessMonitor {
  readonly #options: FitnessOptions;
  readonly #caches: Caches;
  /**
   * `fallbackVips` are computed by the same function as `lostVips`, with other input, so they need their own caches.
   */
  readonly #fallbackCaches = new Caches();
  readonly #routes: ServerRoutes;
  readonly #exchange: ReportExchange<'roles' | Exclude<keyof Fitness, `is${string}`>> | undefined;
  #startedMs: number | undefined;
  #hasReadAllObjects = false;
  #decision: FitnessDecision | undefined;
  #loggedReason = '';
  /** The services without a route to any server, as of the last `evaluate`. */
  unroutedServices: ReadonlyMap<string, true> = emptyMap;

  constructor(options: FitnessOptions, caches: Caches) {
    const { host, peers, clock } = options;
    this.#options = options;
    this.#caches = caches;
    this.#routes = new ServerRoutes((ip) => host.traffic.hasRoute(ip));
    this.#exchange = peers && new ReportExchange(peers, 'fitness', clock);
  }

  evaluate(input: FitnessInput): FitnessDecision {
    const { sourceSnapshot, declared, effective, health, isDrained } = input;
    const { host, configuration, clock, peers, bgp } = this.#options;
    const nowMs = clock.monotonicMs();
    const isStarting = nowMs - (this.#startedMs ??= nowMs) < startupMs;
    const clusterDirectors = sourceSnapshot.cluster?.facts.peers?.map(({ ip }) => ip);
    if (clusterDirectors !== undefined) peers?.setClusterDirectors(clusterDirectors);
    const directors =
      declared.vips.length === 0 ? [] : (clusterDirectors ?? configuration.failover?.directors ?? []);
    const hasPeers = directors.length > 1;
    this.unroutedServices = hasPeers ? this.#routes.check(effective, nowMs) : emptyMap;
    const ownFitness = this.#describeSelf(input);
    const peerFitness = hasPeers ? this.#exchangeReports({ ...ownFitness, isDrained }) : [];
    const hasBgp = bgp !== undefined && (sourceSnapshot.resources.bgpPeers?.length ?? 0) > 0;
    const fitnessFacts: FitnessFacts = {
      own: ownFitness,
      others: peerFitness,
      hasSilentPeer: peerFitness.length < directors.length - 1,
      hasOtherMaster: host.failover?.hasOtherRoutedMaster === true,
      isDrained,
      isIsolated: health.isolation !== undefined,
      isCutOffFromBgp: isCutOffFromRouters(bgp?.state),
      // The process has just started with a fault, and does not announce its routed VIPs yet.
      isJoining:
        isStarting && ownFitness.faults.length > 0 && hasRoutedVips(declared) && !this.#isAnnouncing(),
      isBgpUnread: isStarting && hasPeers && hasBgp && bgp.state === undefined,
      detectionSkewMsOf: (vip) => this.#detectionSkewMsOf(vip, input),
      nowMs,
    };
    this.#decision = decideFitness(fitnessFacts, this.#decision);
    if (!isDrained) this.#log(this.#decision);
    return this.#decision;
  }

  /**
   * Returns what this director tells the others about itself. `lostVips` are the routed VIPs for which it reaches no
   * real server, and `fallbackVips` those whose clients get only sorry servers or servers that fail their checks.
   * `announced` are the address pools that an established BGP session carries, and `interrupted` those whose sessions
   * are all down.
   */
  #describeSelf({
    sourceSnapshot,
    declared,
    effective,
    health,
    isDrained,
  }: FitnessInput): FitnessFacts['own'] {
    const { host, nodeName = '', bgp } = this.#options;
    const { isMaster = false, mustKeepRoutedVips = false } = host.failover ?? {};
    const caches = this.#caches;
    const isRouted = hasRoutedVips(declared);
    const isolatedServices = caches.memo(listIsolatedServices, health, { services: declared.services });
    const faults: HostFault[] = [];
    if (sourceSnapshot.cluster?.facts.nodes?.[nodeName]?.isNetworkUnavailable === true)
      faults.push('NetworkUnavailable');
    if (isolatedServices === 'All') faults.push('Isolated');
    const unreachedServices = caches.join(either, [
      this.unroutedServices,
      isolatedServices === 'All' ? emptyMap : isolatedServices,
    ]);
    this.#hasReadAllObjects ||= sourceSnapshot.isComplete;
    return {
      // A director that starts without the API server may have only stale objects. It keeps VIPs that it already holds.
      isServing: (this.#hasReadAllObjects || isMaster) && !isDrained,
      // With routed VIPs, the master is the one director that VRRP elects never to withdraw them.
      isMaster: isRouted ? mustKeepRoutedVips : isMaster,
      faults,
      lostVips: [...findLostVips(declared, effective, caches, unreachedServices)],
      fallbackVips: [
        ...findLostVips(declared, effective, this.#fallbackCaches, caches.map(ifNoServerUp, health.services)),
      ],
      announced: bgp?.state?.announced ?? [],
      interrupted: isRouted ? (bgp?.state?.interrupted ?? []) : [],
    };
  }

  #exchangeReports({ isServing, isDrained, isMaster, ...lists }: Fitness): readonly Fitness[] {
    this.#exchange?.publish({
      ...lists,
      roles: [
        ...(isServing ? ['Serving'] : []),
        ...(isDrained === true ? ['Drained'] : []),
        ...(isMaster ? ['Master'] : []),
      ],
    });
    return [...(this.#exchange?.read().values() ?? [])].map(
      ({ roles = [], faults = [], lostVips = [], fallbackVips = [], announced = [], interrupted = [] }) => ({
        isServing: roles.includes('Serving'),
        isDrained: roles.includes('Drained'),
        isMaster: roles.includes('Master'),
        faults,
        lostVips,
        fallbackVips,
        announced,
        interrupted,
      }),
    );
  }

  #isAnnouncing(): boolean {
    const { addresses } = this.#options.host.state;
    return addresses.some((address) => address.device === routedVipDevice && isOwnAddress(address, false));
  }

  /**
   * Returns how much later than this director another one may notice a failure. With a VIP, that is a failure of its
   * servers; without one, a failure of the network.
   */
  #detectionSkewMsOf(vip: IpAddress | undefined, { declared, health }: FitnessInput): number {
    if (vip === undefined && health.isolation === undefined) return 0;
    const intervals = this.#caches.memo(listCheckIntervals, declared, {});
    // A director counts as isolated when half of its services fail, so the median check interval applies.
    if (vip === undefined) return [...intervals.values()].toSorted((a, b) => a - b)[intervals.size >> 1] ?? 0;
    return Math.max(
      intervals.get(vip) ?? 0,
      this.unroutedServices.size === 0 ? 0 : routeCheckCycleMs(declared),
    );
  }

  #log({ withdrawn, unfitProblem }: FitnessDecision): void {
    const { logger } = this.#options;
    const vips = withdrawn === 'All' ? [] : [...withdrawn];
    const reason =
      unfitProblem?.message ?? (vips.length === 0 ? '' : `It reaches no real server of ${formatVips(vips)}.`);
    if (reason === this.#loggedReason) return;
    this.#loggedReason = reason;
    if (reason === '') logger.info('this director is as fit as the others again');
    else logger.warn('another director is fitter, and gets the clients', { reason });
  }
}

const either = (a?: true, b?: true) => a ?? b;
const ifNoServerUp = ({ counts }: ServiceHealth) => counts.up === 0 || undefined;

import type { TrackedScriptSpec } from '#api';
import type { IpAddress } from '#base';
import type { DirectorState, Fitness, Standing } from '../keepalived/priority.ts';
import { FaultTimes, reconcileSlackMs } from './fault-times.ts';

/** Whether this director can serve the clients of one virtual service. */
export interface ServiceAvailability {
  readonly name: string;
  readonly vips: readonly IpAddress[];
  /** Whether it has no working real server. */
  readonly hasNoWorkingServer: boolean;
  /** Whether clients get a response all the same, as from a sorry server. */
  readonly hasFallback: boolean;
  /**
   * Whether any real server still gets clients. That can be so for a lost service, because an isolated director keeps
   * using the servers that do not respond to its checks.
   */
  readonly hasServerInUse: boolean;
  /** The interval of its health check, or 0 without one. */
  readonly intervalMs: number;
  /** How long its health check needs to notice a failure, or 0 without one. */
  readonly detectionMs: number;
}

/** What a director observes about itself each second, as the input of `Candidacy`. */
export interface CandidacyFacts {
  /**
   * Whether the director is fit to hold VIPs: it has current objects, is not drained or otherwise unfit (as when
   * isolated), and takes part in the election. This differs from `serves` in the result of `assess`, which says whether
   * its real servers work for any client.
   */
  readonly canServe: boolean;
  readonly isDrained: boolean;
  /** Whether the director's previous process was isolated. @default false */
  readonly wasIsolated?: boolean | undefined;
  /** Whether the director renews the heartbeat file, which tells keepalived that it can serve. */
  readonly hasHeartbeat: boolean;
  /** The interfaces with shared VIPs (those that VRRP moves) that have no link. The VRRP interface is not listed. */
  readonly deadLinks: readonly string[];
  /** Whether packets of clients have arrived in the last few seconds. */
  readonly hasClients: boolean;
  /** Whether another director or a client has been heard. */
  readonly hasContact: boolean;
  /** Whether it is known that no other director replies. */
  readonly isAlone: boolean;
  /**
   * Whose node is cordoned, this director's or only another's. A cordon lowers the priority. Undefined if no node is.
   */
  readonly cordon?: 'Own' | 'Other' | undefined;
  readonly services: readonly ServiceAvailability[];
  /**
   * The user's tracked scripts that fail. A script with a `vip` affects only the VRRP instance of that VIP.
   * @default none
   */
  readonly failingScripts?: readonly Pick<TrackedScriptSpec, 'vip' | 'weight'>[] | undefined;
}

/** The VIPs and links that count for a director's health in one VRRP instance. */
export interface InstanceScope {
  /** Whether the services of this VIP count in the instance. */
  readonly covers: (vip: IpAddress) => boolean;
  /** The interfaces whose links keepalived tracks, each with the VIPs that are on it. */
  readonly vipsByLink: ReadonlyMap<string, Pick<ReadonlySet<IpAddress>, 'has'>>;
}

export type InstanceHealth = Fitness & Pick<DirectorState, 'hasHeartbeat' | 'links' | 'deadLinks'>;

/**
 * The missing heartbeat, as a fault for `FaultTimes`. keepalived tests the heartbeat once a second, and lowers the
 * priority at the second failure.
 */
const missingHeartbeat = { name: 'heartbeat', intervalMs: 1000 };

/**
 * Assesses this director's health and role, from which `rankDirector` computes its VRRP priority.
 *
 * A real server that fails for all directors must not move a VIP, although they notice the failure at different times.
 * The master therefore counts a failure late and a recovery at once, and a backup does the opposite.
 */
export class Candidacy {
  /**
   * When another director or a client was first heard. A host that boots before its switch port forwards hears nobody
   * and becomes VRRP master, so that role counts only after the first contact.
   */
  #contactSinceMs: number | undefined;
  #canServeSinceMs: number | undefined;
  readonly #lostServices = new FaultTimes();
  readonly #servicesWithoutServer = new FaultTimes();
  readonly #deadLinks = new FaultTimes();
  readonly #heartbeatFaults = new FaultTimes();
  #facts: CandidacyFacts | undefined;
  #nowMs = 0;
  readonly #preemptDelayMs: number;

  /** @param preemptDelaySeconds the time that a director gets to learn the open connections after a restart */
  constructor(preemptDelaySeconds = 60) {
    this.#preemptDelayMs = 1000 * preemptDelaySeconds;
  }

  /** Whether this process has ever heard another director or a client. */
  get hasContact(): boolean {
    return this.#contactSinceMs !== undefined;
  }

  /**
   * Whether this director has been able to serve for the whole preempt delay, so that it knows the open connections.
   */
  get isSteady(): boolean {
    return this.#canServeSinceMs !== undefined && this.#nowMs - this.#canServeSinceMs >= this.#preemptDelayMs;
  }

  /** Records the current facts. Call it once a second. */
  observe(facts: CandidacyFacts, nowMs: number): void {
    this.#facts = facts;
    this.#nowMs = nowMs;
    if (facts.hasContact) this.#contactSinceMs ??= nowMs;
    const isAble = facts.canServe && this.hasContact && !facts.isAlone;
    this.#canServeSinceMs = isAble ? (this.#canServeSinceMs ?? nowMs) : undefined;
    const lostServices = facts.services.filter(({ hasNoWorkingServer }) => hasNoWorkingServer);
    this.#lostServices.observe(lostServices, nowMs);
    this.#servicesWithoutServer.observe(
      lostServices.filter(({ hasServerInUse }) => !hasServerInUse),
      nowMs,
    );
    this.#deadLinks.observe(
      facts.deadLinks.map((name) => ({ name, intervalMs: 0 })),
      nowMs,
    );
    this.#heartbeatFaults.observe(facts.hasHeartbeat ? [] : [missingHeartbeat], nowMs);
  }

  /** Returns the health of this director in one VRRP instance. */
  assess(isMaster: boolean, { covers, vipsByLink }: InstanceScope): InstanceHealth {
    const {
      services: allServices = [],
      isDrained = false,
      canServe = false,
      wasIsolated = false,
      failingScripts = [],
    } = this.#facts ?? {};
    // With `Late`, a fault counts after a delay, and stops counting at once. With `Early`, it counts at once, and for a
    // while after its end.
    const timing = isMaster && this.hasContact ? 'Late' : 'Early';
    const isLost = ({ name }: ServiceAvailability): boolean => this.#lostServices.has(name, timing);
    const isServed = (service: ServiceAvailability): boolean => !isLost(service) || service.hasFallback;
    // After a restart, the silent servers that an isolated director kept in use count as up until their checks have
    // failed again. A backup must not preempt on that basis.
    const isConfirmed = (service: ServiceAvailability): boolean =>
      isServed(service) && (isMaster || !wasIsolated || !this.#isUntested(service));
    const services = allServices.filter(({ vips }) => vips.some(covers));
    const vipsOfDeadLinks = [...vipsByLink].flatMap(([name, ips]) =>
      this.#deadLinks.has(name, timing) ? [ips] : [],
    );
    const reachableServices = services.filter(({ vips }) =>
      vips.some((vip) => covers(vip) && !vipsOfDeadLinks.some((ips) => ips.has(vip))),
    );
    // An isolated director keeps sending clients to servers that pass no check. Whether it serves them is
    // `Unconfirmed`.
    const isUnconfirmed = reachableServices.some(
      ({ name }) => !this.#servicesWithoutServer.has(name, timing),
    );
    // keepalived itself subtracts points for a missing heartbeat or a dead link. The director compensates for them in
    // its own weight, but cannot see when keepalived begins to subtract. This timing lets a master rank too high for a
    // moment and a backup too low, so that no VIP moves.
    const penaltyTiming = isMaster ? 'Early' : 'Late';
    return {
      lostServices: services.filter(isLost).length,
      untestedServices:
        timing === 'Late'
          ? 0
          : services.filter((service) => !isLost(service) && this.#isUntested(service)).length,
      isAllLost: services.length > 0 && !services.some(isServed),
      serves:
        services.length === 0 || reachableServices.some(isConfirmed)
          ? 'Somebody'
          : isUnconfirmed
            ? 'Unconfirmed'
            : 'Nobody',
      isDrained,
      canServe,
      failingScripts: failingScripts.filter(({ vip }) => vip === undefined || covers(vip)).length,
      hasHeartbeat: !this.#heartbeatFaults.has(missingHeartbeat.name, penaltyTiming),
      links: vipsByLink.size,
      deadLinks: [...vipsByLink.keys()].filter((name) => this.#deadLinks.has(name, penaltyTiming)).toSorted(),
    };
  }

  /**
   * Returns the director's role, which adds a few points to its priority, so that the VIPs stay on the master among
   * equally healthy directors. `Busy` is a master with clients, and `Newcomer` is a backup that may not know the open
   * connections yet.
   * @param isPreferred whether a pool or a configured priority prefers this director as the master
   */
  findStanding(isMaster: boolean, isPreferred = false): Standing {
    const { cordon, hasClients = false } = this.#facts ?? {};
    if (cordon === 'Own') return 'Cordoned';
    // While another director is cordoned, a preferred master gets no point for being busy. With that point, it would
    // tie with the cordoned director even if that one is healthier.
    if (isMaster && this.hasContact)
      return hasClients && !(isPreferred && cordon === 'Other') ? 'Busy' : 'Master';
    return this.isSteady ? 'Backup' : 'Newcomer';
  }

  /**
   * Whether the checks of a service have had too little time to find a failure. A director starts with the health
   * results of its last run, which must not win an election until new checks confirm them.
   */
  #isUntested({ detectionMs }: ServiceAvailability): boolean {
    return (
      detectionMs > 0 && this.#nowMs - (this.#contactSinceMs ?? this.#nowMs) < detectionMs + reconcileSlackMs
    );
  }
}

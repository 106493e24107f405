import type { TrackedScriptSpec } from '#api';
import type { IpAddress } from '#base';
import type { DirectorState, Fitness, Standing } from '../keepalived/priority.ts';
import { FaultTimes, slackMs } from './fault-times.ts';

/** Whether this director can serve the clients of one virtual service. */
export interface ServiceReach {
  readonly name: string;
  readonly vips: readonly IpAddress[];
  /** Whether it has no working real server. */
  readonly isLost: boolean;
  /** Whether clients get a response all the same, as from a sorry server. */
  readonly hasFallback: boolean;
  /** Whether clients get any server at all. A lost service keeps silent servers in use on an isolated director. */
  readonly hasServerInUse: boolean;
  /** The interval of its health check, or 0 without one. */
  readonly intervalMs: number;
  /** How long its health check needs to notice a failure, or 0 without one. */
  readonly detectionMs: number;
}

export interface CandidacyFacts {
  readonly canServe: boolean;
  readonly isDrained: boolean;
  /** Whether keepalived is told that this director can serve. */
  readonly hasHeartbeat: boolean;
  /** The interfaces with shared addresses that have no link, besides the VRRP interface. */
  readonly deadLinks: readonly string[];
  /** Whether packets of clients have arrived in the last few seconds. */
  readonly hasClients: boolean;
  /** Whether another director or a client has been heard. */
  readonly hasContact: boolean;
  /** Whether it is known that no other director replies. */
  readonly isAlone: boolean;
  /** Whether this director or another one ranks last because of a cordon. @default neither */
  readonly cordon?: 'Own' | 'Other' | undefined;
  readonly services: readonly ServiceReach[];
  /** The tracked scripts that fail. One with a `vip` affects only the instance of that address. @default none */
  readonly failingScripts?: readonly Pick<TrackedScriptSpec, 'vip' | 'weight'>[] | undefined;
}

/** What depends on one VRRP instance. */
export interface InstanceScope {
  readonly covers: (vip: IpAddress) => boolean;
  /** The links that keepalived tracks, each with a test for its addresses. */
  readonly links: ReadonlyMap<string, Pick<ReadonlySet<IpAddress>, 'has'>>;
}

export type Assessment = Fitness & Pick<DirectorState, 'hasHeartbeat' | 'links' | 'deadLinks'>;

/** keepalived tests the heartbeat once a second, and counts the second failure. */
const missingHeartbeat = { name: 'heartbeat', intervalMs: 1000 };

/**
 * Decides how strongly this director competes for the VIPs.
 *
 * A real server that fails for all directors must move nothing, although they notice it at different times. The master
 * therefore admits a loss late and a recovery at once, and a backup does the opposite.
 */
export class Candidacy {
  /** A host that boots before its Ethernet port forwards becomes master of nothing. It has no contact. */
  #contactSinceMs: number | undefined;
  #ableSinceMs: number | undefined;
  readonly #lostServices = new FaultTimes();
  readonly #servicesWithoutServer = new FaultTimes();
  readonly #deadLinks = new FaultTimes();
  readonly #heartbeat = new FaultTimes();
  #facts: CandidacyFacts | undefined;
  #nowMs = 0;
  readonly #steadyMs: number;

  /** @param preemptDelaySeconds the time that a director gets to learn the open connections after a restart */
  constructor(preemptDelaySeconds = 60) {
    this.#steadyMs = 1000 * preemptDelaySeconds;
  }

  /** Whether this process has ever heard another director or a client. */
  get hasContact(): boolean {
    return this.#contactSinceMs !== undefined;
  }

  /** Whether it has been able to serve, and to learn connections, for long enough to preempt. */
  get isSteady(): boolean {
    return this.#ableSinceMs !== undefined && this.#nowMs - this.#ableSinceMs >= this.#steadyMs;
  }

  /** Call it once a second. */
  observe(facts: CandidacyFacts, nowMs: number): void {
    this.#facts = facts;
    this.#nowMs = nowMs;
    if (facts.hasContact) this.#contactSinceMs ??= nowMs;
    const isAble = facts.canServe && this.hasContact && !facts.isAlone;
    this.#ableSinceMs = isAble ? (this.#ableSinceMs ?? nowMs) : undefined;
    const lost = facts.services.filter(({ isLost }) => isLost);
    this.#lostServices.observe(lost, nowMs);
    this.#servicesWithoutServer.observe(
      lost.filter(({ hasServerInUse }) => !hasServerInUse),
      nowMs,
    );
    this.#deadLinks.observe(
      facts.deadLinks.map((name) => ({ name, intervalMs: 0 })),
      nowMs,
    );
    this.#heartbeat.observe(facts.hasHeartbeat ? [] : [missingHeartbeat], nowMs);
  }

  /** Returns the health of this director in one VRRP instance. */
  assess(isMaster: boolean, { covers, links }: InstanceScope): Assessment {
    const {
      services: all = [],
      isDrained = false,
      canServe = false,
      failingScripts = [],
    } = this.#facts ?? {};
    const timing = isMaster && this.hasContact ? 'Late' : 'Early';
    const isLost = ({ name }: ServiceReach): boolean => this.#lostServices.has(name, timing);
    const isServed = (service: ServiceReach): boolean => !isLost(service) || service.hasFallback;
    const services = all.filter(({ vips }) => vips.some(covers));
    const unlinked = [...links].flatMap(([name, ips]) => (this.#deadLinks.has(name, timing) ? [ips] : []));
    const reachable = services.filter(({ vips }) =>
      vips.some((vip) => covers(vip) && !unlinked.some((ips) => ips.has(vip))),
    );
    const isUnconfirmed = reachable.some(({ name }) => !this.#servicesWithoutServer.has(name, timing));
    // The director makes up for what keepalived subtracts, and cannot see the moment at which that begins. So a master
    // rather ranks too high for a moment, and a backup too low.
    const penaltyTiming = isMaster ? 'Early' : 'Late';
    return {
      lost: services.filter(isLost).length,
      untested:
        timing === 'Late'
          ? 0
          : services.filter((service) => !isLost(service) && this.#isUntested(service)).length,
      isAllLost: services.length > 0 && !services.some(isServed),
      serves:
        services.length === 0 || reachable.some(isServed)
          ? 'Somebody'
          : isUnconfirmed
            ? 'Unconfirmed'
            : 'Nobody',
      isDrained,
      canServe,
      failingScripts: failingScripts.filter(({ vip }) => vip === undefined || covers(vip)).length,
      hasHeartbeat: !this.#heartbeat.has(missingHeartbeat.name, penaltyTiming),
      links: links.size,
      deadLinks: [...links.keys()].filter((name) => this.#deadLinks.has(name, penaltyTiming)).toSorted(),
    };
  }

  findStanding(isMaster: boolean, isPreferred = false): Standing {
    const { cordon, hasClients = false } = this.#facts ?? {};
    if (cordon === 'Own') return 'Cordoned';
    // A busy and preferred master would tie with a healthier director that is cordoned.
    if (isMaster && this.hasContact)
      return hasClients && !(isPreferred && cordon === 'Other') ? 'Busy' : 'Master';
    return this.isSteady ? 'Backup' : 'Newcomer';
  }

  /** A director starts with the health that it had before, which must not win an election until checks confirm it. */
  #isUntested({ detectionMs }: ServiceReach): boolean {
    return detectionMs > 0 && this.#nowMs - (this.#contactSinceMs ?? this.#nowMs) < detectionMs + slackMs;
  }
}

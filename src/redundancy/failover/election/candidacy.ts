import type { TrackedScriptSpec } from '#api';
import type { IpAddress } from '#base';
import type { Fitness, Standing } from '../keepalived/priority.ts';

/** Whether this director can serve the clients of one virtual service. */
export interface ServiceReach {
  readonly name: string;
  readonly vips: readonly IpAddress[];
  /** Whether it has no working real server. */
  readonly isLost: boolean;
  /** Whether clients get a response all the same, as from a sorry server. */
  readonly hasFallback: boolean;
  /** The interval of its health check, or 0 without one. */
  readonly intervalMs: number;
  /** How long its health check needs to notice a failure, or 0 without one. */
  readonly detectionMs: number;
}

export interface CandidacyFacts {
  readonly canServe: boolean;
  readonly isDrained: boolean;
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

/** Directors see the same change up to one check interval apart, plus this for their reconciles. */
const slackMs = 1500;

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
  /** The last loss of each service, while it lasts or has just ended. */
  #losses = new Map<string, { readonly sinceMs: number; readonly lastMs: number }>();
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
    const before = this.#losses;
    this.#losses = new Map();
    for (const { name, isLost, intervalMs } of facts.services) {
      const loss = before.get(name);
      const isRecent = loss !== undefined && nowMs - loss.lastMs < intervalMs + slackMs;
      if (isLost) this.#losses.set(name, { sinceMs: loss?.sinceMs ?? nowMs, lastMs: nowMs });
      else if (isRecent) this.#losses.set(name, loss);
    }
  }

  /**
   * Returns the health of this director in one VRRP instance.
   * @param covers whether a VIP depends on the instance
   */
  assess(isMaster: boolean, covers: (vip: IpAddress) => boolean): Omit<Fitness, 'standing'> {
    const {
      services: all = [],
      isDrained = false,
      canServe = false,
      failingScripts = [],
    } = this.#facts ?? {};
    const isIncumbent = isMaster && this.hasContact;
    const isCovered = ({ vips }: ServiceReach): boolean => vips.some(covers);
    const isLost = (service: ServiceReach): boolean =>
      isIncumbent ? this.#isLostForLong(service) : this.#losses.has(service.name);
    return {
      lost: all.filter((one) => (isLost(one) || (!isIncumbent && this.#isUntested(one))) && isCovered(one))
        .length,
      isAllLost:
        all.some(isCovered) && all.every((one) => (isLost(one) && !one.hasFallback) || !isCovered(one)),
      isDrained,
      canServe,
      failingScripts: failingScripts.filter(({ vip }) => vip === undefined || covers(vip)).length,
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

  #isLostForLong({ name, isLost, intervalMs }: ServiceReach): boolean {
    const loss = this.#losses.get(name);
    return isLost && loss !== undefined && this.#nowMs - loss.sinceMs >= intervalMs + slackMs;
  }

  /** A director starts with the health that it had before, which must not win an election until checks confirm it. */
  #isUntested({ detectionMs }: ServiceReach): boolean {
    return detectionMs > 0 && this.#nowMs - (this.#contactSinceMs ?? this.#nowMs) < detectionMs + slackMs;
  }
}

import type { ObjectRef } from '../../api/index.ts';
import { formatTime, type Clock } from '../../base/index.ts';
import { failureReasons } from '../../health/index.ts';
import type { OverviewEvent } from '../../overview/index.ts';
import { formatEntry, type DrainRecord, type ServerHealth } from '../../plan/index.ts';
import { isTrouble, type DirectorCondition } from './director-status.ts';
import type { ReconcileResult } from './status-parts.ts';

const mostEvents = 200;

/**
 * Remembers the last transitions of health, drains, rejections and conditions, in memory only. Parts of a reconcile
 * that have kept their identity are skipped, so an idle director does no work here.
 */
export class EventLog {
  readonly #clock: Clock;
  #events: (Omit<OverviewEvent, 'at'> & { readonly atMs: number })[] = [];
  /** The owners of draining IPVS services, which the desired state may no longer have. */
  #drainOwners = new Map<string, ObjectRef | undefined>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  list(): readonly OverviewEvent[] {
    return this.#events.slice(-mostEvents).map(({ atMs, ...event }) => ({ at: formatTime(atMs), ...event }));
  }

  /** @param service as `formatVirtualServiceKey` writes it */
  ownerOf(service: string, { desired }: ReconcileResult): ObjectRef | undefined {
    return desired.services.get(service)?.owner ?? this.#drainOwners.get(service);
  }

  compare(before: ReconcileResult | undefined, after: ReconcileResult): void {
    if (before === undefined) return;
    if (before.health.memory !== after.health.memory) this.#compareHealth(before, after);
    if (before.ledger.drains !== after.ledger.drains) this.#compareDrains(before, after);
    if (before.desired.refusals === after.desired.refusals) return;
    const known = new Set(before.desired.refusals.map(({ object, message }) => `${object.name} ${message}`));
    for (const { object, reason, message } of after.desired.refusals) {
      if (known.has(`${object.name} ${message}`)) continue;
      const service = object.kind === 'VirtualService' ? object : undefined;
      this.#add({ type: 'Warning', object, service, reason, message });
    }
  }

  noteCondition(
    before: DirectorCondition | undefined,
    after: Omit<DirectorCondition, 'lastTransitionTime'>,
  ): void {
    const { type, status, reason, message } = after;
    if (before === undefined || before.status === status || type === 'ForeignHands') return;
    this.#add({ type: isTrouble(after) ? 'Warning' : 'Normal', reason, message });
  }

  #compareHealth(before: ReconcileResult, after: ReconcileResult): void {
    for (const [key, health] of after.health.memory.services) {
      const last = before.health.memory.services.get(key);
      if (last === undefined || last === health) continue;
      for (const [address, server] of health.servers) {
        const was = last.servers.get(address);
        // The first success of a new server is no news.
        if (was === undefined || was.isUp === server.isUp || (server.isUp && was.verdict?.isProven !== true))
          continue;
        this.#add({ service: health.base.owner, ...describeTransition(address, server) });
      }
    }
  }

  #compareDrains(before: ReconcileResult, after: ReconcileResult): void {
    const ended = new Map(before.ledger.drains.map((drain) => [entryOf(drain), drain]));
    const owners = new Map<string, ObjectRef | undefined>();
    for (const drain of after.ledger.drains) {
      const service = this.ownerOf(drain.service, after) ?? this.ownerOf(drain.service, before);
      owners.set(drain.service, service);
      if (ended.delete(entryOf(drain)) || service === undefined || isDown(drain, after)) continue;
      this.#add({
        type: 'Normal',
        service,
        reason: 'DrainStarted',
        message: `${drain.realServer} began to drain.`,
      });
    }
    for (const drain of ended.values()) {
      const service = this.ownerOf(drain.service, before);
      if (service === undefined || isDown(drain, before)) continue;
      const isBack = after.host.table.get(drain.service)?.realServers.has(drain.realServer) === true;
      const message = `${drain.realServer} ${isBack ? 'no longer drains' : 'was removed'}.`;
      this.#add({ type: 'Normal', service, reason: 'DrainEnded', message });
    }
    this.#drainOwners = owners;
  }

  #add(event: Omit<OverviewEvent, 'at'>): void {
    this.#events.push({ ...event, atMs: this.#clock.wallMs() });
    if (this.#events.length >= 2 * mostEvents) this.#events = this.#events.slice(-mostEvents);
  }
}

function entryOf({ service, realServer }: DrainRecord): string {
  return formatEntry(service, realServer);
}

/** A failing server drains too, and has its own event. */
function isDown({ service, realServer }: DrainRecord, { health }: ReconcileResult): boolean {
  return health.memory.services.get(service)?.servers.get(realServer)?.isUp === false;
}

function describeTransition(
  address: string,
  { isUp, verdict }: ServerHealth,
): Pick<OverviewEvent, 'type' | 'reason' | 'message'> {
  if (isUp) return { type: 'Normal', reason: 'ServerUp', message: `${address} is up.` };
  const cause = verdict?.reason === undefined ? 'it has not been probed yet' : failureReasons[verdict.reason];
  return { type: 'Warning', reason: 'ServerDown', message: `${address} is down: ${cause}.` };
}

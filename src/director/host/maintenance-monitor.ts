import { keepIfEqual, type IpAddress } from '#base';
import type { IpvsTable, ProcConnections } from '#ipvs';
import {
  formatEntry,
  survivesDirectorChange,
  listRoutedVips,
  tableWithoutMaintenance,
  type DesiredState,
} from '#plan';
import type { Host } from './host.ts';
import { RoutedTraffic } from './routed-traffic.ts';
import { hasOnlyVips } from './shared-connections.ts';
import type { Ledger } from '../state/ledger.ts';
import { isDrained, type Maintenance, type MaintenanceProgress } from '../state/maintenance.ts';

/** How often connections are counted while some are left. */
const recheckMs = 1000;
/** Timers may fire this much early. */
export const timerSlackMs = 20;

/** The parts of the host that `MaintenanceMonitor` reads. */
type MaintainedHost = Pick<Host, 'state' | 'traffic' | 'failover'>;

/** Counts the connections that are left on a director in maintenance, that is, while a user drains it. */
export class MaintenanceMonitor {
  readonly #host: MaintainedHost;
  readonly #routedTraffic = new RoutedTraffic();
  #last: { readonly atMs: number; readonly maintenanceProgress: MaintenanceProgress } | undefined;

  constructor(host: MaintainedHost) {
    this.#host = host;
  }

  /** The monotonic time of the next count, or undefined if none is needed. */
  get recheckAtMs(): number | undefined {
    return this.#last === undefined || isDrained(this.#last.maintenanceProgress)
      ? undefined
      : this.#last.atMs + recheckMs;
  }

  /**
   * Returns how far the director has drained, and counts at most once a second. Returns the same object as long as
   * nothing changes; undefined without maintenance.
   */
  check(
    maintenance: Maintenance | undefined,
    {
      nowMs,
      ledger,
      desired,
    }: {
      /** The current monotonic time. */
      readonly nowMs: number;
      readonly ledger: Pick<Ledger, 'services'>;
      readonly desired: DesiredState | undefined;
    },
  ): MaintenanceProgress | undefined {
    const last = this.#last;
    if (maintenance === undefined) {
      this.#last = undefined;
      this.#routedTraffic.forget();
      this.#host.traffic.forgetRelayedConnections();
      return undefined;
    }
    const { sinceMs, reason } = maintenance;
    const isFresh = last !== undefined && nowMs - last.atMs < recheckMs - timerSlackMs;
    if (isFresh && last.maintenanceProgress.sinceMs === sinceMs && last.maintenanceProgress.reason === reason)
      return last.maintenanceProgress;
    // Two kinds of service are not counted, because their connections never end: those that forward the director's own
    // probes, and those on the address of its own node (`isOnNode`).
    const keys = ledger.services.filter((key) => {
      const { isForProbes, isOnNode } = desired?.services.get(key) ?? {};
      return !isForProbes && !isOnNode && !this.#isHeldElsewhere(key, desired);
    });
    // `isQuiesced` means that all weights are 0. It is tested before counting, so that the count includes every
    // connection that was accepted until then. It is false in the first round, because the ledger lists all services
    // only at the end of that round. After VIPs have moved away, it also requires that their newest connections have
    // been sent to the new master.
    const isQuiesced =
      last !== undefined &&
      areQuiesced(this.#host.state.table, keys) &&
      this.#host.failover?.hasUnsentConnections !== true;
    // The last director that can serve the routed (BGP) VIPs does not withdraw them, so all its connections count.
    const isLastRoutedDirector = this.#host.failover?.mustKeepRoutedVips === true;
    const localServices = isLastRoutedDirector
      ? keys
      : keys.filter((key) => !canSurviveElsewhere(key, desired));
    const routedVips = new Set(isLastRoutedDirector ? [] : desired && listRoutedVips(desired));
    const routedServices = localServices.filter((key) =>
      this.#hasOnlyVips(key, desired, (vip) => routedVips.has(vip)),
    );
    // Quiet services have had no packet for a while, so routers no longer send their traffic here.
    const { quiet: quietServices, isStillRoutedHere } = this.#routedTraffic.check(
      routedServices,
      routedServices.length === 0 ? new Map() : this.#host.traffic.observeServiceStats(),
      nowMs,
    );
    const { active, inactive } = this.#host.traffic.countConnections(
      localServices.filter((key) => !quietServices.has(key)),
    );
    const relayedCount =
      desired === undefined ? 0 : this.#host.traffic.countRelayedConnections(desired.packetRules);
    const idleConnections = routedServices.length === 0 ? undefined : this.#countRelayed(quietServices);
    if (idleConnections !== undefined) this.#routedTraffic.restartConvergenceTimer(nowMs);
    const newProgress = {
      ...maintenance,
      isQuiesced,
      isStillRoutedHere:
        idleConnections === undefined
          ? isStillRoutedHere
          : this.#routedTraffic.hasNewClients(
              this.#host.failover?.routedRelay.countOwnConnections('new') ?? 0,
              nowMs,
            ),
      connections: {
        active: active + relayedCount + (idleConnections?.active ?? 0),
        inactive: inactive + (idleConnections?.inactive ?? 0),
      },
    };
    const maintenanceProgress = keepIfEqual(last?.maintenanceProgress, newProgress);
    this.#last = { atMs: nowMs, maintenanceProgress };
    return maintenanceProgress;
  }

  /**
   * Counts the connections of services that get no packets at present. Their idle and half-closed connections still
   * need this director, if the other directors relay packets to it.
   * @returns undefined if no connection at all is relayed to this director
   */
  #countRelayed(services: ReadonlySet<string>): ProcConnections | undefined {
    const relay = this.#host.failover?.routedRelay;
    const [open = 0, closed = 0] = [relay?.countOwnConnections('open'), relay?.countOwnConnections('closed')];
    if (open + closed === 0) return undefined;
    // IPVS also counts synchronized connections.
    const { active, inactive } = this.#host.traffic.countConnections(services);
    return { active: Math.min(open, active), inactive: Math.min(closed, inactive) };
  }

  /**
   * Whether another director holds all VIPs of the service. Its connections are synchronized to this host, but most do
   * not pass through it.
   */
  #isHeldElsewhere(service: string, desired: DesiredState | undefined): boolean {
    const { failover } = this.#host;
    return (
      failover !== undefined && this.#hasOnlyVips(service, desired, (vip) => failover.isHeldElsewhere(vip))
    );
  }

  #hasOnlyVips(
    service: string,
    desired: DesiredState | undefined,
    predicate: (vip: IpAddress) => boolean,
  ): boolean {
    const key = this.#host.state.table.get(service)?.key;
    return key !== undefined && hasOnlyVips(key, desired, predicate);
  }
}

/** Whether the connections of a service survive on any other director, because each picks the same real server. */
function canSurviveElsewhere(key: string, desired: DesiredState | undefined): boolean {
  const service = desired?.services.get(key);
  return desired !== undefined && service !== undefined && survivesDirectorChange(service, desired);
}

/**
 * Returns the kernel table without the zero weights that maintenance has set. The first state of a server's health
 * check is derived from its weight, and maintenance must not count as a failed check.
 */
export function withoutMaintenanceWeights(
  table: IpvsTable,
  desired: DesiredState,
  { drains }: Pick<Ledger, 'drains'>,
): Pick<IpvsTable, 'get' | 'entries'> {
  const leaving = new Set(drains.map((drain) => formatEntry(drain.service, drain.realServer)));
  return tableWithoutMaintenance(table, desired, (entry) => leaving.has(entry));
}

function areQuiesced(table: IpvsTable, keys: readonly string[]): boolean {
  return keys.every((key) =>
    [...(table.get(key)?.realServers.values() ?? [])].every(({ config }) => config.weight === 0),
  );
}

import { Caches, type Clock } from '../../base/index.ts';
import {
  computeChanges,
  findLostVips,
  hasRoutedVips,
  quiesceDirector,
  withdrawRoutedVips,
  withdrawUnservedVips,
  formatEntry,
  type ChangePlan,
  type DesiredState,
  type PeerFacts,
  type DrainRecord,
} from '../../plan/index.ts';
import { noHealth, type DirectorHealth, type HealthState } from '../health/director-health.ts';
import { MaintenanceWatch, tableForHealth } from '../host/maintenance-watch.ts';
import { UplinkWatch } from '../host/uplink-watch.ts';
import type { DesiredSource, DesiredView } from '../source/desired-source.ts';
import type { Ledger } from '../state/ledger.ts';
import { nextMaintenance, type Maintenance, type MaintenanceProgress } from '../state/maintenance.ts';
import type { DirectorWeights } from '../weights/director-weights.ts';
import { DeclaredState, type DeclaredStateOptions } from './declared-state.ts';

/**
 * Selects the draining real servers for which connections are counted before planning, because those counts end drains.
 * All are counted once a second. In between, only newly draining servers are counted, because check states arrive many
 * times a second while thousands of servers fail.
 */
class DrainCounts {
  #counted: ReadonlySet<string> = new Set();

  /**
   * Returns the services to read now, and records them as read.
   * @param isDue whether to read the services of all drains, or only those with a server that has not been counted
   * since its drain began
   */
  take(drains: readonly DrainRecord[], isDue: boolean): readonly string[] {
    const entries = new Set<string>();
    const services = new Set<string>();
    for (const { service, realServer } of drains) {
      const entry = formatEntry(service, realServer);
      entries.add(entry);
      if (isDue || !this.#counted.has(entry)) services.add(service);
    }
    this.#counted = entries;
    return [...services];
  }
}

export interface ReconcilePlannerOptions extends DeclaredStateOptions {
  readonly source: Pick<DesiredSource, 'current' | 'ownDirector'>;
  /** Without it, every real server counts as up. */
  readonly health?: DirectorHealth | undefined;
  /** Undefined in a cluster, where the controller computes weights. */
  readonly weights?: Pick<DirectorWeights, 'apply'> | undefined;
  readonly clock: Clock;
}

export interface HostCheck {
  /** Whether to read everything from the host. */
  readonly isFull: boolean;
  /** Whether to run the cheap drift check for changes by other programs, or to trust the cached host state. */
  readonly isDriftCheck: boolean;
}

/** What a reconcile has read, and what it will change. */
export interface PlannedReconcile {
  readonly view: DesiredView;
  /** The desired state of the kernel, with health checks and maintenance applied. */
  readonly desired: DesiredState;
  readonly health: HealthState;
  /** Whether each routed VIP has a healthy real server, as far as this director can tell. */
  readonly hasHealthyServers: boolean;
  /** The current maintenance, if any. */
  readonly maintenance: Maintenance | undefined;
  readonly progress: MaintenanceProgress | undefined;
  /** Undefined if nothing has changed since a reconcile that left nothing to do. */
  readonly plan: ChangePlan | undefined;
}

/** An election takes up to four adverts, and routers and neighbours need a few seconds to follow it. */
function computeHandOverMs(advertMilliseconds = 0): number {
  return Math.max(5000, 4000 + 4 * advertMilliseconds);
}
const noDirectors: readonly PeerFacts[] = [];

/** The result of applying a plan. */
export interface ReconcileOutcome {
  readonly ledger: Ledger;
  /** Whether the kernel has accepted all changes. */
  readonly isWithoutFailure: boolean;
  /** Whether nothing is left to do before `wakeAtMs`. */
  readonly isDone: boolean;
  /** The wall-clock time at which the next reconcile is due, if any. */
  readonly wakeAtMs: number | undefined;
}

/**
 * The read-only half of a reconcile: it reads the host and the objects, and computes the changes. The director and
 * `lvs-operator plan` share it, so `plan` prints exactly what the director does.
 */
export class ReconcilePlanner {
  readonly #options: ReconcilePlannerOptions;
  /** Everything that `plan` keeps between reconciles. */
  readonly #caches = new Caches();
  readonly #declared: DeclaredState;
  readonly #uplinks = new UplinkWatch();
  readonly #drainCounts = new DrainCounts();
  readonly #maintenance: MaintenanceWatch;
  /** The last reconcile that left nothing to do until `untilMs`. */
  #idle:
    (PlannedReconcile & { readonly hostVersion: number; readonly untilMs: number | undefined }) | undefined;
  /** The desired state that the last reconcile without a failure applied. */
  #previous: ({ readonly desired: DesiredState } & Pick<ChangePlan, 'packetRules' | 'sysctls'>) | undefined;
  #healthWakeAtMs: number | undefined;

  constructor(options: ReconcilePlannerOptions) {
    this.#options = options;
    this.#declared = new DeclaredState(options, this.#caches);
    this.#maintenance = new MaintenanceWatch(options.host);
  }

  /** The desired state of the last reconcile, before health checks and maintenance were applied. */
  get declared(): DesiredState | undefined {
    return this.#declared.current;
  }

  /** The time until health checks or maintenance need another reconcile, or undefined if they need none. */
  get dueInMs(): number | undefined {
    const { clock } = this.#options;
    const { recheckAtMs } = this.#maintenance;
    const times = [
      ...(this.#healthWakeAtMs === undefined ? [] : [this.#healthWakeAtMs - clock.wallMs()]),
      ...(recheckAtMs === undefined ? [] : [recheckAtMs - clock.monotonicMs()]),
    ];
    return times.length === 0 ? undefined : Math.min(...times);
  }

  async plan(ledger: Ledger, check: HostCheck): Promise<PlannedReconcile> {
    const { host, source, clock, weights } = this.#options;
    const startMs = clock.monotonicMs();
    if (check.isFull) this.#declared.checkFully();
    const view = source.current();
    const sharing = host.failover?.vips.follow({
      directors: view.cluster && (view.cluster.facts.peers ?? noDirectors),
      addressPools: view.resources.addressPools,
      isComplete: view.isComplete,
    });
    if (sharing !== undefined) host.conflicts.followSharing(sharing, startMs);
    // Connection counts decide when a drain ends. They are read once a second, and whenever drains may have changed.
    const mustCount =
      check.isDriftCheck ||
      this.#idle?.view.resources !== view.resources ||
      clock.wallMs() >= (this.#idle.untilMs ?? Number.POSITIVE_INFINITY);
    host.observe(check);
    if (mustCount) await host.countDraining(this.#drainCounts.take(ledger.drains, true));
    const nowMs = clock.wallMs();
    const maintenance = nextMaintenance((view.cluster ?? source).ownDirector, ledger.maintenance, nowMs);
    const declared = this.#declared.compute(view, ledger);
    const { desired, health, hasHealthyServers } = this.#evaluate(
      weights === undefined ? declared : await weights.apply(declared, this.#caches),
      ledger,
      maintenance,
    );
    const progress = this.#maintenance.check(maintenance, { nowMs: startMs, ledger, desired: this.declared });
    host.observeSysctls(desired.sysctls, check.isDriftCheck);
    const planned = { view, desired, health, hasHealthyServers, maintenance, progress, plan: undefined };
    if (this.#idle !== undefined && this.#isIdle(planned) && !(mustCount && ledger.drains.length > 0)) {
      this.#idle = { ...this.#idle, view };
      return planned;
    }

    // A server that was quiesced a moment ago has connections that were not counted yet.
    if (!mustCount) await host.countDraining(this.#drainCounts.take(ledger.drains, false));
    // With thousands of servers the steps before and after this line take tens of milliseconds each.
    await new Promise((resolve) => setImmediate(resolve));
    const plan = computeChanges(
      {
        desired,
        observed: host.state,
        ownedVips: ledger.vips,
        drains: ledger.drains,
        isComplete: view.isComplete,
        nowMs,
        previous: this.#previous?.desired,
        previousPacketRules: this.#previous?.packetRules,
        previousSysctls: this.#previous?.sysctls,
      },
      ledger.sysctlsBefore,
      this.#caches,
    );
    return { ...planned, plan };
  }

  /** Must be called after the changes of a plan were applied. The next plan starts from it. */
  finish(planned: PlannedReconcile, { ledger, isWithoutFailure, isDone, wakeAtMs }: ReconcileOutcome): void {
    const { plan, desired } = planned;
    if (plan === undefined) return;
    this.#declared.adoptAllocations(ledger.allocations);
    if (isWithoutFailure) this.#previous = { desired, packetRules: plan.packetRules, sysctls: plan.sysctls };
    const hostVersion = this.#options.host.state.version;
    this.#idle = isDone ? { ...planned, hostVersion, untilMs: wakeAtMs } : undefined;
  }

  /** Forces the next reconcile to compute a plan, even if nothing has changed. */
  forgetIdle(): void {
    this.#idle = undefined;
  }

  /** Whether nothing has changed since the last reconcile that left nothing to do. */
  #isIdle({ view, desired, health, maintenance }: PlannedReconcile): boolean {
    const last = this.#idle;
    return (
      last !== undefined &&
      last.desired === desired &&
      last.health === health &&
      last.maintenance === maintenance &&
      // While lists are incomplete nothing is removed, so completion can lead to changes.
      last.view.isComplete === view.isComplete &&
      last.hostVersion === this.#options.host.state.version
    );
  }

  /** Whether maintenance has only just begun. Clients need this director until they move to another. */
  #isHandingOver({ sinceMs }: Maintenance, declared: DesiredState): boolean {
    const { host, clock, configuration } = this.#options;
    const handOverMs = computeHandOverMs(configuration.failover?.advertMilliseconds);
    return (
      (host.failover?.isOwner === true || hasRoutedVips(declared)) && clock.wallMs() - sinceMs < handOverMs
    );
  }

  /** Applies health checks and maintenance to the declared state. */
  #evaluate(
    declared: DesiredState,
    ledger: Ledger,
    maintenance: Maintenance | undefined,
  ): Pick<PlannedReconcile, 'desired' | 'health' | 'hasHealthyServers'> {
    const { health, clock, host } = this.#options;
    const caches = this.#caches;
    const quiesce = (checked: DesiredState): DesiredState => {
      const desired = withdrawUnservedVips(checked, caches);
      if (maintenance === undefined) return desired;
      // Without another director, withdrawing the routed VIPs would break open connections.
      const withdrawn =
        host.failover?.isLastWithRouted === true ? desired : withdrawRoutedVips(desired, undefined, caches);
      return this.#isHandingOver(maintenance, desired) ? withdrawn : quiesceDirector(withdrawn, caches);
    };
    if (health === undefined)
      return { desired: quiesce(declared), health: noHealth, hasHealthyServers: true };
    const { table, links } = host.state;
    const isMaintained = maintenance !== undefined || ledger.maintenance !== undefined;
    const evaluated = health.evaluate(
      declared,
      isMaintained ? tableForHealth(table, declared, ledger) : table,
      this.#uplinks.areAllDown(links, this.#declared.uplinks),
      caches,
    );
    this.#healthWakeAtMs = evaluated.wakeInMs === undefined ? undefined : clock.wallMs() + evaluated.wakeInMs;
    const lost = findLostVips(declared, evaluated.desired, caches);
    const isIsolated = evaluated.health.memory.isolation !== undefined;
    // The routed master never withdraws VIPs for bad health, because no other director may be healthier.
    const served =
      host.failover?.hasOtherRoutedMaster === true
        ? withdrawRoutedVips(evaluated.desired, isIsolated ? undefined : lost, caches)
        : evaluated.desired;
    return { desired: quiesce(served), health: evaluated.health, hasHealthyServers: lost.size === 0 };
  }
}

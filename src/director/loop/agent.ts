import { formatErrorForUser } from '#base';
import type { DesiredState } from '#plan';
import { ReconcileTimer, warnUnusable } from '#runtime';
import type { DirectorMetrics } from '../endpoint/director-metrics.ts';
import type { SourceSnapshot } from '../source/desired-source.ts';
import { LedgerCache } from '../state/ledger-cache.ts';
import type { LedgerStore } from '../state/ledger.ts';
import { logMaintenance, type Maintenance } from '../state/maintenance.ts';
import {
  ReconcilePlanner,
  type HostReadMode,
  type PlannedReconcile,
  type ReconcilePlannerOptions,
} from './reconcile-planner.ts';
import { timerSlackMs } from '../host/maintenance-monitor.ts';
import { computeReplacedTimeouts } from '../host/idle-timeouts.ts';
import { notifyFollowers, type Follower } from './follower.ts';
import { KernelWriter } from './kernel-writer.ts';
import { ResultPublisher, type ResultPublisherOptions } from './result-publisher.ts';
import { RoundLog, type RoundCause } from './round-log.ts';

export interface DirectorAgentOptions
  extends Omit<ReconcilePlannerOptions, 'source' | 'lastGood'>, ResultPublisherOptions {
  readonly ledgerStore: LedgerStore;
  /** They get the result of each reconcile, in this order. @default none */
  readonly followers?: readonly Follower[];
  readonly metrics?: DirectorMetrics | undefined;
}

/** How long a drift check may be late, so that changed objects reach the kernel before it. */
const driftCheckGraceMs = 250;
/** Smaller clock steps come from time synchronization and have no relevant effect on drains. */
const clockJumpMs = 1000;
/**
 * After services are deleted, their iptables rules and VIPs are removed in later rounds of the same reconcile. Needing
 * more rounds than this is a bug.
 */
const maxRoundsPerReconcile = 6;

/**
 * The reconcile loop of a director. A reconcile is one or more rounds, and `#round` has the steps of a round. Each step
 * finds the keys that have changed by comparing its input with the last one. An event only starts a round sooner, so a
 * lost event delays a change by at most a second.
 *
 * A drift check looks cheaply for changes that other programs have made to the host, and a full check reads everything.
 */
export class DirectorAgent {
  readonly #options: DirectorAgentOptions;
  readonly #planner: ReconcilePlanner;
  readonly #ledger: LedgerCache;
  readonly #writer: KernelWriter;
  readonly #publisher: ResultPublisher;
  readonly #timer: ReconcileTimer;
  readonly #log: RoundLog;
  /** The events since the last round began. */
  readonly #causes = new Set<RoundCause>();
  #lastFullCheckMs = Number.NEGATIVE_INFINITY;
  #lastDriftCheckMs = Number.NEGATIVE_INFINITY;
  #lastResources: SourceSnapshot['resources'] | undefined;
  #lastReconcileMs: number | undefined;
  #reconcileFailure: string | undefined;
  #hasReconciledFully = false;
  #fitness: PlannedReconcile['fitness'] | undefined;
  /** The wall clock minus the monotonic clock at the last reconcile. */
  #clockOffsetMs: number | undefined;

  constructor(options: DirectorAgentOptions) {
    this.#options = options;
    const { logger, ledgerStore } = options;
    this.#planner = new ReconcilePlanner(options);
    this.#ledger = new LedgerCache({ store: ledgerStore, onWrite: (error) => this.#noteLedgerWrite(error) });
    this.#timer = new ReconcileTimer({ run: () => this.#runReconcile(), nextInMs: () => this.#nextInMs() });
    this.#log = new RoundLog(logger);
    this.#writer = new KernelWriter(options);
    this.#publisher = new ResultPublisher(options);
    const { readProblem } = this.#ledger;
    if (readProblem !== undefined) warnUnusable(logger, readProblem);
  }

  /**
   * Runs the first reconcile, then continues until `stop`.
   * @throws LvsError when the host cannot be used at all.
   */
  start(): Promise<void> {
    return this.#timer.start(() => this.reconcile());
  }

  /** Requests a reconcile as soon as possible. Repeated calls are coalesced. */
  wake(cause: RoundCause = 'objects'): void {
    this.#causes.add(cause);
    this.#timer.wake();
  }

  /** Stops the loop after the current reconcile. The kernel table stays unchanged. */
  async stop(): Promise<void> {
    await this.#timer.stop();
    await this.#ledger.flush();
    await this.#options.tableStore?.flush();
    this.#options.statusReporter.flush();
  }

  /** When the last reconcile finished, with or without an error, or undefined before the first. */
  get lastReconcileMs(): number | undefined {
    return this.#lastReconcileMs;
  }

  /** Whether a reconcile of the complete desired state has succeeded. */
  get hasReconciledFully(): boolean {
    return this.#hasReconciledFully;
  }

  /** The decision on this director's fitness that the last reconcile has applied. */
  get fitness(): PlannedReconcile['fitness'] | undefined {
    return this.#fitness;
  }

  /** The maintenance that a user has requested to drain this director, if any. */
  get maintenance(): Maintenance | undefined {
    return this.#ledger.current.maintenance;
  }

  /** The desired state of the last reconcile, before health checks and maintenance were applied. */
  get desired(): DesiredState | undefined {
    return this.#planner.declared;
  }

  /**
   * Runs one reconcile, in as many rounds as are needed.
   * @param isDriftCheckDue whether to start with a drift check. A reconcile triggered by an event checks only if one
   * is due, so that an edit does not wait for it.
   */
  async reconcile(isDriftCheckDue = true): Promise<void> {
    const { clock, metrics } = this.#options;
    const beganMs = clock.monotonicMs();
    let outcome = 'failed';
    try {
      for (let round = 0; round < maxRoundsPerReconcile; round++) {
        const needsAnotherRound = await this.#round(this.#nextCheck(isDriftCheckDue && round === 0));
        if (!needsAnotherRound) break;
        this.#causes.add('follow-up');
      }
      outcome = 'done';
    } finally {
      this.#lastReconcileMs = clock.monotonicMs();
      this.#options.statusReporter.confirmStatusIsCurrent();
      metrics?.count('lvs_director_passes_total', { outcome });
      metrics?.observe('lvs_director_pass_duration_seconds', {}, (this.#lastReconcileMs - beganMs) / 1000);
    }
  }

  async #runReconcile(): Promise<boolean> {
    try {
      await this.reconcile(false);
    } catch (error) {
      this.#reportReconcileFailure(error);
      return false;
    }
    if (this.#reconcileFailure !== undefined) this.#options.logger.info('reconciles succeed again');
    this.#reconcileFailure = undefined;
    return true;
  }

  #nextInMs(): number {
    const { clock, configuration, followers = [] } = this.#options;
    const checkInMs = this.#lastDriftCheckMs + configuration.driftCheckSeconds * 1000 - clock.monotonicMs();
    // After a failed reconcile, the other deadlines are in the past.
    if (this.#reconcileFailure !== undefined) return checkInMs;
    const dueAtMs = Math.min(...[this.#writer, ...followers].map((part) => part.dueAtMs ?? Infinity));
    return Math.min(checkInMs, dueAtMs - clock.monotonicMs(), this.#planner.dueInMs ?? checkInMs);
  }

  #nextCheck(isForced: boolean): HostReadMode {
    const { clock, configuration, source } = this.#options;
    const nowMs = clock.monotonicMs();
    const { resources } = source.current();
    const graceMs = resources === this.#lastResources ? -timerSlackMs : driftCheckGraceMs;
    this.#lastResources = resources;
    const isDriftCheck =
      isForced || nowMs - this.#lastDriftCheckMs >= configuration.driftCheckSeconds * 1000 + graceMs;
    const isFull = isDriftCheck && nowMs - this.#lastFullCheckMs >= configuration.fullCheckSeconds * 1000;
    // The times are set before the check, so that a failed check is not repeated at once.
    if (isFull) this.#lastFullCheckMs = nowMs;
    if (isDriftCheck) this.#lastDriftCheckMs = nowMs;
    return { isFull, isDriftCheck };
  }

  /** @returns true when another round has to follow at once. */
  async #round(check: HostReadMode): Promise<boolean> {
    const { host, followers = [] } = this.#options;
    const causes = this.#takeCauses(check);
    await this.#checkHost(check);
    const planned = await this.#planner.plan(this.#ledger.current, check, () => this.#readLedgerTime());
    this.#recordInLedger(planned);
    const written = await this.#writer.write(planned);
    this.#log.record(causes, planned, written);
    if (written.applyResult.failures.length === 0) this.#planner.noteApplied(planned);
    const reconciled = { ...planned, ...check, host: host.state };
    const report = notifyFollowers(followers, reconciled);
    this.#publisher.publish(reconciled, { ...written, ...report, ledger: this.#ledger.current });
    this.#hasReconciledFully ||= planned.sourceSnapshot.isComplete;
    this.#fitness = planned.fitness;
    return planned.plan.needsFollowUp && written.applyResult.applied.length > 0;
  }

  #takeCauses({ isFull, isDriftCheck }: HostReadMode): readonly RoundCause[] {
    if (isDriftCheck) this.#causes.add(isFull ? 'full check' : 'drift check');
    const causes = [...this.#causes];
    this.#causes.clear();
    return causes.length > 0 ? causes : ['deadline'];
  }

  /** Looks for changes on the host that no event announces, and repairs those that are outside the plan. */
  async #checkHost({ isFull, isDriftCheck }: HostReadMode): Promise<void> {
    const { host, clock, logger, metrics } = this.#options;
    this.#followWallClock();
    if (isFull) {
      this.#ensureIpvsTimeouts();
      // Reminds Ethernet switches of the MAC address through which this director's pods are reached.
      host.announceNodePath();
    }
    // Adds the missing real servers of connections that were synchronised from another director.
    await host.orphans?.adopt(this.desired?.allocations.marks);
    if (!isDriftCheck) return;
    host.conflicts.check(clock.monotonicMs());
    host.checkForSynFlood(clock.monotonicMs());
    // Keeps the host's own address ahead of the VIPs on its interface, or the kubelet could take a VIP for the node's.
    host.keepOwnAddressFirst();
    // Restores the shared VIPs, routes and routing rules that another program has deleted.
    host.restoreDeletedEntries(true);
    host.keepAcceptRa(Object.keys(this.#ledger.current.sysctlsBefore));
    // The resync plans a few VirtualServices again from the same input, in case a change was missed.
    const repairedServices = await this.#planner.resync();
    if (repairedServices.length === 0) return;
    metrics?.count('lvs_director_resync_repairs_total', {});
    logger.warn('the resync repaired a change that was missed; please report this', {
      among: repairedServices,
    });
  }

  #ensureIpvsTimeouts(): void {
    const { host, configuration } = this.#options;
    if (Object.keys(configuration.timeouts).length > 0) {
      const { timeoutsBefore: recordedTimeouts, services } = this.#ledger.current;
      // Services without recorded timeouts come from an older release, which did not record them.
      const isFromOlderRelease = recordedTimeouts === undefined && services.length > 0;
      this.#ledger.recordTimeouts(
        computeReplacedTimeouts(
          recordedTimeouts,
          configuration.timeouts,
          host.readTimeouts(),
          isFromOlderRelease,
        ),
      );
    }
    host.keepTimeouts();
  }

  /** New entries must be in the ledger before they are in the kernel. */
  #recordInLedger({ plan, maintenance }: PlannedReconcile): void {
    const { host, logger } = this.#options;
    logMaintenance(this.#ledger.current.maintenance, maintenance, logger);
    host.recordOriginalSysctls(plan.sysctls);
    this.#ledger.record(plan, maintenance, host.sysctlsBefore);
    host.noteOriginalSysctls(this.#ledger.current.sysctlsBefore);
  }

  /**
   * Shifts drains when the wall clock is stepped, so that they do not end early. Drains use wall-clock times because
   * they survive a restart.
   */
  #followWallClock(): void {
    const { clock, logger } = this.#options;
    const offsetMs = clock.wallMs() - clock.monotonicMs();
    const jumpMs = offsetMs - (this.#clockOffsetMs ?? offsetMs);
    this.#clockOffsetMs = offsetMs;
    if (Math.abs(jumpMs) < clockJumpMs) return;
    logger.warn('the clock of this host was set', { bySeconds: Math.round(jumpMs / 1000) });
    this.#ledger.moveDrains(jumpMs);
  }

  /**
   * Returns the wall time to compare with the drains in the ledger. A step of the clock since this round began is left
   * out, because the drains have not been shifted by it yet.
   */
  #readLedgerTime(): number {
    const { clock } = this.#options;
    const wallMs = clock.wallMs();
    const steadyMs = Math.round(clock.monotonicMs() + (this.#clockOffsetMs ?? 0));
    return Math.abs(wallMs - steadyMs) < clockJumpMs ? wallMs : steadyMs;
  }

  #noteLedgerWrite(error: unknown): void {
    const { metrics, statusReporter } = this.#options;
    if (error !== undefined) metrics?.count('lvs_director_ledger_write_errors_total', {});
    statusReporter.recordLedgerWrite(error);
  }

  /** Logs each error only once, although the reconcile is retried every second. */
  #reportReconcileFailure(error: unknown): void {
    const { logger } = this.#options;
    const reason = formatErrorForUser(error);
    if (reason !== this.#reconcileFailure)
      logger.error('reconcile failed; the kernel table stays unchanged', { error });
    this.#reconcileFailure = reason;
    this.#publisher.publishFailure(error);
  }
}

import type { DirectorMetrics } from '../endpoint/director-metrics.ts';
import { hasSameFields, type Clock, type Logger } from '#base';
import { isRepair, listStartingVips, type ChangePlan } from '#plan';
import {
  applyChanges,
  countByKind,
  countByReason,
  formatChangeKey,
  logFailures,
  type ApplyResult,
  type ChangeFailure,
} from '../host/apply.ts';
import { ConflictingWriterMonitor } from '../host/conflicting-writer-monitor.ts';
import type { Host } from '../host/host.ts';
import { RetryGate } from '../host/retry-gate.ts';
import type { ReconcileResult } from '../status/status-parts.ts';
import type { PlannedReconcile } from './reconcile-planner.ts';
import { DelayedVipReleases } from './vip-releases.ts';

export interface KernelWriterOptions {
  readonly host: Host;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics?: DirectorMetrics | undefined;
}

export type WriteResult = Pick<ReconcileResult, 'applyResult' | 'failures' | 'conflictingWriter'>;

/**
 * Sends the changes of a plan to the kernel, except those that must wait: the retry of a failed change, a VIP that is
 * still probed for duplicates, the release of a VIP that another service may take over, and a repair that another
 * program keeps undoing.
 */
export class KernelWriter {
  readonly #options: KernelWriterOptions;
  readonly #retryGate = new RetryGate();
  readonly #conflictingWriter: ConflictingWriterMonitor;
  readonly #releases: DelayedVipReleases;
  #failures = new Map<string, ChangeFailure>();
  #dueAtMs = Infinity;
  /** What the last plan was made from, if all of it was applied. */
  #lastAppliedInputs = {};

  constructor(options: KernelWriterOptions) {
    this.#options = options;
    this.#releases = new DelayedVipReleases((vip) => options.host.failover?.vips.has(vip) === true);
    this.#conflictingWriter = new ConflictingWriterMonitor(options.host, options.logger);
  }

  /** The monotonic time at which a drain or a waiting change needs another reconcile. */
  get dueAtMs(): number {
    return this.#dueAtMs;
  }

  async write({
    plan,
    desired,
    health,
    isRampStep,
    sourceSnapshot: { isComplete, resources },
  }: PlannedReconcile): Promise<WriteResult> {
    const { host, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const { version, table } = host.state;
    const inputs = { desired, isComplete, version, table, rules: plan.packetRules };
    // If the same plan was fully applied before, nothing is written. Otherwise a write that the host accepts without
    // effect would be repeated each second.
    const dueChanges = hasSameFields(this.#lastAppliedInputs, inputs) ? [] : plan.changes;
    const withoutEarlyReleases = this.#releases.withoutDelayedReleases(
      dueChanges,
      desired,
      resources.addressPools,
      nowMs,
    );
    const uncontested = this.#conflictingWriter.select(withoutEarlyReleases, nowMs);
    // `host.conflicts` probes VIPs for duplicates before they are bound. It also holds back the VIPs whose new servers
    // are not ready yet (`listStartingVips`).
    const { changes, wakeAfterMs = Infinity } = host.conflicts.selectApplicable(
      uncontested.changes,
      nowMs,
      () => listStartingVips(health.memory, desired),
    );
    const drainsInMs = (plan.wakeAtMs ?? Infinity) - clock.wallMs();
    this.#dueAtMs = Math.min(
      uncontested.wakeAtMs ?? Infinity,
      clock.monotonicMs() + Math.min(wakeAfterMs, drainsInMs),
    );
    // Creates the macvlan interfaces through which pods on directors are reached.
    host.ensureNodePaths(desired.nodePaths);
    const applyResult = await applyChanges(changes, {
      host,
      gate: this.#retryGate,
      nowMs: clock.monotonicMs(),
      desired,
      observed: host.state,
    });
    const isDone =
      applyResult.applied.length === dueChanges.length && plan.drains.length === 0 && !plan.needsFollowUp;
    this.#lastAppliedInputs = isDone ? inputs : {};
    this.#noteResult(plan, applyResult, isRampStep);
    return { applyResult, failures: this.#failures, conflictingWriter: this.#conflictingWriter.describe() };
  }

  #noteResult(plan: ChangePlan, result: ApplyResult, isRampStep: boolean): void {
    const { clock, logger, metrics } = this.#options;
    const { applied, failures } = result;
    logFailures(failures, logger);
    this.#conflictingWriter.record(applied, clock.monotonicMs());
    this.#options.host.conflicts.record(applied);
    this.#failures = this.#collectFailures(plan, result);
    // A round in which only ramps have changed weights is logged at debug level, because a ramp can edit weights each
    // second for hours.
    const isRoutine =
      isRampStep && applied.every((change) => change.type === 'ipvs' && change.reason === 'Changed');
    if (applied.length > 0)
      logger[isRoutine ? 'debug' : 'info']('reconcile applied changes', {
        ...countByReason(result),
        failed: failures.length,
      });
    if (metrics === undefined) return;
    const failedChanges = failures.map(({ change }) => change);
    for (const [changes, outcome] of [[applied, 'done'] as const, [failedChanges, 'refused'] as const])
      for (const [change, number] of countByKind(changes))
        metrics.count('lvs_director_changes_total', { change, outcome }, number);
    metrics.count('lvs_director_drift_repairs_total', {}, applied.filter(isRepair).length);
  }

  /**
   * Returns the changes that the kernel has just rejected, plus earlier failures that are still planned and await a
   * retry.
   */
  #collectFailures(plan: ChangePlan, result: ApplyResult): Map<string, ChangeFailure> {
    const failures = new Map<string, ChangeFailure>();
    if (this.#failures.size > 0) {
      const plannedKeys = new Set(plan.changes.map(formatChangeKey));
      for (const change of result.applied) plannedKeys.delete(formatChangeKey(change));
      for (const [key, failure] of this.#failures) if (plannedKeys.has(key)) failures.set(key, failure);
    }
    for (const failure of result.failures) failures.set(failure.key, failure);
    return failures;
  }
}

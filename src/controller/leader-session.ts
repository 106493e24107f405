import { addressOfName, virtualAddressName } from '#api';
import { objectKey, pause, type Clock, type IpAddress, type ObjectKey } from '#base';
import type { WatchedKind } from '#cluster';
import type { WorkQueue, WorkResult } from '#kube';
import type { AddressRecords } from '#plan';
import { whenGatewaysListed } from './address-owners.ts';
import { AddressRecordWriter } from './addresses/record-writer.ts';
import { ChangedStatuses } from './changed-statuses.ts';
import { ClusterDecisions } from './cluster-decisions.ts';
import { DecisionTimer } from './decision-timer.ts';
import { isUninstalling, type AbsentDirector } from './directors/absent-directors.ts';
import { DirectorReconciler } from './director-reconciler.ts';
import { recordElectionEvents } from './directors/owner-events.ts';
import { EndpointSession, type EndpointSessionOptions } from './endpoint-session.ts';
import { openReconcileQueue, splitKey } from './reconcile-queue.ts';
import { recordAddressChanges } from './status/address-events.ts';
import { ConditionEvents } from './status/condition-events.ts';
import { findEventSubject } from './status/event-subject.ts';
import { WriteFailureReporter } from './status/failure-reports.ts';
import { StatusReconciler } from './status/status-reconciler.ts';
import type { AddressOwners } from './stores/address-owner.ts';
import { relist, whenKindsSynced, type UnreadableKinds } from './stores/controller-stores.ts';
import { ClusterViewBuilder } from './stores/view-builder.ts';
import type { WeightPool, WeightsExplanation } from '#weight-pools';
import { RejectedWrites } from './rejected-writes.ts';
import { logDecisions } from './decision-log.ts';

export interface LeaderSessionOptions extends EndpointSessionOptions {
  /** The stored objects that cannot be parsed, by kind. */
  readonly unreadable: UnreadableKinds;
  /** The addresses that Services and Gateways have and ask for. */
  readonly addressOwners: AddressOwners;
  /**
   * The API server's clock, because the next leader compares the timestamps in VirtualAddress objects with its own
   * time.
   */
  readonly serverClock: Clock;
  /** Addresses that this process uses for the API server. */
  readonly apiServerAddresses: readonly IpAddress[];
}

/** The length of a pause between long computations, in which a renewal of the Lease can complete. */
const leaseRenewalPauseMs = 250;

export type QueueName = 'status' | 'endpoints';

/**
 * The work of this process while it leads: it decides, and writes what differs.
 *
 *   store events ─► gather ─► decide ─► keys of what differs ─► queue ─► statuses and events
 *        └────────────────────────────► `EndpointSession` ──────► queue ─► slices, then their statuses
 *
 * Endpoints do not wait for decisions about addresses, and slices do not wait for statuses. The first decision waits
 * until every store is filled and VirtualServices and pools have been listed again, so that it includes the last writes
 * of the leader before. Decisions are remembered until the session ends; the next one begins with the stored objects.
 */
export class LeaderSession {
  readonly #options: LeaderSessionOptions;
  readonly #stop = new AbortController();
  readonly #queue: WorkQueue;
  readonly #endpoints: EndpointSession;
  readonly #directors: DirectorReconciler;
  readonly #events: ConditionEvents;
  readonly #addressWriter: AddressRecordWriter;
  readonly #statuses: StatusReconciler;
  readonly #timer: DecisionTimer;
  readonly #changedStatuses: ChangedStatuses;
  readonly #decisions = new ClusterDecisions();
  /**
   * Rejected writes of address records (VirtualAddress objects), by name. The statuses of the VirtualServices that hold
   * the address report them.
   */
  readonly #addressRecordRejections = new RejectedWrites((name) => {
    const ip = addressOfName(name);
    for (const holder of (ip && this.#addressRecords[ip]?.holders) ?? [])
      this.#queue.add(`VirtualService ${objectKey(holder)}`);
  });
  /** Gathers the input of each decision from the stores. */
  #viewBuilder: ClusterViewBuilder | undefined;
  #unsubscribe: () => void = () => {};

  constructor(options: LeaderSessionOptions) {
    const { kinds, unreadable, client, statusWriter, recorder, clock, timers, logger } = options;
    this.#options = options;
    this.#changedStatuses = new ChangedStatuses(kinds);
    const failures = new WriteFailureReporter({
      logger,
      recorder,
      find: (key) => findEventSubject(kinds, this.#addressRecords, key),
    });
    this.#directors = new DirectorReconciler(options);
    this.#endpoints = new EndpointSession(options, {
      failures,
      decisions: this.#decisions,
      isWithdrawn: () => isUninstalling(this.absentDirectors),
      reportUnreadable: (key, signal) => this.#statuses.reportUnreadable('realServers', key, signal),
      enqueueVirtualService: (key) => this.#queue.add(`VirtualService ${key}`),
    });
    this.#events = new ConditionEvents(recorder, timers);
    this.#addressWriter = new AddressRecordWriter({
      client,
      store: kinds.virtualAddresses.store,
      decidedRecords: () => this.#addressRecords,
      onStored: (key) => this.#queue.add(`VirtualService ${key}`),
      rejections: this.#addressRecordRejections,
    });
    this.#statuses = new StatusReconciler({
      kinds,
      unreadable,
      statusWriter,
      addressRecords: this.#addressWriter,
      events: this.#events,
      clock,
      decisions: this.#decisions,
      weightStatusOf: (key) => this.#endpoints.weights.statusOf(key),
      isUninstalling: () => isUninstalling(this.absentDirectors),
      getAddressRecordRejection: (ip) => this.#addressRecordRejections.get(virtualAddressName(ip)),
      getSliceRejection: (key) => this.#endpoints.rejectionOf(key),
      expectsEndpoints: (key) => this.#endpoints.expectsEndpoints(key),
    });
    this.#timer = new DecisionTimer({ clock: options.serverClock, timers, decide: () => this.#decide() });
    const reconcile = (key: string, signal: AbortSignal) => this.#reconcile(key, signal);
    this.#queue = openReconcileQueue(options, { name: 'status', reconcile }, failures);
  }

  /** The work queues for statuses and for RealServers. */
  get queues(): Readonly<Record<QueueName, Pick<WorkQueue, 'size' | 'running' | 'added'>>> {
    return { status: this.#queue, endpoints: this.#endpoints.queue };
  }

  /** The nodes that should run a director but have no working one. */
  get absentDirectors(): readonly AbsentDirector[] {
    return this.#directors.absent;
  }

  /** The state of load-based weights, for each VirtualService that has them. */
  get weightPools(): ReadonlyMap<ObjectKey, WeightPool> {
    return this.#endpoints.weights.pools;
  }

  /** @returns undefined if the configured weights apply, or if the VirtualService is not known yet */
  explainWeights(key: ObjectKey): WeightsExplanation | undefined {
    return this.#endpoints.weights.explain(key);
  }

  /** Resolves after the first decision, or when the session ends before it. */
  async start(): Promise<void> {
    const { kinds, clock, timers } = this.#options;
    const { signal } = this.#stop;
    try {
      await whenKindsSynced(kinds, signal);
      await whenGatewaysListed(kinds, timers, signal);
      await relist(
        [kinds.virtualServices, kinds.addressPools, kinds.virtualAddresses] as WatchedKind<unknown>[],
        signal,
      );
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
    if (signal.aborted) return;
    this.#viewBuilder = new ClusterViewBuilder(this.#options, (urgency) => this.#timer.onChange(urgency));
    const beganMs = clock.monotonicMs();
    this.#decide();
    const subscriptions = [
      this.#options.kinds.directorPods?.store.subscribe(() => this.#timer.onChange('later')),
      recordElectionEvents(this.#options.kinds.directors.store, this.#options.recorder),
    ];
    this.#unsubscribe = () => subscriptions.forEach((unsubscribe) => unsubscribe?.());
    // In a large cluster, the first decision and the first reconcile of all endpoints take seconds each.
    if (clock.monotonicMs() - beganMs > leaseRenewalPauseMs) await pause(timers, leaseRenewalPauseMs, signal);
    if (signal.aborted) return;
    this.#endpoints.start(signal);
    this.#queue.start();
    const keysOf = ({ type, store }: Pick<WatchedKind<unknown>, 'type' | 'store'>) =>
      [...store.keys()].map((key) => `${type.kind} ${key}`);
    const listKeys = () =>
      [kinds.virtualServices, kinds.virtualAddresses, kinds.addressPools].flatMap(keysOf);
    void this.#options.resync.repeat(listKeys, (keys) => this.#resync(keys), signal);
  }

  /** Stops taking new work at once, and resolves when running work has finished. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#timer.stop();
    this.#viewBuilder?.close();
    this.#unsubscribe();
    await Promise.all([this.#queue.stop(), this.#endpoints.stop()]);
    this.#events.stop();
  }

  /** The specs of the VirtualAddress objects according to the last decision, by address. */
  get #addressRecords(): AddressRecords {
    return this.#decisions.records;
  }

  #resync(keys: readonly string[]): void {
    // Pending changes are decided first. Otherwise their writes would be counted as repairs by the resync.
    if (this.#timer.isPending) this.#decide();
    const subjects = keys.map(splitKey);
    this.#decide(subjects.flatMap(({ kind, name }) => (kind === 'VirtualService' ? [name] : [])));
    for (const key of keys) this.#queue.resync(key);
  }

  /** @param resynced VirtualServices to decide although nothing has changed */
  #decide(resynced?: readonly ObjectKey[]): void {
    const { clock, metrics } = this.#options;
    const beganMs = clock.monotonicMs();
    const cluster = this.#viewBuilder?.build(resynced);
    if (cluster === undefined) return;
    const nowMs = this.#timer.wallMs();
    const wasWithdrawn = isUninstalling(this.absentDirectors);
    const { names: directorNames, wakeInMs } = this.#directors.check(beganMs);
    const decidedPart = this.#decisions.update(cluster, nowMs, this.absentDirectors);
    logDecisions(this.#options.logger, [...(cluster.changed.kinds ?? [])], decidedPart);
    const { view, last, next } = decidedPart;
    for (const name of directorNames) this.#queue.add(`Director ${name}`);
    if (wasWithdrawn !== isUninstalling(this.absentDirectors)) this.#enqueueAll();
    if (wakeInMs !== undefined) this.#timer.wake(wakeInMs);
    // After a change of directors, VirtualServices are decided again in batches, so more decisions follow without a
    // change.
    if (this.#decisions.hasOutdatedServices) this.#timer.onChange('soon');
    recordAddressChanges(this.#options.recorder, view, { last, next });
    // `unstored` lists the addresses whose VirtualAddress differs from the decision.
    for (const ip of next.state.unstored) this.#queue.add(`VirtualAddress ${virtualAddressName(ip)}`);
    for (const key of this.#changedStatuses.list(decidedPart))
      if (resynced === undefined || !this.#queue.resync(key)) this.#queue.add(key);
    this.#endpoints.noteDecision(view, last, next);
    if (next.wakeAtMs !== undefined) this.#timer.wake(Math.max(next.wakeAtMs - nowMs, 0));
    metrics?.count('lvs_controller_decisions_total', {});
    metrics?.observe('lvs_controller_decision_duration_seconds', {}, (clock.monotonicMs() - beganMs) / 1000);
  }

  /** Enqueues the objects that change when an uninstall starts or ends. VirtualServices are enqueued anyway. */
  #enqueueAll(): void {
    for (const key of this.#options.kinds.addressPools.store.keys()) this.#queue.add(`AddressPool ${key}`);
    this.#endpoints.enqueueAll();
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<WorkResult> {
    const { kind, name } = splitKey(key);
    switch (kind) {
      case 'VirtualService':
        return this.#statuses.virtualService(name, signal);
      case 'VirtualAddress':
        return this.#addressWriter.write(name, signal);
      case 'AddressPool':
        return this.#statuses.addressPool(name, signal);
      default:
        return this.#directors.reconcile(name, signal);
    }
  }
}

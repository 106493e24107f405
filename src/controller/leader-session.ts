import { addressOfName, virtualAddressName, virtualServiceKeyOf } from '../api/index.ts';
import type { Clock, IpAddress, Logger, Timers } from '../base/index.ts';
import { observeWork } from '../cluster/index.ts';
import type { WatchedKind } from '../cluster/index.ts';
import { objectKey, WorkQueue } from '../kube/index.ts';
import type { EventRecorder, KubeClient, ObjectKey, StatusWriter, WorkResult } from '../kube/index.ts';
import type { PrometheusClient } from '../load/index.ts';
import type { AddressRecords } from '../plan/index.ts';
import type { ClusterView } from './stores/cluster-view.ts';
import type { ControllerMetrics } from './all-metrics.ts';
import { relist, whenKindsSynced } from './stores/controller-stores.ts';
import type { ControllerKinds, UnreadableKinds } from './stores/controller-stores.ts';
import { changedRealServers } from './changed-real-servers.ts';
import { ChangedStatuses } from './changed-statuses.ts';
import { decide } from './decide.ts';
import type { Decisions } from './decide.ts';
import { AbsenceReports } from './directors/absence-reports.ts';
import { recordOwners } from './directors/owner-events.ts';
import { AbsentDirectors, areWithdrawn } from './directors/absent-directors.ts';
import type { AbsentDirector } from './directors/absent-directors.ts';
import { DecisionTimer } from './decision-timer.ts';
import { DirectorGarbage } from './directors/director-garbage.ts';
import type { GrantedServices } from './endpoints/granted-services.ts';
import { EndpointPolicies } from './endpoints/endpoint-policy.ts';
import { findSubject } from './status/event-subject.ts';
import { FailureReports } from './status/failure-reports.ts';
import { RealServerReconciler } from './real-server-reconciler.ts';
import { StatusReconciler } from './status/status-reconciler.ts';
import { RecordWriter } from './addresses/record-writer.ts';
import { recordAddressChanges } from './status/address-events.ts';
import { recordTransitions } from './status/transition-events.ts';
import { WriteRefusals } from './write-refusals.ts';
import { ConditionEvents } from './status/condition-events.ts';
import { ViewBuilder } from './stores/view-builder.ts';
import type { WeightsExplanation } from './weights/weight-explanation.ts';
import { WeightLoop } from './weights/weight-loop.ts';
import type { WeightPool } from './weights/weight-pool.ts';

export interface LeaderSessionOptions {
  readonly kinds: ControllerKinds;
  readonly unreadable: UnreadableKinds;
  /** Fenced: a process that no longer leads writes nothing. */
  readonly client: KubeClient;
  readonly statusWriter: StatusWriter;
  readonly grants: GrantedServices;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  /** The next leader compares the times in our records with its own. */
  readonly serverClock: Clock;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  readonly logger: Logger;
  /** Addresses that this process uses for the API server. */
  readonly apiServerAddresses: readonly IpAddress[];
  readonly fieldManager: string;
  /** The Authorization header for directors. */
  readonly authorization: () => Promise<string | undefined>;
  readonly prometheus: PrometheusClient | undefined;
  readonly metrics?: ControllerMetrics | undefined;
}

export type QueueName = 'status' | 'endpoints';

/** A key that has failed too often is tried again after this time. The missing role or definition may exist by then. */
const resumeMs = 300_000;

/**
 * The work of this process while it leads: it decides, and writes what differs.
 *
 *   store events ─► gather ─► decide ─► keys of what differs ─► queue ─► statuses and events
 *        └────────────────────────────► keys of RealServers ──► queue ─► slices, then their statuses
 *
 * Endpoints do not wait for decisions about addresses, and slices do not wait for statuses. The first decision waits
 * until every store is filled and VirtualServices and pools have been listed again, so that it includes the last writes
 * of the leader before. Decisions are remembered until the session ends; the next one begins with the stored objects.
 */
export class LeaderSession {
  readonly #options: LeaderSessionOptions;
  readonly #stop = new AbortController();
  readonly #queue: WorkQueue;
  readonly #realServerQueue: WorkQueue;
  readonly #realServers: RealServerReconciler;
  readonly #failures: FailureReports;
  readonly #garbage: DirectorGarbage;
  readonly #absentDirectors: AbsentDirectors;
  readonly #absences: AbsenceReports;
  readonly #events: ConditionEvents;
  readonly #addressRecords: RecordWriter;
  readonly #statuses: StatusReconciler;
  readonly #weights: WeightLoop;
  readonly #timer: DecisionTimer;
  readonly #policies = new EndpointPolicies();
  readonly #changedStatuses: ChangedStatuses;
  /** By the name of a VirtualAddress. Its holders say so. */
  readonly #recordRefusals = new WriteRefusals((name) => {
    const ip = addressOfName(name);
    for (const holder of (ip && this.#records[ip]?.holders) ?? [])
      this.#queue.add(`VirtualService ${objectKey(holder)}`);
  });
  /** By RealServer. Its VirtualService says so, too. */
  readonly #sliceRefusals = new WriteRefusals((key) => {
    const realServer = this.#options.kinds.realServers.store.get(key);
    if (realServer === undefined) return;
    const virtualService = virtualServiceKeyOf(realServer);
    if (virtualService !== undefined) this.#queue.add(`VirtualService ${virtualService}`);
  });
  #view: ViewBuilder | undefined;
  #decisions: Decisions | undefined;
  #unfollow: () => void = () => {};

  constructor(options: LeaderSessionOptions) {
    const { kinds, unreadable, client, statusWriter, recorder, clock, timers, logger } = options;
    this.#options = options;
    this.#changedStatuses = new ChangedStatuses(kinds);
    this.#failures = new FailureReports({
      logger,
      recorder,
      find: (key) => findSubject(kinds, this.#records, key),
    });
    this.#garbage = new DirectorGarbage({
      directors: kinds.directors.store,
      nodes: kinds.nodes.store,
      client,
      clock,
      onDeleted: (director) => logger.info('a Director was deleted, as its node is gone', { director }),
    });
    this.#absentDirectors = new AbsentDirectors({
      nodes: kinds.nodes.store,
      directors: kinds.directors.store,
      pods: kinds.directorPods?.store,
      virtualServices: kinds.virtualServices.store,
      realServers: kinds.realServers.store,
      realServerSlices: kinds.realServerSlices.store,
      addressPools: kinds.addressPools.store,
    });
    this.#absences = new AbsenceReports({
      directors: kinds.directors.store,
      nodes: kinds.nodes.store,
      client,
      fieldManager: options.fieldManager,
      recorder,
      clock,
      logger,
    });
    this.#weights = this.#openWeights();
    this.#events = new ConditionEvents(recorder, timers);
    this.#addressRecords = new RecordWriter({
      client,
      store: kinds.virtualAddresses.store,
      decided: () => this.#records,
      onStored: (key) => this.#queue.add(`VirtualService ${key}`),
      refusals: this.#recordRefusals,
    });
    this.#statuses = new StatusReconciler({
      kinds,
      unreadable,
      statusWriter,
      addressRecords: this.#addressRecords,
      events: this.#events,
      clock,
      decisions: () => this.#decisions,
      weightVerdict: (key) => this.#weights.verdictOf(key),
      isWithdrawn: () => areWithdrawn(this.absentDirectors),
      recordRefusal: (ip) => this.#recordRefusals.get(virtualAddressName(ip)),
      sliceRefusal: (key) =>
        kinds.realServers.store
          .byIndex('virtualService', key)
          .map(({ metadata }) => this.#sliceRefusals.get(objectKey(metadata)))
          .find((answer) => answer !== undefined),
    });
    this.#realServers = this.#openRealServers();
    this.#timer = new DecisionTimer({ clock: options.serverClock, timers, decide: () => this.#decide() });
    this.#queue = this.#openQueue('status');
    this.#realServerQueue = this.#openQueue('endpoints');
  }

  /** Waiting and running keys: of statuses, and of RealServers. */
  get queues(): Readonly<Record<QueueName, Pick<WorkQueue, 'size' | 'running' | 'added'>>> {
    return { status: this.#queue, endpoints: this.#realServerQueue };
  }

  /** Nodes that should have a director, and have none that works. */
  get absentDirectors(): readonly AbsentDirector[] {
    return this.#absences.absent;
  }

  /** The pools of the VirtualServices with weights that follow the load. */
  get weightPools(): ReadonlyMap<ObjectKey, WeightPool> {
    return this.#weights.pools;
  }

  /** @returns undefined if the configured weights apply, or if the VirtualService is not known yet */
  explainWeights(key: ObjectKey): WeightsExplanation | undefined {
    return this.#weights.explain(key);
  }

  #openQueue(name: QueueName): WorkQueue {
    const { clock, timers, random, metrics } = this.#options;
    const queue: WorkQueue = new WorkQueue({
      work: (key, signal) => this.#work(key, signal),
      clock,
      timers,
      random,
      onWork: metrics && observeWork(metrics, name),
      groupOf: (key) => key.slice(key.indexOf(' ') + 1, key.indexOf('/')),
      onFailure: (key, error, isGivenUp) => {
        this.#failures.failed(key, error);
        metrics?.count('lvs_controller_reconcile_errors_total', { kind: key.slice(0, key.indexOf(' ')) });
        if (isGivenUp) queue.add(key, { delayMs: resumeMs });
      },
    });
    return queue;
  }

  #openWeights(): WeightLoop {
    const { kinds, client, authorization, prometheus, clock, timers, logger, metrics } = this.#options;
    return new WeightLoop({
      kinds,
      transport: client.transport,
      authorization,
      prometheus,
      clock,
      timers,
      logger,
      metrics,
      onRealServer: (key) => this.#addRealServer(key),
      onVirtualService: (key) => this.#queue.add(`VirtualService ${key}`),
    });
  }

  #openRealServers(): RealServerReconciler {
    const { kinds, client, statusWriter, recorder, clock, timers, logger, fieldManager, grants } =
      this.#options;
    return new RealServerReconciler({
      grants,
      stores: {
        pods: kinds.pods.store,
        endpointSlices: kinds.endpointSlices.store,
        realServers: kinds.realServers.store,
        realServerSlices: kinds.realServerSlices.store,
        virtualServices: kinds.virtualServices.store,
        nodes: kinds.nodes.store,
        servicePorts: kinds.servicePorts.store,
      },
      client,
      statusWriter,
      fieldManager,
      clock,
      timers,
      logger,
      policy: () => this.#policies.current,
      weights: this.#weights,
      refusals: this.#sliceRefusals,
      refusalsOf: (key) => this.#decisions?.realServers.get(key)?.refusals ?? [],
      healthOf: (key) => ({
        health: this.#decisions?.health.realServerOf(key),
        directors: this.#decisions?.health.directors ?? 0,
        isWithdrawn: areWithdrawn(this.absentDirectors),
      }),
      relist: (signal) => relist([kinds.pods, kinds.endpointSlices] as WatchedKind<unknown>[], signal),
      onStatus: (realServer, conditions) => recordTransitions(recorder, realServer, conditions),
    });
  }

  /** Resolves after the first decision, or when the session ends before it. */
  async start(): Promise<void> {
    const { kinds } = this.#options;
    const { signal } = this.#stop;
    try {
      await whenKindsSynced(kinds, signal);
      await relist(
        [kinds.virtualServices, kinds.addressPools, kinds.virtualAddresses] as WatchedKind<unknown>[],
        signal,
      );
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
    if (signal.aborted) return;
    this.#view = new ViewBuilder(this.#options, (urgency) => this.#timer.onChange(urgency));
    this.#decide();
    this.#realServers.begin(signal);
    const unfollow = [
      this.#realServers.follow((key) => this.#addRealServer(key)),
      this.#options.kinds.directorPods?.store.subscribe(() => this.#timer.onChange('later')),
      recordOwners(this.#options.kinds.directors.store, this.#options.recorder),
    ];
    this.#unfollow = () => unfollow.forEach((end) => end?.());
    this.#realServerQueue.start();
    this.#queue.start();
    this.#weights.start();
  }

  /** Resolves when nothing runs any more. New work stops at once. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#timer.stop();
    this.#view?.close();
    this.#unfollow();
    this.#weights.stop();
    await Promise.all([this.#queue.stop(), this.#realServerQueue.stop()]);
    this.#events.stop();
  }

  /** Who has which address, as it was decided last. */
  get #records(): AddressRecords {
    return this.#decisions?.state.allocations.addresses ?? {};
  }

  #addRealServer(key: ObjectKey): void {
    this.#realServerQueue.add(`RealServer ${key}`);
  }

  #decide(): void {
    const { clock, metrics } = this.#options;
    const beganMs = clock.monotonicMs();
    const view = this.#view?.build();
    if (view === undefined) return;
    const nowMs = this.#timer.wallMs();
    const last = this.#decisions;
    const { absent, wakeInMs } = this.#absentDirectors.look(beganMs);
    const next = decide(view, last?.state, nowMs, absent);
    this.#decisions = next;
    const wasWithdrawn = areWithdrawn(this.absentDirectors);
    for (const name of this.#absences.update(absent)) this.#queue.add(`Director ${name}`);
    if (wasWithdrawn !== areWithdrawn(absent)) this.#enqueueAll();
    if (wakeInMs !== undefined) this.#timer.wake(wakeInMs);
    recordAddressChanges(this.#options.recorder, view, { last, next });
    for (const ip of next.state.unstored) this.#queue.add(`VirtualAddress ${virtualAddressName(ip)}`);
    for (const key of this.#changedStatuses.list(view, last, next)) this.#queue.add(key);
    this.#enqueueRealServers(view, last, next);
    for (const director of this.#options.kinds.directors.store.values())
      if (this.#garbage.isSuspect(director)) this.#queue.add(`Director ${director.metadata.name}`);
    if (next.wakeAtMs !== undefined) this.#timer.wake(Math.max(next.wakeAtMs - nowMs, 0));
    metrics?.count('lvs_controller_decisions_total', {});
    metrics?.observe('lvs_controller_decision_duration_seconds', {}, (clock.monotonicMs() - beganMs) / 1000);
  }

  /** Adds all objects that an uninstall changes when it begins or ends. VirtualServices are added anyway. */
  #enqueueAll(): void {
    const { addressPools, realServers } = this.#options.kinds;
    for (const key of addressPools.store.keys()) this.#queue.add(`AddressPool ${key}`);
    for (const key of realServers.store.keys()) this.#addRealServer(key);
  }

  #enqueueRealServers(view: ClusterView, last: Decisions | undefined, next: Decisions): void {
    const { store } = this.#options.kinds.realServers;
    const addressPools = view.addressPools.map(({ specOnly }) => specOnly);
    const hasNewPolicy = this.#policies.update({ ...view, addressPools });
    const keys = hasNewPolicy ? store.keys() : changedRealServers(last, next, store.keys());
    for (const key of keys) this.#addRealServer(key);
  }

  async #work(key: string, signal: AbortSignal): Promise<WorkResult> {
    const result = await this.#reconcile(key, signal);
    this.#failures.succeeded(key);
    return result;
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<WorkResult> {
    const space = key.indexOf(' ');
    const name: ObjectKey = key.slice(space + 1);
    switch (key.slice(0, space)) {
      case 'VirtualService':
        await this.#statuses.virtualService(name, signal);
        return { kind: 'done' };
      case 'VirtualAddress':
        return this.#addressRecords.write(name, signal);
      case 'AddressPool':
        await this.#statuses.addressPool(name, signal);
        return { kind: 'done' };
      case 'RealServer':
        return this.#realServers.reconcile(name, signal);
      default:
        await this.#absences.write(name, signal);
        return this.#garbage.collect(name);
    }
  }
}

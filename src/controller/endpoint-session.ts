import { virtualServiceKeyOf } from '#api';
import { isEqualJson, objectKey, type Logger, type ObjectKey } from '#base';
import { isOwnerOfType, serviceType, type WatchedKind } from '#cluster';
import {
  beforeAndAfterOf,
  type EventRecorder,
  type KubeClient,
  type StatusWriter,
  type WorkQueue,
} from '#kube';
import type { PrometheusClient } from '#load-sources';
import { isGatewayServer } from '#plan';
import type { Decisions } from './decide.ts';
import { EndpointPolicies } from './endpoints/endpoint-policy.ts';
import type { GrantedServices } from './endpoints/granted-services.ts';
import { RealServerReconciler } from './real-server-reconciler.ts';
import { openReconcileQueue, splitKey, type ReconcileQueueOptions } from './reconcile-queue.ts';
import type { Resync } from './resync.ts';
import type { WriteFailureReporter } from './status/failure-reports.ts';
import { faultsOfRealServer } from './status/server-faults.ts';
import { recordTransitions } from './status/transition-events.ts';
import type { ClusterView } from './stores/cluster-view.ts';
import { relist, type ControllerKinds } from './stores/controller-stores.ts';
import { WeightLoop } from './weights/weight-loop.ts';
import { RejectedWrites } from './rejected-writes.ts';

export interface EndpointSessionOptions extends ReconcileQueueOptions {
  readonly kinds: ControllerKinds;
  /** A fenced client: writes fail when this process does not lead. */
  readonly client: KubeClient;
  readonly statusWriter: StatusWriter;
  /** Which RealServers may use Services of other namespaces, by a ReferenceGrant. */
  readonly grants: GrantedServices;
  readonly recorder: EventRecorder;
  readonly logger: Logger;
  readonly fieldManager: string;
  /** Returns the Authorization header with which the controller polls the directors for their connection counts. */
  readonly authorization: () => Promise<string | undefined>;
  readonly prometheus: PrometheusClient | undefined;
}

/** What the endpoint session needs from the rest of the leader. */
interface LeaderCallbacks {
  /** Logs reconciles that keep failing, and records events for them. */
  readonly failures: WriteFailureReporter;
  readonly decisions: Pick<Decisions, 'realServers' | 'health'>;
  /** Whether lvs-operator is being uninstalled, so that the directors have cleaned up and stopped serving. */
  isWithdrawn(): boolean;
  /** Enqueues a VirtualService because its status may have to change. */
  enqueueVirtualService(key: ObjectKey): void;
  /** Writes the status of a RealServer if it cannot be parsed. */
  reportUnreadable(key: ObjectKey, signal: AbortSignal): Promise<void>;
}

/**
 * Keeps the RealServerSlices and the status of each RealServer up to date while this process leads, including
 * load-based weights.
 */
export class EndpointSession {
  readonly queue: WorkQueue;
  readonly weights: WeightLoop;
  readonly #kinds: ControllerKinds;
  readonly #resync: Resync;
  readonly #leader: LeaderCallbacks;
  readonly #reconciler: RealServerReconciler;
  /** The rules for which addresses may be real servers. */
  readonly #policies = new EndpointPolicies();
  /** Rejected slice writes, by RealServer. The VirtualService's status reports them too. */
  readonly #rejections: RejectedWrites;
  #unsubscribe: () => void = () => {};

  constructor(options: EndpointSessionOptions, leader: LeaderCallbacks) {
    const { kinds, client, recorder } = options;
    this.#kinds = kinds;
    this.#leader = leader;
    this.#resync = options.resync;
    const enqueueVirtualServiceOf = (key: ObjectKey): void => {
      const realServer = kinds.realServers.store.get(key);
      const virtualService = realServer && virtualServiceKeyOf(realServer);
      if (virtualService !== undefined) leader.enqueueVirtualService(virtualService);
    };
    this.#rejections = new RejectedWrites(enqueueVirtualServiceOf);
    this.weights = new WeightLoop({
      ...options,
      transport: client.transport,
      onWeightsChanged: (key) => this.#enqueue(key),
      onStatusChanged: (key) => leader.enqueueVirtualService(key),
    });
    this.#reconciler = new RealServerReconciler({
      ...options,
      stores: {
        pods: kinds.pods.store,
        endpointSlices: kinds.endpointSlices.store,
        realServers: kinds.realServers.store,
        realServerSlices: kinds.realServerSlices.store,
        virtualServices: kinds.virtualServices.store,
        nodes: kinds.nodes.store,
        servicePorts: kinds.servicePorts.store,
      },
      policy: () => this.#policies.current,
      weights: this.weights,
      rejectedWrites: this.#rejections,
      rejectionsOf: (key) => leader.decisions.realServers.get(key)?.rejections ?? [],
      healthOf: (key) => ({
        health: leader.decisions.health.healthOf(key),
        reported: leader.decisions.health.problems.get(key),
        directorCount: leader.decisions.health.directorCount,
        // The weights of serving endpoints that differ from the configured one.
        changedWeights: leader.decisions.realServers.get(key)?.changedWeights,
        isWithdrawn: leader.isWithdrawn(),
      }),
      relist: (signal) => relist([kinds.pods, kinds.endpointSlices] as WatchedKind<unknown>[], signal),
      onNoEndpoints: enqueueVirtualServiceOf,
      onStatus: (realServer, conditions) => {
        // For a Gateway, the controller generates a RealServer and a VirtualService, and writes them one after the
        // other. So a missing VirtualService deserves no event.
        const awaitsVirtualService =
          isGatewayServer(realServer) && conditions.some(({ reason }) => reason === 'VirtualServiceNotFound');
        if (!awaitsVirtualService) recordTransitions(recorder, realServer, conditions);
      },
    });
    const reconcile = async (key: string, signal: AbortSignal) => {
      const { name } = splitKey(key);
      const result = await this.#reconciler.reconcile(name, signal);
      await leader.reportUnreadable(name, signal);
      return result;
    };
    this.queue = openReconcileQueue(options, { name: 'endpoints', reconcile }, leader.failures);
  }

  /** Call it after the first decision. */
  start(signal: AbortSignal): void {
    this.#reconciler.begin(signal);
    const subscriptions = [
      this.#reconciler.follow((key) => this.#enqueue(key)),
      this.#kinds.realServers.store.subscribe((change) => {
        // The status of a VirtualService repeats the faults of its RealServers, so it is updated when one appears or
        // ends.
        for (const version of beforeAndAfterOf(change)) {
          const key = virtualServiceKeyOf(version);
          if (key !== undefined && faultsOfRealServer(version).length > 0)
            this.#leader.enqueueVirtualService(key);
        }
      }),
    ];
    this.#unsubscribe = () => subscriptions.forEach((unsubscribe) => unsubscribe());
    this.queue.start();
    this.weights.start();
    const resync = (keys: readonly ObjectKey[]): void => {
      // Load-based weights change with time alone. Their writes are no sign of a missed change, so these RealServers
      // are enqueued as ordinary work, which the resync metric does not count.
      for (const key of keys)
        this.queue[this.weights.hasLoadBasedWeights(key) ? 'add' : 'resync'](`RealServer ${key}`);
    };
    void this.#resync.repeat(() => [...this.#kinds.realServers.store.keys()], resync, signal);
  }

  stop(): Promise<void> {
    this.#unsubscribe();
    this.weights.stop();
    return this.queue.stop();
  }

  /** Returns why the API server rejects a slice of this VirtualService, if it does. */
  rejectionOf(virtualService: ObjectKey): ReturnType<RejectedWrites['get']> {
    return this.#kinds.realServers.store
      .byIndex('virtualService', virtualService)
      .map(({ metadata }) => this.#rejections.get(objectKey(metadata)))
      .find((rejection) => rejection !== undefined);
  }

  /**
   * Whether RealServerSlices of this VirtualService are stored, or about to be. A VirtualService that a Service owns
   * expects them even without a RealServer, because the controller is about to generate one.
   */
  expectsEndpoints(virtualService: ObjectKey): boolean {
    const { realServers, virtualServices } = this.#kinds;
    const ownRealServers = realServers.store.byIndex('virtualService', virtualService);
    if (ownRealServers.length === 0)
      return isOwnerOfType(serviceType, virtualServices.store.get(virtualService)?.metadata.controller);
    return ownRealServers.some(({ metadata }) => !this.#reconciler.isEmpty(objectKey(metadata)));
  }

  /** Enqueues the RealServers that a decision affects. */
  noteDecision(cluster: ClusterView, last: Decisions | undefined, next: Decisions): void {
    // Without its status, a pool keeps its identity while its spec is unchanged.
    const addressPools = cluster.addressPools.map(({ withoutStatus }) => withoutStatus);
    if (this.#policies.update({ ...cluster, addressPools })) return this.enqueueAll();
    for (const key of changedRealServers(last, next, this.#kinds.realServers.store.keys()))
      this.#enqueue(key);
  }

  enqueueAll(): void {
    for (const key of this.#kinds.realServers.store.keys()) this.#enqueue(key);
  }

  #enqueue(key: ObjectKey): void {
    this.queue.add(`RealServer ${key}`);
  }
}

/**
 * Yields the RealServers for which a decision changed the rejections, the weights or the health reports. Yields all
 * RealServers when the first director reports or the last one disappears.
 */
function* changedRealServers(
  last: Decisions | undefined,
  next: Decisions,
  all: Iterable<ObjectKey>,
): Generator<ObjectKey> {
  for (const key of new Set([...next.realServers.keys(), ...(last?.realServers.keys() ?? [])])) {
    const [lastSummary, nextSummary] = [last?.realServers.get(key), next.realServers.get(key)];
    const isSame =
      isEqualJson(lastSummary?.rejections ?? [], nextSummary?.rejections ?? []) &&
      isEqualJson(lastSummary?.changedWeights ?? {}, nextSummary?.changedWeights ?? {});
    if (!isSame) yield key;
  }

  for (const key of [...next.health.problems.keys(), ...(last?.health.problems.keys() ?? [])])
    if (!isEqualJson(last?.health.problems.get(key), next.health.problems.get(key))) yield key;

  const { directorCount } = next.health;
  const before = last?.health.directorCount ?? directorCount;
  if ((before === 0) !== (directorCount === 0)) yield* all;
  for (const [key, health] of next.health.realServers())
    if (before !== directorCount || !isEqualJson(last?.health.healthOf(key), health)) yield key;
  for (const key of last?.health.realServers().keys() ?? [])
    if (next.health.healthOf(key) === undefined) yield key;
}

import type { VirtualServiceResource } from '#api';
import { objectKey, parseObjectKey, pause, type Logger, type ObjectKey } from '#base';
import { isOwnerOfType, type WatchedKind } from '#cluster';
import {
  apiVersionOf,
  isKubeError,
  beforeAndAfterOf,
  TrackedReads,
  type EventRecorder,
  type ObjectReference,
  type ReadableStore,
  type WorkQueue,
  type WorkResult,
} from '#kube';
import {
  openReconcileQueue,
  splitKey,
  type QueueWork,
  type ReconcileQueueOptions,
} from './reconcile-queue.ts';
import { WriteFailureReporter } from './status/failure-reports.ts';
import { whenKindsSynced, type ControllerKinds } from './stores/controller-stores.ts';
import { trackKinds, type TrackedKinds } from './stores/tracked-kinds.ts';

export interface WorkSessionOptions extends ReconcileQueueOptions {
  readonly kinds: ControllerKinds;
  readonly recorder: Pick<EventRecorder, 'record'>;
  readonly logger: Logger;
}

export interface Reconciler {
  /** @param key of an object that may be deleted */
  reconcile(key: ObjectKey, signal: AbortSignal, kind: string): Promise<WorkResult>;
}

export interface SessionWork {
  /** The name of the queue in metrics. */
  readonly name: string;
  /** The kinds that the session reconciles. */
  readonly subjects: readonly Pick<WatchedKind<unknown>, 'type' | 'store'>[];
  // @param kinds the stores, wrapped so that each read is tracked: a later change of what was read enqueues the object
  // whose reconcile has read it
  // @param reads shares one computed result between reconciles
  createReconciler(
    kinds: TrackedKinds,
    enqueue: (key: string) => void,
    reads: Pick<TrackedReads, 'shareResult'>,
  ): Reconciler;
}

/** How often to check whether a watched kind has lost its CRD, which no watch event reports. */
const pollMs = 1000;

/**
 * Reconciles the objects of some kinds while this process leads: each one at the start, and again when anything changes
 * that its last reconcile has read (`TrackedReads`). It shares only the stores with the `LeaderSession`, which decides
 * addresses and endpoints.
 */
export class WorkSession {
  readonly queue: WorkQueue;
  readonly #options: WorkSessionOptions;
  readonly #subjects: SessionWork['subjects'];
  readonly #reads = new TrackedReads((key) => this.queue.add(key));
  readonly #stop = new AbortController();
  readonly #unsubscribe: (() => void)[] = [];

  constructor(options: WorkSessionOptions, work: SessionWork) {
    const { kinds, recorder, logger } = options;
    this.#options = options;
    this.#subjects = work.subjects;
    const reconciler = work.createReconciler(
      trackKinds(kinds, this.#reads),
      (key) => this.queue.add(key),
      this.#reads,
    );
    const reconcile: QueueWork['reconcile'] = async (key, signal) => {
      const { kind, name } = splitKey(key);
      const result = await this.#reads
        .run(key, () => reconciler.reconcile(name, signal, kind))
        .catch(retryConflict);
      if (this.#find(key) === undefined) this.#reads.forget(key);
      return result;
    };
    const failures = new WriteFailureReporter({ logger, recorder, find: (key) => this.#find(key) });
    this.queue = openReconcileQueue(options, { name: work.name, reconcile }, failures);
  }

  /**
   * Enqueues the owners of the objects in a store, now and whenever an object changes. Tracked reads cannot do that for
   * a deleted owner, which may have left objects behind. `start` calls this for VirtualServices and RealServers.
   */
  followOwned<T>(
    store: Pick<ReadableStore<T>, 'values' | 'subscribe'>,
    ownerOf: (object: T) => string | undefined,
  ): void {
    const enqueue = (objects: Iterable<T>): void => {
      for (const key of [...objects].map(ownerOf)) if (key !== undefined) this.queue.add(key);
    };
    enqueue(store.values());
    this.#unsubscribe.push(store.subscribe((change) => enqueue(beforeAndAfterOf(change))));
  }

  /** Resolves when every key is enqueued, or when the session stops first. */
  async start(): Promise<void> {
    const { kinds, resync } = this.#options;
    const { signal } = this.#stop;
    await whenKindsSynced(kinds, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    if (signal.aborted) return;
    for (const key of this.#listKeys()) this.queue.add(key);
    for (const subject of this.#subjects)
      this.#unsubscribe.push(
        subject.store.subscribe((change) => {
          if (change.kind !== 'listed') this.queue.add(`${subject.type.kind} ${change.key}`);
        }),
      );
    const ownerOf = ({ metadata }: { readonly metadata: OwnedMetadata }): string | undefined => {
      const { namespace, controller } = metadata;
      const isReconciledHere = this.#subjects.some(({ type }) => isOwnerOfType(type, controller));
      return isReconciledHere && controller
        ? `${controller.kind} ${objectKey({ namespace, name: controller.name })}`
        : undefined;
    };
    this.followOwned(kinds.virtualServices.store, ownerOf);
    this.followOwned(kinds.realServers.store, ownerOf);
    this.queue.start();
    void this.#poll(signal);
    void resync.repeat(
      () => this.#listKeys(),
      (keys) => keys.forEach((key) => this.queue.resync(key)),
      signal,
    );
  }

  /** Stops taking new work at once, and resolves when running work has finished. */
  async stop(): Promise<void> {
    this.#stop.abort();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    await this.queue.stop();
    this.#reads.close();
  }

  async #poll(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.#reads.poll();
      await pause(this.#options.timers, pollMs, signal);
    }
  }

  #listKeys(): readonly string[] {
    return this.#subjects.flatMap(({ type, store }) => [...store.keys()].map((key) => `${type.kind} ${key}`));
  }

  /** Returns the event reference for a key's object, or undefined if the object was deleted. */
  #find(key: string): ObjectReference | undefined {
    const { kind, name } = splitKey(key);
    const { type, store } = this.#subjects.find((subject) => subject.type.kind === kind) ?? {};
    const uid = store?.entry(name)?.uid;
    if (type === undefined || uid === undefined) return undefined;
    const { namespace, name: objectName } = parseObjectKey(name);
    return {
      apiVersion: apiVersionOf(type),
      kind,
      ...(namespace !== undefined && { namespace }),
      name: objectName,
      uid,
    };
  }
}

/** A conflict means that the store lags, or that another client has written. */
function retryConflict(error: unknown): WorkResult {
  if (!isKubeError(error, 'LVS_KUBE_CONFLICT')) throw error;
  return { kind: 'again', afterMs: 200 };
}

type OwnedMetadata = Pick<VirtualServiceResource['metadata'], 'namespace' | 'controller'>;

import { apiVersion, requeueWhenStalled, findUnmetReadyCondition, withReconcilingOrStalled } from '#api';
import { formatErrorForUser, formatTime, type Logger } from '#base';
import { directorType, type ClusterConnection, type WatchedKind } from '#cluster';
import {
  isKubeError,
  StatusWriter,
  WorkQueue,
  type ReflectorHealth,
  type WorkQueueOptions,
  type WorkResult,
} from '#kube';
import { keepTransitionTimes, type DirectorReport } from './director-report.ts';
import type { StoredDirector } from '../source/own-director.ts';

export interface DirectorObjectOptions {
  readonly connection: ClusterConnection;
  readonly nodeName: string;
  readonly logger: Logger;
  /** The watch of this node's Director object. It runs from `start` to `stop`. */
  readonly ownDirector: WatchedKind<StoredDirector>;
  readonly onWork?: WorkQueueOptions['onWork'];
}

const minIntervalMs = 1000;

/**
 * Creates this node's Director object if it is missing, and writes the newest report to its status. It writes only on
 * change, and undoes edits at most once a second. While the API server is unreachable, it retries until the newest
 * report is written.
 */
export class DirectorObject {
  readonly #options: DirectorObjectOptions;
  readonly #ownDirector: WatchedKind<StoredDirector>;
  readonly #queue: WorkQueue;
  readonly #writer: StatusWriter;
  #report: DirectorReport | undefined;
  #lastWriteMs = Number.NEGATIVE_INFINITY;
  #lastFailure: string | undefined;

  constructor(options: DirectorObjectOptions) {
    this.#options = options;
    const { connection, nodeName } = options;
    this.#ownDirector = options.ownDirector;
    const { client, clock, timers, random } = connection;
    this.#writer = new StatusWriter({
      client,
      fieldManager: `lvs-director-${nodeName}`.slice(0, maxFieldManagerLength),
      clock,
      timers,
      random,
    });
    this.#queue = new WorkQueue({
      work: (_key, signal) => this.#write(signal),
      clock,
      timers,
      random,
      workers: 1,
      onWork: options.onWork,
      retries: Number.POSITIVE_INFINITY,
      longestDelayMs: 30_000,
      onFailure: (_key, error) => this.#logFailure(error),
    });
    // A user may delete or edit the object.
    this.#ownDirector.store.subscribe(() => this.#enqueue());
  }

  get queue(): Pick<WorkQueue, 'size' | 'running' | 'added'> {
    return this.#queue;
  }

  start(): void {
    this.#ownDirector.start();
    this.#queue.start();
  }

  /** Tries a failed write again when the watch works again. */
  noteWatchHealth({ kind }: ReflectorHealth): void {
    if (kind === 'healthy') this.#enqueue();
  }

  /** Writes this report now. The caller limits the rate. */
  publish(report: DirectorReport): void {
    this.#report = report;
    this.#queue.add(this.#options.nodeName);
  }

  /** Writes the last report if the API server accepts it within this time. */
  async stop(timeoutMs: number): Promise<void> {
    const { timers } = this.#options.connection;
    await this.#queue.stop();
    const timeout = new AbortController();
    const cancel = timers.after(timeoutMs, () => timeout.abort());
    await this.#write(timeout.signal).catch((error: unknown) => this.#logFailure(error));
    cancel();
    await this.#ownDirector.stop();
  }

  #enqueue(): void {
    const nowMs = this.#options.connection.clock.monotonicMs();
    this.#queue.add(this.#options.nodeName, {
      delayMs: Math.max(0, this.#lastWriteMs + minIntervalMs - nowMs),
    });
  }

  async #write(signal: AbortSignal): Promise<WorkResult> {
    const { connection, nodeName, logger } = this.#options;
    const report = this.#report;
    // Before the first list, it is unknown whether the object exists. The first store event queues the write again.
    if (report === undefined || this.#ownDirector.store.state.kind === 'unsynced') return { kind: 'done' };
    const stored = this.#ownDirector.store.get(nodeName);
    this.#lastWriteMs = connection.clock.monotonicMs();
    if (stored === undefined) {
      await this.#create(signal);
      logger.info('Director object created', { director: nodeName });
      return { kind: 'done' };
    }
    const { metadata, status } = stored;
    const { uid = '', resourceVersion = '' } = metadata;
    const generation = report.observedGeneration ?? stored.spec?.generation;
    const now = formatTime(connection.clock.wallMs());
    const mergedConditions = keepTransitionTimes(stored.conditions, report.conditions, generation);
    // While the director is not ready, this adds the condition `Reconciling`, which becomes `Stalled` after a deadline.
    const conditions = withReconcilingOrStalled(mergedConditions, findUnmetReadyCondition(mergedConditions), {
      stored: stored.conditions,
      now,
    });
    const observed = generation === undefined ? {} : { observedGeneration: generation };
    const outcome = await this.#writer.write(
      { type: directorType, metadata: { name: nodeName, uid, resourceVersion }, status },
      { ...report, conditions, ...observed },
      signal,
    );
    if (this.#lastFailure !== undefined)
      logger.info('the Director object can be written again', { director: nodeName });
    this.#lastFailure = undefined;
    return outcome === 'gone'
      ? { kind: 'again', afterMs: minIntervalMs }
      : requeueWhenStalled(conditions, now);
  }

  async #create(signal: AbortSignal): Promise<void> {
    const { connection, nodeName } = this.#options;
    const object = { apiVersion, kind: 'Director', metadata: { name: nodeName }, spec: {} };
    try {
      await connection.client.create(directorType, object, { signal });
    } catch (error) {
      if (!isKubeError(error, 'LVS_KUBE_CONFLICT')) throw error;
    }
  }

  /** Logs each kind of failure once, although writes are repeated. */
  #logFailure(error: unknown): void {
    const failure = isKubeError(error) ? error.code : formatErrorForUser(error);
    if (failure === this.#lastFailure) return;
    this.#lastFailure = failure;
    this.#options.logger.warn('the Director object was not written', {
      director: this.#options.nodeName,
      error,
    });
  }
}

/** The API server's limit on the length of a field manager. */
const maxFieldManagerLength = 128;

import { StringDecoder } from 'node:string_decoder';
import { formatErrorForUser, type Clock, type Logger, type Timers } from '#base';
import type { KubeClient } from './client.ts';
import { isKubeError, KubeError } from './kube-error.ts';
import { apiVersionOf, type ResourceType } from './kube-object.ts';
import { formatMicroTime } from './lease.ts';
import { RateLimit } from './rate-limit.ts';
import { WorkQueue, type WorkResult } from './work-queue.ts';

const eventType: ResourceType = {
  group: 'events.k8s.io',
  version: 'v1',
  plural: 'events',
  kind: 'Event',
  isNamespaced: true,
};

/** The object that an event is about. */
export interface ObjectReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly namespace?: string;
  readonly uid: string;
}

/** An event to record, which this file calls a note. Its field `note` is the message, as in the Events API. */
export interface EventNote {
  readonly regarding: ObjectReference;
  readonly type: 'Normal' | 'Warning';
  /** The reason in CamelCase: `AddressConflict`. */
  readonly reason: string;
  /** The action in CamelCase: `Allocate`. */
  readonly action: string;
  /** The message for users. */
  readonly note: string;
}

/** The result of a note: written as a new event, counted in an existing one, or dropped. */
export type EventOutcome = 'written' | 'repeated' | 'dropped';

export interface EventRecorderOptions {
  readonly client: KubeClient;
  /** `networking.lvs-operator.io/controller` */
  readonly reportingController: string;
  /** The pod or node that reports. */
  readonly reportingInstance: string;
  readonly clock: Clock;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  readonly logger: Logger;
  readonly onOutcome?: ((outcome: EventOutcome) => void) | undefined;
}

/** One event, and what must still be written to the API server. */
interface Series {
  readonly name: string;
  readonly namespace: string;
  readonly note: EventNote;
  readonly firstWallMs: number;
  count: number;
  /** The count that the API server has; 0: it does not have the event. */
  writtenCount: number;
  lastWallMs: number;
  lastMs: number;
}

/** A repetition within this time belongs to the same series, as in client-go. */
const seriesTimeoutMs = 6 * 60_000;
/** Repetitions within this time are written together. */
const seriesDelayMs = 10_000;
/** The rate limit for one object, as in client-go: 25 events at once, then one in five minutes. */
const perObjectLimit = { burst: 25, refillMs: 5 * 60_000 };
/**
 * The limit for all objects together. When a thousand fail at once, the first events are written immediately and the
 * rest are paced.
 */
const overallLimit = { burst: 200, refillMs: 200 };
const maxSeries = 1000;
/** The number of series that are evicted at once, because each eviction scans all of them. */
const evictionBatchSize = 20;
const maxNoteBytes = 1024;

/**
 * Writes events, which `kubectl describe` shows for an object.
 *
 * The cost is bounded: repetitions become a count, events are rate-limited per object and overall, nothing waits for
 * the API server, and memory is limited. So an event may be lost, and nothing may depend on one. The status of an
 * object has the current state.
 */
export class EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #series = new Map<string, Series>();
  readonly #limit = new RateLimit(perObjectLimit);
  readonly #queue: WorkQueue;
  #dropped = 0;

  constructor(options: EventRecorderOptions) {
    const { clock, timers, random, logger } = options;
    this.#options = options;
    this.#queue = new WorkQueue({
      work: (key) => this.#write(key),
      clock,
      timers,
      random,
      workers: 2,
      pace: overallLimit,
      groupOf: (key) => this.#series.get(key)?.namespace ?? '',
      retries: 4,
      firstDelayMs: 1000,
      onFailure: (key, error, isExhausted) => {
        if (!isExhausted) return;
        this.#drop();
        this.#series.delete(key);
        logger.debug('an event was dropped after several attempts', { reason: formatErrorForUser(error) });
      },
    });
    this.#queue.start();
  }

  /** Events that were not written, because of the limit or an error. */
  get dropped(): number {
    return this.#dropped;
  }

  #drop(): void {
    this.#dropped++;
    this.#options.onOutcome?.('dropped');
  }

  record(note: EventNote): void {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const key = seriesKey(note);
    const last = this.#series.get(key);
    if (last !== undefined && nowMs - last.lastMs < seriesTimeoutMs) {
      last.count++;
      this.#options.onOutcome?.('repeated');
      last.lastMs = nowMs;
      last.lastWallMs = clock.wallMs();
      this.#queue.add(key, { delayMs: seriesDelayMs });
      return;
    }
    if (!this.#limit.take(note.regarding.uid, nowMs)) {
      this.#drop();
      return;
    }
    if (last !== undefined) this.#forget(key, last);
    if (this.#series.size >= maxSeries) this.#forgetOldSeries(nowMs);
    this.#series.set(key, this.#createSeries(note, nowMs));
    this.#queue.add(key);
  }

  /** Drops events that are not written yet. */
  async stop(): Promise<void> {
    await this.#queue.stop();
    for (const { writtenCount } of this.#series.values()) if (writtenCount === 0) this.#drop();
    this.#series.clear();
  }

  #createSeries(note: EventNote, nowMs: number): Series {
    const { clock, random } = this.#options;
    const wallMs = clock.wallMs();
    const suffix = Array.from({ length: 4 }, () => hex(random() * 0x10000, 4)).join('');
    return {
      // Leaves room for the suffix within the 253 characters of a name.
      name: `${note.regarding.name.slice(0, 236)}.${suffix}`,
      // Events of objects without a namespace are in the default namespace.
      namespace: note.regarding.namespace ?? 'default',
      note,
      firstWallMs: wallMs,
      count: 1,
      writtenCount: 0,
      lastWallMs: wallMs,
      lastMs: nowMs,
    };
  }

  /**
   * Evicts the series that have ended. If none has, the namespace with the most series loses its oldest ones, which
   * come first in the map.
   */
  #forgetOldSeries(nowMs: number): void {
    for (const [key, series] of this.#series)
      if (nowMs - series.lastMs >= seriesTimeoutMs && series.writtenCount === series.count)
        this.#forget(key, series);
    if (this.#series.size < maxSeries) return;
    const byNamespace = Map.groupBy(this.#series, ([, { namespace }]) => namespace);
    const [largest = []] = [...byNamespace.values()].toSorted((a, b) => b.length - a.length);
    for (const [key, series] of largest.slice(0, Math.min(evictionBatchSize, Math.ceil(largest.length / 2))))
      this.#forget(key, series);
  }

  #forget(key: string, series: Series): void {
    if (series.writtenCount === 0) this.#drop();
    this.#series.delete(key);
    this.#queue.forget(key);
  }

  async #write(key: string): Promise<WorkResult> {
    const series = this.#series.get(key);
    if (series === undefined || series.count === series.writtenCount) return { kind: 'done' };
    const { count } = series;
    try {
      if (series.writtenCount === 0) await this.#createEvent(series);
      else await this.#patchSeries(series);
      if (series.writtenCount === 0) this.#options.onOutcome?.('written');
      series.writtenCount = count;
    } catch (error) {
      if (error instanceof KubeError && error.isRetryable) throw error;
      // The namespace is being deleted, or a permission is missing. A retry would fail too.
      this.#drop();
      this.#series.delete(key);
      this.#options.logger.debug('an event was refused', { reason: formatErrorForUser(error) });
    }
    return { kind: 'done' };
  }

  async #createEvent(series: Series): Promise<void> {
    const { client, reportingController, reportingInstance } = this.#options;
    const { regarding, type, reason, action, note } = series.note;
    try {
      await client.create(eventType, {
        apiVersion: apiVersionOf(eventType),
        kind: eventType.kind,
        metadata: { name: series.name, namespace: series.namespace },
        eventTime: formatMicroTime(series.firstWallMs),
        reportingController,
        reportingInstance: reportingInstance.slice(0, 128),
        regarding,
        type,
        reason,
        action,
        note: truncateBytes(note, maxNoteBytes),
        ...(series.count > 1 ? { series: seriesOf(series) } : {}),
      });
    } catch (error) {
      // An earlier request succeeded, but its response was lost.
      if (!isKubeError(error, 'LVS_KUBE_CONFLICT')) throw error;
    }
  }

  async #patchSeries(series: Series): Promise<void> {
    try {
      await this.#options.client.mergePatch(eventType, series, { series: seriesOf(series) });
    } catch (error) {
      // The API server deletes events after an hour.
      if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
      await this.#createEvent(series);
    }
  }
}

function seriesOf(series: Series): { count: number; lastObservedTime: string } {
  return { count: series.count, lastObservedTime: formatMicroTime(series.lastWallMs) };
}

/** The API server allows changes only to the series of an event, so a different note needs a new event. */
function seriesKey({ regarding, type, reason, action, note }: EventNote): string {
  return JSON.stringify([regarding.uid, regarding.kind, regarding.name, type, reason, action, note]);
}

function hex(value: number, digits: number): string {
  return Math.floor(value).toString(16).padStart(digits, '0');
}

/** Cuts a text to the limit of the API server, which is in bytes, without splitting a character. */
function truncateBytes(text: string, maxBytes: number): string {
  return new StringDecoder('utf8').write(Buffer.from(text).subarray(0, maxBytes));
}

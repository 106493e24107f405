import {
  formatErrorForUser,
  isRecord,
  evaluateRemoval,
  objectKey,
  pause,
  unreachable,
  type Clock,
  type HeldRemoval,
  type Logger,
  type ObjectKey,
  type Timers,
} from '#base';
import { Backoff } from './backoff.ts';
import type { KubeClient, ListOptions, ListPage } from './client.ts';
import { ReflectorHealthTracker, type ReflectorCounters, type ReflectorHealth } from './reflector-health.ts';
import { isKubeError, KubeError, kubeTimeout } from './kube-error.ts';
import {
  apiVersionOf,
  readStoredMeta,
  resourcePath,
  type KubeObject,
  type ResourceType,
  type StoredMeta,
} from './kube-object.ts';
import { LineSplitter } from './line-splitter.ts';
import { isOlderVersion, type MalformedObject, type Store, type StoreEntry } from './store.ts';
import { parseWatchEvent, type WatchEvent } from './watch-event.ts';
import {
  nextWatcherStep,
  initialWatcherState,
  maxStaleLists,
  type ListingState,
  type WatcherOutcome,
  type WatcherState,
} from './watcher.ts';

export interface ReflectorOptions<T, IndexName extends string> extends ListOptions {
  readonly client: KubeClient;
  readonly type: ResourceType;
  /** Turns an object into the form that the store keeps. If it throws, the object counts as malformed. */
  readonly parse: (object: KubeObject) => T;
  /**
   * Returns what to store for a malformed object that has no earlier version in the store, as after a restart.
   * Undefined stores nothing.
   */
  readonly substitute?: ((object: KubeObject) => T | undefined) | undefined;
  readonly store: Store<T, IndexName>;
  readonly clock: Clock;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  readonly logger: Logger;
  /** @default 500 */
  readonly pageSize?: number;
  /**
   * Whether the caller expects objects to exist, for example because it has saved some earlier. An empty first list
   * must then be confirmed by a second one.
   */
  readonly expectsEntries?: () => boolean;
  /** Whether the API server may lack this kind. The reflector keeps retrying. @default false */
  readonly isOptional?: boolean | undefined;
  /** Called when `health` has changed. */
  readonly onHealth?: (health: ReflectorHealth) => void;
}

/** The pages of a list so far. */
interface ParsedList<T> {
  readonly entries: Map<ObjectKey, StoreEntry<T>>;
  readonly malformed: Map<ObjectKey, MalformedObject>;
  // False if an item had no metadata, so that the list cannot prove that an object is gone.
  isComplete: boolean;
  // The number of items, including those that cannot be parsed.
  items: number;
}

/** The same limits as in client-go and kube-rs. */
const backoffLimits = { firstMs: 800, longestMs: 30_000, forgetMs: 120_000 };
/**
 * The API server ends a watch after a random time in this range, so that clients spread over all API servers again.
 */
const minWatchSeconds = 300;
const maxWatchSeconds = 600;
/** If the server has not ended the watch after this additional time, the connection is dead. */
const watchGraceMs = 10_000;
/**
 * Without any data for this long the watch is opened again, because its connection may be dead. That is no failure: the
 * server sends a bookmark every minute, but only if its version has changed.
 */
const silenceMs = 120_000;
/** A watch that ends sooner without events counts as rejected. */
const minUsefulWatchMs = 1000;
/** etcd accepts objects of 1.5 MiB, and JSON with managed fields is a few times that. */
const maxLineBytes = 16 * 1024 * 1024;

/**
 * Keeps a store equal to the objects of one kind: it lists them, watches, resumes the watch after an error, and lists
 * again only if it must.
 *
 * Guarantees: the store changes only by a complete list or a single event. A list that lacks most of the known
 * objects removes none of them until a second one agrees. After every failure there is another attempt, with growing
 * delays. An object that cannot be parsed affects only its own entry.
 * Caveat: the store is always a little behind. While `health` is degraded, it is as old as `health` says.
 */
export class Reflector<T, IndexName extends string = never> {
  readonly #options: ReflectorOptions<T, IndexName>;
  readonly #backoff: Backoff;
  #type: ResourceType;
  #activeRun: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;
  readonly #health: ReflectorHealthTracker;
  #hasBookmarks = false;
  /** The newest known version, to recognise an older list. */
  #newestVersion = '';
  /** The objects that a list lacked in large numbers, and whose removal waits until a second list agrees. */
  #heldRemoval: HeldRemoval | undefined;

  constructor(options: ReflectorOptions<T, IndexName>) {
    this.#options = options;
    this.#health = new ReflectorHealthTracker({ ...options, kind: options.type.kind });
    this.#backoff = new Backoff({ ...backoffLimits, random: options.random });
    this.#type = options.type;
  }

  /** The kind, in the version that the API server served last. */
  get type(): ResourceType {
    return this.#type;
  }

  get #operation(): string {
    return `WATCH ${resourcePath(this.#type, { namespace: this.#options.namespace })}`;
  }

  get health(): ReflectorHealth {
    return this.#health.current;
  }

  get counters(): ReflectorCounters {
    return this.#health.counters;
  }

  /** Objects that the last list lacked and that stay until a second one agrees. */
  get heldRemovals(): number {
    return this.#options.store.heldRemovals.size;
  }

  /** Starts. Does nothing if it runs already. */
  start(): void {
    if (this.#activeRun !== undefined) return;
    const stop = new AbortController();
    this.#activeRun = { stop, ended: this.#run(stop.signal) };
  }

  /** Lists again, and takes nothing more from earlier requests. Does nothing once `stop` has been called. */
  restart(): void {
    const last = this.#activeRun;
    if (last === undefined || last.stop.signal.aborted) return;
    last.stop.abort();
    const stop = new AbortController();
    this.#activeRun = { stop, ended: last.ended.then(() => this.#run(stop.signal)) };
  }

  /** Stops. After that the store does not change any more. */
  async stop(): Promise<void> {
    const run = this.#activeRun;
    run?.stop.abort();
    await run?.ended;
    this.#activeRun = undefined;
  }

  async #run(signal: AbortSignal): Promise<void> {
    let state: WatcherState = initialWatcherState;
    while (!signal.aborted) {
      const outcome = await this.#attempt(state, signal);
      if (signal.aborted) return;
      this.#health.recordOutcome(outcome);
      const { next, isDelayed } = nextWatcherStep(state, outcome);
      state = next;
      if (!isDelayed) continue;
      const delayMs = this.#backoff.nextDelayMs(this.#options.clock.monotonicMs());
      await pause(this.#options.timers, Math.max(delayMs, minDelayMs(outcome)), signal);
    }
  }

  /** One list or one watch. Never rejects. */
  async #attempt(state: WatcherState, signal: AbortSignal): Promise<WatcherOutcome> {
    switch (state.kind) {
      case 'listing':
        return this.#listNewest(state, signal).catch(
          (error: unknown) => ({ kind: 'failed', error }) as const,
        );
      case 'watching':
        return this.#watch(state.resourceVersion, signal);
      default:
        return unreachable(state);
    }
  }

  /** Lists the newest version of the kind that the API server has. */
  async #listNewest(state: ListingState, signal: AbortSignal): Promise<WatcherOutcome> {
    let { type } = this.#options;
    for (const older of type.olderVersions ?? []) {
      try {
        return await this.#list(type, state, signal);
      } catch (error) {
        if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
        type = { ...type, version: older };
      }
    }
    return this.#list(type, state, signal);
  }

  async #list(type: ResourceType, state: ListingState, signal: AbortSignal): Promise<WatcherOutcome> {
    const { client, clock, pageSize = 500 } = this.#options;
    const listStartedMs = clock.monotonicMs();
    const list: ParsedList<T> = { entries: new Map(), malformed: new Map(), isComplete: true, items: 0 };
    let continueToken: string | undefined;
    let resourceVersion: string;
    do {
      const limit = state.isPaged ? { limit: pageSize } : {};
      let page: ListPage;
      try {
        page = await client.listPage(type, this.#options, { ...limit, continueToken, signal });
      } catch (error) {
        if (continueToken !== undefined && isKubeError(error, 'LVS_KUBE_EXPIRED'))
          return { kind: 'token-expired' };
        throw error;
      }
      this.#health.noteData();
      ({ continueToken, resourceVersion } = page);
      if (signal.aborted) return { kind: 'ended', resourceVersion, hasEndedAtOnce: true };
      if (isOlderVersion(resourceVersion, this.#newestVersion) && state.staleLists < maxStaleLists)
        return { kind: 'stale-list' };
      this.#parsePage(type, page, list);
    } while (continueToken !== undefined);
    this.#newestVersion = resourceVersion;
    this.#type = type;
    return this.#applyList(list, { resourceVersion, listStartedMs });
  }

  /** Each page is parsed as it arrives. All raw pods of a large cluster would take gigabytes, and seconds to parse. */
  #parsePage(type: ResourceType, { items }: ListPage, list: ParsedList<T>): void {
    list.items += items.length;
    for (const item of items) {
      const meta = readStoredMeta(item);
      if (meta === undefined || !isRecord(item)) {
        list.isComplete = false;
        this.#warn('a listed object has no metadata, so this list removes nothing', {});
        continue;
      }
      const found = this.#parse(type, meta, item);
      if (found.entry !== undefined) list.entries.set(found.entry.key, found.entry);
      if (found.kind === 'bad') list.malformed.set(found.problem.key, found.problem);
    }
  }

  #applyList(
    { entries, malformed, isComplete, items }: ParsedList<T>,
    { resourceVersion, listStartedMs }: { readonly resourceVersion: string; readonly listStartedMs: number },
  ): WatcherOutcome {
    const { store, clock } = this.#options;
    const removed = [...store.keys()].filter((key) => !entries.has(key) && !malformed.has(key));
    // An incomplete list proves no removal: it neither begins a wait nor ends one.
    if (isComplete) this.#holdMassRemoval(new Set(removed), items, listStartedMs);
    const held = this.#heldRemoval;
    if (held !== undefined && store.state.kind === 'unsynced')
      return { kind: 'unconfirmed', afterMs: held.confirmableMs - clock.monotonicMs() };
    this.#health.noteList();
    store.replace({
      resourceVersion,
      entries,
      malformed,
      isComplete,
      ...(held && { heldRemovals: held.keys }),
    });
    return { kind: 'listed', resourceVersion };
  }

  #holdMassRemoval(removed: ReadonlySet<ObjectKey>, listedCount: number, listStartedMs: number): void {
    const { store, clock, expectsEntries } = this.#options;
    const last = this.#heldRemoval;
    const isExpected = store.state.kind === 'unsynced' && expectsEntries?.() === true;
    const knownCount = store.size;
    const nowMs = clock.monotonicMs();
    // The result is undefined if this is no mass removal, or if this list confirms it.
    this.#heldRemoval = evaluateRemoval(
      { removed, knownCount, listedCount, expectsEntries: isExpected, requestedMs: listStartedMs, nowMs },
      last && { ...last, keys: store.state.kind === 'synced' ? store.heldRemovals : last.keys },
    );
    const counts = { known: knownCount, missing: removed.size };
    if (last === undefined && this.#heldRemoval !== undefined)
      this.#warn('most objects are missing from the list; they stay until a second list agrees', counts);
    if (last !== undefined && this.#heldRemoval === undefined)
      this.#options.logger.info('a second list decided which objects are removed', {
        ...this.#logKeys(),
        ...counts,
      });
  }

  /** Parses an object, or returns the stored one if its version is the same. */
  #parse(
    type: ResourceType,
    meta: StoredMeta,
    object: Readonly<Record<string, unknown>>,
  ):
    | { readonly kind: 'good'; readonly entry: StoreEntry<T> }
    | { readonly kind: 'bad'; readonly problem: MalformedObject; readonly entry: StoreEntry<T> | undefined } {
    const { store, parse, substitute } = this.#options;
    const { uid, resourceVersion } = meta;
    const key = objectKey(meta);
    const stored = store.entry(key);
    if (stored?.uid === uid && stored.resourceVersion === resourceVersion && !store.malformed.has(key))
      return { kind: 'good', entry: stored };
    // The items of a list have no kind and apiVersion of their own.
    const completeObject = { apiVersion: apiVersionOf(type), kind: type.kind, ...object, metadata: meta };
    try {
      return { kind: 'good', entry: { key, uid, resourceVersion, object: parse(completeObject) } };
    } catch (error) {
      const problem = { key, uid, resourceVersion, message: formatErrorForUser(error) };
      this.#warn('an object cannot be read; its last good version stays in effect', {
        key,
        reason: problem.message,
      });
      const substituted = stored?.uid === uid ? undefined : substitute?.(completeObject);
      const entry =
        substituted === undefined ? undefined : { key, uid, resourceVersion, object: substituted };
      return { kind: 'bad', problem, entry };
    }
  }

  async #watch(from: string, signal: AbortSignal): Promise<WatcherOutcome> {
    const { client, clock, timers, random } = this.#options;
    const type = this.#type;
    const timeoutSeconds = minWatchSeconds + Math.floor(random() * (maxWatchSeconds - minWatchSeconds));
    const startMs = clock.monotonicMs();
    const dead = new AbortController();
    const silent = new AbortController();
    const deadlineMs = timeoutSeconds * 1000 + watchGraceMs;
    const cancelDeadline = timers.after(deadlineMs, () =>
      dead.abort(kubeTimeout(this.#operation, deadlineMs)),
    );
    const confirmation = this.#whenConfirmable();
    let cancelSilence = (): void => {};
    const watchPosition = { resourceVersion: from, events: 0 };
    try {
      const watchSignal = AbortSignal.any([signal, dead.signal, silent.signal, confirmation.signal]);
      const stream = await client.watch(type, this.#options, {
        resourceVersion: from,
        timeoutSeconds,
        signal: watchSignal,
      });
      this.#health.noteWatch();
      const splitter = new LineSplitter(maxLineBytes);
      const restartSilenceTimer = (): void => {
        cancelSilence();
        if (this.#hasBookmarks) cancelSilence = timers.after(silenceMs, () => silent.abort());
      };
      restartSilenceTimer();
      for await (const chunk of stream) {
        if (watchSignal.aborted) break;
        this.#health.noteData();
        for (const line of splitter.push(chunk)) {
          const event: WatchEvent =
            line.kind === 'line'
              ? parseWatchEvent(this.#operation, line.text)
              : { kind: 'unreadable', message: `a line of ${line.bytes} bytes` };
          const end = this.#applyEvent(event, watchPosition);
          if (end !== undefined) return end;
        }
        restartSilenceTimer();
      }
      watchSignal.throwIfAborted();
    } catch (error) {
      if (confirmation.signal.aborted) return { kind: 'unconfirmed', afterMs: 0 };
      if (silent.signal.aborted)
        return { kind: 'ended', resourceVersion: watchPosition.resourceVersion, hasEndedAtOnce: false };
      // An upgrade of the CRD may have replaced this version with another.
      if (type.olderVersions !== undefined && isKubeError(error, 'LVS_KUBE_NOT_FOUND'))
        // `lost` means that the watch cannot be resumed, so all objects are listed again.
        return { kind: 'lost' };
      return { kind: 'failed', error, resourceVersion: watchPosition.resourceVersion };
    } finally {
      cancelDeadline();
      cancelSilence();
      confirmation.cancel();
    }
    // A watch that has ended at once counts as rejected, so the next attempt is delayed.
    const hasEndedAtOnce = watchPosition.events === 0 && clock.monotonicMs() - startMs < minUsefulWatchMs;
    return { kind: 'ended', resourceVersion: watchPosition.resourceVersion, hasEndedAtOnce };
  }

  /**
   * Returns a signal that aborts when a second list may confirm a held removal. Then the watch ends and that list
   * follows.
   */
  #whenConfirmable(): { readonly signal: AbortSignal; readonly cancel: () => void } {
    const { clock, timers } = this.#options;
    const confirm = new AbortController();
    const held = this.#heldRemoval;
    if (held === undefined) return { signal: confirm.signal, cancel: () => {} };
    const waitMs = Math.max(held.confirmableMs - clock.monotonicMs(), 0);
    return { signal: confirm.signal, cancel: timers.after(waitMs, () => confirm.abort()) };
  }

  /** Applies one event. @returns the outcome if the watch ends with it */
  #applyEvent(
    event: WatchEvent,
    watchPosition: { resourceVersion: string; events: number },
  ): WatcherOutcome | undefined {
    watchPosition.events++;
    switch (event.kind) {
      case 'put': {
        const found = this.#parse(this.#type, event.meta, event.object);
        if (found.entry !== undefined) this.#options.store.put(found.entry);
        if (found.kind === 'bad') this.#options.store.putMalformed(found.problem);
        this.#advance(watchPosition, event.meta.resourceVersion);
        return undefined;
      }
      case 'deleted':
        this.#options.store.remove(objectKey(event.meta), event.meta.uid, event.meta.resourceVersion);
        this.#advance(watchPosition, event.meta.resourceVersion);
        return undefined;
      case 'bookmark':
        this.#hasBookmarks = true;
        this.#advance(watchPosition, event.resourceVersion);
        return undefined;
      case 'error':
        // An error does not count as an event, because a server that sends only errors is rejecting the watch.
        watchPosition.events--;
        return { kind: 'failed', error: event.error, resourceVersion: watchPosition.resourceVersion };
      case 'unreadable':
        this.#warn('a watch event cannot be read; all objects are listed again', { reason: event.message });
        return { kind: 'lost' };
      default:
        return unreachable(event);
    }
  }

  #advance(watchPosition: { resourceVersion: string }, version: string): void {
    if (isOlderVersion(version, watchPosition.resourceVersion)) return;
    watchPosition.resourceVersion = version;
    this.#newestVersion = version;
  }

  #warn(message: string, keys: Readonly<Record<string, unknown>>): void {
    this.#options.logger.warn(message, { ...this.#logKeys(), ...keys });
  }

  #logKeys(): Record<string, unknown> {
    return { kind: this.#options.type.kind };
  }
}

/** Returns the minimum delay that Retry-After or a held removal requires, regardless of the backoff. */
function minDelayMs(outcome: WatcherOutcome): number {
  if (outcome.kind === 'unconfirmed') return outcome.afterMs;
  return outcome.kind === 'failed' && outcome.error instanceof KubeError
    ? (outcome.error.retryAfterMs ?? 0)
    : 0;
}

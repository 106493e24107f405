import { Heap, type Clock, type Timers } from '#base';
import { backoffStepMs } from './backoff.ts';
import { FairTurns } from './fair-turns.ts';
import { KubeError } from './kube-error.ts';
import { RateLimit, type RateLimitOptions } from './rate-limit.ts';

/** The result of work on a key. */
export type WorkResult =
  | { readonly kind: 'done' }
  /** Work on the key again after this time. */
  | { readonly kind: 'again'; readonly afterMs: number };

/** One finished attempt. */
export interface FinishedWork {
  /** Time from when it was due to its start. */
  readonly waitedMs: number;
  readonly workedMs: number;
  readonly isFailed: boolean;
}

export interface WorkQueueOptions {
  /** Reconciles one key by the current state, whatever the reason for the call. The signal aborts at `stop`. */
  readonly work: (key: string, signal: AbortSignal) => Promise<WorkResult>;
  readonly clock: Clock;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  /**
   * The limit of keys in progress at the same time. One group (see `groupOf`) never gets the last worker, unless there
   * is only one.
   * @default 5
   */
  readonly workers?: number;
  /**
   * Returns the group of a key, such as its namespace. Busy groups get equal working time.
   * @default each key is its own group
   */
  readonly groupOf?: (key: string) => string;
  /** The rate limit for starting work on keys. Keys that have to wait keep their order. @default no limit */
  readonly pace?: RateLimitOptions;
  /**
   * Number of retries before a key is given up.
   * @default 12, which takes about half an hour with the default delays
   */
  readonly retries?: number;
  /** @default 250 */
  readonly firstDelayMs?: number;
  /** @default 300 000 */
  readonly longestDelayMs?: number;
  /** Called after a failed attempt. `isExhausted`: the key is not tried again until it is added again. */
  readonly onFailure: (key: string, error: unknown, isExhausted: boolean) => void;
  /** Called after every attempt. */
  readonly onWork?: ((work: FinishedWork) => void) | undefined;
}

export interface AddOptions {
  /** Among due keys, higher priorities come first. @default 0 */
  readonly priority?: number;
  /** @default 0 */
  readonly delayMs?: number;
}

interface Item {
  readonly key: string;
  readonly dueMs: number;
  readonly priority: number;
  /** Order of arrival, which breaks ties. */
  readonly sequence: number;
}

interface ReadyItem {
  readonly item: Item;
  readonly group: string;
  /** Its place in the fair order among the groups (`FairTurns`). Lower turns come first. */
  readonly turn: number;
}

/**
 * How many keys may start in one iteration of the event loop. Work that sends no request never returns to the event
 * loop, so thousands of such keys in a row, as after a start, would hold up the watches and the renewal of the Lease.
 */
const maxKeysPerTick = 50;

/** A key that asks to run again after more than this time does not count as backlog. */
const muchLaterMs = 60_000;

function compareReady(a: ReadyItem, b: ReadyItem): number {
  return b.item.priority - a.item.priority || a.turn - b.turn || a.item.sequence - b.item.sequence;
}

/**
 * A queue of keys that need work.
 *
 *   add ─► waiting (by time) ─► ready (by priority, then turn) ─► running ─► done, or back to waiting
 *
 * Guarantees: a key is in the queue at most once. If it is added again, the earlier time and the higher priority count.
 * Two workers never have the same key: a key that is added while in progress is processed once more afterwards. A
 * failed key is retried a limited number of times, with backoff and no sooner than the API server's Retry-After. Busy
 * groups do not delay others.
 */
export class WorkQueue {
  readonly #options: WorkQueueOptions;
  /** The valid item of each key. Other items in the heaps were replaced and are skipped. */
  readonly #items = new Map<string, Item>();
  readonly #waiting = new Heap<Item>([], (a, b) => a.dueMs - b.dueMs || a.sequence - b.sequence);
  readonly #ready = new Heap<ReadyItem>([], compareReady);
  /** Ready items of groups that have reached their worker limit, by group. */
  readonly #held = new Map<string, Heap<ReadyItem>>();
  readonly #turns: FairTurns;
  readonly #running = new Map<string, Promise<void>>();
  readonly #runningOfGroup = new Map<string, number>();
  readonly #failures = new Map<string, number>();
  /**
   * Why a key is waiting or running although its object has not changed. `resync`: a resync has added it. `later`: its
   * own work has asked to run again after more than `muchLaterMs`.
   */
  readonly #reasonsWithoutChange = new Map<string, 'resync' | 'later'>();
  readonly #stop = new AbortController();
  readonly #rateLimit: RateLimit | undefined;
  /** When the rate limit may allow the next key; undefined if no key waits for it. */
  #resumeMs: number | undefined;
  #sequence = 0;
  #added = 0;
  /** How many keys were started in this iteration of the event loop. */
  #startedInTick = 0;
  #isStarted = false;
  #timer: { readonly dueMs: number; readonly cancel: () => void } | undefined;

  constructor(options: WorkQueueOptions) {
    this.#options = options;
    this.#rateLimit = options.pace && new RateLimit(options.pace);
    // With a rate limit, each key delays the others by at least one refill interval.
    this.#turns = new FairTurns(options.pace?.refillMs);
  }

  /** Number of waiting keys. Those that have asked to run much later are no backlog. */
  get size(): number {
    return [...this.#items.keys()].filter((key) => this.#reasonsWithoutChange.get(key) !== 'later').length;
  }

  /** How many times a key was added, or was made due earlier or more urgent. */
  get added(): number {
    return this.#added;
  }

  get running(): number {
    return this.#running.size;
  }

  /**
   * Starts the workers. Before that, keys are only collected, because a store without its first list must not be
   * reconciled.
   */
  start(): void {
    this.#isStarted = true;
    this.#dispatch();
  }

  /** Accepts no more keys, aborts the signal of running work and waits for its end. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#items.clear();
    await Promise.all(this.#running.values());
  }

  add(key: string, options: AddOptions = {}): void {
    if (this.#stop.signal.aborted) return;
    this.#reasonsWithoutChange.delete(key);
    const { priority = 0, delayMs = 0 } = options;
    const dueMs = this.#options.clock.monotonicMs() + delayMs;
    const last = this.#items.get(key);
    if (last !== undefined && last.dueMs <= dueMs && last.priority >= priority) return;
    const item = {
      key,
      dueMs: Math.min(dueMs, last?.dueMs ?? dueMs),
      priority: Math.max(priority, last?.priority ?? priority),
      sequence: last?.sequence ?? this.#sequence++,
    };
    this.#items.set(key, item);
    this.#added++;
    // A key in progress is queued again when its work ends.
    if (!this.#running.has(key)) this.#waiting.push(item);
    this.#dispatch();
  }

  /**
   * Adds a key although nothing has changed, behind all other work.
   * @returns false if it is running, due soon or failing, and was left alone
   */
  resync(key: string): boolean {
    if (this.#running.has(key) || (this.#items.has(key) && this.#reasonsWithoutChange.get(key) !== 'later'))
      return false;
    this.add(key, { priority: -1 });
    this.#reasonsWithoutChange.set(key, 'resync');
    return true;
  }

  /** Whether a resync is the only reason for the work on a key. */
  isResync(key: string): boolean {
    return this.#reasonsWithoutChange.get(key) === 'resync';
  }

  /** Removes a key. Running work continues. */
  forget(key: string): void {
    this.#items.delete(key);
    this.#failures.delete(key);
  }

  #dispatch(): void {
    if (!this.#isStarted || this.#stop.signal.aborted) return;
    const { workers = 5, pace, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#promote(nowMs);
    if (this.#resumeMs !== undefined && this.#resumeMs <= nowMs) this.#resumeMs = undefined;
    while (
      this.#running.size < workers &&
      this.#resumeMs === undefined &&
      this.#startedInTick < maxKeysPerTick
    ) {
      const next = this.#ready.pop();
      if (next === undefined) break;
      const { item, group, turn } = next;
      if (this.#items.get(item.key) !== item) {
        this.#admitNext(group);
        continue;
      }
      const running = this.#runningOfGroup.get(group) ?? 0;
      if (running > 0 && running >= workers - 1) {
        const held = this.#held.get(group) ?? new Heap([], compareReady);
        held.push(next);
        this.#held.set(group, held);
        continue;
      }
      if (pace !== undefined && this.#rateLimit?.take('', nowMs) === false) {
        this.#ready.push(next);
        this.#resumeMs = nowMs + pace.refillMs;
        break;
      }
      if (this.#startedInTick++ === 0) setImmediate(() => this.#beginTick());
      this.#turns.begin(turn);
      this.#runningOfGroup.set(group, running + 1);
      this.#running.set(item.key, this.#run(item, group));
    }
    this.#armTimer(nowMs);
  }

  #beginTick(): void {
    const wasFull = this.#startedInTick === maxKeysPerTick;
    this.#startedInTick = 0;
    if (wasFull) this.#dispatch();
  }

  /** Moves due keys from waiting to ready. */
  #promote(nowMs: number): void {
    for (let item = this.#waiting.peek(); item !== undefined; item = this.#waiting.peek()) {
      const isReplaced = this.#items.get(item.key) !== item;
      if (!isReplaced && item.dueMs > nowMs) return;
      this.#waiting.pop();
      if (isReplaced) continue;
      const group = this.#options.groupOf?.(item.key) ?? item.key;
      this.#ready.push({ item, group, turn: this.#turns.take(group) });
    }
  }

  #armTimer(nowMs: number): void {
    const dueMs = this.#resumeMs ?? this.#waiting.peek()?.dueMs;
    if (dueMs === this.#timer?.dueMs) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (dueMs === undefined) return;
    const cancel = this.#options.timers.after(Math.max(0, dueMs - nowMs), () => {
      this.#timer = undefined;
      this.#dispatch();
    });
    this.#timer = { dueMs, cancel };
  }

  async #run({ key, priority, dueMs }: Item, group: string): Promise<void> {
    // Work never starts inside a call of `add`, because it would interrupt the listener that adds the key. If the same
    // key is added again before the work starts, this run covers that too.
    await Promise.resolve();
    const isWanted = this.#items.delete(key);
    const beganMs = this.#options.clock.monotonicMs();
    let result: WorkResult | undefined;
    let failure: { readonly error: unknown } | undefined;
    try {
      if (isWanted) result = await this.#options.work(key, this.#stop.signal);
    } catch (error) {
      failure = { error };
    }
    const workedMs = this.#options.clock.monotonicMs() - beganMs;
    this.#running.delete(key);
    this.#reasonsWithoutChange.delete(key);
    this.#release(group, workedMs);
    this.#options.onWork?.({
      waitedMs: Math.max(0, beganMs - dueMs),
      workedMs,
      isFailed: failure !== undefined,
    });
    if (this.#stop.signal.aborted) return;
    const addedMeanwhile = this.#items.get(key);
    if (failure !== undefined) this.#retryLater(key, priority, failure.error);
    else {
      this.#failures.delete(key);
      if (result?.kind === 'again') this.add(key, { delayMs: result.afterMs });
      if (result?.kind === 'again' && result.afterMs > muchLaterMs && addedMeanwhile === undefined)
        this.#reasonsWithoutChange.set(key, 'later');
    }
    // An item that was added during the work is in no heap yet, unless `add` has just replaced it.
    if (addedMeanwhile !== undefined && this.#items.get(key) === addedMeanwhile)
      this.#waiting.push(addedMeanwhile);
    this.#dispatch();
  }

  /** Frees a worker of this group, so that another of its keys may begin. */
  #release(group: string, workedMs: number): void {
    const running = (this.#runningOfGroup.get(group) ?? 1) - 1;
    if (running === 0) this.#runningOfGroup.delete(group);
    else this.#runningOfGroup.set(group, running);
    this.#turns.end(group, workedMs);
    this.#admitNext(group);
  }

  /** Moves one held key back to ready. It is one per freed worker, because a namespace may have thousands waiting. */
  #admitNext(group: string): void {
    const held = this.#held.get(group);
    const next = held?.pop();
    if (next !== undefined) this.#ready.push(next);
    if (held?.peek() === undefined) this.#held.delete(group);
  }

  #retryLater(key: string, priority: number, error: unknown): void {
    const { random, retries = 12, firstDelayMs = 250, longestDelayMs = 300_000, onFailure } = this.#options;
    const failures = this.#failures.get(key) ?? 0;
    const isExhausted = failures >= retries;
    if (isExhausted) this.#failures.delete(key);
    else {
      this.#failures.set(key, failures + 1);
      const step = backoffStepMs(failures, firstDelayMs, longestDelayMs);
      const retryAfterMs = error instanceof KubeError ? (error.retryAfterMs ?? 0) : 0;
      this.add(key, { priority, delayMs: Math.max(retryAfterMs, step / 2 + (random() * step) / 2) });
    }
    onFailure(key, error, isExhausted);
  }
}

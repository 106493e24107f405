import { formatErrorForUser, isLvsError, unreachable, type Clock, type ErrorCode, type Logger } from '#base';
import { isKubeError } from './kube-error.ts';
import type { WatcherOutcome } from './watcher.ts';

/** Degraded: the watch fails, and the store keeps the known objects. */
export type ReflectorHealth =
  | { readonly kind: 'starting' }
  | { readonly kind: 'healthy' }
  | {
      readonly kind: 'degraded';
      readonly error: string;
      /**
       * The error code, from which callers choose their advice: a missing CRD needs different advice than a missing
       * response.
       */
      readonly code: ErrorCode | undefined;
      /** When the watch began to fail, by the monotonic clock. */
      readonly sinceMs: number;
      /** Since when every error has had this code. */
      readonly codeSinceMs: number;
    };

/** Counts since the start. The numbers only grow. */
export interface ReflectorCounters {
  /** Complete lists. */
  readonly lists: number;
  /** Accepted watches. */
  readonly watches: number;
  /** Failed lists and watches. An expired version does not count. */
  readonly failures: number;
  /** When the last list, event or bookmark came, by the monotonic clock; undefined before the first. */
  readonly lastDataMs: number | undefined;
}

export interface HealthTrackerOptions {
  readonly kind: string;
  /** The API server may lack this kind. That is not logged. @default false */
  readonly isOptional?: boolean | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when `current` has changed. */
  readonly onHealth?: (health: ReflectorHealth) => void;
}

/** Keeps the health and the counters of one reflector, and logs when its watch fails and works again. */
export class ReflectorHealthTracker {
  readonly #options: HealthTrackerOptions;
  #current: ReflectorHealth = { kind: 'starting' };
  #counters: ReflectorCounters = { lists: 0, watches: 0, failures: 0, lastDataMs: undefined };

  constructor(options: HealthTrackerOptions) {
    this.#options = options;
  }

  get current(): ReflectorHealth {
    return this.#current;
  }

  get counters(): ReflectorCounters {
    return this.#counters;
  }

  /** Records the result of one list or one watch. */
  recordOutcome(outcome: WatcherOutcome): void {
    switch (outcome.kind) {
      case 'listed':
        this.#counters = { ...this.#counters, lists: this.#counters.lists + 1 };
        return this.#becomeHealthy();
      case 'failed': {
        // A version expires after a long time without events, which is not a failure.
        const isFailure = !isKubeError(outcome.error, 'LVS_KUBE_EXPIRED');
        return this.#becomeDegraded(outcome.error, isFailure);
      }
      case 'stale-list':
        return this.#becomeDegraded('the API server returned an older list than before', true);
      // These outcomes only lead to another list or watch, and say nothing about the health.
      case 'token-expired':
      case 'ended':
      case 'unconfirmed':
      case 'lost':
        return;
      default:
        unreachable(outcome);
    }
  }

  /**
   * Records a complete list. Call it before the store gets the list, because the store's listeners read the health
   * while they are notified.
   */
  noteList(): void {
    this.#becomeHealthy();
  }

  /** Records that the API server has accepted a watch. */
  noteWatch(): void {
    this.#becomeHealthy();
    this.#counters = { ...this.#counters, watches: this.#counters.watches + 1 };
  }

  /** Records the arrival of a list, an event or a bookmark. */
  noteData(): void {
    this.#counters = { ...this.#counters, lastDataMs: this.#options.clock.monotonicMs() };
  }

  #becomeHealthy(): void {
    const { kind, logger, onHealth } = this.#options;
    if (this.#current.kind === 'healthy') return;
    if (this.#current.kind === 'degraded') logger.info('the watch works again', { kind });
    this.#current = { kind: 'healthy' };
    onHealth?.(this.#current);
  }

  #becomeDegraded(cause: unknown, isFailure: boolean): void {
    const { kind, clock, logger, onHealth, isOptional } = this.#options;
    const last = this.#current;
    const error = formatErrorForUser(cause);
    const code = isLvsError(cause) ? cause.code : undefined;
    const nowMs = clock.monotonicMs();
    const { sinceMs, codeSinceMs } = last.kind === 'degraded' ? last : { sinceMs: nowMs, codeSinceMs: nowMs };
    if (isFailure) this.#counters = { ...this.#counters, failures: this.#counters.failures + 1 };
    const isSameCode = last.kind === 'degraded' && last.code === code;
    this.#current = {
      kind: 'degraded',
      error,
      code,
      sinceMs,
      codeSinceMs: isSameCode ? codeSinceMs : nowMs,
    };
    if (last.kind === 'degraded' && last.error === error) return;
    onHealth?.(this.#current);
    const isAbsent = isOptional === true && this.#current.code === 'LVS_KUBE_NOT_FOUND';
    if (isFailure && !isAbsent)
      logger.warn('the watch failed; the known objects stay in effect', { kind, reason: error });
  }
}

import type { Clock, Logger } from '#base';
import type { RepairGate } from '#failover';
import { isBackedOff, noRepairs, recordRepairs, type RepairLog } from '#plan';

/** A network manager removes addresses and routes one by one, so the repairs within this time count as one. */
const burstMs = 1000;
const entriesLogged = 8;

export function logRestored(logger: Logger, entries: readonly string[]): void {
  if (entries.length === 0) return;
  logger.info('restored what this host had lost', {
    count: entries.length,
    entries: entries.slice(0, entriesLogged).join(', '),
  });
}

/**
 * Runs and logs the repairs that the reconcile's list of kernel changes does not cover, such as restoring routes. If
 * another program keeps undoing a repair, it is delayed by the same backoff as the repairs in that list.
 */
export class BackoffRepairGate implements RepairGate {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #logger: Logger;
  readonly #burstEndsMs = new Map<string, number>();
  #log = noRepairs;

  constructor(clock: Pick<Clock, 'monotonicMs'>, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The recent repairs. */
  get log(): RepairLog {
    return recordRepairs(this.#log, [], this.#clock.monotonicMs());
  }

  /**
   * Runs one repair, unless its `subject` is backed off.
   * @param restore makes the repair, and returns the names of what it has restored
   * @returns whether it has run
   */
  run(subject: string, restore: () => readonly string[]): boolean {
    const nowMs = this.#clock.monotonicMs();
    const isInBurst = nowMs < (this.#burstEndsMs.get(subject) ?? -Infinity);
    if (!isInBurst && isBackedOff(this.#log, subject, nowMs)) return false;
    const restored = restore();
    logRestored(this.#logger, restored);
    if (restored.length > 0 && !isInBurst) {
      this.#log = recordRepairs(this.#log, [subject], nowMs);
      this.#burstEndsMs.set(subject, nowMs + burstMs);
    }
    return true;
  }
}

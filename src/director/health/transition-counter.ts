import { listEdits } from '#base';
import { failureReasons, type FailureReason } from '#health/pure';
import type { HealthMemory, ServerHealth } from '#plan';

/** `Unchecked`: the check was removed. */
type UpReason = 'Passed' | 'Unchecked';
/** `NotAskedYet`: the server got a check and counts as down until it passes. */
type DownReason = FailureReason | 'NotAskedYet';

/** How often real servers went up and down, by reason. Every reason is present from the start. */
export interface TransitionCounts {
  readonly up: Readonly<Record<UpReason, number>>;
  readonly down: Readonly<Record<DownReason, number>>;
}

/**
 * Counts how often real servers go up and down between reconciles. Unchanged services keep their identity and are
 * skipped.
 */
export class TransitionCounter {
  readonly #up: Record<UpReason, number> = { Passed: 0, Unchecked: 0 };
  readonly #down: Record<DownReason, number>;

  constructor() {
    const zeroCounts = Object.keys(failureReasons).map((reason) => [reason, 0] as const);
    this.#down = { ...(Object.fromEntries(zeroCounts) as Record<FailureReason, number>), NotAskedYet: 0 };
  }

  get counts(): TransitionCounts {
    return { up: { ...this.#up }, down: { ...this.#down } };
  }

  countTransitions(before: HealthMemory, after: HealthMemory): void {
    for (const { oldValue: last, newValue: health } of listEdits(before.services, after.services)) {
      if (last === undefined || health === undefined) continue;
      for (const [serverKey, server] of health.servers) {
        const previous = last.servers.get(serverKey);
        if (previous !== undefined && previous.isUp !== server.isUp) this.#count(server);
      }
    }
  }

  #count({ isUp, checkState }: ServerHealth): void {
    if (isUp) this.#up[checkState === undefined ? 'Unchecked' : 'Passed']++;
    else this.#down[checkState?.reason ?? 'NotAskedYet']++;
  }
}

import {
  formatErrorForUser,
  evaluateRemoval,
  pause,
  type Clock,
  type HeldRemoval,
  type Logger,
  type ObjectKey,
  type Timers,
} from '#base';

/** The endpoints that would be removed from the RealServerSlices according to the present stores. */
export interface RemovalCount {
  /** Endpoints in all slices. */
  readonly existing: number;
  /** The endpoints that would be removed, by `endpointName`. */
  readonly removed: ReadonlySet<string>;
}

export interface StartupHoldOptions {
  readonly countRemovals: () => RemovalCount;
  /** Lists pods and EndpointSlices again; resolves when both stores have received another complete list. */
  readonly relist: (signal: AbortSignal) => Promise<void>;
  /** Called when the hold ends, for each RealServer whose endpoints it has kept. */
  readonly onEnd: (realServer: ObjectKey) => void;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

const relistRetryMs = 5000;

/** Identifies an endpoint of a RealServer in the cluster. */
export function endpointName(realServer: ObjectKey, address: string): string {
  return `${realServer} ${address}`;
}

/**
 * Holds back a mass removal of endpoints after a start. The first computation has no earlier state to compare with,
 * only one list of each kind. If it would remove many endpoints that an earlier controller wrote, pods and
 * EndpointSlices are listed again.
 */
export class StartupHold {
  readonly #options: StartupHoldOptions;
  /** The endpoints whose removal is held back, and the earliest time for a list that confirms it. */
  #held: HeldRemoval | undefined;

  constructor(options: StartupHoldOptions) {
    this.#options = options;
  }

  /** Checks the first computation for a mass removal, and relists until a list confirms it or the signal aborts. */
  begin(signal: AbortSignal): void {
    const { clock, logger } = this.#options;
    const count = this.#updateHold(clock.monotonicMs());
    if (this.#held === undefined) return;
    logger.warn('most endpoints would be removed after the start; they stay until a second list agrees', {
      endpoints: count.existing,
      removed: count.removed.size,
    });
    this.#confirm(signal).catch((error: unknown) => {
      if (!signal.aborted)
        logger.error('the startup hold could not be released', { error: formatErrorForUser(error) });
    });
  }

  /** Whether the removal of this endpoint is held back, so that it stays in its slice. */
  isRemovalHeld(realServer: ObjectKey, address: string): boolean {
    return this.#held?.keys.has(endpointName(realServer, address)) === true;
  }

  #updateHold(listStartedMs: number): RemovalCount {
    const { clock, countRemovals } = this.#options;
    const count = countRemovals();
    const { existing, removed } = count;
    // The result is undefined if this is no mass removal, or if this list confirms it.
    this.#held = evaluateRemoval(
      {
        removed,
        knownCount: existing,
        listedCount: existing - removed.size,
        requestedMs: listStartedMs,
        nowMs: clock.monotonicMs(),
      },
      this.#held,
    );
    return count;
  }

  async #confirm(signal: AbortSignal): Promise<void> {
    const { clock, timers, logger, relist, onEnd } = this.#options;
    while (this.#held !== undefined && !signal.aborted) {
      const held = this.#held;
      await pause(timers, held.confirmableMs - clock.monotonicMs(), signal);
      if (signal.aborted) return;
      const listStartedMs = clock.monotonicMs();
      try {
        await relist(signal);
      } catch (error) {
        if (signal.aborted) return;
        logger.warn('no second list yet', { error: formatErrorForUser(error) });
        await pause(timers, relistRetryMs, signal);
        continue;
      }
      this.#updateHold(listStartedMs);
      if (this.#held !== undefined) continue;
      logger.info('a second list decided which endpoints are removed');
      for (const name of held.keys) onEnd(name.slice(0, name.indexOf(' ')));
    }
  }
}

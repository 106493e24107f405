import { AsyncLocalStorage } from 'node:async_hooks';
import { pause, type Timers } from '#base';
import type { KubeTransport } from '#kube';

export interface ResyncOptions {
  readonly timers: Timers;
  /** `Infinity` turns the resync off. @default ten minutes */
  readonly periodMs: number | undefined;
  /** Called for each write that only a resync has caused, which means that a change was missed. */
  readonly onWrite: () => void;
}

/** Reconciles every object from time to time although nothing has changed, as a safety net for missed changes. */
export class Resync {
  readonly #options: ResyncOptions;
  readonly #isResync = new AsyncLocalStorage<() => boolean>();

  constructor(options: ResyncOptions) {
    this.#options = options;
  }

  /**
   * Passes all keys to `resync` once in each period, in small batches that are spread over the period, until the signal
   * aborts.
   */
  async repeat(
    list: () => readonly string[],
    resync: (keys: readonly string[]) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { timers, periodMs = 600_000 } = this.#options;
    const batches = Math.min(60, Math.ceil(periodMs / 1000));
    while (Number.isFinite(periodMs)) {
      const keys = list();
      const endOf = (batch: number): number => Math.floor((keys.length * batch) / batches);
      for (let batch = 0; batch < batches; batch++) {
        await pause(timers, periodMs / batches, signal);
        if (signal.aborted) return;
        if (endOf(batch) < endOf(batch + 1)) resync(keys.slice(endOf(batch), endOf(batch + 1)));
      }
    }
  }

  /** Runs a reconcile. Its writes are counted while `isResync` holds. */
  run<Result>(isResync: () => boolean, reconcile: () => Result): Result {
    return this.#isResync.run(isResync, reconcile);
  }

  /** Wraps a transport, so that `onWrite` is called for each write that a resync alone has caused. */
  countWrites(transport: KubeTransport): KubeTransport {
    const request: KubeTransport['request'] = async (apiRequest) => {
      const isCounted = apiRequest.method !== 'GET' && this.#isResync.getStore()?.() === true;
      const response = await transport.request(apiRequest);
      if (isCounted) this.#options.onWrite();
      return response;
    };
    return { ...transport, request };
  }
}

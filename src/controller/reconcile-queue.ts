import type { Clock, Timers } from '#base';
import { observeWork } from '#cluster';
import { RateLimit, WorkQueue, type WorkResult } from '#kube';
import type { ControllerMetrics } from './all-metrics.ts';
import type { Resync } from './resync.ts';
import type { WriteFailureReporter } from './status/failure-reports.ts';

export interface ReconcileQueueOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** 0 ≤ random() < 1 */
  readonly random: () => number;
  readonly resync: Resync;
  readonly metrics?: ControllerMetrics | undefined;
}

/** Each key is the kind and the name of an object, as in `Service shop/web`. */
export interface QueueWork {
  /** The name of the queue in metrics. */
  readonly name: string;
  reconcile(key: string, signal: AbortSignal): Promise<WorkResult>;
}

/** A key that has failed too often is retried after this time. A missing role or CRD may exist by then. */
const exhaustedRetryMs = 300_000;

/**
 * Limits how often one key is reconciled. If a Service or Gateway was deleted and its watch event has not arrived yet,
 * we would otherwise recreate its objects as fast as the garbage collector deletes them.
 */
const rateLimitPerKey = { burst: 30, refillMs: 20 };

/** Creates a work queue that serves namespaces round-robin and reports persistent failures. */
export function openReconcileQueue(
  { clock, timers, random, resync, metrics }: ReconcileQueueOptions,
  work: QueueWork,
  failures: WriteFailureReporter,
): WorkQueue {
  const rateLimit = new RateLimit(rateLimitPerKey);
  const queue: WorkQueue = new WorkQueue({
    work: async (key, signal) => {
      if (!rateLimit.take(key, clock.monotonicMs()))
        return { kind: 'again', afterMs: rateLimitPerKey.refillMs };
      const result = await resync.run(
        () => queue.isResync(key),
        () => work.reconcile(key, signal),
      );
      failures.succeeded(key);
      return result;
    },
    clock,
    timers,
    random,
    onWork: metrics && observeWork(metrics, work.name),
    groupOf: (key) => splitKey(key).name.split('/', 1)[0] ?? '',
    onFailure: (key, error, isExhausted) => {
      failures.failed(key, error);
      metrics?.count('lvs_controller_reconcile_errors_total', { kind: splitKey(key).kind });
      if (isExhausted) queue.add(key, { delayMs: exhaustedRetryMs });
    },
  });
  return queue;
}

export function splitKey(key: string): { readonly kind: string; readonly name: string } {
  const space = key.indexOf(' ');
  return { kind: key.slice(0, space), name: key.slice(space + 1) };
}

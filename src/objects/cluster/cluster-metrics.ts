import type { Clock } from '#base';
import type { ApiResponse, FinishedWork, WorkQueue } from '#kube';
import type { Metrics, clusterMetrics } from '#metrics';
import type { WatchedKind } from './watch-kind.ts';

export type ClusterMetrics = Metrics<typeof clusterMetrics>;

type WatchSource = Pick<WatchedKind<unknown>, 'store' | 'health' | 'counters' | 'isAbsent'>;

/** Returns an `onResponse` callback for `connectCluster` that counts and times every request. */
export function countResponses(metrics: ClusterMetrics): (response: ApiResponse) => void {
  return ({ verb, code, tookMs }) => {
    metrics.count('lvs_operator_api_requests_total', { verb, code: String(code) });
    metrics.observe('lvs_operator_api_request_duration_seconds', { verb }, tookMs / 1000);
  };
}

/**
 * Registers the functions that compute the metrics of the watches at each scrape. Each watch is labelled with its key
 * in `watches`.
 */
export function provideWatchMetrics(
  metrics: ClusterMetrics,
  watches: Readonly<Record<string, WatchSource>>,
  clock: Pick<Clock, 'monotonicMs'>,
): void {
  const provide = (
    name: Extract<keyof typeof clusterMetrics, `lvs_operator_watch_${string}`>,
    value: (kind: WatchSource) => number | undefined,
  ): void =>
    metrics.provide(name, function* () {
      for (const [watch, kind] of Object.entries(watches)) {
        const currentValue = kind.isAbsent ? undefined : value(kind);
        if (currentValue !== undefined) yield [{ watch }, currentValue];
      }
    });
  provide('lvs_operator_watch_synced', ({ store }) => (store.state.kind === 'synced' ? 1 : 0));
  provide('lvs_operator_watch_objects', ({ store }) => store.size);
  provide('lvs_operator_watch_unreadable_objects', ({ store }) => store.malformed.size);
  provide('lvs_operator_watch_held_removals', ({ store }) => store.heldRemovals.size);
  provide('lvs_operator_watch_stale_seconds', ({ health }) =>
    health.kind === 'degraded' ? (clock.monotonicMs() - health.sinceMs) / 1000 : 0,
  );
  provide('lvs_operator_watch_silence_seconds', ({ counters: { lastDataMs } }) =>
    lastDataMs === undefined ? undefined : (clock.monotonicMs() - lastDataMs) / 1000,
  );
  provide('lvs_operator_watch_lists_total', ({ counters }) => counters.lists);
  provide('lvs_operator_watch_starts_total', ({ counters }) => counters.watches);
  provide('lvs_operator_watch_errors_total', ({ counters }) => counters.failures);
}

/** Returns a callback that records the metrics of every attempt to process an item of the named work queue. */
export function observeWork(metrics: ClusterMetrics, queue: string): (work: FinishedWork) => void {
  return ({ waitedMs, workedMs, isFailed }) => {
    metrics.observe('lvs_operator_queue_wait_seconds', { queue }, waitedMs / 1000);
    metrics.observe('lvs_operator_queue_work_seconds', { queue }, workedMs / 1000);
    metrics.count('lvs_operator_queue_retries_total', { queue }, isFailed ? 1 : 0);
  };
}

/** Provides the metrics of work queues, by name. A queue that is not running counts as empty. */
export function provideQueueMetrics(
  metrics: ClusterMetrics,
  queues: Readonly<Record<string, () => Pick<WorkQueue, 'size' | 'running' | 'added'> | undefined>>,
): void {
  const read = (key: 'size' | 'running' | 'added') => () =>
    Object.entries(queues).map(([queue, getQueue]) => [{ queue }, getQueue()?.[key] ?? 0] as const);
  metrics.provide('lvs_operator_queue_depth', read('size'));
  metrics.provide('lvs_operator_queue_adds_total', read('added'));
  metrics.provide('lvs_operator_queue_running', read('running'));
}

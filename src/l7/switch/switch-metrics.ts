import { Metrics, processMetrics, switchMetrics } from '#metrics';
import type { SwitchReport } from './switch-report.ts';

const metricDefinitions = { ...switchMetrics, ...processMetrics };

export type SwitchMetrics = Metrics<typeof metricDefinitions>;

/**
 * @param read called once for each scrape. It returns undefined if there is no report yet.
 * @param resyncWrites returns how often a periodic full translation has found a change that the incremental updates had
 * missed
 */
export function createSwitchMetrics(
  read: () => Promise<SwitchReport | undefined>,
  resyncWrites: () => number | undefined,
): SwitchMetrics {
  const metrics = new Metrics(metricDefinitions);
  let report: SwitchReport | undefined;
  metrics.beforeScrape(async () => {
    report = await read();
  });
  const listeners = () => report?.listeners ?? [];
  const backends = () => report?.backends ?? [];
  const toEpochSeconds = (text: string) => Date.parse(text) / 1000;
  metrics.provideValue('lvs_switch_ready', () => (report?.isServing === true ? 1 : 0));
  metrics.provide('lvs_switch_requests_total', () =>
    listeners().flatMap(({ name: listener, answers: byStatusClass }) =>
      Object.entries(byStatusClass).map(([code, count]) => [{ listener, code }, count] as const),
    ),
  );
  metrics.provide('lvs_switch_open_connections', () =>
    listeners().map(({ name: listener, openConnections }) => [{ listener }, openConnections]),
  );
  metrics.provide('lvs_switch_refused_connections_total', () =>
    listeners().map(({ name: listener, refusedConnections }) => [{ listener }, refusedConnections]),
  );
  metrics.provide('lvs_switch_backend_requests_total', () =>
    backends().flatMap(({ name: backend, answers: byStatusClass }) =>
      Object.entries(byStatusClass).map(([code, count]) => [{ backend, code }, count] as const),
    ),
  );
  metrics.provide('lvs_switch_backend_open_requests', () =>
    backends().map(({ name: backend, openRequests }) => [{ backend }, openRequests]),
  );
  metrics.provide('lvs_switch_backend_errors_total', () =>
    backends().map(({ name: backend, errors }) => [{ backend }, errors]),
  );
  metrics.provide('lvs_switch_backend_response_seconds', () =>
    backends().flatMap(({ name: backend, responseMs }) =>
      responseMs === undefined ? [] : [[{ backend }, responseMs / 1000] as const],
    ),
  );
  metrics.provide('lvs_switch_backend_real_servers', () =>
    backends().map(({ name: backend, realServers }) => [{ backend }, realServers]),
  );
  metrics.provide('lvs_switch_limited_requests_total', () =>
    (report?.limited ?? []).map(({ route, limit, requests }) => [{ route, limit }, requests]),
  );
  metrics.provide('lvs_switch_changes_total', () =>
    Object.entries(report?.changes ?? {}).map(([change, count]) => [{ change }, count]),
  );
  metrics.provideValue('lvs_switch_resync_writes_total', resyncWrites);
  metrics.provideValue('lvs_switch_old_workers', () => report?.oldWorkers);
  metrics.provideValue('lvs_switch_problems', () => report?.problems.length);
  metrics.provide('lvs_switch_certificate_start_timestamp_seconds', () =>
    (report?.certificates ?? []).map(({ secret, startsAt }) => [{ secret }, toEpochSeconds(startsAt)]),
  );
  metrics.provide('lvs_switch_certificate_expiry_timestamp_seconds', () =>
    (report?.certificates ?? []).map(({ secret, expiresAt }) => [{ secret }, toEpochSeconds(expiresAt)]),
  );
  return metrics;
}

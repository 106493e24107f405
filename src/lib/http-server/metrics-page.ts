import type { Metrics, processMetrics } from '#metrics';
import type { HttpEndpoint } from './open-endpoint.ts';
import type { Page } from './page.ts';

export function metricsPage(metrics: Pick<Metrics<typeof processMetrics>, 'contentType' | 'text'>): Page {
  return {
    isPublic: false,
    respond: () => ({ status: 200, contentType: metrics.contentType, body: metrics.text() }),
  };
}

export function provideResponseMetrics(
  metrics: Metrics<typeof processMetrics>,
  endpoint: Pick<HttpEndpoint, 'responseCounts'>,
): void {
  metrics.provide('lvs_operator_http_requests_total', () =>
    endpoint.responseCounts.map(({ path, status, count }) => [{ path, code: String(status) }, count]),
  );
}

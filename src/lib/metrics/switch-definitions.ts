import type { MetricDefinitions } from './definition.ts';

/** The metrics of L7 switches. A reload resets HAProxy's counters, which Prometheus treats like a process restart. */
export const switchMetrics = {
  lvs_switch_ready: {
    type: 'gauge',
    help: '1 if HAProxy is running and has loaded all routes once. Matches /readyz.',
  },
  lvs_switch_requests_total: {
    type: 'counter',
    help: 'Responses to clients, by status class ("2xx"). The listener is a port of a VirtualService or Gateway.',
    labels: ['listener', 'code'],
  },
  lvs_switch_open_connections: {
    type: 'gauge',
    help: 'Open client connections.',
    labels: ['listener'],
  },
  lvs_switch_refused_connections_total: {
    type: 'counter',
    help: 'Connections rejected by the per-client limit or the limit of the Gateway.',
    labels: ['listener'],
  },
  lvs_switch_backend_requests_total: {
    type: 'counter',
    help:
      'Responses of a backend, by status class. Some backends stand for responses that the L7 switch generates, ' +
      'such as redirects.',
    labels: ['backend', 'code'],
  },
  lvs_switch_backend_open_requests: {
    type: 'gauge',
    help: 'Requests in flight to a backend.',
    labels: ['backend'],
  },
  lvs_switch_backend_errors_total: {
    type: 'counter',
    help: 'Failed connections to real servers, and aborted responses.',
    labels: ['backend'],
  },
  lvs_switch_limited_requests_total: {
    type: 'counter',
    help: 'Requests that a limit of an Ingress has refused. The limit is rate or bodySize.',
    labels: ['route', 'limit'],
  },
  lvs_switch_backend_response_seconds: {
    type: 'gauge',
    help:
      'Time to the first byte of the response, averaged over the last 1024 requests of each real server and then ' +
      'over the servers of the backend.',
    labels: ['backend'],
  },
  lvs_switch_backend_real_servers: {
    type: 'gauge',
    help: 'Real servers of a backend that get requests.',
    labels: ['backend'],
  },
  lvs_switch_resync_writes_total: {
    type: 'counter',
    help: 'Updates of HAProxy that only the periodic resync caused. Each repairs a change that the L7 switch had missed.',
  },
  lvs_switch_changes_total: {
    type: 'counter',
    help:
      'Updates of the routes, servers and certificates in HAProxy, by how they were applied: live, by a reload or ' +
      'by a start.',
    labels: ['change'],
    initialSeries: ['Live', 'Reload', 'Start'].map((change) => ({ change })),
  },
  lvs_switch_old_workers: {
    type: 'gauge',
    help: 'Old HAProxy processes that still have connections after a reload. At most 20 are kept.',
  },
  lvs_switch_problems: {
    type: 'gauge',
    help: 'Problems with the manifests or HAProxy. The log has the details.',
  },
  lvs_switch_certificate_start_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time from which a certificate is valid. Use it to scale expiry alerts to short-lived certificates.',
    labels: ['secret'],
  },
  lvs_switch_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which a certificate expires.',
    labels: ['secret'],
  },
} as const satisfies MetricDefinitions;

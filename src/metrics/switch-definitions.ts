import type { MetricDefinitions } from './definition.ts';

/** Switches. HAProxy begins to count again when it reloads, as Prometheus expects of a process that starts. */
export const switchMetrics = {
  lvs_switch_ready: { type: 'gauge', help: '1 if HAProxy runs and has had all routes once, as /readyz.' },
  lvs_switch_requests_total: {
    type: 'counter',
    help: 'Answers to clients, by the first digit of their status: "2xx". The listener is a port of a VirtualService or Gateway.',
    labels: ['listener', 'code'],
  },
  lvs_switch_open_connections: {
    type: 'gauge',
    help: 'Connections of clients that are open now.',
    labels: ['listener'],
  },
  lvs_switch_refused_connections_total: {
    type: 'counter',
    help: 'Connections that a limit has refused: that of the client, or that of the Gateway.',
    labels: ['listener'],
  },
  lvs_switch_backend_requests_total: {
    type: 'counter',
    help: 'Answers of a backend, by the first digit of their status. Some backends are answers of the switch itself, such as redirects.',
    labels: ['backend', 'code'],
  },
  lvs_switch_backend_open_requests: {
    type: 'gauge',
    help: 'Requests that a backend is answering now.',
    labels: ['backend'],
  },
  lvs_switch_backend_errors_total: {
    type: 'counter',
    help: 'Failed connections to real servers, and answers that broke off.',
    labels: ['backend'],
  },
  lvs_switch_backend_response_seconds: {
    type: 'gauge',
    help: 'Time until a real server begins its answer: the average of its last 1024 requests, and of the servers of the backend.',
    labels: ['backend'],
  },
  lvs_switch_backend_real_servers: {
    type: 'gauge',
    help: 'Real servers of a backend that get requests.',
    labels: ['backend'],
  },
  lvs_switch_changes_total: {
    type: 'counter',
    help: 'Changes of the routes, servers and certificates of HAProxy: live, with a reload, or with a start.',
    labels: ['change'],
    seeds: ['Live', 'Reload', 'Start'].map((change) => ({ change })),
  },
  lvs_switch_old_workers: {
    type: 'gauge',
    help: 'Processes of HAProxy with an earlier configuration, which still have clients. More than 20 are not kept.',
  },
  lvs_switch_problems: {
    type: 'gauge',
    help: 'Problems in the manifests and with HAProxy, as in its log.',
  },
  lvs_switch_certificate_start_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time since which a certificate is valid. Some live for days, so that a week before the end is no time to warn.',
    labels: ['secret'],
  },
  lvs_switch_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which a certificate expires.',
    labels: ['secret'],
  },
} as const satisfies MetricDefinitions;

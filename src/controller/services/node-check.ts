/** Nodes are probed every second, because packets sent to a node without ready pods are lost. */
const nodeCheckTiming = { intervalSeconds: 1, timeoutSeconds: 1 };

/**
 * Returns the health check that probes whether a node has ready pods of a Service.
 * @param port `healthCheckNodePort`, or undefined if it is not known yet
 */
export function nodeHealthCheck(port: number | undefined): object {
  return port === undefined ? { none: {} } : { http: { path: '/healthz' }, port, ...nodeCheckTiming };
}

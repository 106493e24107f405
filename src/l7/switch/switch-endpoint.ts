import type { Clock, Logger, Timers } from '#base';
import {
  healthPage,
  isLoopback,
  openEndpoint,
  openProcessEndpoint,
  type HttpEndpoint,
  type EndpointSecurity,
  type HealthCheck,
  type ListenAddress,
} from '#http-server';
import type { RunningSwitch } from './run-switch.ts';
import { createSwitchMetrics } from './switch-metrics.ts';

export interface SwitchEndpointOptions {
  readonly listen: ListenAddress;
  /** Authorizes requests for `/metrics` through the API server. Undefined outside a cluster. */
  readonly security: EndpointSecurity | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly version: string;
  /** Returns undefined before the first reconcile. */
  readonly getRunningSwitch: () =>
    Pick<RunningSwitch, 'isConfigured' | 'isReady' | 'report' | 'resyncRepairs'> | undefined;
}

/**
 * Serves `/healthz` and `/readyz`. Healthy means that HAProxy has a configuration to start with, and ready means that
 * it serves the routes. Neither depends on any application. `/metrics` is available to programs on this host and, in a
 * cluster, to clients with permission to read it.
 */
export function openSwitchEndpoint(options: SwitchEndpointOptions): Promise<HttpEndpoint> {
  const { getRunningSwitch, listen, security } = options;
  const check = (name: string, isHealthy: boolean | undefined, problem: string): readonly HealthCheck[] => [
    { name, problem: isHealthy === true ? undefined : problem },
  ];
  const liveness = () =>
    check('configuration', getRunningSwitch()?.isConfigured, 'the routes have not been read yet');
  const readiness = () =>
    check('haproxy', getRunningSwitch()?.isReady, 'HAProxy does not serve the routes yet');
  if (security !== undefined || isLoopback(listen)) {
    const metrics = createSwitchMetrics(
      async () => getRunningSwitch()?.report(),
      () => getRunningSwitch()?.resyncRepairs,
    );
    return openProcessEndpoint({ ...options, metrics, liveness, readiness });
  }
  return openEndpoint({
    ...options,
    pages: new Map([
      ['/healthz', healthPage(liveness)],
      ['/readyz', healthPage(readiness)],
    ]),
  });
}

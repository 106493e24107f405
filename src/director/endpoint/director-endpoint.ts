import { formatObjectRef, type DirectorConfiguration } from '#api';
import type { Clock, Logger, Timers } from '#base';
import {
  openProcessEndpoint,
  type HttpEndpoint,
  type EndpointSecurity,
  type HealthCheck,
  type ListenAddress,
} from '#http-server';
import { countersPage } from './counters-page.ts';
import { provideDirectorMetrics, type DirectorMetrics } from './director-metrics.ts';
import { describeMaintenance } from '../state/maintenance.ts';
import type { DirectorReadings } from './director-readings.ts';

/** The settings and data sources of a director's HTTP server. */
export interface DirectorEndpointOptions {
  readonly listen: ListenAddress;
  readonly nodeName: string;
  readonly configuration: Pick<DirectorConfiguration, 'driftCheckSeconds'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Returns undefined before startup and on a node that is not a director. */
  readonly director: () => DirectorReadings | undefined;
  readonly isReady: () => boolean;
  readonly metrics: DirectorMetrics;
  readonly version: string;
  /** TLS and access control. Without it, the server speaks plain HTTP to anybody. */
  readonly security?: EndpointSecurity | undefined;
}

/** The liveness probe fails, so that Kubernetes restarts the director, if no reconcile has finished for this long. */
const maxReconcileMs = 60_000;

/** Opens `/healthz`, `/readyz`, `/metrics` and `/v1/counters`. */
export function openDirectorEndpoint(options: DirectorEndpointOptions): Promise<HttpEndpoint> {
  const { nodeName, director, isReady, metrics, security } = options;
  provideDirectorMetrics(metrics, options);
  const readiness = (): readonly HealthCheck[] => [
    { name: 'first-pass', problem: isReady() ? undefined : 'the first full reconcile has not finished yet' },
    checkMaintenance(director()),
    ...ifFailing('fitness', director()?.fitness?.unfitProblem?.message),
  ];
  return openProcessEndpoint({
    ...options,
    security,
    liveness: () => [checkReconcileProgress(options)],
    // Only the director's own readiness depends on BGP. A router that probes the readiness of one service uses a static
    // route, and needs no BGP session.
    readiness: () => [...readiness(), ...ifFailing('bgp', director()?.fitness?.bgpProblem)],
    readinessOf: (object) => [...readiness(), checkRealServers(director(), object)],
    pages: [['/v1/counters', countersPage(nodeName, () => director()?.readCounters())]],
  });
}

function ifFailing(name: string, problem: string | undefined): readonly HealthCheck[] {
  return problem === undefined ? [] : [{ name, problem }];
}

/** Fails `/readyz` during maintenance, so that a router that probes it sends new clients to other directors. */
function checkMaintenance(director: DirectorReadings | undefined): HealthCheck {
  const maintenance = director?.maintenance;
  return {
    name: 'maintenance',
    problem: maintenance === undefined ? undefined : describeMaintenance(maintenance),
  };
}

/**
 * Fails `/readyz/NAMESPACE/NAME` when this director reaches no real server of that VirtualService, although other
 * directors may. A router that probes it then sends the service's clients elsewhere. `/readyz` still returns 200, so
 * that the director's other services keep their traffic.
 */
function checkRealServers(director: DirectorReadings | undefined, object: string): HealthCheck {
  const name = 'real-servers';
  const lastReconcile = director?.snapshot().lastReconcile;
  const service = `VirtualService ${object}`;
  const ipvsServices = [...(lastReconcile?.desired.services.values() ?? [])].filter(
    ({ owner, isForProbes }) => isForProbes !== true && formatObjectRef(owner) === service,
  );
  if (lastReconcile === undefined || ipvsServices.length === 0)
    return { name, problem: 'this director does not serve it' };
  if (lastReconcile.health.memory.isolation !== undefined)
    return { name, problem: 'this director has probably lost its network' };
  const lacksServers = ipvsServices.some(({ realServers }) =>
    [...realServers.values()].every(({ config }) => config.weight === 0),
  );
  return { name, problem: lacksServers ? 'no real server takes new clients here' : undefined };
}

/**
 * Fails the liveness probe only if a reconcile hangs. A failed reconcile is reported in the `Programmed` condition
 * instead, because a restart would not help.
 */
function checkReconcileProgress({ director, clock, configuration }: DirectorEndpointOptions): HealthCheck {
  const lastMs = director()?.lastReconcileMs;
  const sinceMs = lastMs === undefined ? 0 : clock.monotonicMs() - lastMs;
  const maxMs = maxReconcileMs + 2 * configuration.driftCheckSeconds * 1000;
  return {
    name: 'passes',
    problem: sinceMs < maxMs ? undefined : `no reconcile has finished for ${Math.round(sinceMs / 1000)} s`,
  };
}

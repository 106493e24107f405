import {
  openProcessEndpoint,
  type HttpEndpoint,
  type HealthCheck,
  type ProcessEndpointOptions,
} from '#http-server';
import type { Controller } from './run-controller.ts';

export type ControllerEndpointOptions = Omit<ProcessEndpointOptions, 'liveness' | 'readiness' | 'pages'> & {
  /** The interval between two leader election attempts. */
  readonly retryPeriodMs: number;
  /**
   * Returns undefined until the controller has started. `chartProblem` says why the pools and peers of the Helm chart
   * are not applied.
   */
  readonly controller: () =>
    Pick<Controller, 'isReady' | 'chartProblem' | 'lastElectionAttemptMs'> | undefined;
};

/**
 * An election attempt is a few requests with client-side timeouts, so it finishes within this time even if the API
 * server hangs.
 */
const maxAttemptMs = 180_000;

/** Opens `/healthz`, `/readyz` and `/metrics`. */
export function openControllerEndpoint(options: ControllerEndpointOptions): Promise<HttpEndpoint> {
  const { controller } = options;
  return openProcessEndpoint({
    ...options,
    liveness: () => [checkElection(options)],
    readiness: () => [
      {
        name: 'resources-read',
        problem:
          controller()?.isReady === true
            ? undefined
            : (controller()?.chartProblem ?? 'not every resource has been read yet'),
      },
    ],
  });
}

function checkElection({ controller, clock, retryPeriodMs }: ControllerEndpointOptions): HealthCheck {
  const attemptedMs = controller()?.lastElectionAttemptMs;
  const sinceMs = attemptedMs === undefined ? 0 : clock.monotonicMs() - attemptedMs;
  return {
    name: 'election',
    problem:
      sinceMs < maxAttemptMs + 2 * retryPeriodMs
        ? undefined
        : `the controller has not checked its Lease for ${Math.round(sinceMs / 1000)} s`,
  };
}

import { randomBytes } from 'node:crypto';
import type { Clock, Logger, Timers } from '#base';
import type { KubeTransport } from '#kube';
import type { Metrics, processMetrics } from '#metrics';
import { AccessReview } from './access-review.ts';
import { EventLoopWatch } from './event-loop-watch.ts';
import { healthPage, type HealthCheck } from './health-page.ts';
import { isLoopback, type ListenAddress } from './listen-address.ts';
import { metricsPage, provideResponseMetrics } from './metrics-page.ts';
import { openEndpoint, type HttpEndpoint } from './open-endpoint.ts';
import type { Page } from './page.ts';
import { makeCertificate, type SelfSignedCertificate } from './self-signed-certificate.ts';

export interface ProcessEndpointOptions {
  readonly listen: ListenAddress;
  /** TLS and access control. Without them, the server uses plain HTTP and no authentication. */
  readonly security: EndpointSecurity | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly version: string;
  readonly metrics: Metrics<typeof processMetrics>;
  /** Checks of `/healthz` in addition to the event loop. If one fails, the kubelet restarts the process. */
  readonly liveness: () => readonly HealthCheck[];
  readonly readiness: () => readonly HealthCheck[];
  /** Pages in addition to `/healthz`, `/readyz` and `/metrics`. */
  readonly pages?: readonly (readonly [path: string, page: Page])[];
  /** Checks of `/readyz/NAMESPACE/NAME`. @default there is no such page */
  readonly readinessOf?: (object: string) => readonly HealthCheck[];
}

/** TLS and access control. */
export interface EndpointSecurity {
  readonly certificate: SelfSignedCertificate;
  readonly transport: Pick<KubeTransport, 'request'>;
}

/** The kubelet restarts a process that was blocked for this long. The kernel keeps forwarding meanwhile. */
const maxPauseMs = 5000;

/**
 * Prepares TLS, with a new self-signed certificate, and access control.
 * @returns undefined on a loopback address, which only this host can reach.
 */
export function makeEndpointSecurity(
  listen: ListenAddress,
  name: string,
  clock: Pick<Clock, 'wallMs'>,
  transport: Pick<KubeTransport, 'request'>,
): EndpointSecurity | undefined {
  if (isLoopback(listen)) return undefined;
  return { certificate: makeCertificate(name, clock.wallMs(), randomBytes(16)), transport };
}

/** Serves `/healthz`, `/readyz`, `/metrics` and the pages of the options. */
export async function openProcessEndpoint(options: ProcessEndpointOptions): Promise<HttpEndpoint> {
  const { listen, security, clock, timers, logger, metrics, version } = options;
  const loop = new EventLoopWatch({ clock, timers }, (lagSeconds) =>
    metrics.observe('lvs_operator_event_loop_lag_seconds', {}, lagSeconds),
  );
  metrics.provideProcessMetrics();
  metrics.provide('lvs_operator_build_info', () => [[{ version, nodejs: process.version }, 1]]);
  const pages = new Map<string, Page>([
    ['/healthz', healthPage(() => [checkEventLoop(loop), ...options.liveness()])],
    ['/readyz', healthPage(options.readiness)],
    ['/metrics', metricsPage(metrics)],
    ...(options.pages ?? []),
  ]);
  loop.start();
  const endpoint = await openEndpoint({
    listen,
    pages,
    findPage: (path) => {
      const object = /^\/readyz\/([^/]+\/[^/]+)$/.exec(path)?.[1];
      const { readinessOf } = options;
      return object === undefined || readinessOf === undefined
        ? undefined
        : healthPage(() => readinessOf(object));
    },
    timers,
    logger,
    certificate: security?.certificate,
    access: security && new AccessReview({ transport: security.transport, clock, logger }),
  });
  provideResponseMetrics(metrics, endpoint);
  return {
    get port() {
      return endpoint.port;
    },
    get responseCounts() {
      return endpoint.responseCounts;
    },
    close: async () => {
      loop.stop();
      await endpoint.close();
    },
  };
}

function checkEventLoop(loop: EventLoopWatch): HealthCheck {
  const pauseMs = loop.longestPauseMs();
  return {
    name: 'event-loop',
    problem: pauseMs < maxPauseMs ? undefined : `the event loop was blocked for ${Math.round(pauseMs)} ms`,
  };
}

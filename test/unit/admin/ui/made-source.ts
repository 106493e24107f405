/** Made-up overviews of any size, and a source that yields them. */
import {
  pollOverview,
  type Overview,
  type OverviewSource,
  type ReportedProblem,
  type RealServerOverview,
  type ServiceOverview,
  type Traffic,
} from '#overview';
import { systemTimers } from '#kube';

export const ready = { state: 'Ready', reason: 'Serving', message: '' } as const;

export function makeTraffic(rate: number): Traffic {
  return {
    activeConnections: 3 * rate,
    inactiveConnections: 9 * rate,
    connectionsPerSecond: rate,
    bytesInPerSecond: 900 * rate,
    bytesOutPerSecond: 14_000 * rate,
  };
}

/** `service-N` has the real servers 10.x.y.1 and up. Their rates change with the time. */
export function makeService(number: number, servers: number, atMs = 0): ServiceOverview {
  const object = { kind: 'VirtualService', namespace: 'default', name: `service-${number}` };
  const [ip, port] = [`192.0.2.${10 + (number % 200)}`, 1000 + Math.floor(number / 200)];
  const rates = Array.from({ length: servers }, (_, at) =>
    Math.round((20 + 6 * at) * (1 + 0.3 * Math.sin(atMs / 20_000 + number))),
  );
  const traffic = makeTraffic(rates.reduce((a, b) => a + b, 0));
  return {
    ...ready,
    object,
    virtualServices: [object.name],
    addresses: [{ ip, pool: 'public' }],
    ports: [`${port}/TCP`],
    scheduler: 'wlc',
    conditions: [],
    counts: { total: servers, serving: servers, failing: 0, draining: 0 },
    directors: [{ ...ready, name: 'node-a', addresses: [ip], traffic }],
    traffic,
    realServers: rates.map((rate, at): RealServerOverview => ({
      address: `10.${number >> 8}.${number & 255}.${at + 1}:8080`,
      ipvsService: `TCP ${ip}:${port}`,
      director: 'node-a',
      state: 'Serving',
      reason: 'Configured',
      weight: 100,
      configuredWeight: 100,
      traffic: makeTraffic(rate),
    })),
  };
}

export function makeProblem({ object }: ServiceOverview): ReportedProblem {
  return {
    severity: 'error',
    object,
    service: object,
    reason: 'NoReadyServers',
    message: 'No real server is ready.',
    remedy: 'Check the readiness of the pods.',
  };
}

export function makeOverview(atMs: number, parts: Partial<Overview> = {}): Overview {
  return {
    schemaVersion: 1,
    source: { kind: 'Cluster', name: 'example' },
    readAt: new Date(atMs).toISOString(),
    problems: [],
    gaps: [],
    directors: [{ ...ready, name: 'node-a', isResponding: true, isInMaintenance: false, conditions: [] }],
    pools: [],
    services: [],
    events: [],
    ...parts,
  };
}

export function makeSource(read: () => Overview | Promise<Overview>): OverviewSource {
  return {
    read: async () => read(),
    follow: (_, options) => pollOverview(async () => read(), systemTimers, options),
    findConnections: async () => ({ schemaVersion: 1, connections: [], matched: 0, gaps: [] }),
    close: () => Promise.resolve(),
  };
}

import { objectKey, type IpAddress } from '#base';
import { textResponse, type Page } from '#http-server';
import type { ProbeRecord } from '#health';
import type { PolledServerReport } from '#load-sources';
import { formatEntry } from '#plan';
import type { TrafficSnapshot } from './traffic-reader.ts';

/** The format version. A controller rejects a document with an unknown version. */
const version = 1;

type RealServerCounters = [
  address: IpAddress,
  port: number,
  connectionsTotal: number,
  active: number,
  inactive: number,
  /** The latency of the last health check. Absent if it did not pass or if there is no health check. */
  probeMs?: number,
];

export interface CountersDocument {
  readonly version: typeof version;
  readonly node: string;
  /** Milliseconds since 1970, by the clock of the node. */
  readonly takenAtMs: number;
  /** Monotonic time, for measuring the interval between two documents with the same `bootId`. */
  readonly monotonicMs: number;
  /** Changes whenever the counters may have been reset to 0. */
  readonly bootId: string;
  /** Directors with the same value synchronise their connections, so the controller must count those only once. */
  readonly syncGroup?: string;
  readonly services: readonly {
    /** `namespace/name` */
    readonly virtualService: string;
    readonly realServers: readonly RealServerCounters[];
  }[];
  /** The load reports of real servers. Their `atMs` uses the same clock as `monotonicMs`. */
  readonly agents?: readonly PolledServerReport[];
}

/** The data from which `/v1/counters` is built. */
export interface CountersSource {
  readonly traffic: TrafficSnapshot;
  readonly reports: readonly PolledServerReport[];
  readonly syncGroup?: string | undefined;
  /** Returns the last health check result of a real server, keyed by `formatEntry`. */
  readonly probeRecordOf: (entry: string) => Pick<ProbeRecord, 'outcome' | 'latencyMs'> | undefined;
}

/**
 * Serves `/v1/counters`: the connection counts of every real server in one compact document, from which the controller
 * computes weights. The counts come from the kernel and are summed over the IPVS services of a VirtualService.
 * `connectionsTotal` counts the connections that this director has scheduled. `active` and `inactive` also include
 * connections that the sync daemon copied from another director, because the kernel does not separate them. A counter
 * that has decreased was reset.
 */
export function countersPage(node: string, read: () => Promise<CountersSource> | undefined): Page {
  return {
    isPublic: false,
    respond: async () => {
      const source = await read();
      if (source === undefined) return textResponse(503, 'This director does not serve now.');
      return {
        status: 200,
        contentType: 'application/json',
        body: JSON.stringify(computeCounters(node, source)),
      };
    },
  };
}

export function computeCounters(
  node: string,
  { traffic, reports, probeRecordOf, syncGroup }: CountersSource,
): CountersDocument {
  const { bootId, wallMs, monotonicMs } = traffic;
  const byOwner = new Map<string, Map<string, RealServerCounters>>();
  for (const { name: service, owner, realServers } of traffic.services) {
    const name = objectKey({ namespace: owner.namespace ?? 'default', name: owner.name });
    const sums = byOwner.get(name) ?? new Map<string, RealServerCounters>();
    byOwner.set(name, sums);
    for (const [realServer, { key, connections, stats }] of realServers) {
      const sum = sums.get(realServer) ?? [key.rip, key.port, 0, 0, 0];
      sum[2] += Number(stats?.connections ?? 0n);
      sum[3] += connections.active;
      sum[4] += connections.inactive;
      const { outcome, latencyMs } = probeRecordOf(formatEntry(service, realServer)) ?? {};
      if (outcome === 'passed' && latencyMs !== undefined)
        sum[5] = Math.max(sum[5] ?? 0, Math.round(10 * latencyMs) / 10);
      sums.set(realServer, sum);
    }
  }
  return {
    version,
    node,
    takenAtMs: Math.round(wallMs),
    monotonicMs: Math.round(monotonicMs),
    bootId,
    ...(syncGroup === undefined ? {} : { syncGroup }),
    services: [...byOwner].map(([virtualService, sums]) => ({
      virtualService,
      realServers: [...sums.values()],
    })),
    ...(reports.length === 0 ? {} : { agents: reports }),
  };
}

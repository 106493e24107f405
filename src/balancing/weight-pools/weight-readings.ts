import type { CountersReport } from '#load-sources';
import type { ConnectionReading, MetricSample } from '#weight';
import type { WeightPool } from './weight-pool.ts';

/** For each server address, the weight pools (one for each VirtualService) that contain it. */
export type PoolsByAddress = ReadonlyMap<string, readonly WeightPool[]>;

export function indexPools(pools: Iterable<WeightPool>): PoolsByAddress {
  const index = new Map<string, WeightPool[]>();
  for (const pool of pools) {
    for (const address of pool.addresses.keys()) {
      const poolsOfAddress = index.get(address);
      if (poolsOfAddress === undefined) index.set(address, [pool]);
      else poolsOfAddress.push(pool);
    }
  }
  return index;
}

/** The counters of one server: its total and active connections, and the duration of its slowest health check. */
interface ServerCounters {
  total: number;
  active: number;
  probeMs: number | undefined;
}

/**
 * Turns the counters of one director into readings for each weight pool. A reading is the sum over the ports and
 * addresses of one pod in one VirtualService. A pool also gets the connections that reach its pods through other
 * VirtualServices, since they use the same CPU. The exception is a pod that shares the address of its node: only the
 * pool's own VirtualService counts, because the other connections may belong to other pods.
 */
export function toConnectionReadings(
  { director, document, takenAtMs }: CountersReport,
  pools: PoolsByAddress,
): ReadonlyMap<WeightPool, readonly ConnectionReading[]> {
  const readings = new Map<WeightPool, ConnectionReading[]>();
  for (const { virtualService, realServers } of document.services) {
    const sums = new Map<WeightPool, Map<string, ServerCounters>>();
    for (const { address, connectionsTotal, active, probeMs } of realServers) {
      for (const pool of pools.get(address) ?? []) {
        const server = pool.addresses.get(address);
        if (server === undefined || (server.isHostNetwork && pool.key !== virtualService)) continue;
        const sumsByServer = sums.get(pool) ?? new Map<string, ServerCounters>();
        sums.set(pool, sumsByServer);
        const sum = sumsByServer.get(server.name);
        if (sum === undefined) sumsByServer.set(server.name, { total: connectionsTotal, active, probeMs });
        else {
          sum.total += connectionsTotal;
          sum.active += active;
          sum.probeMs = Math.max(sum.probeMs ?? 0, probeMs ?? 0) || undefined;
        }
      }
    }
    for (const [pool, sumsByServer] of sums) {
      const list = readings.get(pool) ?? [];
      readings.set(pool, list);
      for (const [realServer, { total, active, probeMs }] of sumsByServer)
        list.push({
          realServer,
          director,
          virtualService,
          atMs: takenAtMs,
          totalConnections: total,
          activeConnections: active,
          ...(probeMs === undefined ? {} : { probeMs }),
          ...(document.syncGroup === undefined ? {} : { syncGroup: document.syncGroup }),
        });
    }
  }
  return readings;
}

/** The metrics that servers of a pool sent to this director, as means over one interval. */
export function reportedSamples(
  { document, offsetMs }: CountersReport,
  pool: WeightPool,
): readonly MetricSample[] {
  const { metrics } = pool.spec.weightPolicy ?? {};
  if (metrics?.source !== 'Endpoint' || metrics.endpoint === undefined) return [];
  const windowMs = metrics.endpoint.intervalSeconds * 1000;
  return document.reports.flatMap(({ virtualService, address, atMs, utilisation, memory, failing }) => {
    const server = pool.addresses.get(address);
    if (virtualService !== pool.key || server === undefined) return [];
    return [
      {
        realServer: server.name,
        timestampMs: atMs + offsetMs,
        windowMs,
        ...(utilisation === undefined ? {} : { utilisation }),
        ...(memory === undefined ? {} : { memory }),
        ...(failing === undefined ? {} : { failing }),
      },
    ];
  });
}

import { isRecord } from '#base';
import { loadError } from './load-error.ts';
import type { ServerReport } from './server-report.ts';

/** A director's connection counters, and the load reports that it has collected from real servers. */
export interface CountersDocument {
  readonly node: string;
  /** The director's monotonic time, comparable only between documents with the same `bootId`. */
  readonly monotonicMs: number;
  /** Changes whenever all counters may have been reset. */
  readonly bootId: string;
  /** Equal on directors that synchronize connections with each other. */
  readonly syncGroup: string | undefined;
  readonly services: readonly ServiceCounters[];
  readonly reports: readonly PolledServerReport[];
}

export interface ServiceCounters {
  /** `namespace/name` */
  readonly virtualService: string;
  readonly realServers: readonly {
    readonly address: string;
    readonly connectionsTotal: number;
    readonly active: number;
    /** How long the last health check took. Absent if there is no check or it failed. */
    readonly probeMs?: number;
  }[];
}

/** A real server's own load report. `atMs` is on the clock of the document's `monotonicMs`. */
export interface PolledServerReport extends ServerReport {
  readonly virtualService: string;
  readonly address: string;
  readonly atMs: number;
}

/**
 * Parses `/v1/counters` of a director. Unreadable rows are skipped; a malformed document or another version is an
 * error.
 *
 * @param source where the document comes from, for errors
 * @throws LvsError LVS_LOAD_SOURCE
 */
export function parseCounters(source: string, text: string): CountersDocument {
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (cause) {
    throw loadError(source, 'sent counters that are not JSON', cause);
  }
  if (!isRecord(document)) throw loadError(source, 'sent counters that are not a JSON object');
  const { version, node, monotonicMs, bootId, syncGroup, services, agents } = document;
  if (version !== 1)
    throw loadError(source, `sent counters of version ${String(version)}, and only 1 is supported`);
  if (typeof bootId !== 'string' || !isCount(monotonicMs))
    throw loadError(source, 'sent counters without bootId or monotonicMs');
  return {
    node: typeof node === 'string' ? node : '',
    monotonicMs,
    bootId,
    syncGroup: typeof syncGroup === 'string' ? syncGroup : undefined,
    services: list(services).flatMap(readService),
    reports: list(agents).flatMap(readReport),
  };
}

function readService(value: unknown): ServiceCounters[] {
  if (!isRecord(value) || typeof value['virtualService'] !== 'string') return [];
  const realServers = list(value['realServers']).flatMap((row) => {
    // A row is an array, to keep the document small. The skipped columns are not needed for weights.
    const [address, , connectionsTotal, active, , probeMs] = list(row);
    if (typeof address !== 'string' || !isCount(connectionsTotal) || !isCount(active)) return [];
    return [{ address, connectionsTotal, active, ...(isCount(probeMs) ? { probeMs } : {}) }];
  });
  return [{ virtualService: value['virtualService'], realServers }];
}

/** Numbers are passed on unchecked: the weight controller validates them, and reports those that it rejects. */
function readReport(value: unknown): PolledServerReport[] {
  if (!isRecord(value)) return [];
  const { virtualService, address, atMs, utilisation, memory, failing } = value;
  if (typeof virtualService !== 'string' || typeof address !== 'string' || !isCount(atMs)) return [];
  return [
    {
      virtualService,
      address,
      atMs,
      ...(typeof utilisation === 'number' ? { utilisation } : {}),
      ...(typeof memory === 'number' ? { memory } : {}),
      ...(typeof failing === 'number' ? { failing } : {}),
    },
  ];
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value) && value >= 0;
}

function list(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

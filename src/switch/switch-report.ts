import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SwitchGoal } from './goal/switch-goal.ts';
import type { BackendCounters, Counters, ListenerCounters } from './haproxy/counters.ts';
import { folderOf, readText } from './haproxy/files.ts';

/** What a switch does, for people and for Prometheus. */
export interface SwitchReport {
  /** Of the process that keeps HAProxy equal to the routes. */
  readonly pid: number;
  /** ISO 8601 */
  readonly updatedAt: string;
  readonly isServing: boolean;
  readonly listeners: readonly ({
    readonly name: string;
    readonly binds: readonly string[];
  } & ListenerCounters)[];
  readonly backends: readonly ({
    readonly name: string;
    /** By server, if they have different ones. 0: it is ending, and keeps its sessions. */
    readonly weights?: Readonly<Record<string, number>> | undefined;
  } & BackendCounters)[];
  /** Since the process has started, by their kind. */
  readonly changes: Readonly<Record<'Live' | 'Reload' | 'Start', number>>;
  readonly oldWorkers: number;
  readonly certificates: readonly {
    readonly secret: string;
    readonly startsAt: string;
    readonly expiresAt: string;
  }[];
  readonly problems: readonly string[];
}

/** Joins the counters of HAProxy with the names of what they count. */
export function nameCounters(
  { configuration, places }: Pick<SwitchGoal, 'configuration' | 'places'>,
  counters: Counters,
): Pick<SwitchReport, 'listeners' | 'backends'> {
  const byName = new Map<string, SwitchReport['backends'][number]>();
  for (const [index, { name, slots, weights }] of places.entries()) {
    const counted = counters.backends.get(index + 1);
    if (!name || counted === undefined) continue;
    const servers = slots.flatMap((server) =>
      server === undefined ? [] : [[server, weights?.[server] ?? 1]],
    );
    const own = {
      name,
      ...(weights === undefined ? {} : { weights: Object.fromEntries(servers) }),
      ...counted,
    };
    const known = byName.get(name);
    byName.set(name, known === undefined ? own : { ...own, ...addBackends(known, own) });
  }
  return {
    listeners: configuration.listeners.flatMap(({ name, binds }, index) => {
      const own = counters.listeners.get(index + 1);
      return own === undefined ? [] : [{ name, binds, ...own }];
    }),
    backends: [...byName.values()],
  };
}

/** The same real servers with other filters. */
function addBackends(a: BackendCounters, b: BackendCounters): BackendCounters {
  const times = [a.responseMs, b.responseMs].filter((time) => time !== undefined);
  return {
    answers: {
      '1xx': a.answers['1xx'] + b.answers['1xx'],
      '2xx': a.answers['2xx'] + b.answers['2xx'],
      '3xx': a.answers['3xx'] + b.answers['3xx'],
      '4xx': a.answers['4xx'] + b.answers['4xx'],
      '5xx': a.answers['5xx'] + b.answers['5xx'],
    },
    openRequests: a.openRequests + b.openRequests,
    errors: a.errors + b.errors,
    responseMs: times.length === 0 ? undefined : Math.max(...times),
    realServers: Math.max(a.realServers, b.realServers),
  };
}

/**
 * Which limits refuse connections.
 * @param before the last report
 */
export function findFullLimits(
  { listeners }: Pick<SwitchReport, 'listeners'>,
  before: Pick<SwitchReport, 'listeners'> | undefined,
  limits: ReadonlyMap<string, number | undefined>,
): readonly string[] {
  return listeners.flatMap(({ name, refusedConnections, openConnections }) => {
    const last = before?.listeners.find((listener) => listener.name === name)?.refusedConnections ?? 0;
    if (refusedConnections <= last) return [];
    const limit = limits.get(name);
    return limit !== undefined && openConnections >= limit
      ? [`${name} is full: it has ${openConnections} connections, and requests.maxConnections is ${limit}.`]
      : [`${name} refuses connections of clients that have more than --max-connections-per-client.`];
  });
}

function fileOf(stateDirectory: string): string {
  return join(folderOf(stateDirectory), 'status.json');
}

/** @throws if the disk is full or read-only */
export function writeReport(stateDirectory: string, report: SwitchReport): void {
  const file = fileOf(stateDirectory);
  mkdirSync(folderOf(stateDirectory), { recursive: true, mode: 0o700 });
  writeFileSync(`${file}.new`, `${JSON.stringify(report, undefined, 2)}\n`, { mode: 0o600 });
  renameSync(`${file}.new`, file);
}

/** Undefined: no switch has this state directory, or another version has written its report. */
export function readReport(stateDirectory: string): SwitchReport | undefined {
  try {
    const report = JSON.parse(readText(fileOf(stateDirectory)) ?? '') as Partial<SwitchReport>;
    const isWhole = [report.listeners, report.backends, report.certificates, report.problems].every(
      Array.isArray,
    );
    return isWhole && report.changes !== undefined ? (report as SwitchReport) : undefined;
  } catch {
    return undefined;
  }
}

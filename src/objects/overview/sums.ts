import type { ExplainedState, RealServerOverview, State, Traffic } from './overview.ts';

const trafficFields = [
  'activeConnections',
  'inactiveConnections',
  'connectionsTotal',
  'connectionsPerSecond',
  'bytesInPerSecond',
  'bytesOutPerSecond',
] as const;

/** Adds up the figures that are known. @returns undefined if none is */
export function sumTraffic(parts: readonly (Traffic | undefined)[]): Traffic | undefined {
  const knownParts = parts.filter((part) => part !== undefined);
  if (knownParts.length <= 1) return knownParts[0];
  const sum: { -readonly [Name in keyof Traffic]: Traffic[Name] } = {
    activeConnections: 0,
    inactiveConnections: 0,
  };
  for (const part of knownParts)
    for (const name of trafficFields) if (part[name] !== undefined) sum[name] = (sum[name] ?? 0) + part[name];
  return sum;
}

const stateRanks: Readonly<Record<State, number>> = { NotReady: 0, Unknown: 1, Degraded: 2, Ready: 3 };

/** Sorts the worst first. */
export function compareStates(a: ExplainedState, b: ExplainedState): number {
  return stateRanks[a.state] - stateRanks[b.state];
}

/**
 * One real server of one IPVS service on all directors. `traffic` is their sum, and the other fields are from the
 * director with the worst state.
 */
export interface SummedRealServer extends RealServerOverview {
  /** The server as each director reports it, with the worst state first. */
  readonly rows: readonly RealServerOverview[];
}

/** Lower ranks are listed first. Rank 3 is for a serving server whose last probe has failed. */
const serverRanks = { Failing: 0, Draining: 1, Idle: 2, Serving: 4 } as const;

function rankServer({ state, health }: RealServerOverview): number {
  const hasFailedProbe = health?.lastProbe !== undefined && health.lastProbe.result !== 'Passed';
  return state === 'Serving' && hasFailedProbe ? 3 : serverRanks[state];
}

/** Merges the entries that the directors report for the same real server. Failing and draining servers come first. */
export function sumRealServers(servers: readonly RealServerOverview[]): readonly SummedRealServer[] {
  const byAddress = new Intl.Collator('en', { numeric: true }).compare;
  const groups = Map.groupBy(
    servers.toSorted((a, b) => rankServer(a) - rankServer(b)),
    ({ ipvsService, backend, address }) => `${ipvsService ?? backend} ${address}`,
  );
  return [...groups.values()]
    .flatMap((rows) =>
      rows
        .slice(0, 1)
        .map((worst) => ({ ...worst, rows, traffic: sumTraffic(rows.map((row) => row.traffic)) })),
    )
    .toSorted((a, b) => rankServer(a) - rankServer(b) || byAddress(a.address, b.address));
}

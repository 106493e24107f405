import { formatCidr, isRecord, parseCidr } from '#base';
import type { RunningDirector } from '#director';
import { searchLimits, type ConnectionQuery, type StatsQuery } from '#overview';
import type { RunningSwitch } from '#switch';

/**
 * Responds to `stats` and `connections` on the control socket of a director.
 * @returns undefined if the line is not a request for live figures
 */
export function handleStatsQuery(
  line: string,
  director: Pick<RunningDirector, 'writeStats' | 'writeConnections'> | undefined,
): string | AsyncIterable<string> | undefined {
  const statsQuery = readStatsQuery(line);
  const connectionQuery = readConnectionQuery(line);
  if (statsQuery === undefined && connectionQuery === undefined) return undefined;
  const problem = director === undefined ? 'it is still starting' : 'its node is not a director';
  return (
    (statsQuery && director?.writeStats(statsQuery)) ??
    (connectionQuery && director?.writeConnections(connectionQuery)) ??
    JSON.stringify({ problem })
  );
}

/**
 * Responds to `stats` on the control socket of an L7 switch.
 * @returns undefined if the line is not a request for live figures
 */
export function handleSwitchStatsQuery(
  line: string,
  running: Pick<RunningSwitch, 'describe'>,
): AsyncIterable<string> | undefined {
  const query = readStatsQuery(line);
  return query && describeSwitch(running, query);
}

async function* describeSwitch(
  running: Pick<RunningSwitch, 'describe'>,
  query: StatsQuery,
): AsyncIterable<string> {
  // A listener has a name such as `Gateway shop/site port 80`. Only the listeners of the Gateways that the query names
  // (`focus`) are described with their servers, unless all real servers are asked for.
  const listeners = await running.describe(
    (name) => query.detail === 'RealServers' || query.focus.includes(name.split(' ')[1] ?? ''),
  );
  yield JSON.stringify({ schemaVersion: 1, listeners });
}

function readConnectionQuery(line: string): ConnectionQuery | undefined {
  try {
    const request: unknown = JSON.parse(line);
    const query: unknown = isRecord(request) ? JSON.parse(String(request['connections'])) : undefined;
    if (!isRecord(query)) return undefined;
    const { client, namespace, virtualServices, servers } = query;
    const bounded = (name: keyof typeof searchLimits): number =>
      Math.min(searchLimits[name].max, Math.max(1, Number(query[name]) || searchLimits[name].defaultValue));
    return {
      client: typeof client === 'string' ? formatCidr(parseCidr(client)) : undefined,
      namespace: typeof namespace === 'string' ? namespace : undefined,
      virtualServices: Array.isArray(virtualServices) ? virtualServices.map(String) : undefined,
      servers: Array.isArray(servers) ? servers.map(String) : undefined,
      limit: bounded('limit'),
      seconds: bounded('seconds'),
    };
  } catch {
    return undefined;
  }
}

function readStatsQuery(line: string): StatsQuery | undefined {
  try {
    const request: unknown = JSON.parse(line);
    const stats = isRecord(request) ? request['stats'] : undefined;
    if (!isRecord(stats) || !Array.isArray(stats['focus'])) return undefined;
    const detail = (['Statuses', 'Services', 'RealServers'] as const).find(
      (name) => name === stats['detail'],
    );
    return detail && { detail, focus: stats['focus'].map(String) };
  } catch {
    return undefined;
  }
}

import { headingLines } from './proc-table.ts';
import type { ConnectionCounts } from '../types.ts';

/** The connection counts of a whole service that /proc/net/ip_vs provides. */
export type ProcConnections = Pick<ConnectionCounts, 'active' | 'inactive'>;

/**
 * Sums the connections of each service over its real servers, from one file instead of a request per service. IPv4 and
 * IPv6 services with the same mark are added up, because the file does not distinguish them.
 *
 * @param text the content of /proc/net/ip_vs.
 * @returns the counts by `procServiceName`
 */
export function readProcConnections(text: Uint8Array): ReadonlyMap<string, ProcConnections> {
  const sums = new Map<string, { active: number; inactive: number }>();
  let sum = { active: 0, inactive: 0 };
  for (const line of Buffer.from(text).toString('latin1').split('\n').slice(headingLines)) {
    if (line.startsWith(' ')) {
      const [, active = 0, inactive = 0] = / (\d{1,10}) +(\d{1,10}) *$/.exec(line) ?? [];
      sum.active += Number(active);
      sum.inactive += Number(inactive);
    } else if (line.includes(' ')) {
      const name = line.split(/ +/, 2).join('');
      sum = sums.get(name) ?? { active: 0, inactive: 0 };
      sums.set(name, sum);
    }
  }
  return sums;
}

/**
 * Returns how many connections IPVS has created in this network namespace in total.
 * @param text the content of /proc/net/ip_vs_stats: two lines of headings, then hexadecimal totals.
 */
export function readTotalConnections(text: string): number {
  return Number.parseInt(/^ *([\dA-F]{1,16})\s/i.exec(text.split('\n')[2] ?? '')?.[1] ?? '0', 16);
}

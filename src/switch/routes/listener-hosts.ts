import { hostsAbove } from '../../gateway/pure.ts';
import type { HostTable } from './route-table.ts';

/** The listener that a host belongs to: the one with the most special name. */
export function listenerOf(host: string, listeners: ReadonlySet<string>): string | undefined {
  return hostsAbove(host).find((above) => listeners.has(above));
}

/**
 * Joins the tables of all listeners of a port. A request belongs to one listener by its host, and sees the routes of no other.
 * @param listeners by their host names; `*` for all hosts
 */
export function joinListeners<Outcome>(
  listeners: ReadonlyMap<string, readonly HostTable<Outcome>[]>,
): readonly HostTable<Outcome>[] {
  const names = new Set(listeners.keys());
  if (names.size < 2) return [...listeners.values()].flat();
  return [...listeners].flatMap(([listener, tables]) => {
    const own = tables.filter(({ host }) => listenerOf(host, names) === listener);
    // Without routes it still has its hosts, so that no wider listener answers for it.
    const isThere = own.some(({ host }) => host === listener);
    const empty = { host: listener, exact: new Map(), prefixes: new Map() };
    return [...own, ...(isThere ? [] : [empty])].map((table) => ({ ...table, listener }));
  });
}

import type { Problem } from '#base';
import { formatObjectRef, type ObjectRef } from '../schema/object-ref.ts';

/** One way of clients to a real server by NAT. */
export interface NatEntry {
  readonly owner: ObjectRef;
  /** Such as `TCP 192.0.2.10:80`. */
  readonly virtual: string;
  /** What messages call the server's address and port. */
  readonly server: string;
  /** Equal for all entries that lead to the same socket. */
  readonly socket: string;
}

/**
 * IPVS finds the connection of a response by the server and the client alone, so two entries for one socket can be
 * confused. Returns one piece of advice for each owner of such an entry.
 */
export function adviseOnSharedServers(
  entries: readonly NatEntry[],
): readonly (Problem & { readonly owner: ObjectRef })[] {
  const found = new Map<string, Problem & { readonly owner: ObjectRef }>();
  for (const group of Map.groupBy(entries, ({ socket }) => socket).values()) {
    const second = group.find(({ virtual }) => virtual !== group[0]?.virtual);
    for (const { owner, virtual, server } of second === undefined ? [] : group) {
      const other = virtual === group[0]?.virtual ? second : group[0];
      const name = formatObjectRef(owner);
      if (other === undefined || found.has(name)) continue;
      const whose = formatObjectRef(other.owner) === name ? '' : ` of ${formatObjectRef(other.owner)}`;
      const message =
        `${virtual} and ${other.virtual}${whose} both lead to ${server} by NAT. A connection can stall if one ` +
        'client uses the same source port for both, as a busy proxy does. Give each its own target port.';
      found.set(name, { owner, reason: 'ServerShared', message });
    }
  }
  return [...found.values()];
}

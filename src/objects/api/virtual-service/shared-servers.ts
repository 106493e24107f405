import type { Problem } from '#base';
import { formatObjectRef, type ObjectRef } from '../schema/object-ref.ts';

/** A pair of an IPVS virtual service and one of its NAT real servers. */
export interface NatEntry {
  /** The object that gets the warning. */
  readonly owner: ObjectRef;
  /** The virtual service, such as `TCP 192.0.2.10:80`. */
  readonly virtualService: string;
  /** What messages call the server's address and port. */
  readonly serverLabel: string;
  /** Identifies the server's listening socket. It is equal for all entries that lead to the same one. */
  readonly socket: string;
}

/**
 * Warns of virtual services that lead to the same server socket by NAT, once for each owner. IPVS finds the connection
 * of a response by the addresses and ports of server and client alone, so it can confuse the connections of two such
 * services.
 */
export function listSharedServerWarnings(
  entries: readonly NatEntry[],
): readonly (Problem & { readonly owner: ObjectRef })[] {
  const warnings = new Map<string, Problem & { readonly owner: ObjectRef }>();
  for (const group of Map.groupBy(entries, ({ socket }) => socket).values()) {
    const secondEntry = group.find(({ virtualService }) => virtualService !== group[0]?.virtualService);
    for (const { owner, virtualService, serverLabel } of secondEntry === undefined ? [] : group) {
      const other = virtualService === group[0]?.virtualService ? secondEntry : group[0];
      const name = formatObjectRef(owner);
      if (other === undefined || warnings.has(name)) continue;
      const otherOwnerText =
        formatObjectRef(other.owner) === name ? '' : ` of ${formatObjectRef(other.owner)}`;
      const message =
        `${virtualService} and ${other.virtualService}${otherOwnerText} both lead to ${serverLabel} by NAT. A connection can stall if one ` +
        'client uses the same source port for both, as a busy proxy does. Give each its own target port.';
      warnings.set(name, { owner, reason: 'ServerShared', message });
    }
  }
  return [...warnings.values()];
}

import { hasSourceRanges, hasTrait } from '#host-network';
import { formatVirtualServiceKey } from '#ipvs';
import type { Change } from '#plan';
import type { HostState } from './host-state.ts';

/**
 * Finds the changes that give a service its first real servers while its source ranges are not in force yet. If writing
 * the iptables rules failed after them, the service would serve every client.
 */
export function findRestrictedServers(
  changes: readonly Change[],
  observed: Pick<HostState, 'table' | 'packetRules'>,
): ReadonlySet<Change> {
  const rules = changes.find((change) => change.type === 'setPacketRules')?.rules;
  if (rules === undefined || !hasTrait(rules, 'restricted')) return new Set();
  return new Set(
    changes.filter((change) => {
      if (change.type !== 'ipvs' || change.operation.type !== 'addRealServer') return false;
      const { service } = change.operation;
      // Without the rules, no packet has the mark of a service.
      if (service.kind === 'mark' || !hasSourceRanges(rules, service)) return false;
      const servers = observed.table.get(formatVirtualServiceKey(service))?.realServers.size ?? 0;
      return servers === 0 && !hasSourceRanges(observed.packetRules, service);
    }),
  );
}

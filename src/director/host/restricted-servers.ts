import { hasSourceRanges, hasTrait } from '#host-network';
import { formatVirtualServiceKey } from '#ipvs';
import type { Change } from '#plan';
import type { HostState } from './host-state.ts';

/**
 * Finds the changes that give a service its first servers with a weight, while its source ranges are not in force yet.
 * If these changes were made and writing the iptables rules then failed, the service would serve every client.
 */
export function findChangesAwaitingRanges(
  changes: readonly Change[],
  observed: Pick<HostState, 'table' | 'packetRules'>,
): ReadonlySet<Change> {
  const rules = changes.find((change) => change.type === 'setPacketRules')?.rules;
  // The trait `restricted` means that some service has source ranges.
  if (rules === undefined || !hasTrait(rules, 'restricted')) return new Set();
  return new Set(
    changes.filter((change) => {
      if (change.type !== 'ipvs') return false;
      const { operation } = change;
      const isRaised = operation.type === 'editRealServer' && operation.config.weight > 0;
      if (operation.type !== 'addRealServer' && !isRaised) return false;
      const { service } = operation;
      // A service with a firewall mark is safe, because no packet gets its mark until the rules are written.
      if (service.kind === 'mark' || !hasSourceRanges(rules, service)) return false;
      // The servers of a deleted service with the same address may still drain at weight 0.
      const servers = observed.table.get(formatVirtualServiceKey(service))?.realServers.values() ?? [];
      const isServing = [...servers].some(({ config }) => config.weight > 0);
      return !isServing && !hasSourceRanges(observed.packetRules, service);
    }),
  );
}

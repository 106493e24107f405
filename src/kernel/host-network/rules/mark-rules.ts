import { formatMark, isLegacyMark, legacyMarks, serviceMarks } from '../marks.ts';
import {
  renderPortRules,
  unlessEmpty,
  type Dispatch,
  type FamilyRules,
  type RuleTable,
} from './chain-parts.ts';
import { isOnRing, ringTree } from './ring-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Sets the whole mark, because IPVS compares all 32 bits with the service's mark (ip_vs_service_find). Marked packets
 * are accepted at once, because the host's rules for policy routing over several uplinks would set another mark.
 */
export const markTree: Dispatch = {
  table: 'mangle',
  root: iptablesChains.marks.name,
  by: 'destination',
  leaf: ({ claims }) => {
    const marked = claims.filter(({ mark }) => mark !== undefined);
    return unlessEmpty([
      ...renderPortRules(
        marked,
        '--dports',
        ({ mark = 0 }) => `-j MARK --set-xmark ${formatMark(mark)}/0xffffffff`,
      ),
      ...new Set(
        marked.map(
          ({ mark = 0 }) => `-m mark --mark ${isLegacyMark(mark) ? legacyMarks : serviceMarks} -j ACCEPT`,
        ),
      ),
    ]);
  },
};

export function renderMarks({ enter, uses }: FamilyRules, isRelaying: boolean): RuleTable | undefined {
  // With relaying, PREROUTING reaches this chain through LVS-ENTER instead.
  const chains = isRelaying ? ['OUTPUT'] : ['PREROUTING', 'OUTPUT'];
  return enter(
    markTree,
    chains.map((chain) => ({ chain, rule: `-j ${markTree.root}` })),
    uses(ringTree) ? [`${isOnRing} -j RETURN`] : [],
  );
}

import { proxyCalls } from '../firewall/foreign-tables.ts';
import { nodePathDevices } from '../types.ts';
import {
  matchPorts,
  rejectRestricted,
  renderPortRules,
  unlessEmpty,
  type Dispatch,
  type FamilyRules,
  type RuleTable,
} from './chain-parts.ts';
import { clipToSpans } from './port-spans.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * With `ipMode: VIP`, kube-proxy drops a new connection that it has not translated if the Service has source ranges, or
 * is `Local` without a pod on this node. Our clients must skip those rules and no others, or they would escape the
 * host's ban lists. iptables cannot skip a rule, and kube-proxy rewrites its own chains. So its jumps move to the end of
 * INPUT, where kube-proxy still finds them, and LVS-KEEP takes their place and calls its chains for all other packets.
 */

/** Earlier releases take this name for one of their own chains, so a rollback removes it. */
export const proxyBypassChain = iptablesChains.proxyBypass.name;
export const proxyBypassJump = `-m conntrack --ctstate NEW -j ${proxyBypassChain}`;

/**
 * Applies the source ranges as LVS-GUARD does, which a foreign rule may precede, and returns to the next rule of INPUT.
 * A goto to LVS-GUARD would nest two trees, which is deeper than nf_tables allows.
 */
export const proxyBypassTree: Dispatch = {
  table: 'filter',
  root: proxyBypassChain,
  by: 'destination',
  leaf: ({ claims, acceptedFirst, sharedVips }, { family }) => {
    const ports = clipToSpans(claims, acceptedFirst);
    const restricted = ports.filter(({ sourceRanges }) => sourceRanges.length > 0 && sharedVips.length === 0);
    const rules = [
      ...renderPortRules(restricted, '--dports', () => '-j RETURN'),
      ...rejectRestricted(restricted, family).map((rule) =>
        rule.replace('-p tcp', '-p tcp -m tcp --tcp-flags SYN,ACK SYN'),
      ),
      ...matchPorts(ports).map((match) => `${match} -j RETURN`),
    ];
    return unlessEmpty(rules.map((rule) => rule.replace('-p ', `! -i ${nodePathDevices.in} -p `)));
  },
};

export function renderProxyBypass({ enter }: FamilyRules): RuleTable | undefined {
  return enter(proxyBypassTree, [{ chain: 'INPUT', rule: proxyBypassJump }]);
}

/** Adds the calls of kube-proxy's chains if the host has them. After a reboot, our rules are restored first. */
export function callProxyFirewall(filter: RuleTable, { proxyJumps }: RuleTable): RuleTable {
  if (proxyJumps === undefined || !filter.chains.has(proxyBypassChain)) return filter;
  const calls = proxyCalls.filter((call) => proxyJumps.some((rule) => rule.endsWith(call)));
  const chains = new Map(filter.chains);
  for (const [name, rules] of filter.chains)
    if (name.startsWith(proxyBypassChain)) chains.set(name, [...rules, ...calls]);
  return { ...filter, chains };
}

/** Returns the commands that move kube-proxy's jumps to the end of INPUT, or back when the bypass goes. */
export function moveProxyJumps(want: RuleTable, have: RuleTable): readonly string[] {
  const isWanted = want.chains.has(proxyBypassChain);
  if (!isWanted && !have.chains.has(proxyBypassChain)) return [];
  const jumps = have.proxyJumps ?? [];
  return [
    ...jumps.map((rule) => `-D INPUT ${rule}`),
    ...jumps.map((rule, index) => (isWanted ? `-A INPUT ${rule}` : `-I INPUT ${index + 1} ${rule}`)),
  ];
}

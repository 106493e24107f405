import { formatCidr, type IpAddress } from '../../base/index.ts';
import { nodePathDevices, type PortSpan } from '../types.ts';
import { matchPorts, renderDispatched, type RuleTable } from './chain-parts.ts';

/**
 * For a Service with source ranges and `ipMode: VIP`, kube-proxy drops each new connection that it has not translated.
 * Our clients must skip that rule and no other, or they would escape the host's ban lists. iptables cannot skip a rule,
 * and kube-proxy rewrites its own chain. So its jump moves to the end of INPUT, where kube-proxy still finds it, and
 * LVS-KEEP takes its place and calls that chain for all other packets.
 */

export const proxyFirewallChain = 'KUBE-PROXY-FIREWALL';

/** Earlier releases take this name for one of their own chains, so a rollback removes it. */
export const proxyBypassChain = 'LVS-KEEP';

/** LVS-GUARD applies the source ranges, and then returns to the next rule of INPUT. */
export function renderProxyBypass(ports: ReadonlyMap<IpAddress, readonly PortSpan[]>): RuleTable | undefined {
  return renderDispatched({
    root: proxyBypassChain,
    vips: [...ports.keys()],
    preamble: [],
    matchPrefix: (cidr) => `-d ${formatCidr(cidr)}`,
    leaf: (vip) =>
      matchPorts(ports.get(vip) ?? []).map((match) => `! -i ${nodePathDevices.in} ${match} -g LVS-GUARD`),
    jumps: [{ chain: 'INPUT', rule: `-m conntrack --ctstate NEW -j ${proxyBypassChain}` }],
  });
}

/** Adds the calls of kube-proxy's chain if the host has it. After a reboot, our rules are restored before it exists. */
export function callProxyFirewall(filter: RuleTable, { proxyJumps }: RuleTable): RuleTable {
  if (proxyJumps === undefined || !filter.chains.has(proxyBypassChain)) return filter;
  const chains = new Map(filter.chains);
  for (const [name, rules] of filter.chains)
    if (name.startsWith(proxyBypassChain)) chains.set(name, [...rules, `-j ${proxyFirewallChain}`]);
  return { ...filter, chains };
}

/** Returns the commands that move kube-proxy's jump to the end of INPUT, or back when the bypass goes. */
export function moveProxyJumps(want: RuleTable, have: RuleTable): readonly string[] {
  const isWanted = want.chains.has(proxyBypassChain);
  if (!isWanted && !have.chains.has(proxyBypassChain)) return [];
  const jumps = have.proxyJumps ?? [];
  return [
    ...jumps.map((rule) => `-D INPUT ${rule}`),
    ...jumps.map((rule) => (isWanted ? `-A INPUT ${rule}` : `-I INPUT 1 ${rule}`)),
  ];
}

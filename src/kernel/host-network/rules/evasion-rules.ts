import { canEvade, type AddressRules } from './address-rules.ts';
import {
  matchPorts,
  mergeTables,
  unlessEmpty,
  type Dispatch,
  type FamilyRules,
  type RuleTable,
} from './chain-parts.ts';
import { matchDirect } from './direct-rules.ts';
import { serviceMarks } from '../marks.ts';
import { acceptRelayedRule, vrrpRelayTree } from './vrrp-relay-rules.ts';
import { proxyBypassTree } from './proxy-firewall.ts';
import { matchTcpRange, unclaimedPorts } from './source-nat-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Matches the ports that conntrack must keep tracking: those with NAT real servers, and the TCP ports without a service
 * on which FTP data connections or responses to SNAT arrive.
 */
function matchTracked({ claims, tracked, sourceVips, ftp }: AddressRules): readonly string[] {
  const unclaimed = sourceVips.length + ftp.length > 0 ? unclaimedPorts(claims) : [];
  return [...matchPorts(tracked), ...unclaimed.map((range) => matchTcpRange('--dport', range))];
}

const opensNothing = '-p tcp -m tcp ! --tcp-flags SYN,ACK SYN';

/**
 * While all services are tracked, the tree only hides the other ports of a VIP. No connection opens there without a SYN,
 * so other packets skip the tree. conntrack would pick stray ones up, and the second rule keeps them from foreign DNAT.
 */
export const trackOpenRule = `${opensNothing} -j RETURN`;
export const keepStraysRule = `${opensNothing} -m addrtype --dst-type LOCAL -j ACCEPT`;

/**
 * Exempts packets for VIPs from conntrack, so that the nat table never sees them. Otherwise kube-proxy and Docker would
 * translate some before IPVS: packets for a port that they publish on all addresses of the host, and packets for a VIP
 * in the status of a Service.
 *
 * - Requests to NAT real servers stay tracked, because only conntrack recognizes their responses
 *   (`net.ipv4.vs.conntrack`). See `dnatBypassTree`.
 * - Those to DR and TUN servers stay tracked as far as a firewall needs it. See direct-rules.ts.
 * - A director that does not currently have the VIP leaves the packet to those programs.
 * - So does every director for packets from its own pods, which arrive on no uplink and are served correctly.
 * - A probe through a service has its mark from the start, whereas clients on the director have none yet.
 */
export const untrackedTree: Dispatch = {
  table: 'raw',
  root: iptablesChains.evasion.name,
  by: 'destination',
  leaf: (rules, { family, accepts }) => {
    const direct = matchDirect(rules.direct);
    if (!accepts.PREROUTING || !canEvade(rules)) return unlessEmpty(direct);
    const exempt =
      rules.openVips.length > 0
        ? matchPorts(rules.claims)
        : [`! -p ${family === 'IPv4' ? 'icmp' : 'ipv6-icmp'}`];
    return [
      ...direct,
      ...matchTracked(rules).map((match) => `${match} -j RETURN`),
      ...exempt.map((match) => `${match} -m addrtype --dst-type LOCAL -j CT --notrack`),
    ];
  },
};

export function renderUntracked({
  host: { uplinks = [] },
  accepts,
  has,
  enter,
}: FamilyRules): RuleTable | undefined {
  const evasion = enter(
    untrackedTree,
    uplinks.map((name) => ({ chain: 'PREROUTING', rule: `-i ${name} -j ${untrackedTree.root}` })),
    has('untracked') ? [] : [trackOpenRule],
  );
  if (evasion === undefined || !accepts.PREROUTING) return evasion;
  // The empty chain tells the next process what these rules were rendered from.
  if (has('sourceNat') && !has('probed'))
    return mergeTables(evasion, { chains: new Map([[iptablesChains.probes.name, []]]), jumps: [] });
  return mergeTables(evasion, {
    chains: new Map([[iptablesChains.probes.name, ['-j CT --notrack']]]),
    jumps: [{ chain: 'OUTPUT', rule: `-m mark --mark ${serviceMarks} -j LVS-PROBES` }],
  });
}

/**
 * Accepts tracked packets for services in PREROUTING before foreign rules can translate them. In nf_tables, the chains
 * of other tables still follow, and kube-proxy in `nftables` mode has its own.
 */
export const dnatBypassTree: Dispatch = {
  table: 'nat',
  root: iptablesChains.kept.name,
  by: 'destination',
  leaf: (rules, { accepts }) => {
    const ports = [...matchTracked(rules), ...matchPorts(rules.direct)];
    if (!accepts.PREROUTING || ports.length === 0) return undefined;
    return [
      ...ports.map((match) => `${match} -m addrtype --dst-type LOCAL -j ACCEPT`),
      ...(canEvade(rules) && rules.openVips.length === 0 ? [keepStraysRule] : []),
    ];
  },
};

export function renderDnatBypass({
  host: { uplinks = [] },
  enter,
  uses,
}: FamilyRules): RuleTable | undefined {
  return enter(
    dnatBypassTree,
    uplinks.map((name) => ({ chain: 'PREROUTING', rule: `-i ${name} -j ${dnatBypassTree.root}` })),
    // On a backup director, kube-proxy would translate a connection that it is to relay.
    uses(vrrpRelayTree) && uses(proxyBypassTree) ? [acceptRelayedRule] : [],
  );
}

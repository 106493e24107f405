import { formatCidr, type IpAddress, type IpFamily } from '../../base/index.ts';
import { matchPorts, mergeTables, renderDispatched, type RuleTable } from './chain-parts.ts';
import { serviceMarks } from '../marks.ts';
import { acceptPassedRule } from './passing-rules.ts';
import { matchTcpRange, type PortRange } from './source-nat-rules.ts';
import type { PortSpan } from '../types.ts';

/** The ports of VIPs that conntrack must keep tracking. */
interface TrackedPorts {
  /** Ports with NAT real servers. */
  readonly tracked: readonly PortSpan[];
  /** TCP ports without a service, on which FTP data connections or responses to SNAT arrive. */
  readonly unclaimed: ReadonlyMap<IpAddress, readonly PortRange[]>;
}

/** Each VIP with the ports to exempt, or with undefined for all. */
export type EvadingVips = ReadonlyMap<IpAddress, readonly PortSpan[] | undefined>;

function matchTracked({ tracked, unclaimed }: TrackedPorts): ReadonlyMap<IpAddress, readonly string[]> {
  const byVip = Map.groupBy(tracked, ({ vip }) => vip);
  return new Map(
    [...new Set([...byVip.keys(), ...unclaimed.keys()])].map((vip) => [
      vip,
      [
        ...matchPorts(byVip.get(vip) ?? []),
        ...(unclaimed.get(vip) ?? []).map((range) => matchTcpRange('--dport', range)),
      ],
    ]),
  );
}

/**
 * Exempts packets for VIPs from conntrack, so that the nat table never sees them. Otherwise kube-proxy and Docker would
 * translate some before IPVS: packets for a port that they publish on all addresses of the host, and packets for a VIP
 * in the status of a Service.
 *
 * - Requests to NAT real servers stay tracked, because only conntrack recognizes their responses
 *   (`net.ipv4.vs.conntrack`). See `renderKept`.
 * - A director that does not currently have the VIP leaves the packet to those programs.
 * - So does every director for packets from its own pods, which arrive on no uplink and are served correctly.
 * - A probe through a service has its mark from the start, whereas clients on the director have none yet.
 */
export function renderEvasion(
  vips: EvadingVips,
  ports: TrackedPorts,
  uplinks: readonly string[],
  family: IpFamily,
): RuleTable | undefined {
  const matches = matchTracked(ports);
  const matchExempt = (spans: readonly PortSpan[] | undefined): readonly string[] =>
    spans === undefined ? [`! -p ${family === 'IPv4' ? 'icmp' : 'ipv6-icmp'}`] : matchPorts(spans);
  const evasion = renderDispatched({
    root: 'LVS-EVADE',
    vips: [...vips.keys()],
    preamble: [],
    matchPrefix: (cidr) => `-d ${formatCidr(cidr)}`,
    leaf: (vip) => [
      ...(matches.get(vip) ?? []).map((match) => `${match} -j RETURN`),
      ...matchExempt(vips.get(vip)).map((match) => `${match} -m addrtype --dst-type LOCAL -j CT --notrack`),
    ],
    jumps: [
      ...uplinks.map((name) => ({ chain: 'PREROUTING', rule: `-i ${name} -j LVS-EVADE` })),
      { chain: 'OUTPUT', rule: `-m mark --mark ${serviceMarks} -j LVS-PROBES` },
    ],
  });
  return mergeTables(evasion, { chains: new Map([['LVS-PROBES', ['-j CT --notrack']]]), jumps: [] });
}

/**
 * Accepts packets for NAT real servers in PREROUTING before foreign rules can translate them. In nf_tables, the chains
 * of other tables still follow, and kube-proxy in `nftables` mode has its own.
 * @param keepsRelayed also on a backup director, where kube-proxy would translate a connection that it is to relay
 */
export function renderKept(
  ports: TrackedPorts,
  uplinks: readonly string[],
  keepsRelayed: boolean,
): RuleTable | undefined {
  const matches = matchTracked(ports);
  return renderDispatched({
    root: 'LVS-KEEP',
    vips: [...matches.keys()],
    preamble: keepsRelayed ? [acceptPassedRule] : [],
    matchPrefix: (cidr) => `-d ${formatCidr(cidr)}`,
    leaf: (vip) => (matches.get(vip) ?? []).map((match) => `${match} -m addrtype --dst-type LOCAL -j ACCEPT`),
    jumps: uplinks.map((name) => ({ chain: 'PREROUTING', rule: `-i ${name} -j LVS-KEEP` })),
  });
}

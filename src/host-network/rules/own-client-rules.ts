import { formatCidr, ipBits, ipFamily, type IpAddress } from '../../base/index.ts';
import { formatMark, ownClientMark } from '../marks.ts';
import type { PortSpan, VipClaim } from '../types.ts';
import { matchOriginalDestination, matchPorts, renderDispatched, type RuleTable } from './chain-parts.ts';

export const ownClientsChain = 'LVS-OWN';

/**
 * Renders rules for the table `mangle` that let a backup director's own programs reach its own real server through a
 * VIP. IPVS keeps the route of a packet that it sends to a local address (__ip_vs_get_out_rt), and without the VIP
 * that route leads out of the uplink. The mark routes the packet to this host instead. If IPVS chooses another server,
 * the packet passes OUTPUT again, and loses the mark.
 */
export function renderOwnClients(spans: readonly PortSpan[]): RuleTable | undefined {
  if (spans.length === 0) return undefined;
  const mark = formatMark(ownClientMark);
  const rules = [...Map.groupBy(spans, ({ vip }) => vip)].flatMap(([vip, ofVip]) =>
    matchPorts(ofVip).map(
      (ports) =>
        `-d ${vip}/${ipBits(ipFamily(vip))} ${ports} -m mark --mark 0x0 -m addrtype ! --dst-type LOCAL ` +
        `-j MARK --set-xmark ${mark}/0xffffffff`,
    ),
  );
  return {
    chains: new Map([
      [ownClientsChain, [`-m mark --mark ${mark} -j MARK --set-xmark 0x0/0xffffffff`, ...rules]],
    ]),
    jumps: [{ chain: 'OUTPUT', rule: `-j ${ownClientsChain}` }],
  };
}

/**
 * Renders rules for the table `filter` that apply source ranges to the host's own clients, which never pass LVS-GUARD.
 * IPVS has translated their packets by then, so kube-proxy's firewall no longer recognizes them.
 */
export function renderOwnRanges(claims: ReadonlyMap<IpAddress, readonly VipClaim[]>): RuleTable | undefined {
  return renderDispatched({
    root: ownClientsChain,
    vips: [...claims.keys()],
    preamble: [],
    matchPrefix: matchOriginalDestination,
    leaf: (vip) =>
      (claims.get(vip) ?? []).flatMap(({ protocol, port, endPort, sourceRanges }) => {
        if (sourceRanges.length === 0) return [];
        const ports = port === endPort ? port : `${port}:${endPort}`;
        const match = `-p ${protocol.toLowerCase()} -m conntrack --ctorigdstport ${ports}`;
        return [
          ...sourceRanges.map((range) => `-s ${formatCidr(range)} ${match} -j RETURN`),
          `${match} -j DROP`,
        ];
      }),
    jumps: [],
  });
}

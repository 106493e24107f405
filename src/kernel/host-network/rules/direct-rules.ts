import { isSameList } from '#base';
import { directTrackings, type DirectTracking, type PortSpan } from '../types.ts';
import { matchPorts, type RuleTable } from './chain-parts.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * conntrack sees no response of a DR or TUN server. Once it has kept a client's SYN, as it does with
 * `net.ipv4.vs.conntrack=1`, all that follows is INVALID, and otherwise the FIN is. So these ports are tracked only as
 * far as the host's firewall needs it.
 */

/** Earlier releases take this name for one of their own chains, so a rollback removes it. */
export const directChain = iptablesChains.directTracking.name;

/** "LV" in ASCII. */
const synZone = 0x4c56;

const rulesOf: Readonly<Record<DirectTracking, readonly string[]>> = {
  None: ['-j CT --notrack'],
  Openings: ['-p tcp -m tcp ! --tcp-flags SYN,ACK SYN -j CT --notrack'],
  // With the SYN out of sight, conntrack picks the connection up from its second packet, and expects no response.
  Requests: [`-p tcp -m tcp --tcp-flags SYN,ACK SYN -j CT --zone ${synZone}`],
};

export function matchDirect(ports: readonly PortSpan[]): readonly string[] {
  return matchPorts(ports)
    .map((match) => `${match} -m addrtype --dst-type LOCAL`)
    .flatMap((match) => [
      // Here, only a host with such a service needs the module xt_sctp.
      ...(match.startsWith('-p sctp') ? [`${match} -m sctp ! --chunk-types any INIT -j CT --notrack`] : []),
      `${match} -g ${directChain}`,
    ]);
}

export function renderDirectTracking(
  tracking: DirectTracking | undefined,
): Partial<Record<'raw' | 'nat', RuleTable>> {
  if (tracking === undefined) return {};
  return {
    raw: { chains: new Map([[directChain, rulesOf[tracking]]]), jumps: [] },
    // The host's MASQUERADE rules would catch a tracked DR packet, which is the only kind that leaves for a local address.
    nat: {
      chains: new Map([[directChain, ['-j ACCEPT']]]),
      jumps: [
        {
          chain: 'POSTROUTING',
          rule: `! -o lo -m ipvs --ipvs -m addrtype --dst-type LOCAL -j ${directChain}`,
        },
      ],
    },
  };
}

export function readDirectTracking(raw: RuleTable | undefined): DirectTracking | undefined {
  return directTrackings.find((tracking) => isSameList(raw?.chains.get(directChain), rulesOf[tracking]));
}

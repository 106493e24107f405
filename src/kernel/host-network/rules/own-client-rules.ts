import { formatCidr } from '#base';
import { formatMark, ownClientMark } from '../marks.ts';
import { matchPorts, unlessEmpty, type Dispatch, type FamilyRules, type RuleTable } from './chain-parts.ts';
import { clipToSpans } from './port-spans.ts';
import { iptablesChains } from '../own-chains.ts';

const moveOwnPort = '-m addrtype --src-type LOCAL -j MASQUERADE --to-ports 61000-65535';
const mark = formatMark(ownClientMark);

/**
 * Lets a backup director's own programs reach its own real server through a
 * VIP. IPVS keeps the route of a packet that it sends to a local address (__ip_vs_get_out_rt), and without the VIP
 * that route leads out of the uplink. The mark routes the packet to this host instead. If IPVS chooses another server,
 * the packet passes OUTPUT again, and loses the mark.
 */
export const ownClientTree: Dispatch = {
  table: 'mangle',
  root: iptablesChains.ownClients.name,
  by: 'destination',
  isInline: true,
  leaf: ({ servedHere }) =>
    unlessEmpty(
      matchPorts(servedHere).map(
        (ports) =>
          `${ports} -m mark --mark 0x0 -m addrtype ! --dst-type LOCAL -j MARK --set-xmark ${mark}/0xffffffff`,
      ),
    ),
};

export function renderOwnClients({ enter }: FamilyRules): RuleTable | undefined {
  return enter(
    ownClientTree,
    [{ chain: 'OUTPUT', rule: `-j ${ownClientTree.root}` }],
    [`-m mark --mark ${mark} -j MARK --set-xmark 0x0/0xffffffff`],
  );
}

/**
 * Another director synchronizes the connections to its node's address, also those of this host. IPVS here would take
 * their packets, so they get a source port on the wire that no local socket has.
 */
export const remoteClientTree: Dispatch = {
  table: 'nat',
  root: iptablesChains.remoteClients.name,
  by: 'destination',
  leaf: ({ remotePorts }) => unlessEmpty(matchPorts(remotePorts).map((ports) => `${ports} ${moveOwnPort}`)),
};

/**
 * Applies source ranges to the host's own clients, which never pass LVS-GUARD.
 * IPVS has translated their packets by then, so kube-proxy's firewall no longer recognizes them.
 */
export const ownRangeTree: Dispatch = {
  table: 'filter',
  root: iptablesChains.ownRanges.name,
  by: 'originalDestination',
  leaf: ({ claims, acceptedFirst }, { accepts }) => {
    if (!accepts.OUTPUT || acceptedFirst.length === 0) return undefined;
    return clipToSpans(claims, acceptedFirst).flatMap(({ protocol, port, endPort, sourceRanges }) => {
      if (sourceRanges.length === 0) return [];
      const ports = port === endPort ? port : `${port}:${endPort}`;
      const match = `-p ${protocol.toLowerCase()} -m conntrack --ctorigdstport ${ports}`;
      return [
        ...sourceRanges.map((range) => `-s ${formatCidr(range)} ${match} -j RETURN`),
        `${match} -j DROP`,
      ];
    });
  },
};

import { formatCidr } from '#base';
import { formatMark, ownClientMark } from '../marks.ts';
import {
  matchPorts,
  undefinedIfEmpty,
  type AddressDispatch,
  type FamilyRules,
  type RuleTable,
} from './chain-parts.ts';
import { clipToSpans } from './port-spans.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Rules for clients that run on a director itself. Each *tree* below is a set of chains that leads a packet to the
 * rules of its VIP. This first rule gives such a client a source port above the kernel's ephemeral range.
 */
const moveSourcePort = '-m addrtype --src-type LOCAL -j MASQUERADE --to-ports 61000-65535';
const mark = formatMark(ownClientMark);

/**
 * Lets programs on a backup director reach a real server on the same host through a VIP, on the ports in `servedHere`.
 * IPVS does not route a packet again when it sends it to a local address (__ip_vs_get_out_rt). A backup lacks the VIP,
 * so the packet's route leads out of the uplink. The mark routes the packet to this host instead. If IPVS chooses
 * another server, the packet passes OUTPUT again, and loses the mark.
 */
export const ownClientTree: AddressDispatch = {
  table: 'mangle',
  root: iptablesChains.ownClients.name,
  by: 'destination',
  isInline: true,
  renderAddress: ({ servedHere }) =>
    undefinedIfEmpty(
      matchPorts(servedHere).map(
        (ports) =>
          `${ports} -m mark --mark 0x0 -m addrtype ! --dst-type LOCAL -j MARK --set-xmark ${mark}/0xffffffff`,
      ),
    ),
};

export function renderOwnClients({ renderTreeRoot }: FamilyRules): RuleTable | undefined {
  return renderTreeRoot(
    ownClientTree,
    [{ chain: 'OUTPUT', rule: `-j ${ownClientTree.root}` }],
    [`-m mark --mark ${mark} -j MARK --set-xmark 0x0/0xffffffff`],
  );
}

/**
 * Changes the source port of this host's clients of a service that another director serves on its node's address
 * (`remotePorts`). That director synchronises its IPVS connections to this host, where the copy of a connection would
 * take the packets of the local client. So the connection gets a source port on the wire that no local socket has.
 */
export const remoteClientTree: AddressDispatch = {
  table: 'nat',
  root: iptablesChains.remoteClients.name,
  by: 'destination',
  renderAddress: ({ remotePorts }) =>
    undefinedIfEmpty(matchPorts(remotePorts).map((ports) => `${ports} ${moveSourcePort}`)),
};

/**
 * Applies source ranges to the host's own clients, which never pass LVS-GUARD, the chain that applies them in INPUT.
 * kube-proxy's firewall does not recognise their packets either, because IPVS has already translated them. This
 * concerns the ports of Services whose clients bypass that firewall (`acceptedFirst`).
 */
export const ownRangeTree: AddressDispatch = {
  table: 'filter',
  root: iptablesChains.ownRanges.name,
  by: 'originalDestination',
  renderAddress: ({ claims, acceptedFirst }, { hasForeignRules }) => {
    if (!hasForeignRules.OUTPUT || acceptedFirst.length === 0) return undefined;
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

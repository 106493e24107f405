import { formatCidr, ipFamily, type IpAddress } from '#base';
import {
  matchPorts,
  mergeTables,
  type PortRange,
  type AddressDispatch,
  type FamilyRules,
  type RuleTable,
} from './chain-parts.ts';
import { formatMark, vrrpRelayMarks, sourceNatMarks } from '../marks.ts';
import type { PortSpan, VipClaim } from '../types.ts';
import { iptablesChains } from '../own-chains.ts';

const protocolNumbers = { TCP: 6, UDP: 17, SCTP: 132 } as const;
const unprivilegedPorts: PortRange = { port: 1024, endPort: 65535 };
/**
 * With a VIP as its source address, SNAT takes the largest range of unclaimed ports. If that is smaller than this, it
 * takes all unprivileged ports, including those of services.
 */
const minSourcePorts = 1024;

/**
 * Returns the unprivileged TCP ports that no service claims.
 * @param claims the claims of one VIP, sorted by port
 */
export function unclaimedPorts(claims: readonly VipClaim[]): readonly PortRange[] {
  const gaps: PortRange[] = [];
  let { port } = unprivilegedPorts;
  for (const claim of claims.filter(({ protocol }) => protocol === 'TCP')) {
    if (claim.port > port) gaps.push({ port, endPort: claim.port - 1 });
    port = Math.max(port, claim.endPort + 1);
  }
  return port > unprivilegedPorts.endPort ? gaps : [...gaps, { port, endPort: unprivilegedPorts.endPort }];
}

const sizeOf = ({ port, endPort }: PortRange): number => endPort - port + 1;

function chooseSourcePorts(unclaimed: readonly PortRange[]): PortRange {
  const [largest] = unclaimed.toSorted((a, b) => sizeOf(b) - sizeOf(a));
  return largest !== undefined && sizeOf(largest) >= minSourcePorts ? largest : unprivilegedPorts;
}

/**
 * Returns how many SNAT connections fit between one source address and one port of a real server.
 * @param claims those of the VIP, in normal form, if it is itself the source address
 */
export function countSourcePorts(claims: readonly VipClaim[] = []): number {
  return sizeOf(chooseSourcePorts(unclaimedPorts(claims)));
}

/**
 * Matches a range of TCP ports without `-m multiport`. read-rules.ts would take a multiport match (`matchPorts`) for
 * the ports of a service, but it ignores this form.
 */
export function matchTcpRange(option: '--dport' | '--sport', { port, endPort }: PortRange): string {
  return `-p tcp -m tcp ${option} ${port === endPort ? port : `${port}:${endPort}`}`;
}

/**
 * Renders SNAT (full NAT) with netfilter's ipvs match, in a *tree* of chains that branches by VIP. It needs
 * `net.ipv4.vs.conntrack` = 1: otherwise IPVS marks its packets as untracked and the nat table never sees them. The
 * match takes one virtual port or all, so a range is matched by the connection's original destination port.
 * `sourceVips` are the VIPs that are themselves the SNAT address, and `podSourceNat` applies only to clients in pod
 * networks.
 */
export const sourceNatTree: AddressDispatch = {
  table: 'nat',
  root: iptablesChains.sourceNat.name,
  by: 'originalDestination',
  renderAddress: ({ claims, sourceNat, podSourceNat, sourceVips, mixed }) =>
    sourceNat.length + podSourceNat.length === 0
      ? undefined
      : [
          ...sourceVips.flatMap((vip) => renderVipSource(vip, sourceNat, unclaimedPorts(claims))),
          ...sourceNat.map(renderMasquerade),
          ...podSourceNat.flatMap((claim) =>
            claim.sourceRanges.map((range) => `-s ${formatCidr(range)} ${renderMasquerade(claim)}`),
          ),
          // `mixed` lists the SNAT ports whose connections are not relayed after a failover. Only the relay rules
          // depend on it, and those exist only once another director is known. These rules store the list, so that a
          // restarted director and `lvs-operator plan` find nothing missing meanwhile. They end the chain, and change
          // no packet.
          ...matchPorts(mixed).map((match) => `${match} -j RETURN`),
        ],
};

export function renderSourceNat({ renderTreeRoot }: FamilyRules): RuleTable | undefined {
  return renderTreeRoot(sourceNatTree, [
    { chain: 'POSTROUTING', rule: `-m ipvs --ipvs -j ${sourceNatTree.root}` },
  ]);
}

function renderMasquerade(span: PortSpan): string {
  const protocol = span.port === span.endPort ? '' : `-p ${span.protocol.toLowerCase()} `;
  return `${protocol}${matchService(span)} -j MASQUERADE --random-fully`;
}

/**
 * Matches a service without naming its VIP, which the jump to this chain has matched. So VIPs with the same ports share
 * their rules.
 */
function matchService({ protocol, port, endPort }: PortSpan): string {
  const match =
    port === endPort
      ? `-m ipvs --vproto ${protocolNumbers[protocol]} --vport ${port}`
      : `-m conntrack --ctorigdstport ${port}:${endPort} -m ipvs`;
  return `${match} --vdir ORIGINAL --vmethod MASQ`;
}

/**
 * Makes the VIP the source address, so that the server's replies follow the VIP to the next director after a failover.
 * Three kinds of packets are left to MASQUERADE instead:
 * - Packets from the middle of a connection, which could otherwise get the port of another client's connection.
 * - Packets of clients on this host.
 * - SYNs that another director has relayed (the mark `here`).
 * The last two are served even while the VIP is on another director, which would then get their replies.
 */
function renderVipSource(
  vip: IpAddress,
  spans: readonly PortSpan[],
  unclaimed: readonly PortRange[],
): readonly string[] {
  const { port, endPort } = chooseSourcePorts(unclaimed);
  const mark = formatMark(sourceNatMarks.own);
  const isNewClient = `-p tcp -m tcp --tcp-flags FIN,SYN,RST,ACK SYN -m addrtype ! --src-type LOCAL -m mark ! --mark ${formatMark(vrrpRelayMarks.here)}`;
  const source = ipFamily(vip) === 'IPv4' ? vip : `[${vip}]`;
  return [
    ...spans
      .filter(({ protocol }) => protocol === 'TCP')
      .map((span) => `${isNewClient} ${matchService(span)} -j CONNMARK --set-xmark ${mark}/0xffffffff`),
    `-p tcp -m connmark --mark ${mark} -j SNAT --to-source ${source}:${port}-${endPort} --random-fully`,
  ];
}

/** Matches the packets between a VIP that is a source address and its real servers, in one direction. */
function makeSourcePortTree(root: string, by: 'source' | 'destination', target: string): AddressDispatch {
  const option = by === 'source' ? '--sport' : '--dport';
  return {
    table: 'raw',
    root,
    by,
    renderAddress: ({ claims, sourceVips }) =>
      sourceVips.length === 0
        ? undefined
        : unclaimedPorts(claims).map((range) => `${matchTcpRange(option, range)} -j ${target}`),
  };
}

export const transitRequestTree = makeSourcePortTree(
  iptablesChains.transitRequests.name,
  'source',
  'CT --notrack',
);
export const transitResponseTree = makeSourcePortTree(
  iptablesChains.transitResponses.name,
  'destination',
  'CT --notrack',
);

/**
 * Hides *transit* packets from conntrack: those that the VRRP master exchanges with a real server on this backup
 * director. The backup has a synchronised conntrack entry for that connection, with the same addresses and ports, so
 * conntrack would give the packets another port.
 */
export function renderTransit({ renderTreeRoot }: FamilyRules): RuleTable | undefined {
  const isRequest = `-p tcp -m addrtype ! --src-type LOCAL -j ${transitRequestTree.root}`;
  const isResponse = `-p tcp -m addrtype ! --dst-type LOCAL -j ${transitResponseTree.root}`;
  return mergeTables(
    renderTreeRoot(transitRequestTree, [{ chain: 'PREROUTING', rule: isRequest }]),
    renderTreeRoot(
      transitResponseTree,
      ['PREROUTING', 'OUTPUT'].map((chain) => ({ chain, rule: isResponse })),
    ),
  );
}

/**
 * Drops the host's resets for server replies that it does not know. After a planned failover, a reply can arrive before
 * the SNAT state of its connection. The real server then sends it again.
 */
export const droppedResetTree = makeSourcePortTree(iptablesChains.droppedResets.name, 'source', 'DROP');

export function renderDroppedResets({ renderTreeRoot }: FamilyRules): RuleTable | undefined {
  return renderTreeRoot(droppedResetTree, [
    { chain: 'OUTPUT', rule: `-p tcp -m tcp --tcp-flags RST,ACK RST -j ${droppedResetTree.root}` },
  ]);
}

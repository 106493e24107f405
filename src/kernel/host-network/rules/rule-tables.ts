import { ipFamily, type IpAddress, type IpFamily } from '#base';
import {
  mergeTables,
  portLists,
  rejectRestricted,
  rejectTarget,
  renderPortRules,
  serverNetworkBits,
  unlessEmpty,
  type TableName,
  type Dispatch,
  type FamilyRules,
  type RuleTable,
} from './chain-parts.ts';
import { renderDirectTracking } from './direct-rules.ts';
import { untrackedTree, dnatBypassTree, renderUntracked, renderDnatBypass } from './evasion-rules.ts';
import { admitRelatedRule, ftpTree, renderFtpHelper } from './ftp-rules.ts';
import {
  absentVipTree,
  acceptRelayedRule,
  vrrpRelayTree,
  renderAbsentVips,
  renderVrrpRelay,
  resetLostRule,
} from './vrrp-relay-rules.ts';
import { refusalTree, renderForwardedResets, toQueue } from './reset-rules.ts';
import { renderRing, ringTree } from './ring-rules.ts';
import { markTree, renderMarks } from './mark-rules.ts';
import { ownClientTree, ownRangeTree, remoteClientTree, renderOwnClients } from './own-client-rules.ts';
import { renderSyncSources, renderPeers } from './peer-rules.ts';
import { proxyBypassTree, renderProxyBypass } from './proxy-firewall.ts';
import {
  droppedResetTree,
  renderDroppedResets,
  renderSourceNat,
  renderTransit,
  sourceNatTree,
  transitRequestTree,
  transitResponseTree,
} from './source-nat-rules.ts';
import { renderUntrackedPeers } from './untracked-peers.ts';
import { nodePathDevices, type NatAnswer, type PortSpan } from '../types.ts';
import { renderInterceptions } from './intercept-rules.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Renders `PacketRules` as our own chains, one set of tables per family. The spelling is exactly that of
 * `iptables-save`, so that desired and observed rules can be compared as text. own-chains.ts lists them.
 *
 * IPVS takes packets at LOCAL_IN, priority 99 (ip_vs_core.c, ip_vs_ops4), after filter INPUT at 0. So LVS-GUARD sees
 * them first, and after it returns, the host's own INPUT rules still apply. Packets of local clients reach IPVS in
 * LOCAL_OUT at -98, after mangle OUTPUT at -150, and never pass LVS-GUARD on their way out.
 */

export const heldAnswersChain = iptablesChains.heldAnswers.name;

/** Renders the jumps, the roots of the trees and all chains outside them. A later jump ends up before an earlier one. */
export function renderFixedChains(rules: FamilyRules): Readonly<Record<TableName, RuleTable | undefined>> {
  const { family, host, accepts, enter, uses } = rules;
  const ofFamily = (ips: readonly IpAddress[] = []) => ips.filter((ip) => ipFamily(ip) === family);
  const intercepts = renderInterceptions(host.interceptions, family);
  const direct = renderDirectTracking(uses(guardTree) ? host.directTracking : undefined);
  const ring = renderRing(rules);
  const remote = enter(remoteClientTree, [{ chain: 'POSTROUTING', rule: `-j ${remoteClientTree.root}` }]);
  return {
    filter: [
      renderGuard(rules),
      enter(openTree, [{ chain: 'INPUT', rule: `-j ${openTree.root}`, isLast: true }]),
      renderProxyBypass(rules),
      accepts.INPUT ? renderReplies(rules) : undefined,
      accepts.FORWARD ? renderOpenForward(rules) : undefined,
      accepts.OUTPUT ? renderOpenOutput(rules) : undefined,
      renderPeers(ofFamily(host.peers)),
      family === 'IPv4' ? renderSyncSources(host.syncSources) : undefined,
      renderHeldAnswers(rules),
      host.hasNodePaths === true && uses(guardTree) ? renderStrays() : undefined,
      intercepts.filter,
      ring.filter,
    ].reduce(mergeTables),
    mangle: [
      renderMarks(rules, uses(vrrpRelayTree)),
      enter(mssTree, [{ chain: 'FORWARD', rule: `${synAck} -j ${mssTree.root}` }]),
      renderForwardedResets(rules),
      renderOwnClients(rules),
      renderVrrpRelay(rules),
      intercepts.mangle,
      ring.mangle,
    ].reduce(mergeTables),
    nat: [remote, renderSourceNat(rules), renderDnatBypass(rules), direct.nat, intercepts.nat].reduce(
      mergeTables,
    ),
    raw: [
      renderUntracked(rules),
      direct.raw,
      renderAbsentVips(rules),
      renderDroppedResets(rules),
      renderTransit(rules),
      renderFtpHelper(rules),
      ring.raw,
      renderUntrackedPeers(ofFamily(host.untrackedPeers)),
    ].reduce(mergeTables),
  };
}

/** It ends the rules of an open VIP, which tells it from a shared one when they are read back. */
export const leaveToHostRule = '-j RETURN';

/**
 * Renders the default reject rule. Without it, every port of the host is reachable on every VIP, including kubelet's
 * 10250.
 *
 * For TCP, only packets that open a connection are checked. The rest cannot reach a listener if the SYN was rejected,
 * and connections survive an edit of the source ranges. Responses to a local client also pass, although they arrive on
 * an unclaimed port of the VIP, which is that client's address. ICMP is left to the host: errors must reach IPVS, and
 * neighbour discovery the kernel. A UDP client on the director also has the VIP as its address, so the responses of a
 * NAT server arrive on its ephemeral port. On VIPs with a UDP service, these ports are left to the host, unless
 * a service with source ranges has them.
 *
 * Nothing is rejected on an address that other programs of the host use, because one could be its SSH server. On an
 * open VIP, only the clients that source ranges exclude are rejected.
 */
export const guardTree: Dispatch = {
  table: 'filter',
  root: iptablesChains.guard.name,
  by: 'destination',
  leaf: ({ vips, claims, sharedVips, openVips, ftp }, { family }) => {
    if (vips.length === 0) return undefined;
    const admitted = renderPortRules(claims, '--dports', () => '-j RETURN');
    if (sharedVips.length > 0) return admitted;
    if (openVips.length > 0) return [...admitted, ...rejectRestricted(claims, family), leaveToHostRule];
    return [
      ...admitted,
      ...(claims.some(({ protocol }) => protocol === 'UDP')
        ? [
            ...rejectRestricted(claims.filter(hasClientPorts), family),
            `-p udp -m udp --dport ${clientPorts.port}:${clientPorts.endPort} -j RETURN`,
          ]
        : []),
      ...(ftp.length > 0 ? [admitRelatedRule] : []),
      `-p tcp ${rejectTarget(family, true)}`,
      rejectTarget(family, false),
    ];
  },
};

function renderGuard({ family, accepts, opensFirewall, enter, uses }: FamilyRules): RuleTable | undefined {
  const preamble = [
    ...(uses(vrrpRelayTree) ? [resetLostRule] : []),
    // Established traffic is accepted before foreign rules, as in most firewalls, because conntrack knows these
    // connections only in part.
    ...(accepts.INPUT && opensFirewall
      ? [`-p tcp -m tcp ! --tcp-flags SYN,ACK SYN -j LVS-OPEN`, `${icmpErrors[family]} -j LVS-OPEN`]
      : []),
    '-p tcp -m tcp ! --tcp-flags SYN,ACK SYN -j RETURN',
    `-p ${family === 'IPv4' ? 'icmp' : 'ipv6-icmp'} -j RETURN`,
  ];
  return enter(guardTree, [{ chain: 'INPUT', rule: `-j ${guardTree.root}` }], preamble);
}

/** The default of `net.ipv4.ip_local_port_range`. */
export const clientPorts = { port: 32768, endPort: 60999 };

function hasClientPorts({ protocol, port, endPort }: PortSpan): boolean {
  return protocol === 'UDP' && port <= clientPorts.endPort && endPort >= clientPorts.port;
}

/** Errors about connections of the VIP, such as "fragmentation needed". */
const icmpErrors: Readonly<Record<IpFamily, string>> = {
  IPv4: '-p icmp -m icmp --icmp-type 3',
  IPv6: '-p ipv6-icmp -m icmp6 --icmpv6-type 2',
};

/** Accepts packets for VIPs after LVS-GUARD and the foreign rules, so that explicitly denied clients stay blocked. */
const openTree: Dispatch = {
  table: 'filter',
  root: iptablesChains.open.name,
  by: 'destination',
  leaf: ({ vips, claims, sharedVips, openVips }, { family, accepts, opensFirewall }) => {
    if (!accepts.INPUT || !opensFirewall || vips.length === 0) return undefined;
    const ports =
      sharedVips.length + openVips.length > 0
        ? renderPortRules(claims, '--dports', () => '-j ACCEPT')
        : [`! -p ${family === 'IPv4' ? 'icmp' : 'ipv6-icmp'} -j ACCEPT`];
    return [...ports, `${icmpErrors[family]} -j ACCEPT`];
  },
};

/** Accepts replies to the host's own connections. Otherwise health checks would mark every real server down. */
function renderReplies({ opensFirewall }: FamilyRules): RuleTable {
  // The empty chain tells the next process what these rules were rendered from.
  if (!opensFirewall) return { chains: new Map([[iptablesChains.replies.name, []]]), jumps: [] };
  return {
    chains: new Map([[iptablesChains.replies.name, ['-j ACCEPT']]]),
    jumps: [
      {
        chain: 'INPUT',
        rule: '-m conntrack --ctstate ESTABLISHED --ctdir REPLY -j LVS-REPLY',
        isLast: true,
      },
    ],
  };
}

export const answersChain = iptablesChains.answers.name;

/**
 * Accepts responses of NAT real servers by source network and port. conntrack does not know them: IPVS keeps its
 * connections untracked, and a firewall may be newer than a connection.
 */
export const answerTree: Dispatch = {
  table: 'filter',
  root: answersChain,
  by: 'source',
  prefixLengths: serverNetworkBits,
  isInline: true,
  leaf: ({ answers }, { family }) =>
    answers.length === 0
      ? undefined
      : [
          `${icmpErrors[family]} -j ACCEPT`,
          ...[...Map.groupBy(answers, ({ protocol }) => protocol)].flatMap(([protocol, ports]) =>
            portLists(ports).map(
              (list) => `${answerMatches[protocol]} -m multiport --sports ${list} -j ACCEPT`,
            ),
          ),
        ],
};

function renderOpenForward({ enter, uses }: FamilyRules): RuleTable {
  const jumps = [{ chain: 'FORWARD', rule: `-j ${answersChain}` }];
  const preamble = uses(vrrpRelayTree) ? [acceptRelayedRule] : [];
  return enter(answerTree, jumps, preamble) ?? { chains: new Map([[answersChain, preamble]]), jumps };
}

/** A real server opens no connection from its service's port. */
const answerMatches: Readonly<Record<NatAnswer['protocol'], string>> = {
  TCP: '-p tcp -m tcp ! --tcp-flags SYN,ACK SYN',
  UDP: '-p udp',
  SCTP: '-p sctp',
};

/**
 * Drops packets for local pods that no Service has translated. They arrive on a path that bypasses IPVS. Without these
 * rules they would loop: IPVS would schedule them again, or the host would send them back to the director that has the
 * VIP.
 */
function renderStrays(): RuleTable {
  return {
    chains: new Map([[strayChain, ['-m conntrack ! --ctstate DNAT -j DROP']]]),
    jumps: ['INPUT', 'FORWARD'].map((chain) => ({
      chain,
      rule: `-i ${nodePathDevices.in} -j ${strayChain}`,
    })),
  };
}

export const strayChain = iptablesChains.strays.name;

/** Accepts what IPVS sends to real servers, because those packets were already accepted on arrival. */
function renderOpenOutput({ opensFirewall, enter }: FamilyRules): RuleTable {
  const ownRanges = enter(ownRangeTree, []);
  const toRanges = `-m addrtype --src-type LOCAL -m conntrack --ctstate NEW -j ${ownRangeTree.root}`;
  return {
    chains: new Map([
      [
        iptablesChains.sent.name,
        [...(ownRanges === undefined ? [] : [toRanges]), ...(opensFirewall ? ['-j ACCEPT'] : [])],
      ],
      ...(ownRanges?.chains ?? []),
    ]),
    jumps: [{ chain: 'OUTPUT', rule: '-m ipvs --ipvs -j LVS-SENT' }],
  };
}

const hold = toQueue('answers');

/**
 * Queues the host's own responses on the ports of a service. Responses of real servers go through FORWARD, or bypass
 * this host. A reset with ACK rejects a new connection, and is queued only if the host's TCP stack sends it. The resets
 * of REJECT rules belong to no socket (nf_reject_ipv4.c), and a firewall's rejections are always correct.
 *
 * So are the ICMP errors of IPVS, and the resets of LVS-GUARD for connections that no director knows. conntrack
 * confirms a connection only after both, and a queue loses a response to an unconfirmed connection (nf_queue.c).
 */
function renderHeldAnswers({ family, isTracking, has, enter }: FamilyRules): RuleTable | undefined {
  const matches = [...(has('TCP') ? [isReset] : []), ...(has('UDP') ? [portUnreachable[family]] : [])];
  return enter(
    heldAnswerTree,
    matches.map((match) => ({ chain: 'OUTPUT', rule: `${match} -j ${heldAnswersChain}` })),
    [
      ...(has('TCP') ? [passRejectionsRule] : []),
      ...(isTracking ? ['-m conntrack ! --ctstatus CONFIRMED -j RETURN'] : []),
    ],
  );
}

/** All that IPVS sends meets the jump, so it is one rule for both kinds of resets. */
export const isReset = '-p tcp -m tcp --tcp-flags RST RST';
export const passRejectionsRule = '-p tcp -m tcp --tcp-flags ACK ACK -m owner ! --socket-exists -j RETURN';

const portUnreachable: Readonly<Record<IpFamily, string>> = {
  IPv4: '-p icmp -m icmp --icmp-type 3/3',
  IPv6: '-p ipv6-icmp -m icmp6 --icmpv6-type 1/4',
};

const heldAnswerTree: Dispatch = {
  table: 'filter',
  root: heldAnswersChain,
  by: 'source',
  leaf: ({ claims }, { family, holdsAnswers }) => {
    if (!holdsAnswers) return undefined;
    const tcp = claims.filter(({ protocol }) => protocol === 'TCP');
    return unlessEmpty([
      ...portLists(tcp).map((ports) => `-p tcp -m multiport --sports ${ports} ${hold}`),
      // The ICMP error for UDP is matched without a port, which is only in the embedded packet.
      ...(claims.some(({ protocol }) => protocol === 'UDP') ? [`${portUnreachable[family]} ${hold}`] : []),
    ]);
  },
};

const synAck = '-p tcp -m tcp --tcp-flags SYN,RST,ACK SYN,ACK';

/**
 * Clamps the MSS in the server's SYN-ACK, which limits what the client sends. The SYN-ACK crosses the director only if
 * that is the real servers' gateway. Otherwise it goes straight to the client, which then learns the tunnel's MTU from
 * the ICMP errors that IPVS sends (`pmtu_disc`).
 */
export const mssTree: Dispatch = {
  table: 'mangle',
  root: iptablesChains.mss.name,
  by: 'source',
  leaf: ({ mssClamps }) =>
    unlessEmpty(
      [...Map.groupBy(mssClamps, ({ mss }) => mss)].flatMap(([mss, group]) =>
        // xt_TCPMSS rejects a rule that does not itself match on SYN (find_syn_match).
        portLists(group).map(
          (ports) => `${synAck} -m multiport --sports ${ports} -j TCPMSS --set-mss ${mss}`,
        ),
      ),
    ),
};

export const dispatches: readonly Dispatch[] = [
  guardTree,
  openTree,
  proxyBypassTree,
  answerTree,
  ownRangeTree,
  heldAnswerTree,
  markTree,
  mssTree,
  refusalTree,
  ownClientTree,
  vrrpRelayTree,
  ringTree,
  sourceNatTree,
  remoteClientTree,
  dnatBypassTree,
  untrackedTree,
  absentVipTree,
  droppedResetTree,
  transitRequestTree,
  transitResponseTree,
  ftpTree,
];

import { formatCidr, ipFamily, type IpAddress, type IpFamily } from '../../base/index.ts';
import {
  matchPorts,
  mergeTables,
  portLists,
  renderDispatched,
  renderPortRules,
  type RuleTable,
} from './chain-parts.ts';
import { renderEvasion, renderKept, type EvadingVips } from './evasion-rules.ts';
import { admitRelatedRule, renderFtpHelper } from './ftp-rules.ts';
import { isTracking, normalizePacketRules } from './packet-rules.ts';
import { acceptPassedRule, renderAway, renderPassing, resetLostRules } from './passing-rules.ts';
import { marksChain, renderMarks } from './mark-rules.ts';
import { ownClientsChain, renderOwnClients, renderOwnRanges } from './own-client-rules.ts';
import { renderSyncSources, renderPeers } from './peer-rules.ts';
import { clipToSpans } from './port-spans.ts';
import { renderProxyBypass } from './proxy-firewall.ts';
import { renderMutedResets, renderSourceNat, unclaimedPorts } from './source-nat-rules.ts';
import { renderUntrackedPeers } from './untracked-peers.ts';
import {
  nodePathDevices,
  type HostChainName,
  type MssClamp,
  type NatAnswer,
  type PacketRules,
  type VipClaim,
} from '../types.ts';

/** The queue of netfilter that `AnswerQueue` reads: "LV" in ASCII. */
export const answerQueueNumber = 0x4c56;

/**
 * Renders `PacketRules` as our own chains, one set of tables per family. The spelling is exactly that of
 * `iptables-save`, so that desired and observed rules can be compared as text.
 *
 * | chain      | table  | jumped to from     | purpose                                                      |
 * |------------|--------|--------------------|--------------------------------------------------------------|
 * | LVS-GUARD  | filter | INPUT              | rejects what no virtual service of a VIP claims              |
 * | LVS-HOLD   | filter | OUTPUT             | queues the host's own resets for a VIP, see answer-queue.ts  |
 * | LVS-OPEN   | filter | INPUT, LVS-GUARD   | accepts packets for VIPs on a default-deny host              |
 * | LVS-KEEP   | filter | INPUT              | leads a Service's clients past kube-proxy's firewall         |
 * | LVS-REPLY  | filter | INPUT              | accepts replies to the host's own connections on such a host |
 * | LVS-ANSWER | filter | FORWARD            | accepts responses of NAT real servers on such a host         |
 * | LVS-SENT   | filter | OUTPUT             | accepts what IPVS sends to real servers on such a host       |
 * | LVS-OWN    | filter | LVS-SENT           | applies a Service's source ranges to the host's own clients  |
 * | LVS-PEERS  | filter | INPUT              | accepts VRRP and sync from other directors on such a host    |
 * | LVS-PEERS-1| filter | INPUT              | drops the kernel's sync if its sender is no director         |
 * | LVS-TELL   | filter | OUTPUT             | accepts VRRP and sync to them                                |
 * | LVS-STRAY  | filter | INPUT, FORWARD     | drops packets for local pods that no Service has translated  |
 * | LVS-MARK   | mangle | PREROUTING, OUTPUT | marks the ports of a service with `portGrouping: Together`   |
 * | LVS-HOLD   | mangle | FORWARD            | queues resets that clients send to NAT real servers          |
 * | LVS-ENTER  | mangle | PREROUTING         | jumps to LVS-PASS first, and then to LVS-MARK                |
 * | LVS-PASS   | mangle | LVS-ENTER          | relays connections that another director knows               |
 * | LVS-OWN    | mangle | OUTPUT             | routes a backup's own clients to its own real server         |
 * | LVS-MSS    | mangle | FORWARD            | lowers the MSS that a tunnelled server's SYN-ACK offers      |
 * | LVS-SNAT   | nat    | POSTROUTING        | gives NAT traffic an address of the director (`sourceNAT`)   |
 * | LVS-EVADE  | raw    | PREROUTING         | exempts packets for VIPs from foreign address translation    |
 * | LVS-KEEP   | nat    | PREROUTING         | exempts packets for NAT real servers from it                 |
 * | LVS-PROBES | raw    | OUTPUT             | exempts health checks that go through a service from it      |
 * | LVS-FTP    | raw    | PREROUTING         | gives FTP control connections the helper of conntrack        |
 * | LVS-MUTE   | raw    | OUTPUT             | drops the host's resets for responses to a VIP's SNAT ports  |
 * | LVS-AWAY   | raw    | PREROUTING         | hides packets from conntrack while this host lacks their VIP |
 * | LVS-PEERS-2| raw    | PREROUTING, OUTPUT | lets messages between directors pass a full conntrack table  |
 *
 * IPVS takes packets at LOCAL_IN, priority 99 (ip_vs_core.c, ip_vs_ops4), after filter INPUT at 0. So LVS-GUARD sees
 * them first, and after it returns, the host's own INPUT rules still apply. Packets of local clients reach IPVS in
 * LOCAL_OUT at -98, after mangle OUTPUT at -150, and never pass LVS-GUARD on their way out.
 */

export const tableNames = ['filter', 'mangle', 'nat', 'raw'] as const;
export type TableName = (typeof tableNames)[number];

/** Our part of every table that has one. */
export type RuleTables = ReadonlyMap<TableName, RuleTable>;

/** A chain of ours, in any table. */
export const ownChainPattern =
  /^LVS-(?:ANSWER|AWAY|ENTER|EVADE|FTP|GUARD|HOLD|JUDGE|KEEP|MARK|MSS|MUTE|OPEN|OWN|PASS|PEERS|PROBES|REPLY|SENT|SNAT|STRAY|TELL)(?:-\d+)?$/;

export const heldAnswersChain = 'LVS-HOLD';

/**
 * Renders the tables of one family. A table that needs no rules is absent.
 * @param holdsAnswers whether an `AnswerQueue` issues verdicts
 */
export function renderRuleTables(rules: PacketRules, family: IpFamily, holdsAnswers = false): RuleTables {
  const isOfFamily = ({ vip }: { readonly vip: IpAddress }) => ipFamily(vip) === family;
  const normal = normalizePacketRules(rules);
  const claims = normal.claims.filter(isOfFamily);
  const tables = new Map<TableName, RuleTable>();
  const vips = normal.vips.filter((vip) => ipFamily(vip) === family);
  const acceptsIn = (name: HostChainName): boolean => normal.acceptIn?.includes(`${family} ${name}`) === true;
  const answers = (normal.answers ?? []).filter(({ network }) => ipFamily(network) === family);
  const claimsByVip = Map.groupBy(claims, (claim) => claim.vip);
  const ftp = normal.ftp?.filter(isOfFamily) ?? [];
  const ftpVips = ftp.map(({ vip }) => vip);
  const guarded: GuardedVips = {
    vips,
    claimsByVip,
    sharedVips: new Set(normal.sharedVips),
    openVips: new Set(normal.openVips),
    ftpVips: new Set(ftpVips),
  };
  const bypassing = Map.groupBy(clipToSpans(claims, normal.acceptedFirst), ({ vip }) => vip);
  const marked = claims.filter((claim) => claim.mark !== undefined);
  const passing = renderPassing(normal, family, marked.length === 0 ? undefined : marksChain);
  const filter = [
    acceptsIn('INPUT') ? renderOpenInput(guarded, family) : undefined,
    renderProxyBypass(bypassing),
    acceptsIn('INPUT') ? renderReplies() : undefined,
    acceptsIn('FORWARD') ? renderOpenForward(answers, family, passing !== undefined) : undefined,
    acceptsIn('OUTPUT') ? renderOpenOutput(renderOwnRanges(bypassing)) : undefined,
    renderPeers((normal.peers ?? []).filter((ip) => ipFamily(ip) === family)),
    family === 'IPv4' ? renderSyncSources(normal.syncSources) : undefined,
    holdsAnswers ? renderHeldAnswers(claims, family, isTracking(normal, family)) : undefined,
    normal.hasNodePaths === true && vips.length > 0 ? renderStrays() : undefined,
  ].reduce(mergeTables, renderGuard(guarded, family, acceptsIn('INPUT'), passing !== undefined));
  const mangle = [
    renderMssClamps(normal.mssClamps.filter(isOfFamily)),
    holdsAnswers ? renderStrayResets(claims) : undefined,
    renderOwnClients(normal.servedHere?.filter(isOfFamily) ?? []),
    passing,
  ].reduce(mergeTables, renderMarks(marked, passing !== undefined));
  const tracked = normal.tracked?.filter(isOfFamily) ?? [];
  const uplinks = normal.uplinks ?? [];
  const withUnclaimed = (some: readonly IpAddress[] = []) =>
    new Map(
      some
        .filter((vip) => ipFamily(vip) === family)
        .map((vip) => [vip, unclaimedPorts(claimsByVip.get(vip) ?? [])] as const),
    );
  const sourceVips = withUnclaimed(normal.sourceVips);
  const exempt = {
    tracked,
    unclaimed: acceptsIn('PREROUTING') ? new Map([...sourceVips, ...withUnclaimed(ftpVips)]) : new Map(),
  };
  const nat = mergeTables(
    renderSourceNat(normal.sourceNat.filter(isOfFamily), normal.mixed?.filter(isOfFamily) ?? [], sourceVips),
    renderKept(exempt, uplinks, passing !== undefined && bypassing.size > 0),
  );
  if (filter !== undefined) tables.set('filter', filter);
  if (mangle !== undefined) tables.set('mangle', mangle);
  if (nat !== undefined) tables.set('nat', nat);
  const evasion = acceptsIn('PREROUTING')
    ? renderEvasion(listEvading(guarded), exempt, uplinks, family)
    : undefined;
  const raw = [
    renderAway(normal, vips, family),
    renderMutedResets(sourceVips),
    renderFtpHelper(ftp),
    renderUntrackedPeers((normal.untrackedPeers ?? []).filter((ip) => ipFamily(ip) === family)),
  ].reduce(mergeTables, evasion);
  if (raw !== undefined) tables.set('raw', raw);
  return tables;
}

/** The VIPs of one family that LVS-GUARD protects. */
interface GuardedVips {
  readonly vips: readonly IpAddress[];
  readonly claimsByVip: ReadonlyMap<IpAddress, readonly VipClaim[]>;
  readonly sharedVips: ReadonlySet<IpAddress>;
  readonly openVips: ReadonlySet<IpAddress>;
  readonly ftpVips: ReadonlySet<IpAddress>;
}

/** Returns the VIPs that foreign rules must not translate, each with its ports if the others are the host's. */
function listEvading({ vips, claimsByVip, sharedVips, openVips }: GuardedVips): EvadingVips {
  return new Map(
    vips
      .filter((vip) => (openVips.has(vip) ? claimsByVip.has(vip) : !sharedVips.has(vip)))
      .map((vip) => [vip, openVips.has(vip) ? claimsByVip.get(vip) : undefined]),
  );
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
 * NAT server arrive on its ephemeral port. On VIPs with a UDP service, these ports are left to the host.
 *
 * Nothing is rejected on an address that other programs of the host use, because one could be its SSH server. On an
 * open VIP, only the clients that source ranges exclude are rejected.
 */
function renderGuard(
  { vips, claimsByVip, sharedVips, openVips, ftpVips }: GuardedVips,
  family: IpFamily,
  isInputDenied: boolean,
  isPassing: boolean,
): RuleTable | undefined {
  const unreachable = `-j REJECT --reject-with ${family === 'IPv4' ? 'icmp-port-unreachable' : 'icmp6-port-unreachable'}`;
  const reset = '-j REJECT --reject-with tcp-reset';
  const leaveOthers = (vip: IpAddress): readonly string[] => [
    ...matchPorts((claimsByVip.get(vip) ?? []).filter(({ sourceRanges }) => sourceRanges.length > 0)).map(
      (match) => `${match} ${match.startsWith('-p tcp') ? reset : unreachable}`,
    ),
    leaveToHostRule,
  ];
  const refuseOthers = (vip: IpAddress): readonly string[] => [
    ...(claimsByVip.get(vip)?.some(({ protocol }) => protocol === 'UDP') === true
      ? [`-p udp -m udp --dport ${clientPorts} -j RETURN`]
      : []),
    ...(ftpVips.has(vip) ? [admitRelatedRule] : []),
    `-p tcp ${reset}`,
    unreachable,
  ];
  return renderDispatched({
    root: 'LVS-GUARD',
    vips,
    preamble: [
      ...(isPassing ? resetLostRules : []),
      // Established traffic is accepted before foreign rules, as in most firewalls, because conntrack knows these
      // connections only in part.
      ...(isInputDenied
        ? [`-p tcp -m tcp ! --tcp-flags SYN,ACK SYN -j LVS-OPEN`, `${icmpErrors[family]} -j LVS-OPEN`]
        : []),
      '-p tcp -m tcp ! --tcp-flags SYN,ACK SYN -j RETURN',
      `-p ${family === 'IPv4' ? 'icmp' : 'ipv6-icmp'} -j RETURN`,
    ],
    matchPrefix: (cidr) => `-d ${formatCidr(cidr)}`,
    leaf: (vip) => [
      ...renderPortRules(claimsByVip.get(vip) ?? [], '--dports', () => '-j RETURN'),
      ...(sharedVips.has(vip) ? [] : openVips.has(vip) ? leaveOthers(vip) : refuseOthers(vip)),
    ],
    jumps: [{ chain: 'INPUT', rule: '-j LVS-GUARD' }],
  });
}

/** The default of `net.ipv4.ip_local_port_range`. */
const clientPorts = '32768:60999';

/** Errors about connections of the VIP, such as "fragmentation needed". */
const icmpErrors: Readonly<Record<IpFamily, string>> = {
  IPv4: '-p icmp -m icmp --icmp-type 3',
  IPv6: '-p ipv6-icmp -m icmp6 --icmpv6-type 2',
};

/** Accepts packets for VIPs after LVS-GUARD and the foreign rules, so that explicitly denied clients stay blocked. */
function renderOpenInput(
  { vips, claimsByVip, sharedVips, openVips }: GuardedVips,
  family: IpFamily,
): RuleTable | undefined {
  const everyPort = [`! -p ${family === 'IPv4' ? 'icmp' : 'ipv6-icmp'} -j ACCEPT`];
  return renderDispatched({
    root: 'LVS-OPEN',
    vips,
    preamble: [],
    matchPrefix: (cidr) => `-d ${formatCidr(cidr)}`,
    leaf: (vip) => [
      ...(sharedVips.has(vip) || openVips.has(vip)
        ? renderPortRules(claimsByVip.get(vip) ?? [], '--dports', () => '-j ACCEPT')
        : everyPort),
      `${icmpErrors[family]} -j ACCEPT`,
    ],
    jumps: [{ chain: 'INPUT', rule: '-j LVS-OPEN', isLast: true }],
  });
}

/** Accepts replies to the host's own connections. Otherwise health checks would mark every real server down. */
function renderReplies(): RuleTable {
  return {
    chains: new Map([['LVS-REPLY', ['-j ACCEPT']]]),
    jumps: [
      {
        chain: 'INPUT',
        rule: '-m conntrack --ctstate ESTABLISHED --ctdir REPLY -j LVS-REPLY',
        isLast: true,
      },
    ],
  };
}

/**
 * Accepts responses of NAT real servers by source network and port. conntrack does not know them: IPVS keeps its
 * connections untracked, and a firewall may be newer than a connection.
 */
function renderOpenForward(answers: readonly NatAnswer[], family: IpFamily, isPassing: boolean): RuleTable {
  const rules = [...Map.groupBy(answers, ({ network }) => network)].flatMap(([network, ofNetwork]) => {
    const source = `-s ${network}/${serverNetworkBits[family]}`;
    return [
      `${source} ${icmpErrors[family]} -j ACCEPT`,
      ...[...Map.groupBy(ofNetwork, ({ protocol }) => protocol)].flatMap(([protocol, ports]) =>
        portLists(ports).map(
          (list) => `${source} ${answerMatches[protocol]} -m multiport --sports ${list} -j ACCEPT`,
        ),
      ),
    ];
  });
  return {
    chains: new Map([[answersChain, isPassing ? [acceptPassedRule, ...rules] : rules]]),
    jumps: [{ chain: 'FORWARD', rule: `-j ${answersChain}` }],
  };
}

export const answersChain = 'LVS-ANSWER';

/** The prefix length of a real server's network in `NatAnswer`. */
export const serverNetworkBits: Readonly<Record<IpFamily, number>> = { IPv4: 24, IPv6: 64 };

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

export const strayChain = 'LVS-STRAY';

/** Accepts what IPVS sends to real servers, because those packets were already accepted on arrival. */
function renderOpenOutput(ownRanges: RuleTable | undefined): RuleTable {
  const toRanges = `-m addrtype --src-type LOCAL -m conntrack --ctstate NEW -j ${ownClientsChain}`;
  return {
    chains: new Map([
      ['LVS-SENT', [...(ownRanges === undefined ? [] : [toRanges]), '-j ACCEPT']],
      ...(ownRanges?.chains ?? []),
    ]),
    jumps: [{ chain: 'OUTPUT', rule: '-m ipvs --ipvs -j LVS-SENT' }],
  };
}

const hold = `-j NFQUEUE --queue-num ${answerQueueNumber} --queue-bypass`;

/**
 * Queues forwarded resets. While the IPVS table is empty, responses of NAT real servers reach clients with the server's
 * address. The client knows no such connection, and its reset would terminate the real one at the server. The rule is
 * not in the table `filter`, because packets that the queue accepts skip the rest of their table, and a firewall must
 * see them.
 */
function renderStrayResets(claims: readonly VipClaim[]): RuleTable | undefined {
  if (!claims.some(({ protocol }) => protocol === 'TCP')) return undefined;
  return {
    chains: new Map([[heldAnswersChain, [hold]]]),
    jumps: [{ chain: 'FORWARD', rule: `-p tcp -m tcp --tcp-flags RST,ACK RST -j ${heldAnswersChain}` }],
  };
}

/**
 * Queues the host's own responses on the ports of a service. Responses of real servers go through FORWARD, or bypass
 * this host. A reset with ACK rejects a new connection, and is queued only if the host's TCP stack sends it. The resets
 * of REJECT rules belong to no socket (nf_reject_ipv4.c), and a firewall's rejections are always correct.
 *
 * So are the ICMP errors of IPVS, and the resets of LVS-GUARD for connections that no director knows. conntrack
 * confirms a connection only after both, and a queue loses a response to an unconfirmed connection (nf_queue.c).
 */
function renderHeldAnswers(
  claims: readonly VipClaim[],
  family: IpFamily,
  isTracked: boolean,
): RuleTable | undefined {
  const held = claims.filter(({ protocol }) => protocol !== 'SCTP');
  const claimsByVip = Map.groupBy(held, (claim) => claim.vip);
  const unreachable =
    family === 'IPv4' ? '-p icmp -m icmp --icmp-type 3/3' : '-p ipv6-icmp -m icmp6 --icmpv6-type 1/4';
  return renderDispatched({
    root: heldAnswersChain,
    vips: [...claimsByVip.keys()],
    preamble: isTracked ? ['-m conntrack ! --ctstatus CONFIRMED -j RETURN'] : [],
    matchPrefix: (cidr) => `-s ${formatCidr(cidr)}`,
    leaf: (vip) => {
      const own = claimsByVip.get(vip) ?? [];
      const tcp = own.filter(({ protocol }) => protocol === 'TCP');
      return [
        ...portLists(tcp).map((ports) => `-p tcp -m multiport --sports ${ports} ${hold}`),
        // The ICMP error for UDP is matched without a port, which is only in the embedded packet.
        ...(tcp.length === own.length ? [] : [`${unreachable} ${hold}`]),
      ];
    },
    jumps: [
      { chain: 'OUTPUT', rule: `-p tcp -m tcp --tcp-flags RST,ACK RST -j ${heldAnswersChain}` },
      {
        chain: 'OUTPUT',
        rule: `-p tcp -m tcp --tcp-flags RST,ACK RST,ACK -m owner --socket-exists -j ${heldAnswersChain}`,
      },
      { chain: 'OUTPUT', rule: `${unreachable} -j ${heldAnswersChain}` },
    ],
  });
}

/**
 * Clamps the MSS in the server's SYN-ACK, which limits what the client sends. The SYN-ACK crosses the director only if
 * that is the real servers' gateway. Otherwise it goes straight to the client, which then learns the tunnel's MTU from
 * the ICMP errors that IPVS sends (`pmtu_disc`).
 */
function renderMssClamps(clamps: readonly MssClamp[]): RuleTable | undefined {
  const clampsByVip = Map.groupBy(clamps, (clamp) => clamp.vip);
  const synAck = '-p tcp -m tcp --tcp-flags SYN,RST,ACK SYN,ACK';
  return renderDispatched({
    root: 'LVS-MSS',
    vips: [...clampsByVip.keys()],
    preamble: [],
    matchPrefix: (cidr) => `-s ${formatCidr(cidr)}`,
    leaf: (vip) =>
      [...Map.groupBy(clampsByVip.get(vip) ?? [], (clamp) => clamp.mss)].flatMap(([mss, group]) =>
        portLists(group).map(
          // xt_TCPMSS rejects a rule that does not itself match on SYN (find_syn_match).
          (ports) => `${synAck} -m multiport --sports ${ports} -j TCPMSS --set-mss ${mss}`,
        ),
      ),
    jumps: [{ chain: 'FORWARD', rule: `${synAck} -j LVS-MSS` }],
  });
}

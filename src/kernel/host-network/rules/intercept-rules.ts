import { formatCidr, parseCidr, tryParseCidr, type Cidr, type IpFamily } from '#base';
import { formatMark, interceptMarks, refusedMark } from '../marks.ts';
import type { Interception } from '../types.ts';
import { matchPorts, type RuleTable, type TableName } from './chain-parts.ts';
import { readPortRule } from './port-tree.ts';
import { iptablesChains } from '../own-chains.ts';

/**
 * Marks routed packets for the services of destination networks. Each has three chains in the table `mangle`, so that
 * the numbers of ports, clients and destinations add up instead of multiplying:
 *
 *      root ── port ──► sources ── client ──► destinations ── network ──► verdict
 *
 * The chains have names that release 0.3.0 takes for its own, so it removes them after a rollback.
 */

const root = iptablesChains.intercept.name;
const refusalChain = iptablesChains.interceptRefusal.name;
const anyMark = `${formatMark(interceptMarks.first)}/${formatMark(interceptMarks.mask)}`;
const everywhere = { IPv4: parseCidr('0.0.0.0/0'), IPv6: parseCidr('::/0') };

function chainsOf(mark: number): Record<'sources' | 'destinations' | 'verdict', string> {
  const stem = `LVS-ENTER-${mark - interceptMarks.first + 1}`;
  return { sources: `${stem}1`, destinations: `${stem}2`, verdict: `${stem}3` };
}

export function renderInterceptions(
  all: readonly Interception[] | undefined,
  family: IpFamily,
): Partial<Record<TableName, RuleTable>> {
  const interceptions = all?.filter((one) => one.family === family) ?? [];
  if (interceptions.length === 0) return {};
  const entries = interceptions.flatMap(({ ports, mark }) =>
    matchPorts(ports).map((match) => `${match} -j ${chainsOf(mark).sources}`),
  );
  const accept = (chain: string) => ({ chain, rule: `-m mark --mark ${anyMark} -j ${root}` });
  const unreachable = `${family === 'IPv4' ? 'icmp' : 'icmp6'}-port-unreachable`;
  const mangle = {
    chains: new Map([[root, entries], ...interceptions.flatMap(renderChains)]),
    jumps: [{ chain: 'PREROUTING', rule: `-j ${root}` }],
  };
  // A router's own DNAT and masquerading would change the packets.
  const nat = { chains: new Map([[root, ['-j ACCEPT']]]), jumps: ['PREROUTING', 'POSTROUTING'].map(accept) };
  const filter = {
    chains: new Map([
      [root, ['-j ACCEPT']],
      [refusalChain, ['-p tcp -j REJECT --reject-with tcp-reset', `-j REJECT --reject-with ${unreachable}`]],
    ]),
    jumps: [
      // The host's rules in these chains are not written for routed traffic.
      ...['INPUT', 'OUTPUT'].map(accept),
      // IPVS cannot reject: its ICMP error would come from the destination, which this host does not have.
      { chain: 'FORWARD', rule: `-m mark --mark ${formatMark(refusedMark)} -j ${refusalChain}` },
    ],
  };
  return { mangle, nat, filter };
}

function renderChains(one: Interception): (readonly [string, readonly string[]])[] {
  const { sources, destinations, verdict } = chainsOf(one.mark);
  const select = (option: string, networks: readonly Cidr[], target: string): readonly string[] =>
    networks.map(
      (network) => `${network.prefixLength === 0 ? '' : `${option} ${formatCidr(network)} `}-j ${target}`,
    );
  return [
    [sources, [...select('-s', one.exemptSources, 'RETURN'), ...select('-s', one.sources, destinations)]],
    [
      destinations,
      [...select('-d', one.exemptDestinations, 'RETURN'), ...select('-d', one.destinations, verdict)],
    ],
    [verdict, renderVerdict(one)],
  ];
}

/** The packets that no open TCP connection of IPVS has. */
const newPackets = ['! -p tcp', '-p tcp -m tcp --tcp-flags SYN,ACK SYN'];

function renderVerdict({
  family,
  mark,
  action,
}: Pick<Interception, 'family' | 'mark' | 'action'>): readonly string[] {
  const set = (value: number): string => `--set-xmark ${formatMark(value)}/0xffffffff`;
  const leave = [
    `-m addrtype --dst-type ${family === 'IPv4' ? 'LOCAL,BROADCAST' : 'LOCAL'} -j RETURN`,
    // A connection that was routed stays so. With Route, this rule keeps conntrack on until a cache returns.
    `-m conntrack --ctstatus CONFIRMED --ctdir ORIGINAL -m connmark ! --mark ${anyMark} -j RETURN`,
  ];
  const take = [`-j CONNMARK ${set(mark)}`, `-j MARK ${set(mark)}`, '-j ACCEPT'];
  switch (action) {
    case 'Serve':
      return [...leave, ...take];
    case 'Drain':
      return [
        ...leave,
        ...newPackets.map((match) => `${match} -j RETURN`),
        // A routed connection looks like this if its responses bypass the director.
        '-p tcp -m tcp --tcp-flags FIN,RST NONE -m conntrack --ctstate INVALID -j RETURN',
        ...take,
      ];
    case 'Refuse':
      return [
        ...leave,
        ...newPackets.flatMap((match) => [`${match} -j MARK ${set(refusedMark)}`, `${match} -j ACCEPT`]),
        ...take,
      ];
    case 'Route':
      return leave;
  }
}

/** The inverse of `renderInterceptions`. It is lenient, because the caller renders the result again and compares. */
export function readInterceptions(mangle: RuleTable | undefined, family: IpFamily): readonly Interception[] {
  const rulesOf = (chain: string): readonly string[] => mangle?.chains.get(chain) ?? [];
  const selected = (chain: string, target: string): readonly Cidr[] =>
    rulesOf(chain)
      .filter((rule) => rule.endsWith(`-j ${target}`))
      .map((rule) => tryParseCidr(rule.split(' ')[1] ?? '') ?? everywhere[family]);
  const entries = Map.groupBy(
    rulesOf(root),
    (rule) => interceptMarks.first + Number(/-(\d+)1$/.exec(rule)?.[1]) - 1,
  );
  return [...entries].flatMap(([mark, rules]) => {
    const { sources, destinations, verdict } = chainsOf(mark);
    const action = (['Serve', 'Drain', 'Refuse', 'Route'] as const).find(
      (candidate) => renderVerdict({ family, mark, action: candidate }).join() === rulesOf(verdict).join(),
    );
    if (action === undefined) return [];
    return {
      family,
      mark,
      ports: rules.flatMap(readPorts),
      sources: selected(sources, destinations),
      destinations: selected(destinations, verdict),
      exemptSources: selected(sources, 'RETURN'),
      exemptDestinations: selected(destinations, 'RETURN'),
      action,
    };
  });
}

function readPorts(rule: string): Interception['ports'] {
  const { protocol: name, ports } = readPortRule(rule);
  const protocol = (['TCP', 'UDP', 'SCTP'] as const).find((known) => known.toLowerCase() === name);
  return protocol === undefined ? [] : ports.map((range) => ({ protocol, ...range }));
}

import {
  ipBits,
  ipFamily,
  parseCidr,
  tryParseIpAddress,
  type Cidr,
  type IpAddress,
  type IpFamily,
} from '../../base/index.ts';
import type { RuleTable } from './chain-parts.ts';
import { translateLegacyRules } from './legacy-rules.ts';
import { normalizePacketRules } from './packet-rules.ts';
import {
  answersChain,
  heldAnswersChain,
  leaveToHostRule,
  renderRuleTables,
  strayChain,
  type RuleTables,
} from './rule-tables.ts';
import { ownClientsChain } from './own-client-rules.ts';
import { peersChain, syncSourcesChain } from './peer-rules.ts';
import { fitToHost, isSameRuleTables } from './saved-rules.ts';
import { enterChain, classifyChain } from './passing-rules.ts';
import { readUntrackedPeers } from './untracked-peers.ts';
import {
  hostChainNames,
  type HostChain,
  type HostChainName,
  type MssClamp,
  type NatAnswer,
  type PacketRules,
  type Passing,
  type PortSpan,
  type VipClaim,
} from '../types.ts';

/**
 * Parses our chains back into `PacketRules`. Parsing is lenient, and the result is then verified: it is rendered again
 * and must give identical chains. So a rule that was added, changed or removed by hand makes the result unknown rather
 * than wrong.
 */

type Protocol = VipClaim['protocol'];

/** For each built-in chain, our chain that exists only to get packets past foreign rules there. */
const acceptingChains: Readonly<Record<HostChainName, string>> = {
  PREROUTING: 'LVS-EVADE',
  INPUT: 'LVS-OPEN',
  FORWARD: 'LVS-ANSWER',
  OUTPUT: 'LVS-SENT',
};

/**
 * @param holdsAnswers the value that the tables were rendered with; undefined accepts either
 * @returns the rules in normal form, or undefined when the chains are not ones that a director writes
 */
export function readRuleTables(
  tables: Readonly<Record<IpFamily, RuleTables>>,
  holdsAnswers?: boolean,
): PacketRules | undefined {
  const rules = readCurrentTables(tables, holdsAnswers);
  if (rules !== undefined) return rules;
  const translated = { IPv4: translateLegacyRules(tables.IPv4), IPv6: translateLegacyRules(tables.IPv6) };
  const legacy = readCurrentTables(translated, holdsAnswers);
  return legacy && normalizePacketRules({ ...legacy, hasLegacyMarks: true });
}

function readCurrentTables(
  tables: Readonly<Record<IpFamily, RuleTables>>,
  holdsAnswers: boolean | undefined,
): PacketRules | undefined {
  const vips: IpAddress[] = [];
  const sharedVips: IpAddress[] = [];
  const openVips: IpAddress[] = [];
  const claims: VipClaim[] = [];
  const acceptedFirst: PortSpan[] = [];
  const sourceNat: PortSpan[] = [];
  const mixed: PortSpan[] = [];
  const mssClamps: MssClamp[] = [];
  const answers: NatAnswer[] = [];
  const acceptIn: HostChain[] = [];
  const uplinks: string[] = [];
  const tracked: PortSpan[] = [];
  const sourceVips: IpAddress[] = [];
  const ftp: PortSpan[] = [];
  for (const family of ['IPv4', 'IPv6'] as const) {
    const filter = tables[family].get('filter');
    const mangle = tables[family].get('mangle');
    const nat = tables[family].get('nat');
    const raw = tables[family].get('raw');
    for (const name of hostChainNames)
      if ([filter, raw].some((table) => table?.chains.has(acceptingChains[name]) === true))
        acceptIn.push(`${family} ${name}`);
    uplinks.push(
      ...(raw?.jumps ?? []).flatMap(({ rule }) => /^-i (\S+) -j LVS-EVADE$/.exec(rule)?.[1] ?? []),
    );
    for (const [vip, rules] of leafRules(raw, /^-d (\S+) -g (\S+)$/)) {
      for (const rule of rules) tracked.push(...readClaims(vip, rule));
      for (const rule of rules) ftp.push(...readFtpPorts(vip, rule));
    }
    for (const rule of filter?.chains.get(answersChain) ?? []) answers.push(...readAnswers(rule));
    for (const [vip, rules] of leafRules(filter, /^-d (\S+) -g (\S+)$/)) {
      vips.push(vip);
      const ports = rules.flatMap((rule) => readClaims(vip, rule));
      claims.push(...ports);
      for (const rule of rules) acceptedFirst.push(...readProxyBypass(vip, rule));
      if (rules.at(-1) === leaveToHostRule) openVips.push(vip);
      else if (ports.length > 0 && !rules.some((rule) => rule.includes('-j REJECT'))) sharedVips.push(vip);
    }
    for (const [vip, rules] of leafRules(mangle, /^-d (\S+) -g (\S+)$/)) {
      for (const rule of rules) claims.push(...readClaims(vip, rule));
    }
    for (const [vip, rules] of leafRules(mangle, /^-s (\S+) -g (\S+)$/)) {
      for (const rule of rules) mssClamps.push(...readMssClamps(vip, rule));
    }
    for (const [vip, rules] of leafRules(nat, /^-m conntrack --ctorigdst (\S+) -g (\S+)$/)) {
      for (const rule of rules) sourceNat.push(...readSourceNat(vip, rule));
      for (const rule of rules) mixed.push(...readClaims(vip, rule));
      if (rules.some((rule) => rule.includes(' -j SNAT '))) sourceVips.push(vip);
    }
  }
  const passing = readPassing(tables);
  const rules = normalizePacketRules({
    vips,
    claims,
    acceptedFirst,
    servedHere: [tables.IPv4, tables.IPv6].flatMap(readServedHere),
    sharedVips,
    openVips,
    answers,
    sourceNat,
    mixed,
    mssClamps,
    acceptIn,
    uplinks,
    tracked,
    sourceVips,
    ftp,
    peers: [tables.IPv4, tables.IPv6].flatMap((each) => readSources(each, peersChain)),
    syncSources: readSources(tables.IPv4, syncSourcesChain),
    untrackedPeers: [tables.IPv4, tables.IPv6].flatMap((each) => readUntrackedPeers(each.get('raw'))),
    hasNodePaths: [tables.IPv4, tables.IPv6].some(
      (each) => each.get('filter')?.chains.has(strayChain) === true,
    ),
    ...(passing === undefined ? {} : { passing }),
  });
  const isProven = (['IPv4', 'IPv6'] as const).every((family) => {
    const there = tables[family];
    const hasQueue = holdsAnswers ?? there.get('filter')?.chains.has(heldAnswersChain);
    return isSameRuleTables(fitToHost(renderRuleTables(rules, family, hasQueue), there), there);
  });
  return isProven ? rules : undefined;
}

function readSources(tables: RuleTables, chain: string): IpAddress[] {
  const rules = tables.get('filter')?.chains.get(chain) ?? [];
  return rules.flatMap((rule) => tryParseIpAddress(/^-s ([^/ ]+)/.exec(rule)?.[1] ?? '') ?? []);
}

function readServedHere(tables: RuleTables): PortSpan[] {
  return (tables.get('mangle')?.chains.get(ownClientsChain) ?? []).flatMap((rule) => {
    const [, address = '', ports] = /^-d ([^/ ]+)\S* (.* --dports \S+) /.exec(rule) ?? [];
    const vip = tryParseIpAddress(address);
    return vip === undefined ? [] : readClaims(vip, `${ports} -j RETURN`);
  });
}

function readPassing(tables: Readonly<Record<IpFamily, RuleTables>>): Passing | undefined {
  for (const family of ['IPv4', 'IPv6'] as const) {
    const mangle = tables[family].get('mangle');
    const [device, ...clientDevices] = (mangle?.chains.get(enterChain) ?? []).flatMap(
      (rule) => /^-i (\S+) -p tcp -j LVS-PASS$/.exec(rule)?.[1] ?? [],
    );
    const rules = mangle?.chains.get(classifyChain) ?? [];
    const directors = rules.flatMap((rule) => / --mac-source (\S+) /.exec(rule)?.[1] ?? []);
    if (device !== undefined) return { device, clientDevices, directors: [...new Set(directors)] };
  }
  return undefined;
}

/** Each VIP with the rules of the chain that its host prefix leads to. */
function leafRules(table: RuleTable | undefined, entry: RegExp): [IpAddress, readonly string[]][] {
  const leaves: [IpAddress, readonly string[]][] = [];
  for (const rule of [...(table?.chains.values() ?? [])].flat()) {
    const [, prefix, chain] = entry.exec(rule) ?? [];
    if (prefix === undefined || chain === undefined) continue;
    const [addressText = '', length] = prefix.split('/');
    const vip = tryParseIpAddress(addressText);
    if (vip === undefined || (length !== undefined && Number(length) !== ipBits(ipFamily(vip)))) continue;
    leaves.push([vip, table?.chains.get(chain) ?? []]);
  }
  return leaves;
}

const claimPattern =
  /^(?:-s (\S+) )?-p (tcp|udp|sctp) -m multiport --dports (\S+) -j (?:RETURN|MARK --set-xmark 0x([0-9a-f]+)\/0xffffffff)$/;

function readClaims(vip: IpAddress, rule: string): VipClaim[] {
  const [, source, protocol, ports, mark] = claimPattern.exec(rule) ?? [];
  if (protocol === undefined || ports === undefined) return [];
  const range = source === undefined ? undefined : tryParseCidr(source);
  if (source !== undefined && range === undefined) return [];
  return readPorts(ports).map((interval) => ({
    vip,
    protocol: protocol.toUpperCase() as Protocol,
    ...interval,
    sourceRanges: range === undefined ? [] : [range],
    mark: mark === undefined ? undefined : Number.parseInt(mark, 16),
  }));
}

function readProxyBypass(vip: IpAddress, rule: string): PortSpan[] {
  const [, ports] = / (-p .*) -g LVS-GUARD$/.exec(rule) ?? [];
  return ports === undefined ? [] : readClaims(vip, `${ports} -j RETURN`);
}

function readAnswers(rule: string): NatAnswer[] {
  const [, source = '', protocol, ports] =
    /^-s ([^/ ]+)\/\d+ -p (tcp|udp|sctp) .*--sports (\S+) -j ACCEPT$/.exec(rule) ?? [];
  const network = tryParseIpAddress(source);
  if (network === undefined || protocol === undefined || ports === undefined) return [];
  return readPorts(ports).map((interval) => ({
    network,
    protocol: protocol.toUpperCase() as Protocol,
    ...interval,
  }));
}

function readFtpPorts(vip: IpAddress, rule: string): PortSpan[] {
  const [, ports] = / --dport (\S+) .* --helper ftp$/.exec(rule) ?? [];
  return ports === undefined
    ? []
    : readPorts(ports).map((interval) => ({ vip, protocol: 'TCP', ...interval }));
}

function readMssClamps(vip: IpAddress, rule: string): MssClamp[] {
  const [, ports, mss] = / --sports (\S+) -j TCPMSS --set-mss (\d+)$/.exec(rule) ?? [];
  if (ports === undefined || mss === undefined) return [];
  return readPorts(ports).map((interval) => ({ vip, ...interval, mss: Number(mss) }));
}

const protocolNames: Readonly<Record<string, Protocol>> = {
  6: 'TCP',
  17: 'UDP',
  132: 'SCTP',
  tcp: 'TCP',
  udp: 'UDP',
  sctp: 'SCTP',
};

function readSourceNat(vip: IpAddress, rule: string): PortSpan[] {
  const single = / --vproto (\d+) .*--vport (\d+) /.exec(rule);
  const range = /^-p (\w+) .*--ctorigdstport (\S+) /.exec(rule);
  const [, protocolText = '', ports] = single ?? range ?? [];
  const protocol = protocolNames[protocolText];
  if (protocol === undefined || ports === undefined) return [];
  return readPorts(ports).map((interval) => ({ vip, protocol, ...interval }));
}

function readPorts(list: string): { port: number; endPort: number }[] {
  return list.split(',').map((item) => {
    const [port = '', endPort = port] = item.split(':');
    return { port: Number(port), endPort: Number(endPort) };
  });
}

function tryParseCidr(text: string): Cidr | undefined {
  try {
    return parseCidr(text);
  } catch {
    return undefined;
  }
}

/**
 * iptables-nft lists some native rules (written with nft) wrongly, and reports no error. Every version leaves out a
 * match against a set. Version 1.8.9 also leaves out `th dport != 80-443`, and 1.8.7 any match of a port. A rule that
 * denies some clients then looks like one that denies all. A range of destinations becomes one address, so that an
 * allow-list seems to concern another VIP.
 */
import type { MessageReader } from '#netlink';
import { listExpressions, type Expression } from './native-rules.ts';

// include/uapi/linux/netfilter/nf_tables.h
const NFTA_PAYLOAD = { BASE: 2, OFFSET: 3, LEN: 4 } as const;
const [NFTA_CMP_OP, NFT_CMP_NEQ] = [2, 1];

/**
 * The header fields by "base,offset,length": the two ports, and the IPv4 and IPv6 source address. A range of sources is
 * printed wrongly too, but that is harmless, because the rule still shows that it selects some clients.
 */
const payloads: Readonly<Record<string, 'Port' | 'Source'>> = {
  '2,0,2': 'Port',
  '2,2,2': 'Port',
  '1,12,4': 'Source',
  '1,8,16': 'Source',
};

/**
 * Counts the match options that iptables must print for a netlink rule. Returns Infinity if it cannot print one of
 * them.
 */
export function countConditions(message: MessageReader): number {
  let [count, wasComparison] = [0, false];
  let loadedField: ReturnType<typeof readPayload>;
  for (const expression of listExpressions(message)) {
    const { name, data } = expression;
    const isLessOrGreater = name === 'cmp' && (data(NFTA_CMP_OP)?.u32be('operator') ?? 0) > NFT_CMP_NEQ;
    if (
      name === 'lookup' ||
      (isLessOrGreater && loadedField === undefined) ||
      (name === 'bitwise' && loadedField === 'Port')
    )
      return Infinity;
    const isComparison = name === 'cmp' || name === 'range';
    // Two comparisons in a row are the ends of a range.
    if (isComparison && !wasComparison) count++;
    wasComparison = isComparison;
    if (!isComparison) loadedField = readPayload(expression);
  }
  return count;
}

function readPayload({ name, data }: Expression): 'Port' | 'Source' | undefined {
  if (name !== 'payload') return undefined;
  return payloads[
    Object.values(NFTA_PAYLOAD)
      .map((type) => data(type)?.u32be(name))
      .join()
  ];
}

/**
 * Whether iptables has printed fewer options than the rule has conditions.
 * @param line as iptables prints the rule; undefined if the chain has changed since
 */
export function isMisprinted(conditions: number, line: string | undefined): boolean {
  if (conditions === 0 || line === undefined) return conditions === Infinity;
  const [matches = ''] = line.replaceAll(/ --comment (?:"(?:[^"\\]|\\.)*"|\S+)/g, '').split(/ -[jg] /);
  return conditions > (matches.match(/ -(?!m )\S/g)?.length ?? 0);
}

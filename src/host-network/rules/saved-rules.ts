import { isSameList } from '../../base/index.ts';
import { isTranslatedFirst } from '../host-firewall.ts';
import type { Jump, RuleTable } from './chain-parts.ts';
import {
  acceptsFirst,
  answersChain,
  ownChainPattern,
  strayChain,
  tableNames,
  type RuleTables,
  type TableName,
} from './rule-tables.ts';

/**
 * Parses the output of `iptables-save` and formats input for `iptables-restore --noflush`, for our chains only. Foreign
 * rules in the same tables are skipped when reading and never named when writing.
 */

const emptyTable: RuleTable = { chains: new Map(), jumps: [] };

/**
 * Our part of each table in the text of `iptables-save`. Tables in which we have nothing are absent.
 * @param own names of our chains
 */
export function parseSavedRules(text: string, own = ownChainPattern): RuleTables {
  const tables = new Map<TableName, TableDraft>();
  let table: TableDraft | undefined;
  for (const line of text.split('\n')) {
    if (line.startsWith('*')) {
      const name = tableNames.find((candidate) => candidate === line.slice(1).trim());
      table =
        name === undefined
          ? undefined
          : { chains: new Map(), jumps: [], ends: new Map(), lengths: new Map(), proxyFirewalls: new Map() };
      if (name !== undefined && table !== undefined) tables.set(name, table);
    } else if (table !== undefined && line.startsWith(':')) {
      const chain = line.slice(1, line.indexOf(' '));
      if (own.test(chain)) table.chains.set(chain, []);
    } else if (table !== undefined) {
      parseRule(line, table, own);
    }
  }
  const nat = tables.get('nat');
  if (nat !== undefined && isTranslatedFirst(text, (chain) => own.test(chain))) {
    for (const [index, jump] of nat.jumps.entries())
      if (jump.chain === 'PREROUTING') nat.jumps[index] = { ...jump, isHidden: true };
  }
  hideBehindProxy(tables.get('filter'));
  const ours = new Map<TableName, RuleTable>();
  for (const [name, { chains, jumps, ends }] of tables) {
    if (chains.size + jumps.length + ends.size > 0)
      ours.set(name, { chains, jumps, ...(ends.size === 0 ? {} : { ends }) });
  }
  return ours;
}

interface TableDraft {
  readonly chains: Map<string, string[]>;
  readonly jumps: Jump[];
  readonly ends: Map<string, number>;
  /** The number of rules so far in each foreign chain. */
  readonly lengths: Map<string, number>;
  /** For each chain that jumps to kube-proxy's firewall, the number of our jumps that the table had before. */
  readonly proxyFirewalls: Map<string, number>;
}

/** Marks the jumps that must come before kube-proxy's firewall and do not. See `PacketRules.acceptedFirst`. */
function hideBehindProxy(filter: TableDraft | undefined): void {
  if (filter === undefined || filter.proxyFirewalls.size === 0) return;
  if (![...filter.chains.values()].some((rules) => rules.some(acceptsFirst))) return;
  for (const [chain, target] of [
    ['INPUT', 'LVS-GUARD'],
    ['FORWARD', answersChain],
    ['OUTPUT', 'LVS-SENT'],
  ] as const) {
    const position = filter.jumps.findIndex(
      (jump) => jump.chain === chain && jump.rule.endsWith(`-j ${target}`),
    );
    if (position < (filter.proxyFirewalls.get(chain) ?? Number.POSITIVE_INFINITY)) continue;
    // LVS-STRAY moves too, because it must drop its packets before the other chain accepts them.
    for (const [index, jump] of filter.jumps.entries())
      if (index === position || (jump.chain === chain && jump.rule.endsWith(`-j ${strayChain}`)))
        filter.jumps[index] = { ...jump, isHidden: true };
  }
}

/** `-A CHAIN matches -j TARGET`, with packet counters in front where the save was asked for them. */
function parseRule(line: string, table: TableDraft, ownChains: RegExp): void {
  const match = /^(?:\[\d+:\d+\] )?-A (\S+) (.*\S)\s*$/.exec(line);
  const [, chain, printed] = match ?? [];
  if (chain === undefined || printed === undefined) return;
  // Versions of iptables name a protocol if /etc/protocols has it, and differ in the case of MAC addresses.
  const rule = printed.replace(/(?<=^| )-p vrrp /, '-p 112 ');
  const own = table.chains.get(chain);
  if (own !== undefined) {
    own.push(rule.replace(/ --mac-source \S+/, (mac) => mac.toLowerCase()));
    return;
  }
  const position = (table.lengths.get(chain) ?? 0) + 1;
  table.lengths.set(chain, position);
  if (/^-j (?:DROP|REJECT)\b/.test(rule) && !table.ends.has(chain)) table.ends.set(chain, position);
  // Quoted strings are emptied, because a comment may contain the name of one of our chains.
  const target = /(?:^| )-[jg] (\S+)/.exec(rule.replaceAll(/"(?:[^"\\]|\\.)*"/g, '""'))?.[1];
  if (target === 'KUBE-PROXY-FIREWALL') table.proxyFirewalls.set(chain, table.jumps.length);
  if (target !== undefined && ownChains.test(target)) table.jumps.push({ chain, rule });
}

/**
 * Returns the input for `iptables-restore --noflush` that turns `observed` into `desired`, or undefined if they are
 * equal. Each table is committed as a whole. Chains that differ are rewritten, obsolete ones are deleted, and every
 * jump into our chains exists exactly once. A missing jump is inserted first, unless it has `isLast`. A jump that other
 * programs pushed down stays there, because competing for the first position never ends. It moves only if their rules
 * make it ineffective: kube-proxy puts its own jump first when it starts, and never again.
 */
export function formatRestore(desired: RuleTables, observed: RuleTables): string | undefined {
  const parts = tableNames.flatMap((name) => {
    const want = desired.get(name) ?? emptyTable;
    const have = observed.get(name) ?? emptyTable;
    return isSameTable(want, have) ? [] : [`*${name}`, ...formatTable(want, have), 'COMMIT'];
  });
  return parts.length === 0 ? undefined : `${parts.join('\n')}\n`;
}

export function isSameRuleTables(a: RuleTables, b: RuleTables): boolean {
  return tableNames.every((name) => isSameTable(a.get(name) ?? emptyTable, b.get(name) ?? emptyTable));
}

function formatTable(want: RuleTable, have: RuleTable): string[] {
  const stale = [...have.chains.keys()].filter((chain) => !want.chains.has(chain));
  const changed = new Map([...want.chains].filter(([chain, rules]) => !hasChain(have, chain, rules)));
  const missing = [...want.jumps];
  const surplus: Jump[] = [];
  for (const jump of have.jumps) {
    const index = missing.findIndex((candidate) => isSameJump(candidate, jump));
    if (index < 0) surplus.push(jump);
    else missing.splice(index, 1);
  }
  const first = missing.filter(({ isLast }) => isLast !== true);
  const last = missing.filter(({ isLast }) => isLast === true);
  return [
    // With --noflush, declaring a chain empties it, or creates it.
    ...[...changed.keys(), ...stale].map((chain) => `:${chain} - [0:0]`),
    // These come before any command that shifts the positions of foreign rules.
    ...last.map(({ chain, rule }) => {
      const end = have.ends?.get(chain);
      return end === undefined ? `-A ${chain} ${rule}` : `-I ${chain} ${end} ${rule}`;
    }),
    ...surplus.map(({ chain, rule }) => `-D ${chain} ${rule}`),
    ...[...changed].flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...first.map(({ chain, rule }) => `-I ${chain} 1 ${rule}`),
    ...stale.map((chain) => `-X ${chain}`),
  ];
}

function isSameTable(a: RuleTable, b: RuleTable): boolean {
  if (a === b) return true;
  if (a.chains.size !== b.chains.size || a.jumps.length !== b.jumps.length) return false;
  for (const [chain, rules] of a.chains) if (!hasChain(b, chain, rules)) return false;
  // Sorted lists are compared, because a duplicate jump would hide a missing one in a one-way inclusion test.
  const left = a.jumps.map(formatJump).toSorted();
  const right = b.jumps.map(formatJump).toSorted();
  return left.every((jump, index) => jump === right[index]);
}

function hasChain({ chains }: RuleTable, chain: string, rules: readonly string[]): boolean {
  const present = chains.get(chain);
  return present !== undefined && isSameList(present, rules);
}

function isSameJump(a: Jump, b: Jump): boolean {
  return a.chain === b.chain && a.rule === b.rule && a.isHidden === b.isHidden;
}

function formatJump(jump: Jump): string {
  return `${jump.chain} ${jump.rule}${jump.isHidden === true ? ' (hidden)' : ''}`;
}

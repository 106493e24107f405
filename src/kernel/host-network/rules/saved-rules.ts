import { inParts, isSameList } from '#base';
import { isGate } from '../firewall/foreign-rule.ts';
import {
  isProxyJump,
  parseForeignTables,
  rulesOf,
  type ForeignTable,
  type ForeignTables,
} from '../firewall/foreign-tables.ts';
import { isTranslatedFirst } from '../firewall/host-firewall.ts';
import {
  emptyTable,
  tableNames,
  type ExtraPlaces,
  type Jump,
  type RuleTable,
  type RuleTables,
  type TableName,
} from './chain-parts.ts';
import { areExtraJumpsInPlace, isExtraJump, placeAmongForeignRules } from './extra-jumps.ts';
import { findJumpPlaces, findStarts } from './jump-places.ts';
import { callProxyFirewall, moveProxyJumps, proxyBypassChain, proxyBypassJump } from './proxy-firewall.ts';
import { answersChain, strayChain } from './rule-tables.ts';
import { ownChainPattern } from '../own-chains.ts';

/**
 * Parses the output of `iptables-save` and formats input for `iptables-restore --noflush`, for our chains only. Foreign
 * rules only decide where our jumps go. None is named when writing, except the jumps of proxy-firewall.ts.
 */

/**
 * Our part of each table in the text of `iptables-save`. Tables in which we have nothing are absent.
 * @param own names of our chains
 */
export function parseSavedRules(text: string, own = ownChainPattern): RuleTables {
  return findOwnRules(parseForeignTables(text, (chain) => own.test(chain)));
}

export function findOwnRules(foreign: ForeignTables): RuleTables {
  const ours = new Map<TableName, RuleTable>();
  const isTranslated = isTranslatedFirst(foreign);
  for (const name of tableNames) {
    const { extras, ...found } = collectOwn(foreign[name]);
    const table =
      name === 'filter' ? { ...found, ...placeJumps(found.jumps, extras, foreign.filter) } : found;
    const { chains, jumps, ...places } = table;
    const hide = (jump: Jump): Jump => (jump.chain === 'PREROUTING' ? { ...jump, isHidden: true } : jump);
    if (chains.size + jumps.length + Object.keys(places).length > 0)
      ours.set(name, name === 'nat' && isTranslated ? { chains, jumps: jumps.map(hide) } : table);
  }
  return ours;
}

function collectOwn(table: ForeignTable): RuleTable & { readonly extras: ExtraPlaces['present'] } {
  const jumps: Jump[] = [];
  const extras: (Jump & { readonly position: number })[] = [];
  for (const [chain, rules] of table.chains) {
    let position = 1;
    for (const { text, target } of rules) {
      const isOwn = table.isOwn(target);
      if (isOwn && isExtraJump(text)) extras.push({ chain, rule: text, position });
      else {
        position++;
        if (isOwn) jumps.push({ chain, rule: respell(text) });
      }
    }
  }
  const own = [...table.ownChains].map(([name, rules]) => [name, rules.map(respell)] as const);
  const gates = new Map(own.filter(([name]) => isGate(name)));
  return { chains: new Map(own.filter(([name]) => !isGate(name))), jumps, extras: { jumps: extras, gates } };
}

/** Marks the jumps that are in wrong places, and adds what the right places depend on. */
function placeJumps(
  found: readonly Jump[],
  present: ExtraPlaces['present'],
  filter: ForeignTable,
): Omit<RuleTable, 'chains'> {
  const { input, ends, misplaced, isBehindPodNetwork, ...places } = findJumpPlaces(filter);
  const extraPlaces = { ...places, present };
  const isBypassed = !areExtraJumpsInPlace(extraPlaces, found);
  const behindProxy = found.some(({ rule }) => rule === proxyBypassJump) ? 'isHidden' : 'isBehindProxy';
  const jumps = found.map((jump): Jump => {
    if (jump.chain !== 'INPUT') return isBehindProxy(jump, filter) ? { ...jump, [behindProxy]: true } : jump;
    if (misplaced.includes(jump.rule)) return { ...jump, isHidden: true };
    return isBypassed ? { ...jump, isBypassed } : jump;
  });
  const proxyJumps = rulesOf(filter, 'INPUT').flatMap((rule) => (isProxyJump(rule) ? rule.text : []));
  const starts = findStarts(filter);
  return {
    jumps,
    ...(starts.size > 0 && { starts }),
    ...(ends.size > 0 && { ends }),
    ...(proxyJumps.length > 0 && { proxyJumps }),
    ...((isBypassed || present.jumps.length + places.openings.length > 0) && { extraPlaces }),
    ...((input.dropsByPolicy || input.clauses.some(({ verdict }) => verdict === 'Deny')) && {
      firewall: input,
    }),
    ...(isBehindPodNetwork && { isBehindPodNetwork }),
  };
}

/** Returns the tables as if our jumps in INPUT were in their right places, or undefined if they are. */
export function forgiveInputJumps(tables: RuleTables): RuleTables | undefined {
  const filter = tables.get('filter') ?? emptyTable;
  const isMisplaced = ({ chain, isHidden, isBypassed }: Jump) =>
    chain === 'INPUT' && (isHidden ?? isBypassed) === true;
  if (!filter.jumps.some(isMisplaced)) return undefined;
  const jumps = filter.jumps.map((jump) =>
    isMisplaced(jump) ? { chain: jump.chain, rule: jump.rule } : jump,
  );
  return new Map(tables).set('filter', { ...filter, jumps });
}

/** Completes rendered tables with what depends on the foreign rules of the `observed` ones. */
export function fitToHost(rendered: RuleTables, observed: RuleTables): RuleTables {
  const filter = rendered.get('filter');
  if (filter === undefined) return rendered;
  return new Map(rendered).set('filter', callProxyFirewall(filter, observed.get('filter') ?? emptyTable));
}

/** Whether `formatRestore` would change a foreign chain, and so depends on the positions of its rules. */
export function movesJumps(desired: RuleTables, observed: RuleTables): boolean {
  return tableNames.some(
    (name) => !hasSameJumps(desired.get(name) ?? emptyTable, observed.get(name) ?? emptyTable),
  );
}

/** Whether a jump must come before kube-proxy's firewall and does not. See `PacketRules.acceptedFirst`. */
function isBehindProxy({ chain, rule }: Jump, filter: ForeignTable): boolean {
  const accepting = chain === 'FORWARD' ? answersChain : 'LVS-SENT';
  // LVS-STRAY moves too, because it must drop its packets before the other chain accepts them.
  if (![accepting, strayChain].some((target) => rule.endsWith(`-j ${target}`))) return false;
  const rules = rulesOf(filter, chain);
  return rules.slice(0, rules.findIndex(({ target }) => target === accepting) + 1).some(isProxyJump);
}

/** Versions of iptables name a protocol if /etc/protocols has it, and differ in the case of MAC addresses. */
export function respell(printed: string): string {
  return printed
    .replace(/(?<=^| )-p vrrp /, '-p 112 ')
    .replace(/ --mac-source \S+/, (mac) => mac.toLowerCase());
}

/**
 * Returns the input for `iptables-restore --noflush` that turns `observed` into `desired`, or undefined if they are
 * equal. Each table is committed as a whole. Chains that differ are rewritten, obsolete ones are deleted, and every
 * jump into our chains exists exactly once. A missing jump is inserted first, unless it has `isLast`. A jump that other
 * programs pushed down stays there, because competing for the first position never ends. It moves only if their rules
 * make it ineffective, or it theirs: kube-proxy puts its own jump first when it starts, and never again.
 */
export function formatRestore(desired: RuleTables, observed: RuleTables): string | undefined {
  const parts = tableNames.flatMap((name) => {
    const want = desired.get(name) ?? emptyTable;
    const have = observed.get(name) ?? emptyTable;
    return isSameTable(want, have) ? [] : [`*${name}`, ...formatTable(want, have), 'COMMIT'];
  });
  return parts.length === 0 ? undefined : `${parts.join('\n')}\n`;
}

/**
 * Like `formatRestore`, but many chains are created before, or deleted after, the input that changes the way of packets.
 * The time of iptables-nft-restore grows with the product of lines and chains.
 */
export function formatStagedRestores(desired: RuleTables, observed: RuleTables): readonly string[] {
  const [added, stale] = [stageMissing(desired, observed), stageMissing(observed, desired)];
  return [
    ...added.stages.map((stage) => formatRestore(stage, new Map())),
    formatRestore(stale.completed, added.completed),
    ...stale.stages.toReversed().map((stage) => formatRestore(new Map(), stage)),
  ].filter((input) => input !== undefined);
}

/** Cuts the chains that `others` lacks into stages, if they are many, and completes it with them. */
function stageMissing(
  tables: RuleTables,
  others: RuleTables,
): { stages: readonly RuleTables[]; completed: RuleTables } {
  const completed = new Map(others);
  const stages = [...tables].flatMap(([name, table]) => {
    const other = others.get(name) ?? emptyTable;
    // kube-proxy's jumps move in the input in which the bypass comes or goes.
    const missing = listNewChains(table, other).filter(([chain]) => chain !== proxyBypassChain);
    if (missing.length <= chainsPerStage) return [];
    completed.set(name, { ...other, chains: new Map([...other.chains, ...missing]) });
    return inParts(missing, chainsPerStage).map(
      (part) => new Map([[name, { chains: new Map(part), jumps: [] }]]),
    );
  });
  return { stages, completed };
}

const chainsPerStage = 400;

/** Each chain comes after those that it leads to. */
function listNewChains(want: RuleTable, have: RuleTable): readonly (readonly [string, readonly string[]])[] {
  const added = new Map<string, readonly string[]>();
  const visit = (name: string): void => {
    const rules = want.chains.get(name);
    if (rules === undefined || have.chains.has(name) || added.has(name)) return;
    for (const rule of rules) visit(rule.slice(rule.lastIndexOf(' ') + 1));
    added.set(name, rules);
  };
  for (const name of want.chains.keys()) visit(name);
  return [...added];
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
    if (index < 0 || (jump.isBehindProxy && want.chains.has(proxyBypassChain))) surplus.push(jump);
    else missing.splice(index, 1);
  }
  const first = missing.filter(({ isLast }) => isLast !== true);
  const last = missing.filter(({ isLast }) => isLast === true);
  return [
    // With --noflush, declaring a chain empties it, or creates it.
    ...[...changed.keys(), ...stale].map((chain) => `:${chain} - [0:0]`),
    ...(hasSameJumps(want, have) && want.jumps.length > 0 ? [] : placeAmongForeignRules(want, have, last)),
    ...surplus.map(({ chain, rule }) => `-D ${chain} ${rule}`),
    ...[...changed].flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...(missing.length + surplus.length > 0 ? moveProxyJumps(want, have) : []),
    ...first.map(({ chain, rule }) => `-I ${chain} ${have.starts?.get(chain) ?? 1} ${rule}`),
    ...stale.map((chain) => `-X ${chain}`),
  ];
}

function isSameTable(a: RuleTable, b: RuleTable): boolean {
  if (a === b) return true;
  if (a.chains.size !== b.chains.size) return false;
  for (const [chain, rules] of a.chains) if (!hasChain(b, chain, rules)) return false;
  return hasSameJumps(a, b);
}

/** Sorted lists are compared, because a duplicate jump would hide a missing one in a one-way inclusion test. */
function hasSameJumps(a: RuleTable, b: RuleTable): boolean {
  return isSameList(a.jumps.map(formatJump).toSorted(), b.jumps.map(formatJump).toSorted());
}

function hasChain({ chains }: RuleTable, chain: string, rules: readonly string[]): boolean {
  const present = chains.get(chain);
  return present !== undefined && isSameList(present, rules);
}

function isSameJump(a: Jump, b: Jump): boolean {
  return a.chain === b.chain && a.rule === b.rule && a.isHidden === b.isHidden;
}

function formatJump(jump: Jump): string {
  return `${jump.chain} ${jump.rule}${(jump.isHidden ?? jump.isBypassed) ? ' (hidden)' : ''}`;
}

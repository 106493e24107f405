import { ipFamily, isEqualJson, isSameList, type IpAddress, type IpFamily } from '#base';
import type { PacketRules } from '../types.ts';
import { listEdited, listLeaves, valueAt, withValue } from './address-map.ts';
import {
  emptyTable,
  tableNames,
  type Chains,
  type Dispatch,
  type FamilyRules,
  type LeafSettings,
  type RuleTable,
  type RuleTables,
  type TableName,
} from './chain-parts.ts';
import { renderBranches, renderRoot, type DispatchTree } from './dispatch-tree.ts';
import { toPortableRule, toPortableTable } from './older-iptables.ts';
import { emptyPacketRules, indexRules, isTracking } from './packet-rules.ts';
import { callProxyFirewall } from './proxy-firewall.ts';
import { dispatches, renderFixedChains } from './rule-tables.ts';

/**
 * Renders the tables of one family. A table that needs no rules is absent.
 * @param holdsAnswers whether an `AnswerQueue` issues verdicts
 */
export function renderRuleTables(rules: PacketRules, family: IpFamily, holdsAnswers = false): RuleTables {
  const layout = new ChainLayout(family);
  layout.update(rules, holdsAnswers);
  return layout.tables;
}

/** The desired chains of one family. An update renders, and a comparison reads, only what has changed. */
export class ChainLayout {
  readonly #family: IpFamily;
  #index = indexRules(emptyPacketRules);
  #settings: LeafSettings | undefined;
  readonly #trees = new Map<Dispatch, DispatchTree>();
  readonly #tables = {
    filter: new TableLayout(),
    mangle: new TableLayout(),
    nat: new TableLayout(),
    raw: new TableLayout(),
  };

  constructor(family: IpFamily) {
    this.#family = family;
  }

  get tables(): RuleTables {
    return new Map(
      tableNames
        .map((name) => [name, this.#tables[name].whole] as const)
        .filter(([, { chains }]) => chains.size > 0),
    );
  }

  update(rules: PacketRules, holdsAnswers: boolean): void {
    const family = this.#family;
    const index = indexRules(rules);
    const { acceptIn = [], passing, leavesFirewall } = index.host;
    const accepts = {
      PREROUTING: acceptIn.includes(`${family} PREROUTING`),
      INPUT: acceptIn.includes(`${family} INPUT`),
      FORWARD: acceptIn.includes(`${family} FORWARD`),
      OUTPUT: acceptIn.includes(`${family} OUTPUT`),
    };
    const settings = {
      family,
      accepts,
      opensFirewall: leavesFirewall !== true,
      holdsAnswers,
      hasVrrpRelay: passing !== undefined,
    };
    const edited = new Set(listEdited(index.byAddress, this.#index.byAddress));
    if (!isEqualJson(settings, this.#settings))
      for (const { address } of listLeaves(index.byAddress)) edited.add(address);
    this.#index = index;
    this.#settings = settings;
    this.#updateTrees(
      [...edited].filter((address) => ipFamily(address) === family),
      settings,
    );
    const fixed = renderFixedChains(this.#describe(settings));
    for (const name of tableNames) this.#tables[name].setFixed(toPortableTable(fixed[name] ?? emptyTable));
  }

  /** Notes that a chain has changed in the kernel. */
  doubt(table: TableName, chain: string): void {
    this.#tables[table].doubted.add(chain);
  }

  /** Returns both sides without the branches that are equal. */
  compare(observed: RuleTables): { readonly want: RuleTables; readonly have: RuleTables } {
    const sides = tableNames.map((name) => ({
      name,
      ...this.#tables[name].compare(observed.get(name) ?? emptyTable),
    }));
    return {
      want: new Map(sides.map(({ name, want }) => [name, want])),
      have: new Map(sides.map(({ name, have }) => [name, have])),
    };
  }

  #updateTrees(addresses: readonly IpAddress[], settings: LeafSettings): void {
    const edits = addresses.map((address) => ({ address, rules: valueAt(this.#index.byAddress, address) }));
    for (const dispatch of dispatches) {
      const before = this.#trees.get(dispatch);
      let tree = before;
      let last: readonly string[] | undefined;
      for (const { address, rules } of edits) {
        const leaf = rules && dispatch.leaf(rules, settings);
        // Most neighbours have equal rules, and sharing them saves memory.
        if (!isSameList(leaf, last)) last = leaf;
        if (!isSameList(last, valueAt(before, address))) tree = withValue(tree, address, last);
      }
      this.#trees.set(dispatch, tree);
      this.#tables[dispatch.table].replaceBranches(
        renderBranches(dispatch, before, tree),
        renderBranches(dispatch, tree, before),
      );
    }
  }

  #describe(settings: LeafSettings): FamilyRules {
    const { host, normal } = this.#index;
    return {
      ...settings,
      host,
      has: (trait) => this.#index.traits.has(`${settings.family} ${trait}`),
      isTracking: isTracking(normal, settings.family),
      uses: (dispatch) => this.#trees.get(dispatch) !== undefined,
      enter: (dispatch, jumps, preamble = []) => {
        const tree = this.#trees.get(dispatch);
        if (tree === undefined) return undefined;
        const chains = new Map(renderRoot(dispatch, tree));
        return {
          chains: chains.set(dispatch.root, [...preamble, ...(chains.get(dispatch.root) ?? [])]),
          jumps,
        };
      },
    };
  }
}

class TableLayout {
  /** The chains that may differ from the kernel's. */
  readonly doubted = new Set<string>();
  /** The jumps, and the chains whose number does not depend on the services. */
  #fixed = emptyTable;
  readonly #branches = new Map<string, readonly string[]>();
  #proxyJumps: RuleTable['proxyJumps'];

  get whole(): RuleTable {
    return { ...this.#fixed, chains: new Map([...this.#fixed.chains, ...this.#branches]) };
  }

  setFixed(fixed: RuleTable): void {
    for (const name of this.#fixed.chains.keys()) this.doubted.add(name);
    this.#fixed = fixed;
  }

  replaceBranches(before: Chains, after: Chains): void {
    for (const name of before.keys()) this.#branches.delete(name);
    for (const [name, rules] of after) this.#branches.set(name, rules.map(toPortableRule));
    for (const name of [...before.keys(), ...after.keys()]) this.doubted.add(name);
  }

  compare(observed: RuleTable): { readonly want: RuleTable; readonly have: RuleTable } {
    const fixed = this.#fixed;
    if (!isSameList(observed.proxyJumps, this.#proxyJumps))
      for (const name of this.#branches.keys()) this.doubted.add(name);
    this.#proxyJumps = observed.proxyJumps;
    const rendered = new Map([...fixed.chains, ...pick(this.#branches, this.doubted)]);
    const { chains } = callProxyFirewall({ ...fixed, chains: rendered }, observed);
    for (const name of this.doubted)
      if (isSameList(chains.get(name), observed.chains.get(name))) this.doubted.delete(name);
    const names = [...fixed.chains.keys(), ...this.doubted];
    return {
      want: { ...fixed, chains: pick(chains, names) },
      have: { ...observed, chains: pick(observed.chains, names) },
    };
  }
}

function pick(chains: Chains, names: Iterable<string>): Chains {
  const picked = new Map<string, readonly string[]>();
  for (const name of names) {
    const rules = chains.get(name);
    if (rules !== undefined) picked.set(name, rules);
  }
  return picked;
}

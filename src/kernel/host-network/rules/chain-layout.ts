import { ipFamily, isEqualJson, isSameList, type IpAddress, type IpFamily } from '#base';
import type { PacketRules } from '../types.ts';
import { listEditedAddresses, listLeaves, valueAt, withValue } from './address-map.ts';
import {
  emptyTable,
  tableNames,
  type Chains,
  type AddressDispatch,
  type FamilyRules,
  type RenderSettings,
  type RuleTable,
  type RuleTables,
  type TableName,
} from './chain-parts.ts';
import { renderBranches, renderRoot, type RulesByAddress } from './dispatch-tree.ts';
import { toPortableRule, toPortableTable } from './older-iptables.ts';
import { emptyPacketRules, indexRules, isConntrackInUse } from './packet-rules.ts';
import { callProxyFirewall } from './proxy-firewall.ts';
import { addressTrees, renderFixedChains } from './rule-tables.ts';

/**
 * Renders all our iptables chains of one family. A table that needs no rules is absent.
 * @param queuesResets whether the rules send TCP resets to NFQUEUE, where the director can drop the harmful ones
 */
export function renderRuleTables(rules: PacketRules, family: IpFamily, queuesResets = false): RuleTables {
  const layout = new ChainLayout(family);
  layout.update(rules, queuesResets);
  return layout.tables;
}

/**
 * The desired iptables chains of one family. They are kept between reconciles, so that an update renders only the
 * addresses that have changed, and a comparison reads only the chains that may differ from the kernel's.
 *
 * An *address tree* is a tree of chains that leads a packet to the rules of its address (dispatch-tree.ts). The chains
 * below its root are its *branches*. The roots, the jumps and all chains outside the trees are called *fixed*.
 */
export class ChainLayout {
  readonly #family: IpFamily;
  #index = indexRules(emptyPacketRules);
  #settings: RenderSettings | undefined;
  /** For each address tree, the rendered rules by address. */
  readonly #trees = new Map<AddressDispatch, RulesByAddress>();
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
        .map((name) => [name, this.#tables[name].wholeTable] as const)
        .filter(([, { chains }]) => chains.size > 0),
    );
  }

  update(rules: PacketRules, queuesResets: boolean): void {
    const family = this.#family;
    const index = indexRules(rules);
    // `acceptIn` lists the built-in chains in which rules of other programs (foreign rules) deny or redirect packets.
    // With `leavesFirewall`, we do not open the host's firewall for our traffic.
    const { acceptIn = [], passing: vrrpRelay, leavesFirewall } = index.host;
    const hasForeignRules = {
      PREROUTING: acceptIn.includes(`${family} PREROUTING`),
      INPUT: acceptIn.includes(`${family} INPUT`),
      FORWARD: acceptIn.includes(`${family} FORWARD`),
      OUTPUT: acceptIn.includes(`${family} OUTPUT`),
    };
    const settings = {
      family,
      hasForeignRules,
      opensFirewall: leavesFirewall !== true,
      queuesResets,
      hasVrrpRelay: vrrpRelay !== undefined,
    };
    const edited = new Set(listEditedAddresses(index.byAddress, this.#index.byAddress));
    if (!isEqualJson(settings, this.#settings))
      for (const { address } of listLeaves(index.byAddress)) edited.add(address);
    this.#index = index;
    this.#settings = settings;
    this.#updateTrees(
      [...edited].filter((address) => ipFamily(address) === family),
      settings,
    );
    const fixed = renderFixedChains(this.#makeFamilyRules(settings));
    for (const name of tableNames) this.#tables[name].setFixed(toPortableTable(fixed[name] ?? emptyTable));
  }

  /** Notes that a chain has changed in the kernel. */
  markDirty(table: TableName, chain: string): void {
    this.#tables[table].dirtyChains.add(chain);
  }

  /**
   * Returns the desired (`want`) and the observed (`have`) tables, without the per-address chains that are equal in
   * both.
   */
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

  #updateTrees(addresses: readonly IpAddress[], settings: RenderSettings): void {
    const edits = addresses.map((address) => ({ address, rules: valueAt(this.#index.byAddress, address) }));
    for (const dispatch of addressTrees) {
      const before = this.#trees.get(dispatch);
      let tree = before;
      let lastLeaf: readonly string[] | undefined;
      for (const { address, rules } of edits) {
        const leaf = rules && dispatch.renderAddress(rules, settings);
        // Most neighbours have equal rules, and sharing them saves memory.
        if (!isSameList(leaf, lastLeaf)) lastLeaf = leaf;
        if (!isSameList(lastLeaf, valueAt(before, address))) tree = withValue(tree, address, lastLeaf);
      }
      this.#trees.set(dispatch, tree);
      this.#tables[dispatch.table].replaceBranches(
        renderBranches(dispatch, before, tree),
        renderBranches(dispatch, tree, before),
      );
    }
  }

  #makeFamilyRules(settings: RenderSettings): FamilyRules {
    const { host, normal: normalizedRules } = this.#index;
    return {
      ...settings,
      host,
      // An example of a trait is `sourceNat`: the address has ports with SNAT.
      anyAddressHas: (trait) => this.#index.traits.has(`${settings.family} ${trait}`),
      usesConntrack: isConntrackInUse(normalizedRules, settings.family),
      isTreeInUse: (dispatch) => this.#trees.get(dispatch) !== undefined,
      renderTreeRoot: (dispatch, jumps, preamble = []) => {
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

/** The desired chains of one iptables table. */
class TableLayout {
  /** The chains that may differ from the kernel's. */
  readonly dirtyChains = new Set<string>();
  /** The jumps, and the chains whose number does not depend on the services. */
  #fixed = emptyTable;
  /** The chains below the roots of the address trees, whose number grows with the services; see dispatch-tree.ts. */
  readonly #branches = new Map<string, readonly string[]>();
  /**
   * The jumps to kube-proxy's firewall at the last comparison. Some of our chains call that firewall, so all branches
   * are compared again when these jumps change.
   */
  #proxyJumps: RuleTable['kubeProxyJumps'];

  get wholeTable(): RuleTable {
    return { ...this.#fixed, chains: new Map([...this.#fixed.chains, ...this.#branches]) };
  }

  setFixed(fixed: RuleTable): void {
    for (const name of this.#fixed.chains.keys()) this.dirtyChains.add(name);
    this.#fixed = fixed;
  }

  replaceBranches(before: Chains, after: Chains): void {
    for (const name of before.keys()) this.#branches.delete(name);
    for (const [name, rules] of after) this.#branches.set(name, rules.map(toPortableRule));
    for (const name of [...before.keys(), ...after.keys()]) this.dirtyChains.add(name);
  }

  compare(observed: RuleTable): { readonly want: RuleTable; readonly have: RuleTable } {
    const fixed = this.#fixed;
    if (!isSameList(observed.kubeProxyJumps, this.#proxyJumps))
      for (const name of this.#branches.keys()) this.dirtyChains.add(name);
    this.#proxyJumps = observed.kubeProxyJumps;
    const rendered = new Map([...fixed.chains, ...pick(this.#branches, this.dirtyChains)]);
    const { chains } = callProxyFirewall({ ...fixed, chains: rendered }, observed);
    for (const name of this.dirtyChains)
      if (isSameList(chains.get(name), observed.chains.get(name))) this.dirtyChains.delete(name);
    const names = [...fixed.chains.keys(), ...this.dirtyChains];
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

import { ipFamily, isSameList, type IpAddress, type IpFamily } from '#base';
import type { NetlinkRequest } from '#netlink';
import { ownTables, type NftablesClient } from '../netfilter/nftables-client.ts';
import { emptyPacketRules, listChangedAddresses, rulesOfVip } from '../rules/packet-rules.ts';
import type { PacketRules } from '../types.ts';
import { familyConstants } from './expressions.ts';
import {
  encodeChainRemoval,
  encodeChains,
  encodeElements,
  encodeRemoval,
  encodeTable,
  encodeSupportTest,
  type Chain,
  type SetElement,
  type Table,
} from './table-codec.ts';
import type { TablePart } from './table-part.ts';

export type Nftables = Pick<NftablesClient, 'listBaseChains' | 'countSetEdits' | 'countRuleEdits' | 'commit'>;

const keysOf = (parts: readonly TablePart[]): readonly string[] => parts.map(({ key }) => key);

/**
 * Writes our nftables table `lvs-operator` of one family. The table consists of *parts*, each of which has the sets and
 * chains of one feature. A changed service costs only its set elements. The whole table is replaced in one transaction
 * after a restart, when the list of parts changes, or when another program has edited it.
 */
export class FamilyTable {
  readonly #nftables: Nftables;
  readonly #table: Table;
  /**
   * The state after our last commit: the keys of the parts, the rules, and how many edits of the table had been
   * counted.
   */
  #written:
    { readonly keys: readonly string[]; readonly rules: PacketRules; readonly edits: number } | undefined;
  /** How many elements of verdict maps lead to each chain. */
  readonly #chainUses = new Map<string, number>();
  /**
   * The keys of the parts for which the kernel lacks a module. They are not tried again, because each attempt would run
   * modprobe.
   */
  readonly #rejectedKeys = new Set<string>();

  constructor(nftables: Nftables, family: IpFamily) {
    this.#nftables = nftables;
    this.#table = { family, name: ownTables.services };
  }

  /** Whether another program has changed the table since our last commit. */
  get isEdited(): boolean {
    return this.#written !== undefined && !(this.#exists() && this.#written.edits === this.#countEdits());
  }

  forgetRejections(): void {
    this.#rejectedKeys.clear();
  }

  /**
   * Makes the table consist of the wanted parts. If the kernel rejects them together, each is tried alone, and the
   * table is written without those that fail.
   * @returns the parts that are in place
   */
  reconcile(wanted: readonly TablePart[], rules: PacketRules): readonly TablePart[] {
    const parts = wanted.filter(({ key }) => !this.#rejectedKeys.has(key));
    if (parts.length > 0 && (this.#edit(parts, rules) || this.#replace(parts, rules))) {
      this.#written = { keys: keysOf(parts), rules, edits: this.#countEdits() };
      return parts;
    }
    this.#written = undefined;
    const rejectedParts = parts.filter(
      (part) => !this.#nftables.commit(encodeSupportTest(this.#table.family, part)),
    );
    for (const { key } of rejectedParts) this.#rejectedKeys.add(key);
    if (rejectedParts.length > 0) return this.reconcile(parts, rules);
    // An outdated table would reject clients that are now admitted.
    if (this.#exists()) this.#nftables.commit(encodeRemoval(this.#table));
    return [];
  }

  #edit(parts: readonly TablePart[], rules: PacketRules): boolean {
    const last = this.#written;
    if (last === undefined || this.isEdited || !isSameList(last.keys, keysOf(parts))) return false;
    const requests = this.#encodeChanges(parts, last.rules, rules);
    return requests.length === 0 || this.#nftables.commit(requests);
  }

  #replace(parts: readonly TablePart[], rules: PacketRules): boolean {
    this.#chainUses.clear();
    const contents = {
      sets: parts.flatMap(({ sets }) => sets),
      chains: parts.flatMap(({ chains }) => chains),
    };
    return this.#nftables.commit([
      ...encodeRemoval(this.#table),
      ...encodeTable(this.#table, contents),
      ...this.#encodeChanges(parts, emptyPacketRules, rules),
    ]);
  }

  #encodeChanges(parts: readonly TablePart[], from: PacketRules, to: PacketRules): readonly NetlinkRequest[] {
    const table = this.#table;
    const vips = listChangedAddresses(from, to).filter((vip) => ipFamily(vip) === table.family);
    const [before, after] = [listElements(parts, from, vips), listElements(parts, to, vips)];
    const [removed, added] = [withoutElements(before, after), withoutElements(after, before)];
    const newChains = listTargets(added).filter((chain) => this.#countUse(chain, 1) === 1);
    const unusedChains = listTargets(removed).filter((chain) => this.#countUse(chain, -1) === 0);
    return [
      ...encodeChains(table, newChains),
      ...encodeElements(table, 'DELSETELEM', removed),
      ...encodeElements(table, 'NEWSETELEM', added),
      ...unusedChains.flatMap(({ name }) => encodeChainRemoval(table, name)),
    ];
  }

  #countUse({ name }: Chain, change: number): number {
    const uses = (this.#chainUses.get(name) ?? 0) + change;
    if (uses === 0) this.#chainUses.delete(name);
    else this.#chainUses.set(name, uses);
    return uses;
  }

  #exists(): boolean {
    const { family, name } = this.#table;
    return this.#nftables
      .listBaseChains()
      .some((chain) => chain.table === name && chain.family === familyConstants[family].name);
  }

  #countEdits(): number {
    const [family, table] = [familyConstants[this.#table.family].name, this.#table.name];
    return this.#nftables.countSetEdits(family, table) + this.#nftables.countRuleEdits(family, table);
  }
}

function listElements(
  parts: readonly TablePart[],
  rules: PacketRules,
  vips: readonly IpAddress[],
): readonly SetElement[] {
  return vips
    .map((vip) => rulesOfVip(rules, vip))
    .flatMap((vipRules) => parts.flatMap((part) => part.listElements(vipRules)));
}

const listTargets = (elements: readonly SetElement[]): readonly Chain[] =>
  elements.flatMap(({ target }) => target ?? []);

function withoutElements(
  elements: readonly SetElement[],
  others: readonly SetElement[],
): readonly SetElement[] {
  if (elements.length === 0 || others.length === 0) return elements;
  const format = ({ set, key, target }: SetElement): string => `${set} ${key.join()} ${target?.name}`;
  const excluded = new Set(others.map(format));
  return elements.filter((element) => !excluded.has(format(element)));
}

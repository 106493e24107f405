/**
 * One native rule keeps iptables-nft from listing a chain, and from deleting a rule of it by its text. Other rules are
 * worse, because iptables lists them without a condition. Such a chain is therefore read by netlink. iptables still
 * inserts our jumps, which are then known by their handles. A jump that another process has written is replaced once.
 */
import { inParts, LvsError } from '#base';
import { isOpeningJump, parseForeignRule, unreadableOld } from '../firewall/foreign-rule.ts';
import { isOfCluster } from '../firewall/foreign-tables.ts';
import { ownChainPattern } from '../own-chains.ts';
import { isLastJump } from '../rules/extra-jumps.ts';
import { respell } from '../rules/saved-rules.ts';
import { countConditions, isMisprinted } from './misprints.ts';
import { resolveSets } from './native-sets.ts';
import { NFTA_RULE_HANDLE, printNativeRule, unreadable, type PrintedRule } from './native-text.ts';
import { listTables, tableRequest, type NftablesClient } from './nftables-client.ts';
import { formatChainName, type ChainName } from './nftables-events.ts';
import type { Steps } from './run-command.ts';
import { listLines, type SavedChain, type SavedChains } from './saved-chains.ts';

const NFT_MSG_GETRULE = 7;
const NFT_MSG_DELRULE = 8;
const NFT_MSG_GETSET = 10;
const NFTA_RULE_CHAIN = 2;

export type NativeAccess = Pick<
  NftablesClient,
  'commit' | 'dump' | 'hasChain' | 'listBaseChains' | 'listChains'
>;

interface Copy {
  readonly chain: ChainName;
  /** With the texts that `show` has returned. */
  readonly rules: readonly PrintedRule[];
  /** The jumps that this process has written, by their handles. */
  readonly written: Map<bigint, string>;
  /** The rules whose unreadable matches are `unreadableOld`. Undefined while iptables still lists the chain. */
  readonly old: ReadonlySet<bigint> | undefined;
}

/** What one input of `iptables-restore` does to a chain. */
interface Edit {
  /** A deleted rule stays in the kernel, and counts for positions, until the new ones are there. */
  readonly rules: { readonly text: string; readonly handle?: bigint; isDeleted?: true }[];
  readonly added: string[];
  /** Where to go on searching for a text. 0.6.0 has left thousands of equal jumps on some hosts. */
  readonly searched: Map<string, number>;
}

const isOwn = ({ target = '' }: PrintedRule): boolean => ownChainPattern.test(target);
const isOpening = (rule: PrintedRule): boolean => isOwn(rule) && isOpeningJump(parseForeignRule(rule.text));
const targetOf = (text: string): string => text.slice(text.lastIndexOf(' ') + 1);

export class UnreadableChains {
  readonly #nftables: NativeAccess;
  readonly #copies = new Map<string, Copy>();

  constructor(nftables: NativeAccess) {
    this.#nftables = nftables;
  }

  /** The tables with such chains, as nft names them. */
  get tables(): readonly string[] {
    return listTables(
      [...this.#copies.values()].flatMap(({ chain }) => (this.#nftables.hasChain(chain) ? chain : [])),
    );
  }

  /** Notes that iptables has listed these chains. */
  forget(isListed: (chain: ChainName) => boolean): void {
    for (const [key, { chain }] of this.#copies) if (isListed(chain)) this.#copies.delete(key);
  }

  /** iptables creates no sets, so a table with any has native rules. */
  hasSets(family: string, table: string): boolean {
    const request = tableRequest('NFT_MSG_GETSET', NFT_MSG_GETSET, { family, table, name: '' });
    return (this.#nftables.dump(request, () => true)?.length ?? 0) > 0;
  }

  /** Selects the chains that iptables has listed wrongly. Only `filter` is searched for other causes than sets. */
  listMisprinted(family: string, table: string, listed: SavedChains): readonly string[] {
    if (table !== 'filter' && !this.hasSets(family, table)) return [];
    return [...listed].flatMap(([name, chain]) => {
      if (chain.text === '' || ownChainPattern.test(name)) return [];
      const counts = this.#nftables.dump(rulesRequest({ family, table, name }), countConditions) ?? [];
      const lines = listLines(chain);
      const lineAt = (index: number) => (lines.length === counts.length ? lines[index] : undefined);
      return counts.some((count, index) => isMisprinted(count, lineAt(index))) ? name : [];
    });
  }

  /**
   * @param hidesNative whether to show a firewall that was written with nft as if it denied nothing. Its owner opens its
   * ports, so we must pass neither its policy nor its last rule.
   * @param listed what iptables has printed, which is right but for some rules
   * @returns undefined if the chain has gone
   */
  show(chain: ChainName, hidesNative: boolean, listed?: SavedChain): SavedChain | undefined {
    const found = this.#dump(chain);
    if (found === undefined || !this.#nftables.hasChain(chain)) return undefined;
    const key = formatChainName(chain);
    const base = this.#nftables.listBaseChains().find((one) => formatChainName(one) === key);
    const isNative =
      hidesNative && base !== undefined && chain.table === 'filter' && !this.#isOpenedByUs(chain, found);
    const { written = new Map<bigint, string>() } = this.#copies.get(key) ?? {};
    const lines = listLines(listed);
    const old = lines.length === found.length ? undefined : this.#findOld(chain, found);
    const print = (rule: PrintedRule, index: number): string => {
      if (old === undefined && !isMisprinted(rule.conditions, lines[index]))
        return respell(lines[index]?.slice(`-A ${chain.name} `.length) ?? '');
      const known = written.get(rule.handle) ?? '';
      if (isOwn(rule)) return targetOf(known) === rule.target ? known : `${unreadable} ${rule.text}`;
      const text = isNative ? unreadable : resolveSets(rule, chain, this.#nftables);
      return old?.has(rule.handle) === true ? text.replace(unreadable, `-m ${unreadableOld}`) : text;
    };
    const rules = found.map((rule, index) => ({ ...rule, text: print(rule, index) }));
    if (!ownChainPattern.test(chain.name)) this.#copies.set(key, { chain, rules, written, old });
    return {
      policy: base === undefined ? '-' : base.isDenying && !isNative ? 'DROP' : 'ACCEPT',
      text: rules.map(({ text }) => `-A ${chain.name} ${text}\n`).join(''),
    };
  }

  /**
   * Carries out an input of `iptables-restore`. New jumps come before old ones go, so that no packet misses both.
   * @throws LvsError LVS_NETFILTER_UNAVAILABLE
   */
  *write(family: string, input: string, restore: (input: string) => Steps<void>): Steps<void> {
    if (this.#copies.size === 0) return yield* restore(input);
    for (const [part, table = ''] of input.matchAll(/^\*(\w+)\n[^]*?^COMMIT\n/gm)) {
      const edits = new Map<Copy, Edit>();
      const lines = part.split('\n').flatMap((line) => this.#translate(line, { family, table }, edits));
      const removals = edits.size === 0 ? [] : lines.filter((line) => line.startsWith('-X '));
      yield* restore(
        (removals.length === 0 ? lines : lines.filter((line) => !line.startsWith('-X '))).join('\n'),
      );
      for (const [copy, edit] of edits) this.#finish(copy, edit);
      if (removals.length > 0) yield* restore([`*${table}`, ...removals, 'COMMIT\n'].join('\n'));
    }
  }

  #translate(line: string, table: Omit<ChainName, 'name'>, edits: Map<Copy, Edit>): readonly string[] {
    const [, verb, name = '', position, text = ''] = /^-([ADI]) (\S+) (?:(\d+) )?(.*)/.exec(line) ?? [];
    const copy = this.#copies.get(formatChainName({ ...table, name }));
    if (copy === undefined) return [line];
    const edit: Edit = edits.get(copy) ?? {
      rules: copy.rules.map((rule) => ({ ...rule })),
      added: [],
      searched: new Map(),
    };
    edits.set(copy, edit);
    const { rules, added, searched } = edit;
    if (verb === 'D') {
      for (let at = searched.get(text) ?? 0; at < rules.length; at++) {
        const rule = rules[at];
        if (rule?.handle === undefined || rule.isDeleted === true || rule.text !== text) continue;
        rule.isDeleted = true;
        searched.set(text, at);
        break;
      }
      return [];
    }
    const next = rules.filter(({ isDeleted }) => isDeleted !== true)[Number(position) - 1];
    const index = next === undefined ? rules.length : rules.indexOf(next);
    rules.splice(index, 0, { text });
    added.push(text);
    return [next === undefined ? `-A ${name} ${text}` : `-I ${name} ${index + 1} ${text}`];
  }

  #finish(copy: Copy, { rules, added }: Edit): void {
    const { chain, written } = copy;
    const known = new Set(copy.rules.map(({ handle }) => handle));
    // Handles rise in the order of the commands.
    const fresh = (this.#dump(chain) ?? [])
      .filter((rule) => isOwn(rule) && !known.has(rule.handle))
      .toSorted((a, b) => Number(a.handle - b.handle));
    if (fresh.length === added.length)
      fresh.forEach(({ handle }, index) => written.set(handle, added[index] ?? ''));
    const doomed = rules.flatMap(({ handle, isDeleted }) => (isDeleted === true ? (handle ?? []) : []));
    for (const handles of inParts(doomed, 200)) {
      for (const handle of handles) written.delete(handle);
      if (this.#nftables.commit(handles.map((handle) => encodeDeletion(chain, handle)))) continue;
      throw new LvsError(
        'LVS_NETFILTER_UNAVAILABLE',
        `The director's old rules in the chain ${formatChainName(chain)} were not deleted.`,
      );
    }
  }

  /** Selects the rules that may have been readable when our jumps were placed. Any later one may be a restriction. */
  #findOld(chain: ChainName, found: readonly PrintedRule[]): ReadonlySet<bigint> {
    if (chain.table !== 'filter') return new Set();
    const { rules = [], old } = this.#copies.get(formatChainName(chain)) ?? {};
    if (old !== undefined) {
      const present = new Set(found.map(({ handle }) => handle));
      // A rule counts as new if the one between it and our jumps was deleted, or a ban would inherit a catch-all's jumps.
      const isHeir = (index: number): boolean => {
        const [jump, gone] = [rules[index - 2], rules[index - 1]];
        return (
          jump !== undefined && gone !== undefined && isOwn(jump) && !isOwn(gone) && !present.has(gone.handle)
        );
      };
      return new Set(
        rules.flatMap(({ handle }, index) =>
          old.has(handle) && present.has(handle) && !isHeir(index) ? handle : [],
        ),
      );
    }
    // Handles rise within a table. A catch-all is older than its jumps, but an ACCEPT that chose nobody can be newer.
    const all = this.#nftables.dump(tableRequest('NFT_MSG_GETRULE', NFT_MSG_GETRULE, chain), printNativeRule);
    const jumps = all?.filter(isOpening) ?? [];
    const isOld = ({ handle, target, conditions }: PrintedRule): boolean =>
      !isMisprinted(conditions, undefined) &&
      jumps.some((jump) => handle < jump.handle || target === 'ACCEPT');
    return new Set(found.filter(isOld).map(({ handle }) => handle));
  }

  /** Whether we have opened this firewall before, or it leads to rules by which iptables accepts known connections. */
  #isOpenedByUs(chain: ChainName, rules: readonly PrintedRule[]): boolean {
    if (rules.some(({ target }) => isLastJump(`-j ${target}`))) return true;
    const reached = [...rules];
    const seen = new Set<string>();
    for (const rule of reached) {
      const { target: name, isIptablesFirewall } = rule;
      if (isIptablesFirewall) return true;
      if (name === undefined || seen.has(name) || isOwn(rule) || isOfCluster(parseForeignRule(rule.text)))
        continue;
      seen.add(name);
      if (this.#nftables.hasChain({ ...chain, name }))
        reached.push(...(this.#dump({ ...chain, name }) ?? []));
    }
    return false;
  }

  #dump(chain: ChainName): readonly PrintedRule[] | undefined {
    return this.#nftables.dump(rulesRequest(chain), printNativeRule);
  }
}

function rulesRequest(chain: ChainName): ReturnType<typeof tableRequest> {
  return tableRequest('NFT_MSG_GETRULE', NFT_MSG_GETRULE, chain, [NFTA_RULE_CHAIN, chain.name]);
}

function encodeDeletion(chain: ChainName, handle: bigint): ReturnType<typeof tableRequest> {
  const request = tableRequest('NFT_MSG_DELRULE', NFT_MSG_DELRULE, chain, [NFTA_RULE_CHAIN, chain.name]);
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(handle);
  return {
    ...request,
    encode: (writer) => {
      request.encode(writer);
      writer.attributeBytes(NFTA_RULE_HANDLE, bytes);
    },
  };
}

import type { FirewallStateRule } from '../types.ts';
import {
  decodeNativeRule,
  decodeStateElements,
  dropsAllInvalid,
  findNativeStateRules,
  resolveSet,
  type NativeRule,
} from './native-rules.ts';
import {
  firewalldTable,
  isNativeChain,
  isOwnTable,
  kubeProxyTable,
  tableRequest,
  type BaseChain,
  type NftablesClient,
} from './nftables-client.ts';

const NFT_MSG_GETRULE = 7;
const NFT_MSG_GETSETELEM = 13;
const NFTA_SET_ELEM_LIST_SET = 2;

interface TableCopy {
  /** The number of edits of the table that notifications had reported when the last read began. */
  editCount: number | undefined;
  isReading: boolean;
  rules: readonly NativeRule[];
}

/**
 * Finds out what the nftables tables of other programs (*native* firewalls, which iptables does not show) do with the
 * states of conntrack, and keeps that up to date.
 */
export class NativeFirewalls {
  readonly #nftables: NftablesClient;
  #tables: ReadonlyMap<string, TableCopy> | undefined;

  constructor(nftables: NftablesClient) {
    this.#nftables = nftables;
  }

  /** The first call reads the tables. After that, a changed one is read in the background for a later call. */
  listStateRules(): readonly FirewallStateRule[] {
    const chains = this.#nftables
      .listBaseChains()
      .filter((chain) => isNativeChain(chain) && !isOwnTable(chain) && chain.table !== kubeProxyTable);
    const tables = new Map<string, TableCopy>();
    const found = [...Map.groupBy(chains, ({ family, table }) => `${family} ${table}`)].flatMap(
      ([tableName, tableChains]) => {
        const copy = this.#tables?.get(tableName) ?? { editCount: undefined, isReading: false, rules: [] };
        tables.set(tableName, copy);
        if (tableChains[0] !== undefined) void this.#update(copy, tableChains[0]);
        return findNativeStateRules(
          copy.rules,
          tableChains.some(({ hasDropPolicy }) => hasDropPolicy),
        );
      },
    );
    this.#tables = tables;
    return found;
  }

  /**
   * Whether a table surely drops the replies of NAT servers unless they are tracked, by the rules that `listStateRules`
   * has last read.
   */
  get needsTrackedResponses(): boolean {
    return this.#nftables.listBaseChains().some(({ family, table, name, isForward, hasDropPolicy }) => {
      const rules = isForward ? this.#tables?.get(`${family} ${table}`)?.rules : undefined;
      if (rules === undefined) return false;
      return (
        table === firewalldTable ||
        dropsAllInvalid(
          rules.filter(({ chain }) => chain === name),
          hasDropPolicy,
        )
      );
    });
  }

  async #update(copy: TableCopy, chain: BaseChain): Promise<void> {
    const nftables = this.#nftables;
    const edits = nftables.countRuleEdits(chain.family, chain.table);
    if (copy.isReading || copy.editCount === edits) return;
    copy.isReading = true;
    const request = tableRequest('NFT_MSG_GETRULE', NFT_MSG_GETRULE, chain);
    const rules =
      this.#tables === undefined
        ? nftables.dump(request, decodeNativeRule)
        : await nftables.dumpInBackground(request, decodeNativeRule);
    copy.isReading = false;
    if (rules === undefined) return;
    copy.editCount = edits;
    // A rule that looks the conntrack state up in a set or map is replaced by one rule for each verdict.
    copy.rules = rules.flatMap((rule) =>
      rule.set === undefined ? rule : resolveSet(rule, this.#readSet(chain, rule.set)),
    );
  }

  #readSet(chain: BaseChain, name: string): readonly NativeRule[] {
    const request = tableRequest('NFT_MSG_GETSETELEM', NFT_MSG_GETSETELEM, chain, [
      NFTA_SET_ELEM_LIST_SET,
      name,
    ]);
    return this.#nftables.dump(request, decodeStateElements)?.flat() ?? [];
  }
}

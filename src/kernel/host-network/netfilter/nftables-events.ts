import type { MessageReader } from '#netlink';

export const nftFamilies = { IPv4: 'ip', IPv6: 'ip6' } as const;

// include/uapi/linux/netfilter/nf_tables.h. The table is the first attribute of chains, rules and elements.
const NFT_MSG_NEWCHAIN = 3;
const NFT_MSG_NEWRULE = 6;
const NFT_MSG_NEWGEN = 15;
/** NFT_MSG_NEWCHAIN, DELCHAIN and DESTROYCHAIN, and the same three for rules. */
const chainMessages: ReadonlySet<number> = new Set([3, 5, 27]);
const ruleMessages: ReadonlySet<number> = new Set([6, 8, 28]);
/** NFT_MSG_NEWSETELEM, DELSETELEM and DESTROYSETELEM. A notification has one element. */
const elementMessages: ReadonlySet<number> = new Set([12, 14, 30]);
const NFTA_TABLE = 1;
const NFTA_RULE_CHAIN = 2;
const NFTA_CHAIN_NAME = 3;
const NFTA_CHAIN_HOOK = 4;
/** struct nfgenmsg: family, version, resource id. */
export const NFGENMSG_LENGTH = 4;
/** NFPROTO_INET and the two IP families, as nft names them. iptables-nft has its tables in `ip` and `ip6`. */
export const familyNames: Readonly<Record<number, string>> = { 1: 'inet', 2: 'ip', 10: 'ip6' };

export interface ChainName {
  /** `ip`, `ip6` or `inet`. */
  readonly family: string;
  readonly table: string;
  readonly name: string;
}

export const formatChainName = ({ family, table, name }: ChainName): string => `${family} ${table} ${name}`;

/** What has happened to a chain. */
export interface ChainChange extends ChainName {
  /** The number of commits that have changed it. */
  commits: number;
  // The serial number of the last commit that has changed it, as `ChainChangeLog` counts commits.
  lastCommit: number;
  /** Negative if it has shrunk. */
  addedRules: number;
  /** Whether it was created or renamed, or its policy was set. */
  isNew: boolean;
}

/** Returns the table in which a notification shows a changed set element, such as `ip kube-proxy`. */
export function decodeSetEdit(message: MessageReader): string | undefined {
  if (!elementMessages.has(message.type & 0xff)) return undefined;
  for (const attributes = message.attributes(NFGENMSG_LENGTH, 'nf_tables event'); attributes.next();)
    if (attributes.type === NFTA_TABLE) return `${familyNames[message.u8(0)]} ${attributes.string('table')}`;
  return undefined;
}

/**
 * With more changed chains than this, the log only reports that changes were lost. That also limits its memory if
 * nobody calls `take`.
 */
const maxChains = 10_000;

/** Sums up the notifications of nf_tables by chain. */
export class ChainChangeLog {
  readonly #changes = new Map<string, ChainChange>();
  #isLost = false;
  #commit = 0;

  /**
   * @returns the chain that the notification is about, and whether the notification names a netfilter hook, as that of
   * a base chain does
   */
  add(message: MessageReader): (ChainName & { readonly key: string; readonly hasHook: boolean }) | undefined {
    const type = message.type & 0xff;
    if (type === NFT_MSG_NEWGEN) this.#commit++;
    const isRule = ruleMessages.has(type);
    const family = familyNames[message.u8(0)];
    if (family === undefined || !(isRule || chainMessages.has(type))) return undefined;
    const chain = { family, table: '', name: '', key: '', hasHook: false };
    for (const attributes = message.attributes(NFGENMSG_LENGTH, 'nf_tables event'); attributes.next();) {
      if (attributes.type === NFTA_TABLE) chain.table = attributes.string('table');
      if (attributes.type === (isRule ? NFTA_RULE_CHAIN : NFTA_CHAIN_NAME))
        chain.name = attributes.string('chain');
      chain.hasHook ||= !isRule && attributes.type === NFTA_CHAIN_HOOK;
    }
    chain.key = formatChainName(chain);
    if (this.#changes.size >= maxChains) this.markLost();
    if (this.#isLost) return chain;
    const change = this.#changes.get(chain.key) ?? {
      ...chain,
      commits: 0,
      lastCommit: -1,
      addedRules: 0,
      isNew: false,
    };
    this.#changes.set(chain.key, change);
    if (change.lastCommit !== this.#commit) change.commits++;
    change.lastCommit = this.#commit;
    if (isRule) change.addedRules += type === NFT_MSG_NEWRULE ? 1 : -1;
    change.isNew ||= type === NFT_MSG_NEWCHAIN;
    return chain;
  }

  markLost(): void {
    this.#isLost = true;
    this.#changes.clear();
  }

  /** Returns the changes since the last call. */
  take(): readonly ChainChange[] | 'Lost' {
    const changes = this.#isLost ? 'Lost' : [...this.#changes.values()];
    this.#isLost = false;
    this.#changes.clear();
    return changes;
  }
}

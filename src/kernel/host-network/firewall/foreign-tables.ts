import { parseForeignRule, type ForeignRule } from './foreign-rule.ts';

/**
 * The chains of one iptables table that are not ours. Their rules include our jumps, so that the index of a rule is its
 * place in the kernel's chain.
 */
export interface ForeignTable {
  readonly chains: ReadonlyMap<string, readonly ForeignRule[]>;
  /** The chains with the policy DROP. */
  readonly dropPolicyChains: ReadonlySet<string>;
  /** Our chains, whose rules are not parsed. */
  readonly ownChains: ReadonlyMap<string, readonly string[]>;
  readonly isOwn: (chain: string) => boolean;
}

export type ForeignTables = Readonly<Record<'filter' | 'mangle' | 'nat' | 'raw', ForeignTable>>;

/** @param text output of `iptables-save` */
export function parseForeignTables(text: string, isOwn: ForeignTable['isOwn']): ForeignTables {
  const parse = (table: keyof ForeignTables): ForeignTable => {
    const start = text.indexOf(`*${table}\n`);
    const lines = start < 0 ? '' : text.slice(start, text.indexOf('\nCOMMIT', start));
    const chains = new Map<string, ForeignRule[]>();
    const ownChains = new Map<string, string[]>();
    const dropPolicyChains = new Set<string>();
    for (const [, verb, chain = '', rest = ''] of lines.matchAll(/^(?:\[\d+:\d+\] )?(:|-A )(\S+) ?(.*)/gm)) {
      if (!chains.has(chain) && !ownChains.has(chain)) (isOwn(chain) ? ownChains : chains).set(chain, []);
      if (verb === ':' && rest.startsWith('DROP')) dropPolicyChains.add(chain);
      if (verb === ':') continue;
      ownChains.get(chain)?.push(rest.trimEnd());
      chains.get(chain)?.push(parseForeignRule(rest.trimEnd()));
    }
    return { chains, dropPolicyChains, ownChains, isOwn };
  };
  return { filter: parse('filter'), mangle: parse('mangle'), nat: parse('nat'), raw: parse('raw') };
}

export const rulesOf = ({ chains }: ForeignTable, chain: string): readonly ForeignRule[] =>
  chains.get(chain) ?? [];

/** Returns these rules, and those of all chains that they lead to. */
export function listReachableRules(
  rules: readonly ForeignRule[],
  table: ForeignTable,
): readonly ForeignRule[] {
  const names = new Set(rules.map(({ target }) => target));
  for (const name of names) for (const { target } of rulesOf(table, name)) names.add(target);
  return [...rules, ...[...names].flatMap((name) => rulesOf(table, name))];
}

export const isCalicoRule = ({ text, target }: ForeignRule): boolean =>
  text.includes('"cali:') || /^cali-(?:INPUT|OUTPUT|FORWARD)$/.test(target);

/** The chains of kube-proxy, the kubelet and pod networks in `filter`. A user's chain may begin like one of them. */
const clusterChains = new RegExp(
  `^(?:${[
    'KUBE-(?:SERVICES|EXTERNAL-SERVICES|NODEPORTS|NODE-PORT|NODEPORT-NON-LOCAL|FORWARD|MARK-(?:DROP|MASQ))',
    'KUBE-(?:(?:PROXY-|SOURCE-RANGES-)?FIREWALL|IPVS-(?:OUT-)?FILTER|KEEPALIVED-VIP)',
    'KUBE-ROUTER-(?:INPUT|OUTPUT|FORWARD|SERVICES)',
    'KUBE-(?:POD-FW|NWPLCY)-(?:[A-Z2-7]{16}|DEFAULT|COMMON)',
    '(?:OLD_)?CILIUM_(?:INPUT|OUTPUT|FORWARD|TRANSIENT_FORWARD)',
    'FLANNEL-FWD',
    'WEAVE-(?:NPC(?:-EGRESS)?|IPSEC-IN|EXPOSE)',
    'ANTREA-(?:INPUT|OUTPUT|FORWARD)',
    'OVN-KUBE-(?:NODEPORT|EXTERNALIP)',
    'CNI-(?:FORWARD|ISOLATION-STAGE-[12])',
  ].join('|')})$`,
);

/**
 * Whether kube-proxy or a pod network has written the rule. kube-router and Kube-OVN also accept packets directly in
 * INPUT, and those rules are recognised by their mark or ipset.
 */
export const isClusterRule = (rule: ForeignRule): boolean =>
  isCalicoRule(rule) ||
  clusterChains.test(rule.target) ||
  /--mark 0x20000\/0x20000 |--match-set ovn[46]0/.test(rule.text);

/** The targets by which a built-in chain jumps to kube-proxy's firewall. */
export const kubeProxyJumpTargets = ['-j KUBE-PROXY-FIREWALL', '-j KUBE-EXTERNAL-SERVICES'];

/**
 * Whether the rule jumps to kube-proxy's firewall. In `ipvs` mode, kube-proxy's jump tests no state and does not count,
 * because that firewall lets admitted clients pass.
 */
export function isKubeProxyJump({ text }: ForeignRule): boolean {
  return (
    text.startsWith('-m conntrack --ctstate NEW ') && kubeProxyJumpTargets.some((call) => text.endsWith(call))
  );
}

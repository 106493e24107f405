import { hostChainNames, syncGroup, type HostChainName, type StateRule } from './types.ts';

/**
 * Finds the chains in which foreign rules deny or redirect packets: by their policy, by a rule, or by a rule in a chain
 * that they jump to. Such rules rarely allow for IPVS traffic. Even a rule that drops INVALID packets matches it,
 * because conntrack sees only half of it. kube-proxy and Docker translate packets for any address of the host,
 * including VIPs.
 * @param text output of `iptables-save`
 * @param isOwn whether a chain is ours
 */
export function findDenyingChains(text: string, isOwn: (chain: string) => boolean): readonly HostChainName[] {
  const [nat, filter] = [readChains(text, 'nat', isOwn), readChains(text, 'filter', isOwn)];
  return hostChainNames.filter((name) =>
    name === 'PREROUTING'
      ? follow(nat.get(name) ?? [], nat).some(isTranslation)
      : cutTable(text, 'filter').includes(`\n:${name} DROP`) ||
        follow(filter.get(name) ?? [], filter).some(isDenial),
  );
}

/**
 * Whether a foreign rule in PREROUTING translates addresses before one of our rules is reached.
 * @param text output of `iptables-save`
 */
export function isTranslatedFirst(text: string, isOwn: (chain: string) => boolean): boolean {
  const rules = [...cutTable(text, 'nat').matchAll(/^(?:\[\d+:\d+\] )?-A PREROUTING (.*)/gm)].flatMap(
    ([, rule = '']) => parseRule(rule),
  );
  const ours = rules.findIndex(({ target }) => isOwn(target));
  return ours > 0 && follow(rules.slice(0, ours), readChains(text, 'nat', isOwn)).some(isTranslation);
}

/**
 * Returns the index of the first of these rules of INPUT that can admit a packet past all later ones, or -1.
 * @param text output of `iptables-save`
 */
export function findAdmittingRule(
  rules: readonly string[],
  text: string,
  isOwn: (chain: string) => boolean,
): number {
  if (rules.length === 0) return -1;
  const chains = readChains(text, 'filter', isOwn);
  return rules.findIndex((rule) => {
    const leavesToPolicy = /(?:^| )(?:-g \S+|-j RETURN)$/.test(rule);
    return (
      leavesToPolicy ||
      follow(parseRule(rule), chains).some(({ target }) => /^(?:ACCEPT|NFQUEUE)$/.test(target))
    );
  });
}

/**
 * Whether a foreign rule can end PREROUTING of the table `mangle`. Its place is ignored, because Calico moves ahead of us
 * at any time.
 * @param text output of `iptables-save`
 */
export function acceptsInMangle(text: string, isOwn: (chain: string) => boolean): boolean {
  const chains = readChains(text, 'mangle', isOwn);
  return follow(chains.get('PREROUTING') ?? [], chains).some(({ target }) => target === 'ACCEPT');
}

export const isOfCalico = (rule: string): boolean => rule.includes('"cali:') || rule.includes('-j cali-');

/**
 * Whether a foreign firewall might reject connection sync only because it is untracked: one rule treats NEW packets
 * better, and one denies untracked packets before our rules are reached. Those are sure to precede only a policy or a
 * plain DROP or REJECT. A match that is not understood is taken to apply.
 * @param text output of `iptables-save`
 */
export function needsTrackedPeers(text: string, isOwn: (chain: string) => boolean): boolean {
  return ['filter', 'mangle'].some((table) => {
    const chains = readChains(text, table, isOwn, mayMatchSync);
    const prefersNew = (rule: ForeignRule): boolean =>
      matchesState(rule, 'UNTRACKED')
        ? !matchesState(rule, 'NEW') && rule.target !== 'ACCEPT'
        : matchesState(rule, 'NEW') &&
          (rule.target === 'RETURN' ||
            follow([rule], chains).some(({ target }) => /^(?:ACCEPT|MARK)$/.test(target)));
    return ['PREROUTING', 'INPUT', 'OUTPUT', 'POSTROUTING'].some((root) => {
      const early = (chains.get(root) ?? []).filter((rule) => table !== 'filter' || !deniesAll(rule));
      const reached = follow(early, chains);
      return (
        reached.some(prefersNew) && reached.some((rule) => isDenial(rule) && matchesState(rule, 'UNTRACKED'))
      );
    });
  });
}

/**
 * Finds out what foreign rules do with the conntrack states of our clients' packets.
 * @param text output of `iptables-save`
 */
export function findStateRules(text: string, isOwn: (chain: string) => boolean): readonly StateRule[] {
  const [filter, mangle] = [readChains(text, 'filter', isOwn), readChains(text, 'mangle', isOwn)];
  const early = follow(
    ['PREROUTING', 'INPUT', 'FORWARD'].flatMap((name) => mangle.get(name) ?? []),
    mangle,
  );
  // A missing jump of ours is about to be inserted first.
  const before = (chain: string, ours: string): readonly ForeignRule[] => {
    const rules = filter.get(chain) ?? [];
    return follow(rules.slice(0, rules.findLastIndex(({ target }) => target === ours) + 1), filter);
  };
  const dropsInvalid = (rules: readonly ForeignRule[], chains: ForeignChains): boolean =>
    follow(
      rules.filter(({ matches }) => /(?<!! )--(?:ct)?state \S*INVALID/.test(matches)),
      chains,
    ).some(isDenial);
  // kube-proxy's chains concern only its own Services.
  const testsNew = (rule: ForeignRule): boolean =>
    !isOwn(rule.target) &&
    !rule.target.startsWith('KUBE-') &&
    (rule.target === 'CONNMARK' || matchesState(rule, 'NEW') !== matchesState(rule, 'UNTRACKED'));
  const found: StateRule[] = [];
  if ([...early, ...follow(filter.get('INPUT') ?? [], filter)].some(testsNew)) found.push('TestsNew');
  if (
    dropsInvalid(early, mangle) ||
    dropsInvalid([...before('INPUT', 'LVS-GUARD'), ...before('FORWARD', 'LVS-ANSWER')], filter)
  )
    found.push('DropsInvalid');
  return found;
}

export interface ForeignRule {
  /** Empty, or with a space at its end. */
  readonly matches: string;
  readonly target: string;
}

export type ForeignChains = ReadonlyMap<string, readonly ForeignRule[]>;

export const isDenial = ({ target }: ForeignRule): boolean => target === 'DROP' || target === 'REJECT';
export const deniesAll = (rule: ForeignRule): boolean => rule.matches === '' && isDenial(rule);
export const isTranslation = ({ target }: ForeignRule): boolean => /^(?:DNAT|REDIRECT|NETMAP)$/.test(target);

export function parseRule(rule: string): ForeignRule[] {
  const [, matches = '', target] = /^(.* )?-[jg] (\S+)/.exec(withoutTexts(rule)) ?? [];
  return target === undefined ? [] : [{ matches, target }];
}

function cutTable(text: string, table: string): string {
  const start = text.indexOf(`*${table}\n`);
  return start < 0 ? '' : text.slice(start, text.indexOf('\nCOMMIT', start));
}

export function readChains(
  text: string,
  table: string,
  isOwn: (chain: string) => boolean,
  isWanted: (rule: ForeignRule) => boolean = () => true,
): ForeignChains {
  const lines = cutTable(text, table);
  const byChain = Map.groupBy(lines.matchAll(/^(?:\[\d+:\d+\] )?-A (\S+) (.*)/gm), ([, chain = '']) => chain);
  return new Map(
    [...byChain]
      .filter(([chain]) => !isOwn(chain))
      .map(([chain, rules]) => [chain, rules.flatMap((line) => parseRule(line[2] ?? '')).filter(isWanted)]),
  );
}

/** Returns these rules, and those of all chains that they lead to. */
export function follow(rules: readonly ForeignRule[], chains: ForeignChains): readonly ForeignRule[] {
  const names = new Set(rules.map(({ target }) => target));
  for (const name of names) for (const { target } of chains.get(name) ?? []) names.add(target);
  return [...rules, ...[...names].flatMap((name) => chains.get(name) ?? [])];
}

function mayMatchSync({ matches }: ForeignRule): boolean {
  if (/(?<!! )-p (?!udp |17 )/.test(matches)) return false;
  const ranges = readPorts(matches);
  return (
    ranges.length === 0 ||
    ranges.some((range) => overlap(range, [syncGroup.directorPort, syncGroup.kernelPort]))
  );
}

type PortRange = readonly [first: number, last: number];

export const overlap = (a: PortRange, b: PortRange): boolean => a[0] <= b[1] && b[0] <= a[1];

export function readPorts(matches: string): readonly PortRange[] {
  return (/(?<!! )--dports? (\S+)/.exec(matches)?.[1]?.split(',') ?? []).map((range) => {
    const [first = 0, last = first] = range.split(':').map(Number);
    return [first, last];
  });
}

export function matchesState({ matches }: ForeignRule, state: 'NEW' | 'UNTRACKED'): boolean {
  const [, not, states] = /(! )?--(?:ct)?state (\S+)/.exec(matches) ?? [];
  // Other properties of a connection, such as its mark, match no untracked packet.
  if (states === undefined) return state === 'NEW' || !matches.includes('-m conn');
  return states.includes(state) === (not === undefined);
}

/** Empties quoted strings, because comments and log prefixes may contain anything. */
export function withoutTexts(line: string): string {
  return line.includes('"') ? line.replaceAll(/"(?:[^"\\]|\\.)*"/g, '""') : line;
}

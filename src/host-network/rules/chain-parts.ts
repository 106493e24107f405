import { formatCidr, ipBits, ipFamily, type Cidr, type IpAddress } from '../../base/index.ts';
import { computeDispatchTree } from './dispatch-tree.ts';
import type { PortSpan, VipClaim } from '../types.ts';

// The building blocks of our chains: dispatch from a packet's address to the rules of its VIP, and port lists.

/** A rule in a chain that is not ours, which sends packets to ours. */
export interface Jump {
  /** `INPUT`, `PREROUTING`, … */
  readonly chain: string;
  /** Matches and target: `-j LVS-GUARD`. */
  readonly rule: string;
  /** Places the jump after foreign rules, but before a deny-all rule. @default false: it comes first */
  readonly isLast?: true;
  /** Set only on jumps that were read: it is on the wrong side of a foreign rule, and so counts as missing. */
  readonly isHidden?: true;
  /** Set only on jumps that were read: it is hidden as soon as a Service must bypass kube-proxy's firewall. */
  readonly isBehindProxy?: true;
}

/** Our part of one table, without foreign chains and rules. */
export interface RuleTable {
  /** Rules by chain, without the leading `-A CHAIN`. */
  readonly chains: ReadonlyMap<string, readonly string[]>;
  readonly jumps: readonly Jump[];
  /** The position of the first foreign deny-all rule, by chain. */
  readonly ends?: ReadonlyMap<string, number>;
  /** The rules of INPUT that jump to kube-proxy's firewall, if there are any. */
  readonly proxyJumps?: readonly string[];
}

/** A match of multiport holds 15 ports, a range counting as two (xt_multiport.h, XT_MULTI_PORTS). */
const multiportSlots = 15;

/** A match for each list of ports. */
export function matchPorts(spans: readonly PortSpan[]): string[] {
  return [...Map.groupBy(spans, ({ protocol }) => protocol)].flatMap(([protocol, group]) =>
    portLists(group).map((ports) => `-p ${protocol.toLowerCase()} -m multiport --dports ${ports}`),
  );
}

export function matchOriginalDestination({ address, prefixLength }: Cidr): string {
  const suffix = prefixLength === ipBits(ipFamily(address)) ? '' : `/${prefixLength}`;
  return `-m conntrack --ctorigdst ${address}${suffix}`;
}

interface Dispatched {
  readonly root: string;
  readonly vips: readonly IpAddress[];
  /** First rules of the root chain. */
  readonly preamble: readonly string[];
  readonly matchPrefix: (cidr: Cidr) => string;
  readonly leaf: (vip: IpAddress) => readonly string[];
  readonly jumps: readonly Jump[];
}

export function renderDispatched(options: Dispatched): RuleTable | undefined {
  if (options.vips.length === 0) return undefined;
  const leaves = new Map(options.vips.map((vip) => [vip, options.leaf(vip)]));
  const tree = computeDispatchTree(options.root, options.vips, (vip) => (leaves.get(vip) ?? []).join('\n'));
  const chains = new Map<string, readonly string[]>();
  for (const [name, entries] of tree.chains) {
    // Goto is used instead of jump, so that RETURN in a VIP's chain leaves all our chains at once.
    const rules = entries.map(({ cidr, target }) => `${options.matchPrefix(cidr)} -g ${target}`);
    chains.set(name, name === options.root ? [...options.preamble, ...rules] : rules);
  }
  for (const [vip, name] of tree.leaves) chains.set(name, leaves.get(vip) ?? []);
  return { chains, jumps: options.jumps };
}

/** One rule per list of ports and source range; claims that share their source ranges and target share rules. */
export function renderPortRules(
  claims: readonly VipClaim[],
  portOption: '--dports' | '--sports',
  target: (claim: VipClaim) => string,
): string[] {
  const groups = Map.groupBy(
    claims,
    (claim) => `${claim.protocol} ${target(claim)} ${claim.sourceRanges.map(formatCidr).join(',')}`,
  );
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const sources =
      first.sourceRanges.length === 0 ? [''] : first.sourceRanges.map((range) => `-s ${formatCidr(range)} `);
    return sources.flatMap((source) =>
      portLists(group).map(
        (ports) =>
          `${source}-p ${first.protocol.toLowerCase()} -m multiport ${portOption} ${ports} ${target(first)}`,
      ),
    );
  });
}

/** Formats ports as lists such as `80,443,8000:8100`, each as long as one multiport match allows. */
export function portLists(ranges: readonly { readonly port: number; readonly endPort: number }[]): string[] {
  const lists: string[][] = [];
  let free = 0;
  for (const { port, endPort } of ranges) {
    const slots = port === endPort ? 1 : 2;
    if (slots > free) {
      lists.push([]);
      free = multiportSlots;
    }
    lists.at(-1)?.push(port === endPort ? `${port}` : `${port}:${endPort}`);
    free -= slots;
  }
  return lists.map((list) => list.join(','));
}

export function mergeTables(a: RuleTable | undefined, b: RuleTable | undefined): RuleTable | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return { chains: new Map([...a.chains, ...b.chains]), jumps: [...a.jumps, ...b.jumps] };
}

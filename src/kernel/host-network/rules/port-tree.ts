import { splitIntoChunks, type IpAddress } from '#base';
import { dispatchTreeFanOut } from './address-map.ts';
import {
  nameChainByDigest,
  portLists,
  readPorts,
  type Chains,
  type AddressDispatch,
  type PortRange,
} from './chain-parts.ts';

/** The chain of an address is split by port if its rules have more different lists of ports than this. */
const maxPortLists = 16;
const allPorts: PortRange = { port: 0, endPort: 65535 };
const protocolNames: Readonly<Record<string, string>> = { 6: 'tcp', 17: 'udp', 132: 'sctp' };
const portOptions = {
  destination: '-m multiport --dports',
  source: '-m multiport --sports',
  originalDestination: '-m conntrack --ctorigdstport',
} as const;

interface PortRule {
  readonly rule: string;
  /** Undefined if the rule applies to every port. */
  readonly protocol: string | undefined;
  readonly ports: readonly PortRange[];
}

/** Reads the protocol and the ports that a rule of ours matches. */
export function readPortRule(rule: string): PortRule {
  const [, protocol, portList] =
    /(?:-p|--vproto) (\w+) .*?--(?:[ds]ports?|vport|ctorigdstport) (\S+)/.exec(rule) ?? [];
  if (protocol === undefined || portList === undefined) return { rule, protocol: undefined, ports: [] };
  return { rule, protocol: protocolNames[protocol] ?? protocol, ports: readPorts(portList) };
}

/**
 * Splits the iptables rules of an address that many services share into a tree of chains, so that a packet meets few
 * rules. Each range of ports gets a chain with all rules that can match in it, in their order, so every packet is
 * treated as by the whole list. `root` begins the names of the chains, and `by` says which port of a packet is matched.
 */
export function splitByPort(
  { root, by }: AddressDispatch,
  address: IpAddress,
  addressRules: readonly string[],
): { readonly rules: readonly string[]; readonly chains: Chains } {
  const chains = new Map<string, readonly string[]>();
  const split = (rules: readonly PortRule[], within: PortRange, path: string): readonly string[] => {
    const distinctPortLists = new Set(rules.map(({ ports }) => JSON.stringify(ports)));
    if (distinctPortLists.size <= maxPortLists || listFirstPorts(rules, within).length < 2)
      return rules.map(({ rule }) => rule);
    const gotos = [...Map.groupBy(rules, ({ protocol }) => protocol)].flatMap(([protocol, protocolRules]) =>
      cutIntoRanges(listFirstPorts(protocolRules, within), within).map((range) => {
        const match = `-p ${protocol} ${portOptions[by]} ${portLists([range]).join()}`;
        const rulesInRange = rules.filter(
          (rule) =>
            rule.protocol === undefined ||
            (rule.protocol === protocol && rule.ports.some((ports) => overlap(ports, range))),
        );
        const name = nameChainByDigest(root, path + match);
        chains.set(name, split(rulesInRange, range, path + match));
        return `${match} -g ${name}`;
      }),
    );
    return [...gotos, ...rules.flatMap(({ rule, protocol }) => (protocol === undefined ? rule : []))];
  };
  return {
    rules:
      addressRules.length <= maxPortLists
        ? addressRules
        : split(addressRules.map(readPortRule), allPorts, address),
    chains,
  };
}

const overlap = (a: PortRange, b: PortRange): boolean => a.port <= b.endPort && b.port <= a.endPort;

function listFirstPorts(rules: readonly PortRule[], within: PortRange): readonly number[] {
  const ranges = rules.flatMap(({ ports }) => ports).filter((range) => overlap(range, within));
  return [...new Set(ranges.map(({ port }) => Math.max(port, within.port)))].toSorted((a, b) => a - b);
}

/**
 * Returns adjacent ranges, each of which contains about the same number of the ports in `starts`. There are at most
 * `dispatchTreeFanOut`, the number of branches of a chain in the tree.
 */
function cutIntoRanges(starts: readonly number[], { endPort }: PortRange): readonly PortRange[] {
  const firstPorts = splitIntoChunks(starts, Math.ceil(starts.length / dispatchTreeFanOut) || 1).flatMap(
    (part) => part.slice(0, 1),
  );
  return firstPorts.map((port, index) => ({ port, endPort: (firstPorts[index + 1] ?? endPort + 1) - 1 }));
}

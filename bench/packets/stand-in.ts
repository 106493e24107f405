/**
 * The machine's kernel may lack IPVS, so DNAT stands in for it. IPVS takes a packet in INPUT and sends it through OUTPUT,
 * whereas DNAT forwards it. So the rules of those chains move to hooks that the forwarded packet passes.
 */
import { vipNetwork } from '../forwarding/site.ts';
import { foreignNatRules, serverAddress, type Rules } from './recording.ts';

const toServer = `-j DNAT --to-destination ${serverAddress}:80`;
const balance = `-A PREROUTING -d ${vipNetwork} -p tcp ${toServer}`;

function formatTables(tables: Readonly<Record<string, readonly string[]>>): string {
  const isChain = (line: string): number => Number(line.startsWith(':'));
  return Object.entries(tables)
    .flatMap(([name, lines]) => [
      `*${name}`,
      ...lines.toSorted((a, b) => isChain(b) - isChain(a)),
      'COMMIT\n',
    ])
    .join('\n');
}

/** The least that forwards with SNAT. */
export function plainRules(isNode: boolean): Rules {
  const masquerade = '-A POSTROUTING -m conntrack --ctstate DNAT -j MASQUERADE';
  const nat = [...(isNode ? foreignNatRules : []), balance, masquerade];
  return { iptables: formatTables({ nat }), nftables: '', policy: '' };
}

export function withoutIpvs({ iptables, nftables, policy }: Rules): Rules {
  // With IPVS, no request passes FORWARD.
  const read = (table: string): readonly string[] =>
    new RegExp(`^\\*${table}\\n([^]*?)^COMMIT`, 'm')
      .exec(iptables)?.[1]
      ?.match(/^(?::[LK]|-A (?!FORWARD)).*/gm) ?? [];
  const move = (lines: readonly string[], from: string, to: string): readonly string[] =>
    lines.map((line) => line.replace(`-A ${from} `, `-A ${to} `));
  const [raw, filter] = [read('raw'), read('filter')];
  const rawOutput = raw.filter((line) => line.startsWith('-A OUTPUT '));
  // The guard must see the VIP, and REJECT and `owner` are refused in the new hooks.
  return {
    iptables: formatTables({
      raw,
      mangle: [
        ...read('mangle'),
        ...move(selectReachable(filter, 'INPUT'), 'INPUT', 'PREROUTING').map((line) =>
          line.replace(/REJECT .*/, 'DROP'),
        ),
        ...move(rawOutput, 'OUTPUT', 'FORWARD').map((line) => line.replace(/LVS-\S+$/, 'ACCEPT')),
      ],
      filter: move(selectReachable(filter, 'OUTPUT'), 'OUTPUT', 'FORWARD').map((line) =>
        translateWithoutIpvs(line).replace(/ -m owner (?:! )?--socket-exists/, ''),
      ),
      nat: [...read('nat').map(translateWithoutIpvs), balance],
    }),
    nftables: nftables
      .replaceAll(/type filter hook forward .*/g, '')
      .replaceAll('type filter hook input', 'type filter hook prerouting')
      .replaceAll('type filter hook output', 'type filter hook forward')
      .replaceAll('ct status dnat accept', 'ct status snat accept')
      // nft translates a port only after a match of the protocol.
      .replaceAll(/(?<!l4proto.*)dnat to ip daddr/g, 'meta l4proto tcp $&')
      .replaceAll('dnat to ip daddr', `dnat to ${serverAddress}:80`),
    policy,
  };
}

/** The lines of a chain, and of all chains that it leads to. */
function selectReachable(lines: readonly string[], first: string): readonly string[] {
  const byChain = Map.groupBy(lines, (line) => /^(?::|-A )(\S+)/.exec(line)?.[1]);
  const chains = new Set([first]);
  for (const chain of chains)
    for (const line of byChain.get(chain) ?? []) chains.add(/ -[jg] (\S+)$/.exec(line)?.[1] ?? first);
  return [...chains].flatMap((chain) => byChain.get(chain) ?? []);
}

function translateWithoutIpvs(line: string): string {
  return line
    .replace('-m ipvs --ipvs', '-m conntrack --ctstate DNAT')
    .replace(/-m ipvs --vproto 6 --vport (\d+) .* MASQ /, '-m conntrack --ctorigdstport $1 ')
    .replace(/(?<=^-A LVS-KEEP.*)-j ACCEPT/, toServer);
}

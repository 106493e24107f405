/**
 * The machine's kernel may lack IPVS, so DNAT stands in for it. IPVS takes a packet in INPUT and sends it through OUTPUT,
 * whereas DNAT forwards it. So the rules of those chains move to hooks that the forwarded packet passes.
 */
import { vipNetwork } from '../forwarding/site.ts';
import { foreignNatRules, type Recording } from './recording.ts';

export type Rules = Pick<Recording, 'iptables' | 'nftables' | 'policy'>;

const toServer = '-j DNAT --to-destination 198.51.100.11:80';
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
  const isOutput = (line: string): boolean => /^(?::|-A )(?:OUTPUT|LVS-HOLD)/.test(line);
  const [raw, filter] = [read('raw'), read('filter')];
  // The guard must see the VIP, and REJECT and `owner` are refused in the new hooks.
  const input = filter.filter((line) => !isOutput(line));
  return {
    iptables: formatTables({
      raw,
      mangle: [
        ...read('mangle'),
        ...move(input, 'INPUT', 'PREROUTING').map((line) => line.replace(/REJECT .*/, 'DROP')),
        ...move(raw.filter(isOutput), 'OUTPUT', 'FORWARD').map((line) => line.replace(/LVS-\S+$/, 'ACCEPT')),
      ],
      filter: move(filter.filter(isOutput), 'OUTPUT', 'FORWARD').map((line) =>
        line.replace(/ -m owner (?:! )?--socket-exists/, ''),
      ),
      nat: [...read('nat').map(translateWithoutIpvs), balance],
    }),
    nftables: nftables
      .replaceAll('ct status dnat accept', 'ct status snat accept')
      .replaceAll('dnat to ip daddr', 'dnat to 198.51.100.11:80'),
    policy,
  };
}

function translateWithoutIpvs(line: string): string {
  return line
    .replace('-m ipvs --ipvs', '-m conntrack --ctstate DNAT')
    .replace(/-m ipvs --vproto 6 --vport (\d+) .* MASQ /, '-m conntrack --ctorigdstport $1 ')
    .replace(/(?<=^-A LVS-KEEP.*)-j ACCEPT/, toServer);
}

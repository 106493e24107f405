import type { LabHost } from './host.ts';

const commands = [
  'for c in iptables ip6tables; do for t in raw mangle nat filter; do $c-save -c -t $t; done; done | grep -v "^[:#]\\|\\[0:0\\]"',
  'ip neigh; ip route; ip -6 route; grep . /proc/sys/net/ipv4/conf/*/rp_filter',
  'head -20 /proc/net/ip_vs_conn',
];

/** For the message of a test that fails: what has become of packets, by the rules that took any. */
export async function describeHosts(hosts: readonly LabHost[]): Promise<string> {
  const texts = await Promise.all(hosts.map((host) => host.run(['sh', '-c', commands.join('; ')])));
  return texts.map(({ stdout }, index) => `=== ${hosts[index]?.name}\n${stdout}`).join('\n');
}

/** What the other owners of a director's host set up: the uplink, sysctls, a firewall and kube-proxy. */
import { LabHost } from '../lab/host.ts';
import { runKubeProxy } from '../lab/kube-proxy.ts';
import type { DirectorHost } from '../lab/network.ts';
import { clients, defaultRoutes } from './router.ts';
import { greetingPort, proxiedServicesOf, serversMtu, servicesOf } from './services.ts';
import { echoPort } from './streams.ts';
import type { Row } from './table.ts';

const sysctls: Record<Row['sysctls'], Record<string, number | string>> = {
  default: {},
  // What is usually advised for hosts with HAProxy, keepalived or IPVS.
  tuned: {
    'net/ipv4/ip_nonlocal_bind': 1,
    'net/ipv6/ip_nonlocal_bind': 1,
    'net/ipv4/ip_local_port_range': '1024 65535',
    'net/ipv4/tcp_tw_reuse': 1,
    'net/ipv4/conf/all/promote_secondaries': 1,
    'net/ipv4/conf/all/arp_ignore': 1,
    'net/ipv4/conf/all/arp_announce': 2,
    'net/ipv4/vs/conntrack': 1,
    'net/ipv4/vs/conn_reuse_mode': 0,
    'net/ipv4/vs/expire_nodest_conn': 1,
  },
  // What is usually advised against spoofing and floods.
  hardened: {
    'net/ipv4/conf/all/rp_filter': 1,
    'net/ipv4/conf/default/rp_filter': 1,
    'net/ipv4/conf/all/accept_redirects': 0,
    'net/ipv4/conf/all/send_redirects': 0,
    'net/ipv4/icmp_echo_ignore_all': 1,
    'net/ipv4/tcp_rfc1337': 1,
    'net/ipv6/conf/all/accept_ra': 0,
    'net/ipv6/conf/all/accept_redirects': 0,
    'net/netfilter/nf_conntrack_tcp_loose': 0,
  },
};

/** Stateful, with a banned client, and with the services' ports open. */
function statefulRules(row: Row, family: number): string[] {
  const localVips = servicesOf(row).flatMap(({ method, vips }) => (method === 'Local' ? vips : []));
  return [
    `-A INPUT -p ${family === 0 ? 'icmp' : 'ipv6-icmp'} -j ACCEPT`,
    '-A INPUT -i lo -j ACCEPT',
    ...['INPUT', 'FORWARD'].flatMap((chain) => [
      `-P ${chain} DROP`,
      `-A ${chain} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`,
      `-A ${chain} -m conntrack --ctstate INVALID -j DROP`,
    ]),
    `-A INPUT -s ${clients.banned[family]} -m conntrack --ctstate NEW -j DROP`,
    // Packets of `Local` are untracked, so the manual bans their clients by address alone.
    ...localVips
      .filter((vip) => Number(vip.includes(':')) === family)
      .map((vip) => `-A INPUT -s ${clients.banned[family]} -d ${vip} -j DROP`),
    ...['tcp', 'udp'].map(
      (name) => `-A INPUT -p ${name} -m multiport --dports ${echoPort},80:${greetingPort} -j ACCEPT`,
    ),
  ];
}

const zoneOf = (row: Row) => [uplinkOf(row), 'lvs-relay'];

/** The rules by table. */
const firewalls: Record<Row['firewall'], (row: Row, family: number) => Record<string, readonly string[]>> = {
  none: () => ({}),
  ufw: (row, family) => ({ filter: statefulRules(row, family) }),
  // As in a table of nftables, nothing that a director accepts can override the table `mangle`.
  firewalld: (row, family) => ({
    mangle: [
      ...statefulRules(row, family),
      // As docs/guides/firewalls.md admits the other directors, and what they relay.
      `-A INPUT -s ${['192.0.2.0/28', '2001:db8:c::/124'][family]} -j ACCEPT`,
      ...zoneOf(row).flatMap((from) => zoneOf(row).map((to) => `-A FORWARD -i ${from} -o ${to} -j ACCEPT`)),
    ],
  }),
  owned: (row, family) => ({
    filter: [
      ...['tcp', 'udp'].map(
        (name) =>
          `-A FORWARD -i eth1 -p ${name} -m multiport --sports ${echoPort},80:${greetingPort} -j ACCEPT`,
      ),
      ...statefulRules(row, family),
      ...['-p 112', '-p udp --dport 8847:8848', '-p tcp --dport 179', '-p udp --dport 3784'].map(
        (match) => `-A INPUT ${match} -j ACCEPT`,
      ),
    ],
  }),
};

/** Replaces all tables, as a reload from a saved file does. */
export async function loadFirewall(host: LabHost, row: Row): Promise<void> {
  for (const [family, command] of ['iptables', 'ip6tables'].entries()) {
    const tables = { raw: [], mangle: [], nat: [], filter: [], ...firewalls[row.firewall](row, family) };
    const lines = Object.entries(tables).flatMap(([name, rules]) => [`*${name}`, ...rules, 'COMMIT']);
    await host.check([`${command}-restore`, '--wait'], { input: `${lines.join('\n')}\n` });
  }
  // For a host that it has not seen, kube-proxy adds its jumps too.
  if (row.kubeProxy) await runKubeProxy(new LabHost(host.name, host.namespace), proxiedServicesOf(row));
}

export const uplinkOf = (row: Row): string => (row.vlanOnBond ? 'bond0.7' : 'eth0');
export const addVlan = 'link add bond0.7 up link bond0 type vlan id 7';

/** The `ip` commands of a network manager. */
export function configureUplink({ uplink }: DirectorHost, row: Row): string[] {
  const device = uplinkOf(row);
  return [
    `addr replace ${uplink.ip4}/24 dev ${device}`,
    `addr replace ${uplink.ip6}/64 dev ${device} nodad`,
    ...defaultRoutes,
  ];
}

export async function prepareHost(host: DirectorHost, row: Row): Promise<void> {
  const wires = new LabHost('switch', host.namespace.replace(host.name, 'switch'));
  await wires.ip([`link set ${host.name}-eth1 mtu ${serversMtu}`]);
  if (row.vlanOnBond) {
    const [port, tagged] = [`${host.name}-eth0`, `${host.name}.7`];
    await wires.ip([
      `link set ${port} nomaster`,
      `link add ${tagged} up master clients link ${port} type vlan id 7`,
    ]);
    await host.ip([
      'addr flush dev eth0',
      'link set eth0 down',
      'link add bond0 type bond mode active-backup miimon 500',
      'link set eth0 master bond0',
      'link set bond0 up',
      addVlan,
    ]);
  }
  await host.ip([`link set eth1 mtu ${serversMtu}`, ...configureUplink(host, row)]);
  await loadFirewall(host, row);
  const forwards = Number(row.kubeProxy);
  await host.sysctl({
    'net/ipv4/ip_forward': forwards,
    'net/ipv6/conf/all/forwarding': forwards,
    ...sysctls[row.sysctls],
  });
}

/**
 * Loads rules like those of kube-proxy's `iptables` mode. The real one writes them in one commit, for which iptables-nft
 * needs more than six minutes at 100,000 endpoints.
 */
import { execFileSync } from 'node:child_process';
import { splitIntoChunks } from '#base';
import { readBackend } from '../../test/lab/backend.ts';
import { podAddress, podsPerService, port, targetPort, workloadOf } from './workload.ts';

const clusterIp = (index: number): string => `-d 10.96.${index >> 8}.${index & 255} -p tcp --dport ${port}`;

export function loadProxyRules(services: number): void {
  const indexes = Array.from({ length: services }, (_, index) => index);
  commit('filter', [
    ':KUBE-FIREWALL -',
    ':KUBE-FORWARD -',
    '-A INPUT -j KUBE-FIREWALL',
    '-A OUTPUT -j KUBE-FIREWALL',
    '-A FORWARD -j KUBE-FORWARD',
    '-A KUBE-FIREWALL ! -s 127.0.0.0/8 -d 127.0.0.0/8 -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP',
    '-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP',
  ]);
  commit('nat', [':KUBE-SERVICES -', ':KUBE-MARK-MASQ -', '-A KUBE-MARK-MASQ -j MARK --or-mark 0x4000']);
  for (const part of splitIntoChunks(indexes, readBackend() === 'nft' ? 25 : services))
    commit('nat', part.flatMap(listServiceRules));
  // These come last, because each commit validates all chains that packets can reach.
  commit('nat', ['-A PREROUTING -j KUBE-SERVICES', '-A OUTPUT -j KUBE-SERVICES']);
}

function listServiceRules(index: number): readonly string[] {
  const chain = `KUBE-SVC-${index}`;
  const pods = Array.from({ length: podsPerService }, (_, pod) => {
    const [own, ip] = [`KUBE-SEP-${index}-${pod}`, podAddress(workloadOf(index), pod)];
    return [
      `:${own} -`,
      `-A ${own} -s ${ip} -j KUBE-MARK-MASQ`,
      `-A ${own} -p tcp -j DNAT --to-destination ${ip}:${targetPort}`,
      `-A ${chain} -m statistic --mode random --probability ${1 / (podsPerService - pod)} -j ${own}`,
    ];
  });
  return [
    `:${chain} -`,
    `-A ${chain} ! -s 10.128.0.0/9 ${clusterIp(index)} -j KUBE-MARK-MASQ`,
    ...pods.flat(),
    `-A KUBE-SERVICES ${clusterIp(index)} -j ${chain}`,
  ];
}

function commit(table: string, lines: readonly string[]): void {
  execFileSync('iptables-restore', ['--noflush'], { input: [`*${table}`, ...lines, 'COMMIT\n'].join('\n') });
}

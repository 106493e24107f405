/** A client, a director with many services, and the real server that they all share. */
import { setTimeout as sleep } from 'node:timers/promises';
import { LabDirector } from '../../test/lab/director-process.ts';
import type { LabHost } from '../../test/lab/host.ts';
import { layOutNetwork, type LabNetwork, type RealServerHost } from '../../test/lab/network.ts';
import { ownObject } from '../../test/support/objects.ts';
import { createContent } from '../content.ts';
import { until } from '../../test/support/until.ts';
import { configFlags } from '../../test/kernel/director-eyes.ts';

export const methods = {
  NAT: { forwarding: { method: 'NAT' }, flag: '-m' },
  sourceNAT: { forwarding: { method: 'NAT', sourceNAT: true }, flag: '-m' },
  DR: { forwarding: { method: 'DR' }, flag: '-g' },
  TUN: { forwarding: { method: 'TUN' }, flag: '-i' },
} as const;
export type Method = keyof typeof methods;

export interface Site {
  readonly network: LabNetwork;
  readonly server: RealServerHost;
  readonly vips: readonly string[];
  /** Whether it has a second director, and services with different ports, which share no rules. */
  readonly isAsUsed: boolean;
}

export const vipNetwork = '198.18.0.0/16';

export const firstPort = 20_000;

export const portOf = ({ isAsUsed }: Site, index: number): number => (isAsUsed ? firstPort + index : 80);

export async function layOutSite(services: number, isAsUsed = false): Promise<Site> {
  const network = await layOutNetwork({ realServers: 1, directors: isAsUsed ? 2 : 1 });
  const [server] = network.realServers;
  if (server === undefined) throw new Error('the network has no real server');
  // Failover by ARP needs the VIPs in a subnet of the directors.
  for (const [index, host] of (isAsUsed ? network.directors : []).entries())
    await host.ip([`addr add 198.19.0.${index + 1}/15 dev eth0`]);
  return {
    network,
    server,
    isAsUsed,
    vips: createContent({ services, realServers: 0 }).map(({ vip }) => vip),
  };
}

/** The least that forwards: addresses, the table, and one rule for SNAT. */
export async function programByHand(site: Site, method: Method): Promise<void> {
  const { network, server, vips } = site;
  const { director } = network;
  await director.ip(vips.map((vip) => `addr add ${vip}/32 dev lo`));
  const lines = vips
    .map((vip, index) => `${vip}:${portOf(site, index)}`)
    .map(
      (service) => `-A -t ${service} -s rr\n-a -t ${service} -r ${server.rip4}:80 ${methods[method].flag}\n`,
    );
  await director.check(['ipvsadm', '--restore'], { input: lines.join('') });
  if (method !== 'sourceNAT') return;
  await director.sysctl({ 'net/ipv4/vs/conntrack': 1 });
  await director.check('iptables -t nat -A POSTROUTING -m ipvs --ipvs -j MASQUERADE'.split(' '));
}

/** The director keeps running with its defaults, so packets also pass the socket that samples connections. */
export async function programByDirector(site: Site, method: Method, product: string): Promise<LabDirector> {
  const { network, server, vips, isAsUsed } = site;
  const object = (kind: string, name: string, spec: object): string =>
    JSON.stringify(ownObject(kind, name, spec));
  const { forwarding } = methods[method];
  const objects = [
    object('AddressPool', 'bench', {
      addresses: [vipNetwork],
      realServerCIDRs: [server.rip4],
      namespaces: ['*'],
      ...(isAsUsed && { announce: { l2: {} } }),
    }),
    ...vips.flatMap((ip, index) => {
      const name = `service-${index}`;
      return [
        object('VirtualService', name, {
          addresses: [{ ip }],
          ports: [{ port: portOf(site, index) }],
          scheduler: 'rr',
          forwarding,
        }),
        object('RealServer', name, {
          virtualServiceRef: { name },
          addresses: [server.rip4],
          ports: [{ port: 80 }],
        }),
      ];
    }),
  ];
  // The backup only replies to ARP, because its program would take the lab's one CPU.
  const flags = isAsUsed
    ? configFlags({ failover: { directors: network.directors.map(({ uplink }) => uplink.ip4) } })
    : [];
  const director = new LabDirector(network.director, { 'all.yaml': objects.join('\n---\n') }, flags);
  director.program = product;
  await director.start();
  const isMaster = `ip -o address | grep -qw ${vips.at(-1)} && iptables -t mangle -S LVS-JUDGE`;
  if (isAsUsed)
    await until(
      'the director is master, with the rules of the relay',
      async () => {
        await sleep(5000);
        return (await network.director.run(['sh', '-c', isMaster])).code === 0;
      },
      { timeoutMs: 180_000 },
    );
  return director;
}

/** Runs a shell command in the host's own /sys/class/net. */
export function runInSysfs(host: LabHost, command: string): Promise<string> {
  return host.check(['ip', 'netns', 'exec', host.namespace, 'sh', '-c', `cd /sys/class/net && ${command}`]);
}

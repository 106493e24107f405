/** A client, a director with many services, and the real server that they all share. */
import { LabDirector } from '../../test/lab/director-process.ts';
import type { LabHost } from '../../test/lab/host.ts';
import { layOutNetwork, type LabNetwork, type RealServerHost } from '../../test/lab/network.ts';
import { ownObject } from '../../test/support/objects.ts';
import { createContent } from '../content.ts';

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
}

const vipNetwork = '198.18.0.0/16';

export async function layOutSite(services: number): Promise<Site> {
  const network = await layOutNetwork({ realServers: 1 });
  const [server] = network.realServers;
  if (server === undefined) throw new Error('the network has no real server');
  return { network, server, vips: createContent({ services, realServers: 0 }).map(({ vip }) => vip) };
}

/** The least that forwards: addresses, the table, and one rule for SNAT. */
export async function programByHand({ network, server, vips }: Site, method: Method): Promise<void> {
  const { director } = network;
  await director.ip(vips.map((vip) => `addr add ${vip}/32 dev lo`));
  const lines = vips.map(
    (vip) => `-A -t ${vip}:80 -s rr\n-a -t ${vip}:80 -r ${server.rip4}:80 ${methods[method].flag}\n`,
  );
  await director.check(['ipvsadm', '--restore'], { input: lines.join('') });
  if (method !== 'sourceNAT') return;
  await director.sysctl({ 'net/ipv4/vs/conntrack': 1 });
  await director.check('iptables -t nat -A POSTROUTING -m ipvs --ipvs -j MASQUERADE'.split(' '));
}

/** The director keeps running with its defaults, so packets also pass the socket that samples connections. */
export async function programByDirector(
  { network, server, vips }: Site,
  method: Method,
  product: string,
): Promise<LabDirector> {
  const object = (kind: string, name: string, spec: object): string =>
    JSON.stringify(ownObject(kind, name, spec));
  const { forwarding } = methods[method];
  const objects = [
    object('AddressPool', 'bench', {
      addresses: [vipNetwork],
      realServerCIDRs: [server.rip4],
      namespaces: ['*'],
    }),
    ...vips.flatMap((ip, index) => {
      const name = `service-${index}`;
      return [
        object('VirtualService', name, {
          addresses: [{ ip }],
          ports: [{ port: 80 }],
          scheduler: 'rr',
          forwarding,
        }),
        object('RealServer', name, { virtualServiceRef: { name }, addresses: [server.rip4] }),
      ];
    }),
  ];
  const director = new LabDirector(network.director, { 'all.yaml': objects.join('\n---\n') });
  director.program = product;
  await director.start();
  return director;
}

/** Runs a shell command in the host's own /sys/class/net. */
export function runInSysfs(host: LabHost, command: string): Promise<string> {
  return host.check(['ip', 'netns', 'exec', host.namespace, 'sh', '-c', `cd /sys/class/net && ${command}`]);
}

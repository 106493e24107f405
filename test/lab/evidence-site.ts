import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { Crowd, crowdPort } from '../../bench/connections/crowd.ts';
import type { DirectorStatus } from '#director';
import { LabDirector } from './director-process.ts';
import type { LabHost } from './host.ts';
import { addManyClients } from './many-clients.ts';
import { layOutNetwork, type LabNetwork } from './network.ts';
import { LabSockets } from './sockets.ts';

export interface SiteService {
  readonly name: string;
  readonly method: 'NAT' | 'SNAT' | 'DR' | 'TUN';
  readonly vip: string;
  readonly port: number;
  readonly protocol: 'TCP' | 'UDP';
}

/** How a server treats TCP clients. */
export type Behaviour = 'responds' | 'responds at length' | 'hangs' | 'closes';

const kinds = [
  ['nat4', 'NAT', 4],
  ['nat6', 'NAT', 6],
  ['snat4', 'SNAT', 4],
  ['snat6', 'SNAT', 6],
  ['dr4', 'DR', 4],
  ['dr6', 'DR', 6],
  ['tun4', 'TUN', 4],
  ['tun6', 'TUN', 6],
  ['udp', 'NAT', 4, 'UDP'],
  ['syslog', 'NAT', 4, 'UDP'],
] as const;

/** A director with a service of each forwarding method and family, on two real servers. Each has its own port. */
export class EvidenceSite {
  readonly network: LabNetwork;
  readonly sockets = new LabSockets();
  readonly services: readonly SiteService[];
  readonly director: LabDirector;
  readonly behaviours = new Map<LabHost, Behaviour>();
  readonly #timers: NodeJS.Timeout[] = [];

  private constructor(network: LabNetwork, flags: readonly string[]) {
    this.network = network;
    this.services = kinds.map(([name, method, family, protocol = 'TCP'], index) => ({
      name,
      method,
      vip: family === 4 ? network.vip4(index) : network.vip6(index),
      port: 8000 + index,
      protocol,
    }));
    const manifests = [pool, ...this.services.map((service) => this.#manifestOf(service))].join('---\n');
    this.director = new LabDirector(network.director, { 'site.yaml': manifests }, flags);
  }

  static async start(flags: readonly string[] = []): Promise<EvidenceSite> {
    const site = new EvidenceSite(await layOutNetwork({ realServers: 2 }), flags);
    const direct = site.services.filter(({ method }) => method === 'DR' || method === 'TUN');
    for (const server of site.network.realServers) {
      // Virtual cables would let a packet that stands for many segments exceed their MTU.
      await server.ip(['link set eth0 gso_max_segs 1']);
      await server.prepareForTunnel(direct.map(({ vip }) => vip));
      for (const { name, protocol, port } of site.services)
        await site.sockets.serve(server, protocol, port, {
          isSilent: name === 'syslog',
          onConnection: (socket) => site.#respond(server, socket),
        });
    }
    await site.director.start();
    await site.director.waitUntil(
      'every server is up',
      () =>
        existsSync(join(site.director.stateDirectory, 'status.json')) &&
        site.services.every(({ name }) => site.statusOf(name)?.realServers.serving === 2),
    );
    // The VIPs are probed before they are bound.
    await sleep(3000);
    return site;
  }

  /** Adds a service with many chatty connections, and an active connection to each server of the others. */
  async makeBusy(entries: number): Promise<void> {
    const { client, realServers } = this.network;
    // The lab's default is 8,192, and the director cannot raise it from its namespace.
    writeFileSync('/proc/sys/net/netfilter/nf_conntrack_max', '1000000');
    writeFileSync('/proc/sys/net/netfilter/nf_conntrack_buckets', '262144');
    await addManyClients(this.network);
    for (const server of realServers)
      await server.ip([
        `route add 10.20.0.0/16 via ${client.ip4} dev eth1 onlink table 20`,
        `route add 2001:db8:100::/48 via ${client.ip6} dev eth1 onlink table 20`,
      ]);
    for (const { vip, method } of this.services)
      for (const server of method.endsWith('NAT') ? [] : realServers)
        await server.ip(
          [`rule add from ${vip} table 20 priority 5`],
          ...(vip.includes(':') ? (['-6'] as const) : []),
        );
    const vip = this.network.vip4(19);
    await this.add('crowd', vip, `ports: [{ port: ${crowdPort} }], forwarding: { method: DR }`, [
      realServers[0].rip4,
    ]);
    const crowd = await Crowd.open(
      { client, server: realServers[0] },
      { vip, size: entries, isAnswered: false },
    );
    const held: Socket[] = [];
    for (const one of [...this.services, ...this.services].filter(({ protocol }) => protocol === 'TCP'))
      held.push((await this.sockets.hold(client, one.vip, one.port)).socket);
    const talk = (): void => {
      for (const socket of held) socket.write('a line of an older session');
      for (let batch = 0; batch < 25; batch++) crowd.timeBatch();
    };
    this.#timers.push(setInterval(talk, 1000));
  }

  /** Adds a service, and waits for its VIP. @param spec fields in YAML's flow style */
  async add(
    name: string,
    vip: string,
    spec: string,
    rips = this.network.realServers.map(({ rip4 }) => rip4),
  ): Promise<void> {
    const service = `${head('VirtualService', name)} { addresses: [{ ip: "${vip}" }], scheduler: rr, ${spec} }`;
    const servers = `${head('RealServer', name)} { virtualServiceRef: { name: ${name} }, addresses: ${JSON.stringify(rips)} }`;
    this.director.write(`${name}.yaml`, `${service}\n---\n${servers}`);
    await this.director.waitUntil(
      `${name} is served`,
      () => this.statusOf(name)?.realServers.serving >= rips.length,
    );
    await sleep(3000);
  }

  async remove(name: string): Promise<void> {
    this.director.remove(`${name}.yaml`);
    await this.director.waitUntil(`${name} is gone`, () => this.statusOf(name) === undefined);
  }

  service(name: string): SiteService {
    const service = this.services.find((one) => one.name === name);
    if (service === undefined) throw new Error(`the site has no service ${name}`);
    return service;
  }

  readStatus(): DirectorStatus {
    return JSON.parse(
      readFileSync(join(this.director.stateDirectory, 'status.json'), 'utf8'),
    ) as DirectorStatus;
  }

  statusOf(name: string): DirectorStatus['virtualServices'][number] | undefined {
    return this.readStatus().virtualServices.find(({ object }) => object.name === name);
  }

  /** The reason of each service that is not `Serving`, by name. */
  troubles(): Record<string, string> {
    const troubled = this.readStatus().virtualServices.filter(({ reason }) => reason !== 'Serving');
    return Object.fromEntries(troubled.map(({ object, reason }) => [object.name, reason]));
  }

  /** Sends one new client a second to each service. @returns the failed clients of the last ten seconds, by name */
  async knock(
    services: readonly SiteService[],
    seconds: number,
    {
      timeoutMs = 2500,
      eachSecond = (): void => {},
      clientOf = (_vip: string): string | undefined => undefined,
    } = {},
  ): Promise<Record<string, number>> {
    const failed: Record<string, number> = {};
    const asked: Promise<void>[] = [];
    for (let second = 0; second < seconds; second++) {
      for (const { name, vip, port, protocol } of services) {
        const answer = this.sockets.ask(this.network.client, vip, port, {
          protocol,
          timeoutMs,
          text: 'hello',
          from: clientOf(vip),
        });
        asked.push(
          answer.then(({ server }) => {
            if (server === undefined && name !== 'syslog' && second >= seconds - 10)
              failed[name] = (failed[name] ?? 0) + 1;
            return undefined;
          }),
        );
      }
      await sleep(1000);
      eachSecond();
    }
    this.troublesAtEnd = this.troubles();
    await Promise.all(asked);
    return failed;
  }

  /** `troubles` at the end of the last `knock`, before its last clients timed out. */
  troublesAtEnd: Record<string, string> = {};

  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.sockets.close();
    await this.director.kill();
    await this.network.remove();
  }

  #respond(server: LabHost, socket: Socket): void {
    const behaviour = this.behaviours.get(server) ?? 'responds';
    if (behaviour === 'hangs') return;
    socket.on('end', () => socket.end()).resume();
    if (behaviour === 'closes') socket.end();
    else
      socket.write(
        `${server.name} sees ${socket.remoteAddress}`.padEnd(behaviour === 'responds' ? 0 : 65_536),
      );
  }

  #manifestOf({ name, method, vip, port, protocol }: SiteService): string {
    const rips = this.network.realServers.map(({ rip4, rip6 }) => (vip.includes(':') ? rip6 : rip4));
    const forwarding = method === 'SNAT' ? '{ method: NAT, sourceNAT: true }' : `{ method: ${method} }`;
    // The SNAT services have no check, which would see whatever their clients see.
    const isChecked = protocol === 'TCP' && method !== 'SNAT';
    return `${head('VirtualService', name)}
  addresses: [{ ip: "${vip}" }]
  ports: [{ port: ${port}, protocol: ${protocol} }]
  scheduler: rr
  forwarding: ${forwarding}
${isChecked ? '  healthCheck: { tcp: {}, intervalSeconds: 4 }\n' : ''}---
${head('RealServer', name)}
  virtualServiceRef: { name: ${name} }
  addresses: ${JSON.stringify(rips)}
`;
  }
}

/** Returns a source of random clients of a busy site, from two networks. */
export async function drawClients(seed: number): Promise<(vip: string) => string> {
  const draws = await fc.sample(fc.noBias(fc.nat(499)), { seed, numRuns: 5000 });
  let drawn = 0;
  return (vip) => {
    const draw = draws[drawn++ % draws.length];
    const [network, host] = [1 + (draw % 2), 1 + (draw >> 1)];
    return vip.includes(':') ? `2001:db8:100:${network}::${host}` : `10.20.${network}.${host}`;
  };
}

export function head(kind: string, name: string): string {
  return `apiVersion: networking.lvs-operator.io/v1alpha1\nkind: ${kind}\nmetadata: { name: ${name} }\nspec:`;
}

const pool = `${head('AddressPool', 'lab')}
  addresses: [192.0.2.150-192.0.2.169, "2001:db8:c::1000/120"]
  namespaces: [default]
  realServerCIDRs: [198.51.100.0/24, "2001:db8:5::/64"]
`;

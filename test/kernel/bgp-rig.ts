import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeType } from '#cluster';
import { LabCluster } from '../lab/cluster.ts';
import { LabDirector } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import { LabKeepalived } from '../lab/keepalived-container.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../lab/network.ts';
import { holdConnections, startRequests, startServers, type HoldCounts } from '../lab/traffic.ts';
import { timeUntil } from '../support/until.ts';
import { configFlags, sleep } from './director-eyes.ts';
import { clusterPool } from './director-objects.ts';

const connections = 10;
/** A third of them meet another director and another real server. With ten, none would in one run of 60. */
const controlConnections = 40;

/** The configuration of the documents, for the addresses of the lab. */
function documented(router: string): string {
  const [, text = ''] =
    /```text\n(protocol device[^`]+)```/.exec(readFileSync('docs/guides/bgp.md', 'utf8')) ?? [];
  assert.match(text, /192\.0\.2\.254/);
  return text.replaceAll('192.0.2.254', router);
}

function routerConfiguration(directors: readonly DirectorHost[]): string {
  const neighbours = directors.map(
    ({ uplink }, index) =>
      `protocol bgp d${index} { local as 64513; neighbor ${uplink.ip4} as 64512; bfd on; ipv4 { import all; export none; }; }`,
  );
  return `
protocol device {}
protocol kernel { ipv4 { export all; }; merge paths on; }
protocol bfd { interface "*" { interval 300 ms; }; }
${neighbours.join('\n')}
`;
}

function startBird(host: LabHost, configuration: string): void {
  const folder = mkdtempSync(join(tmpdir(), 'bird-'));
  writeFileSync(join(folder, 'conf'), configuration);
  host.spawn(['bird', '-f', '-c', join(folder, 'conf'), '-s', join(folder, 'control')]);
}

/** A node with the pod of a director. */
export interface BgpNode {
  readonly name: string;
  readonly host: DirectorHost;
  readonly director: LabDirector;
  readonly keepalived: LabKeepalived;
}

/** What open connections notice, and new requests to the first address. */
export interface BgpHarm {
  readonly kept: HoldCounts;
  readonly control: HoldCounts | undefined;
  readonly failed: number;
  readonly failures: Readonly<Record<string, number>>;
}

/** Directors of a cluster that announce their addresses by BGP, as docs/guides/bgp.md sets it up. The client is the router. */
export class BgpRig {
  readonly network: LabNetwork;
  readonly cluster: LabCluster;
  readonly nodes: readonly BgpNode[];
  /** With a scheduler that chooses the same real server on every director. */
  readonly vip: string;
  /** With another one. */
  readonly controlVip: string;
  /** With the first real server only. */
  readonly singleVip: string;

  private constructor(network: LabNetwork, cluster: LabCluster, relay: string) {
    this.network = network;
    this.cluster = cluster;
    this.vip = network.routedVip4(0);
    this.controlVip = network.routedVip4(1);
    this.singleVip = network.routedVip4(2);
    const flags = configFlags({ keepalived: 'Wait', failover: { relay } });
    this.nodes = network.directors.map((host, index) => {
      const name = `n${index + 1}`;
      const director = LabDirector.ofCluster(host, { nodeName: name, kubeconfig: cluster.kubeconfig }, flags);
      return { name, host, director, keepalived: new LabKeepalived(director) };
    });
  }

  /** @param options.hasElection whether keepalived runs beside each director */
  static async start({
    hasElection,
    relay = 'WithinSubnet',
  }: {
    readonly hasElection: boolean;
    readonly relay?: string;
  }): Promise<BgpRig> {
    const network = await layOutNetwork({ realServers: 3, directors: 2 });
    const rig = new BgpRig(network, await LabCluster.start(network.directors), relay);
    await rig.#serve();
    for (const { name, host, keepalived } of rig.nodes) {
      await rig.cluster.objects.createNode(name, { 'networking.lvs-operator.io/director': '' });
      const addresses = [{ type: 'InternalIP', address: host.uplink.ip4 }];
      await rig.cluster.objects.patch(nodeType, name, { status: { addresses } }, 'status');
      if (hasElection) keepalived.start();
    }
    await Promise.all(rig.nodes.map(({ director }) => director.start()));
    for (const host of network.directors) startBird(host, documented(network.client.ip4));
    startBird(network.client, routerConfiguration(network.directors));
    await rig.untilRouted(rig.nodes);
    return rig;
  }

  async remove(): Promise<void> {
    // It would begin again when it ends by itself.
    await Promise.all(this.nodes.map(({ keepalived }) => keepalived.stop()));
    await this.cluster.close();
    await this.network.remove();
  }

  /** The directors to which the router leads clients. */
  async ways(to = this.vip): Promise<readonly DirectorHost[]> {
    const route = await this.network.client.check(['ip', 'route', 'show', `${to}/32`]);
    return this.network.directors.filter(({ uplink }) => route.includes(`via ${uplink.ip4} `));
  }

  untilRouted(nodes: readonly Pick<BgpNode, 'host'>[], to = this.vip): Promise<number> {
    const isRouted = async () => {
      const found = await this.ways(to);
      return found.length === nodes.length && nodes.every(({ host }) => found.includes(host));
    };
    // Each poll starts a program, and a withdrawal can take a minute.
    return timeUntil('the router leads clients to the right directors', isRouted, { intervalMs: 500 });
  }

  async during(happening: () => Promise<void>, hosts: readonly string[] = [this.vip]): Promise<BgpHarm> {
    const { client } = this.network;
    const countFor = (host: string): number => (host === this.controlVip ? controlConnections : connections);
    const held = await Promise.all(
      hosts.map((host) =>
        holdConnections(client, { host, port: 7, connections: countFor(host), everyMs: 500 }),
      ),
    );
    const requests = await startRequests(client, { host: this.vip, port: 80, perSecond: 5 });
    await sleep(2000);
    await happening();
    await sleep(5000);
    const { failed, failures } = await requests.stop();
    const [kept = assert.fail(), control] = await Promise.all(held.map((one) => one.stop()));
    assert.equal(kept.opened, connections);
    return { kept, control, failed, failures };
  }

  async #serve(): Promise<void> {
    const { client, realServers } = this.network;
    for (const server of realServers)
      await server.prepareForDirectReturn([this.vip, this.controlVip, this.singleVip]);
    await startServers(realServers, { http: [80], echo: [7] });
    await client.ip(['route del default']);
    await client.sysctl({ 'net/ipv4/fib_multipath_hash_policy': 1 });
    const { objects } = this.cluster;
    await objects.createPool({ ...clusterPool, announce: { routed: {} } });
    const endpoints = realServers.map(({ rip4 }) => ({ address: rip4 }));
    const ports = [
      { name: 'echo', port: 7, protocol: 'TCP' },
      { name: 'http', port: 80, protocol: 'TCP' },
    ];
    const hashed = { scheduler: 'mh', schedulerFlags: ['mh-port'] };
    const checked = { ...hashed, healthCheck: { tcp: {}, intervalSeconds: 1 } };
    for (const [name, address, servers, settings] of [
      ['web', this.vip, endpoints, checked],
      ['control', this.controlVip, endpoints, { scheduler: 'rr' }],
      ['single', this.singleVip, endpoints.slice(0, 1), checked],
    ] as const) {
      await objects.createService(name, address, servers, {
        ports,
        forwarding: { method: 'DR' },
        ...settings,
      });
      await objects.accept(name, address, ports);
    }
  }
}

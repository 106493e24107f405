/** The client's host as a router. It runs Debian's FRR, and spreads its own connections by ECMP. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { TestContext } from 'node:test';
import { provideFrr } from '../lab/example-servers.ts';
import { LabFrr } from '../lab/frr.ts';
import type { ClusterNode } from './cluster-node.ts';
import type { Cluster } from './cluster.ts';
import { clientAddress } from './topology.ts';
import { untilPasses } from './until.ts';

export const [routerAsn, nodeAsn] = [64513, 64512];

interface Neighbour {
  readonly connectionsDropped: number;
  readonly lastNotificationReason?: string;
  readonly peerBfdInfo?: { readonly status: string };
}

export class Router {
  readonly #cluster: Cluster;
  readonly #frr: LabFrr;

  private constructor(cluster: Cluster, frr: LabFrr) {
    this.#cluster = cluster;
    this.#frr = frr;
  }

  /** Accepts a session with BFD from each node that knows the password. It ends with the test. */
  static async start(cluster: Cluster, test: TestContext, password: string): Promise<Router> {
    await provideFrr(console.log);
    await cluster.run('echo 1 >/proc/sys/net/ipv4/fib_multipath_hash_policy');
    const spawnDaemon = (argv: readonly string[]): ChildProcess => {
      // BFD runs on the host's clock, so it needs the priority of the nodes.
      const prefer = ['sh', '-c', 'echo -10 >/proc/self/autogroup; exec nice -n -10 "$@"', 'sh'];
      const [command = '', ...args] = cluster.onClient([...prefer, ...argv]);
      const child = spawn(command, args, { detached: true });
      const closed = once(child, 'close');
      test.after(async () => {
        // nsenter does not pass signals on, so the whole group gets it.
        if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid);
        await closed;
      });
      return child;
    };
    const settings = [`remote-as ${nodeAsn}`, 'bfd', `password ${password}`];
    const configuration = [
      `router bgp ${routerAsn}`,
      ` bgp router-id ${clientAddress}`,
      ' no bgp ebgp-requires-policy',
      ...cluster.nodes.flatMap(({ address }) => settings.map((line) => ` neighbor ${address} ${line}`)),
      '',
    ];
    return new Router(cluster, await LabFrr.start({ spawn: spawnDaemon }, configuration.join('\n')));
  }

  async neighbour({ address }: ClusterNode): Promise<Neighbour | undefined> {
    return (await this.#frr.show<Record<string, Neighbour>>(`bgp neighbors ${address}`))[address];
  }

  /** Waits until BFD is up with every node, and each has promised a packet at this interval. */
  async untilBfd(milliseconds: number): Promise<void> {
    type Peers = { peer: string; status: string; 'remote-transmit-interval': number }[];
    await untilPasses(`BFD runs every ${milliseconds} ms`, async () => {
      const peers = await this.#frr.show<Peers>('bfd peers', 'bfdd');
      const up = peers.filter(
        (one) => one.status === 'up' && one['remote-transmit-interval'] === milliseconds,
      );
      return this.#cluster.nodes.every(({ address }) => up.some(({ peer }) => peer === address));
    });
  }

  /** Waits until the kernel leads the VIP to these nodes, and to no other. */
  async untilRouted(vip: string, nodes: readonly ClusterNode[]): Promise<void> {
    await untilPasses(
      `the router leads ${vip} to ${nodes.map(({ name }) => name).join(' and ')}`,
      async () => {
        const route = await this.#cluster.run(`ip route show ${vip}/32`);
        return this.#cluster.nodes.every(
          (node) => route.includes(`via ${node.address} `) === nodes.includes(node),
        );
      },
    );
  }
}

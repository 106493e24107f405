import { readVirtualServiceStatus, type VirtualServiceStatus } from '#api';
import { nodeType, realServerType, virtualServiceType } from '#cluster';
import { controllerAccount, directorAccount } from '../chart/deployment.ts';
import { withGatewayApi } from '../unit/controller/gateways/gateway-rig.ts';
import { LabCluster } from '../lab/cluster.ts';
import { LabController } from '../lab/controller-process.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { startServer, type RunningServer } from '../lab/traffic.ts';
import { timeUntil, until } from '../support/until.ts';
import { Eyes, sleep } from './director-eyes.ts';
import { clusterPool } from './director-objects.ts';

/** Names of the nodes of the directors. */
export const directorNodes = ['n1', 'n2'] as const;
const [nodeName] = directorNodes;
const port = 80;
/** The namespace of another tenant. */
export const neighbour = 'neighbour';

/**
 * All of it together: an API server, the controller beside it, a director on a host, and pods, each a real server that
 * listens while its pod lives. The test is the people who apply objects, and the kubelets. Controller and director have
 * the tokens of their ServiceAccounts and may do what `deploy/` grants these; the test is an administrator.
 */
export class OperatorRig {
  readonly network: LabNetwork;
  readonly cluster: LabCluster;
  readonly controller: LabController;
  readonly director: LabDirector;
  /** With `directors: 2`. */
  second: LabDirector | undefined;
  readonly eyes: Eyes;
  readonly #servers = new Map<number, RunningServer>();

  readonly #controllerKubeconfig: string;
  readonly #controllerFlags: readonly string[];

  private constructor(
    network: LabNetwork,
    cluster: LabCluster,
    kubeconfigs: { readonly controller: string; readonly director: string },
    controllerFlags: readonly string[],
  ) {
    this.network = network;
    this.cluster = cluster;
    this.#controllerKubeconfig = kubeconfigs.controller;
    this.#controllerFlags = controllerFlags;
    this.controller = this.newController('first');
    this.director = LabDirector.ofCluster(network.director, { nodeName, kubeconfig: kubeconfigs.director });
    this.eyes = new Eyes(network.director);
  }

  /**
   * @param prepare runs before the directors start
   * @param hasSwitches the controller serves HTTP listeners. `deploy/` has no switches and so no rights for that: it is an
   * administrator here
   */
  static async start(
    realServers: number,
    directors: 1 | 2 = 1,
    prepare?: (network: LabNetwork) => Promise<void>,
    { hasSwitches = false }: { readonly hasSwitches?: boolean } = {},
  ): Promise<OperatorRig> {
    const network = await layOutNetwork({ realServers, directors });
    await prepare?.(network);
    const options = { namespaces: [neighbour], ...withGatewayApi };
    const cluster = await LabCluster.startWithAccounts(
      [...network.directors, ...network.realServers],
      options,
    );
    const kubeconfigs = {
      controller: hasSwitches
        ? cluster.ownKubeconfig
        : await cluster.kubeconfigOf(controllerAccount, 'beside'),
      director: await cluster.kubeconfigOf({ ...directorAccount, nodeName }, 'host'),
    };
    const rig = new OperatorRig(network, cluster, kubeconfigs, hasSwitches ? ['--switches'] : []);
    const nodes = directorNodes.slice(0, directors);
    for (const name of nodes) {
      await cluster.objects.createNode(name, { 'networking.lvs-operator.io/director': '' });
      const status = { conditions: [{ type: 'Ready', status: 'True' }] };
      await cluster.objects.patch(nodeType, name, { status }, 'status');
      await cluster.objectsIn(directorAccount.namespace).createDirectorPod(name);
    }
    await cluster.objects.createPool(clusterPool);
    rig.controller.start();
    await rig.director.start();
    const [, host] = network.directors;
    if (host !== undefined) {
      const kubeconfig = await cluster.kubeconfigOf(
        { ...directorAccount, nodeName: directorNodes[1] },
        'host',
      );
      rig.second = LabDirector.ofCluster(host, { nodeName: directorNodes[1], kubeconfig });
      await rig.second.start();
    }
    return rig;
  }

  /** Another replica of the controller, not started yet. */
  newController(identity: string): LabController {
    const { namespace } = controllerAccount;
    return new LabController(
      this.#controllerKubeconfig,
      identity,
      namespace,
      undefined,
      this.#controllerFlags,
    );
  }

  async close(): Promise<void> {
    await this.controller.stop();
    await this.director.stop();
    await this.second?.stop();
    this.eyes.close();
    await this.cluster.close();
    await this.network.remove();
  }

  get vip(): string {
    return this.network.vip4(0);
  }

  /** What people apply: one VirtualService and the pods behind it. The servers' gateway is the director. */
  async applyWeb(drain: Readonly<Record<string, number>> = {}): Promise<void> {
    await this.cluster.objects.create(virtualServiceType, 'web', {
      spec: {
        addresses: [{ ip: this.vip }],
        ports: [{ port }],
        scheduler: 'rr',
        forwarding: { method: 'NAT', sourceNAT: false },
        drain,
      },
    });
    await this.cluster.objects.create(realServerType, 'web', {
      spec: { virtualServiceRef: { name: 'web' }, podSelector: { matchLabels: { app: 'web' } } },
    });
  }

  rip(server: number): string {
    return `198.51.100.${10 + server}`;
  }

  /** A pod on the host `serverN`: its program listens first, then it is ready. */
  async startPod(server: number): Promise<void> {
    const host = this.network.realServers[server - 1];
    if (host === undefined) throw new Error(`there is no server ${server}`);
    this.#servers.set(server, await startServer(host, { http: [port] }));
    await this.cluster.objects.createPod(`web-${server}`, this.rip(server), { app: 'web' });
  }

  /**
   * As Kubernetes ends a pod that has a preStop sleep: told first, ended a while later. How long the news takes to the
   * kernel's table depends on the machine, so the sleep begins when new clients go elsewhere.
   */
  async endPodGracefully(server: number, sleepSeconds = 1): Promise<void> {
    await this.cluster.objects.terminatePod(`web-${server}`, 30);
    await until(`server ${server} gets no new clients`, () => !this.serving().includes(server));
    await sleep(sleepSeconds * 1000);
    this.#servers.get(server)?.kill();
    await this.cluster.objects.endPod(`web-${server}`);
  }

  /** The program dies, and a while later the pod is known to be gone: what draining protects from. */
  async endPodWithoutWarning(server: number): Promise<void> {
    this.#servers.get(server)?.kill();
    await sleep(1000);
    await this.cluster.objects.endPod(`web-${server}`);
  }

  /** The servers that take new connections, by number. */
  serving(): number[] {
    const { realServers } = this.network;
    return realServers
      .map(({ number }) => number)
      .filter(
        (number) => (this.eyes.weight(`TCP ${this.vip}:${port}`, `${this.rip(number)}:${port}`) ?? 0) > 0,
      );
  }

  async untilServing(...servers: readonly number[]): Promise<number> {
    const wanted = servers.toSorted((a, b) => a - b).join();
    return timeUntil(`servers ${wanted} serve`, () => this.serving().join() === wanted, {
      seen: () =>
        [this.serving(), this.controller.log.slice(-3000), this.director.log.slice(-3000)].join('\n'),
    });
  }

  async status(): Promise<VirtualServiceStatus> {
    const { status } = await this.cluster.objects.get(virtualServiceType, 'web');
    return readVirtualServiceStatus({ status: status as Record<string, unknown> });
  }

  async isReady(): Promise<boolean> {
    const { conditions } = await this.status();
    return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
  }
}

import { nodeType, realServerType, virtualServiceType } from '#cluster';
import { directorAudience } from '#http-server';
import { PodMetrics } from '../apiserver/pod-metrics.ts';
import { controllerAccount, directorAccount } from '../chart/deployment.ts';
import { LabCluster } from '../lab/cluster.ts';
import { LabController } from '../lab/controller-process.ts';
import { LabDirector } from '../lab/director-process.ts';
import { LabLoad, LabWorker, reportUsage, type Browsers } from '../lab/load.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { until } from '../support/until.ts';
import { Eyes } from './director-eyes.ts';
import { clusterPool } from './director-objects.ts';

const nodeName = 'n1';
const port = 80;
/** Where workers report themselves. */
export const reportPort = 9500;

/**
 * A cluster with one director, pods that are cores with a queue, and a crowd of clients. Controller and director run on
 * the host of the director, with the rights that `deploy/` grants; what the workers use is in metrics.k8s.io.
 */
export class WeightsRig {
  readonly network: LabNetwork;
  readonly cluster: LabCluster;
  readonly controller: LabController;
  readonly director: LabDirector;
  readonly eyes: Eyes;
  readonly metrics: PodMetrics;
  readonly workers: LabWorker[] = [];
  #stopReporting = (): void => {};

  private constructor(
    network: LabNetwork,
    cluster: LabCluster,
    metrics: PodMetrics,
    files: { readonly controller: string; readonly director: string; readonly directorToken: string },
  ) {
    const { director: host } = network;
    this.network = network;
    this.cluster = cluster;
    this.metrics = metrics;
    this.controller = new LabController(files.controller, 'first', controllerAccount.namespace, host, [
      '--director-token-file',
      files.directorToken,
    ]);
    this.director = LabDirector.ofCluster(host, { nodeName, kubeconfig: files.director });
    this.eyes = new Eyes(host);
  }

  /** @param serviceMs mean time of a request, for each worker */
  static async start(serviceMs: readonly number[]): Promise<WeightsRig> {
    const network = await layOutNetwork({ realServers: serviceMs.length });
    const podMetrics = new PodMetrics();
    const cluster = await LabCluster.startWithAccounts(network.director, { podMetrics });
    const rig = new WeightsRig(network, cluster, podMetrics, {
      controller: await cluster.kubeconfigOf(controllerAccount, 'host'),
      director: await cluster.kubeconfigOf({ ...directorAccount, nodeName }, 'host'),
      directorToken: await cluster.tokenFileOf({ ...controllerAccount, audience: directorAudience }),
    });
    const { objects } = cluster;
    await objects.createNode(nodeName, { 'networking.lvs-operator.io/director': '' });
    const status = {
      conditions: [{ type: 'Ready', status: 'True' }],
      addresses: [{ type: 'InternalIP', address: network.director.inside.ip4 }],
    };
    await objects.patch(nodeType, nodeName, { status }, 'status');
    await objects.createPool(clusterPool);
    rig.controller.start();
    await rig.director.start();
    await rig.#startWorkers(serviceMs);
    return rig;
  }

  get vip(): string {
    return this.network.vip4(0);
  }

  async #startWorkers(serviceMs: readonly number[]): Promise<void> {
    const pods = new Map<string, LabWorker>();
    for (const [index, host] of this.network.realServers.entries()) {
      const worker = await LabWorker.start(host, { port, reportPort, serviceMs: serviceMs[index] ?? 1 });
      this.workers.push(worker);
      const name = `web-${host.number}`;
      pods.set(name, worker);
      await this.cluster.objects.createPod(
        name,
        host.rip4,
        { app: 'web', pod: name },
        { cpu: '1', memory: '1Gi' },
      );
    }
    this.#stopReporting = reportUsage(this.metrics, pods);
  }

  /** One VirtualService for all workers, with weights as they are written. Resolves when the kernel has them. */
  async applyWeb(scheduler: string, weightPolicy: object = { type: 'Static' }): Promise<void> {
    const { objects } = this.cluster;
    await objects.create(virtualServiceType, 'web', {
      spec: {
        addresses: [{ ip: this.vip }],
        ports: [{ port }],
        scheduler,
        weightPolicy,
        forwarding: { method: 'NAT', sourceNAT: false },
      },
    });
    await this.#select('web', { app: 'web' });
    await until('all serve', () => this.weights().every((weight) => weight !== undefined));
  }

  /** Gives the first worker a RealServer of its own, and so a weight of its own. */
  async separateFirst(): Promise<void> {
    const [first, ...others] = this.network.realServers.map(({ number }) => `web-${number}`);
    await this.cluster.objects.patch(realServerType, 'web', {
      spec: {
        podSelector: {
          matchLabels: null,
          matchExpressions: [{ key: 'pod', operator: 'In', values: others }],
        },
      },
    });
    await this.#select('first', { pod: first ?? '' });
    await until('all serve', () => this.weights().every((weight) => weight !== undefined && weight > 0));
  }

  async setWeightOfFirst(weight: number): Promise<void> {
    await this.cluster.objects.patch(realServerType, 'first', { spec: { weight } });
    await until('it has that weight', () => this.weights()[0] === weight);
  }

  async #select(name: string, matchLabels: Readonly<Record<string, string>>): Promise<void> {
    await this.cluster.objects.create(realServerType, name, {
      spec: { virtualServiceRef: { name: 'web' }, podSelector: { matchLabels } },
    });
  }

  async checkByHttp(): Promise<void> {
    await this.cluster.objects.patch(virtualServiceType, 'web', { spec: { healthCheck: { http: {} } } });
  }

  /** In place of the one that is there. */
  async setPolicy(weightPolicy: object): Promise<void> {
    const whole = { metrics: null, dynamicFeedback: null, ...weightPolicy };
    await this.cluster.objects.patch(virtualServiceType, 'web', { spec: { weightPolicy: whole } });
  }

  startLoad(perSecond: number, browsers?: Browsers): Promise<LabLoad> {
    const load = { host: this.vip, port, perSecond };
    return LabLoad.start(this.network.client, browsers === undefined ? load : { ...load, browsers });
  }

  /** In the kernel. */
  weights(): readonly (number | undefined)[] {
    return this.network.realServers.map(({ rip4 }) =>
      this.eyes.weight(`TCP ${this.vip}:${port}`, `${rip4}:${port}`),
    );
  }

  /** `True FromLoad`; undefined where there is no such condition. */
  async condition(type: string): Promise<string | undefined> {
    const { status } = (await this.cluster.objects.get(virtualServiceType, 'web')) as {
      status?: { conditions?: { type: string; status: string; reason: string }[] };
    };
    const found = status?.conditions?.find((condition) => condition.type === type);
    return found && `${found.status} ${found.reason}`;
  }

  async close(): Promise<void> {
    this.#stopReporting();
    await this.controller.stop();
    await this.director.stop();
    this.eyes.close();
    await this.cluster.close();
    await this.network.remove();
  }
}

import type { RealServerSliceResource } from '#api';
import { podType, realServerSliceType, realServerType } from '#cluster';
import type { PodMetrics } from '../../test/apiserver/pod-metrics.ts';
import type { ClusterObjects } from '../../test/unit/objects/cluster/cluster-objects.ts';
import type { Application } from './application.ts';
import { windowSeconds, type Pod } from './pod.ts';
import { podAddress } from './wire.ts';

/** Keeps the objects of one application in the API server, as a kubelet, metrics-server and its owner would. */
export class Kubelet {
  readonly name: string;
  readonly #application: number;
  readonly #objects: ClusterObjects;
  readonly #metrics: PodMetrics;
  readonly #known = new Map<Pod, boolean>();
  #weights: readonly number[] = [];
  /** Settles when all changes so far are stored. */
  written: Promise<unknown> = Promise.resolve();

  constructor(application: number, objects: ClusterObjects, metrics: PodMetrics) {
    this.name = `web${application}`;
    this.#application = application;
    this.#objects = objects;
    this.#metrics = metrics;
  }

  follow(application: Application, second: number): void {
    for (const pod of application.pods) {
      const name = `${this.name}-${pod.index}`;
      const address = podAddress(this.#application, pod.index);
      const labels = { app: `${this.name}-${pod.group}` };
      if (!this.#known.has(pod))
        this.#write(() => this.#objects.createPod(name, address, labels, { cpu: '1' }));
      else if (this.#known.get(pod) !== pod.isReady) this.#write(() => this.#reportReadiness(name, pod));
      this.#known.set(pod, pod.isReady);
      this.#reportCpu(name, pod, second);
    }
    this.#writeRealServers(application);
    if (second % 5 === 0) this.#write(() => this.#readAdvice(application));
  }

  #writeRealServers({ weights, situation: { weightOf } }: Application): void {
    for (const [group, weight] of weights.entries()) {
      const name = `${this.name}-${group}`;
      const spec = {
        virtualServiceRef: { name: this.name },
        podSelector: { matchLabels: { app: name } },
        weight,
        weightOf,
      };
      if (this.#weights[group] === undefined)
        this.#write(() => this.#objects.create(realServerType, name, { spec }));
      else if (this.#weights[group] !== weight)
        this.#write(() => this.#objects.patch(realServerType, name, { spec }));
    }
    this.#weights = weights;
  }

  async #readAdvice({ pods, advisedWeights }: Application): Promise<void> {
    const slices = await this.#objects.list(realServerSliceType);
    const endpoints = slices.flatMap(({ spec }) => (spec as RealServerSliceResource['spec']).endpoints);
    for (const { index } of pods) {
      const own = endpoints.find(({ address }) => address === podAddress(this.#application, index));
      advisedWeights.set(index, own?.advisedWeight);
    }
  }

  #write(change: () => Promise<unknown>): void {
    this.written = this.written.then(change);
  }

  #reportReadiness(name: string, { isReady, isTerminating }: Pod): Promise<unknown> {
    if (isTerminating) return this.#objects.terminatePod(name, 30);
    const status = { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] };
    return this.#objects.patch(podType, name, { status }, 'status');
  }

  #reportCpu(name: string, pod: Pod, second: number): void {
    const { cores, ageSeconds = 0 } = pod.measureCpu(second) ?? {};
    if (cores === undefined) return;
    this.#metrics.report('default', name, {
      cpu: `${Math.ceil(1000 * cores)}m`,
      timestamp: new Date(Date.now() - ageSeconds * 1000).toISOString().replace(/\.\d+/, ''),
      window: `${windowSeconds}s`,
    });
  }
}

import { podType } from '#cluster';
import type { PodMetrics } from '../../test/apiserver/pod-metrics.ts';
import type { ClusterObjects } from '../../test/unit/objects/cluster/cluster-objects.ts';
import type { Pod } from './pod.ts';
import { podAddress } from './wire.ts';

const windowSeconds = 15;

/** Reports the modelled pods of one application to the API server, as a kubelet and metrics-server would. */
export class Kubelet {
  readonly name: string;
  readonly #application: number;
  readonly #objects: ClusterObjects;
  readonly #metrics: PodMetrics;
  readonly #known = new Map<Pod, { isReady: boolean; readonly usedCpuMs: number[] }>();
  /** Settles when all changes so far are stored. */
  written: Promise<unknown> = Promise.resolve();

  constructor(application: number, objects: ClusterObjects, metrics: PodMetrics) {
    this.name = `web${application}`;
    this.#application = application;
    this.#objects = objects;
    this.#metrics = metrics;
  }

  follow(pods: readonly Pod[], second: number): void {
    for (const pod of pods) {
      const name = `${this.name}-${pod.index}`;
      const known = this.#known.get(pod) ?? { isReady: true, usedCpuMs: [] };
      const address = podAddress(this.#application, pod.index);
      if (!this.#known.has(pod))
        this.#write(() => this.#objects.createPod(name, address, { app: this.name }, { cpu: '1' }));
      else if (known.isReady !== pod.isReady) this.#write(() => this.#reportReadiness(name, pod));
      this.#known.set(pod, { ...known, isReady: pod.isReady });
      known.usedCpuMs.push(pod.usedCpuMs);
      if (second % windowSeconds === 0) this.#reportCpu(name, known.usedCpuMs, 1 + ((5 * pod.index) % 12));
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

  #reportCpu(name: string, usedCpuMs: readonly number[], ageSeconds: number): void {
    const [first, last] = [usedCpuMs.at(-1 - ageSeconds - windowSeconds), usedCpuMs.at(-1 - ageSeconds)];
    if (first === undefined || last === undefined) return;
    this.#metrics.report('default', name, {
      cpu: `${Math.ceil((last - first) / windowSeconds)}m`,
      timestamp: new Date(Date.now() - ageSeconds * 1000).toISOString().replace(/\.\d+/, ''),
      window: `${windowSeconds}s`,
    });
  }
}

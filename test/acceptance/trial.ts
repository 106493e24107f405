import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { listPods, type Pod } from '../real-cluster/pods.ts';
import type { TrafficJob } from '../real-cluster/traffic-client.ts';
import { Traffic } from '../real-cluster/traffic.ts';
import { until, type Condition } from '../support/until.ts';
import { listDistinct, sample, urlOf } from './client.ts';
import { Kubectl } from './kubectl.ts';
import { createdKinds } from './objects.ts';
import type { Options } from './options.ts';

export interface Director {
  readonly name: string;
  /** For the VIP of the quick start. */
  readonly role: string | undefined;
  readonly isReady: boolean;
  readonly hasMaintenance: boolean;
}

/** What the steps of one run share, and what they have to undo. */
export class Trial {
  readonly name = `lvs-acceptance-${randomBytes(3).toString('hex')}`;
  readonly selector = `--selector=app=${this.name}`;
  readonly options: Options;
  readonly kubectl: Kubectl;
  /** Those that have served. The first is that of the quick start, and the second that of the Service with `Cluster`. */
  readonly vips: string[] = [];
  readonly #signal: AbortSignal;
  readonly #flows: Traffic[] = [];
  #drained: string | undefined;

  constructor(options: Options, signal: AbortSignal) {
    this.options = options;
    this.kubectl = new Kubectl(options, signal);
    this.#signal = signal;
  }

  until<T>(what: string, condition: Condition<T>, seconds = this.options.timeoutSeconds): Promise<T> {
    const pause = () => sleep(1000, undefined, { signal: this.#signal });
    return until(what, condition, { timeoutMs: 1000 * seconds, retriesErrors: true, pause });
  }

  /** Waits until the object is ready. A failure quotes its condition. @returns its VIP */
  untilReady(what: string): Promise<string> {
    return this.until(`${what} is ready`, async () => {
      const { status } = await this.kubectl.get(what);
      const ready = status?.conditions?.find(({ type }) => /(?:^|\/)Ready$/.test(type));
      if (ready?.status !== 'True')
        throw new Error(ready?.message ?? 'No status. Is the controller running?');
      return (status.addresses ?? status.loadBalancer.ingress)[0].ip;
    });
  }

  listPods(): Promise<readonly Pod[]> {
    return listPods(this.kubectl, this.selector);
  }

  async listDirectors(): Promise<readonly Director[]> {
    const { items } = await this.kubectl.get('lvsdir');
    const isRouted =
      (await this.kubectl.get(`lvspool/${this.options.pool}`)).spec.announce?.routed !== undefined;
    const read = (status, condition: string): string | undefined =>
      status?.conditions?.find(({ type }) => type === condition)?.status;
    const usualRole = (status): string | undefined =>
      isRouted ? 'Routed' : { True: 'Master', False: 'Standby' }[read(status, 'Owner')];
    return items.map(({ metadata, spec, status }) => ({
      name: metadata.name,
      role: status?.addressRoles?.find(({ ip }) => ip === this.vips[0])?.role ?? usualRole(status),
      isReady: read(status, 'Ready') === 'True',
      hasMaintenance: spec?.maintenance !== undefined,
    }));
  }

  /** With BGP or without failover, it is any director that serves. */
  findMaster(): Promise<Director> {
    return this.until('a director has the VIP', async () => {
      const ready = (await this.listDirectors()).filter(({ isReady }) => isReady);
      const hasRoles = ready.some(({ role }) => role !== undefined);
      return ready.find(({ role }) => !hasRoles || role === 'Master' || role === 'Routed');
    });
  }

  untilPodsRespond(vip: string, { except = '', port = 80 } = {}): ReturnType<typeof sample> {
    return this.until(`the healthy pods respond at ${vip}`, async () => {
      const names = (await this.listPods()).map(({ name }) => name).filter((name) => name !== except);
      const responses = await sample(vip, port);
      const pods = listDistinct(responses, 'pod');
      if (pods !== names.join(', ')) throw new Error(`${pods} responded, instead of ${names.join(', ')}.`);
      return responses;
    });
  }

  async shell(pod: string, script: string): Promise<void> {
    await this.kubectl.run(['exec', pod, '--container=nginx', '--', 'sh', '-c', script]);
  }

  /** Returns when it flows. It ends with the step at the latest. */
  async startTraffic(job: Omit<TrafficJob, 'url'> = {}, vips = this.vips): Promise<readonly Traffic[]> {
    const here = { onClient: (argv: readonly string[]) => [...argv] };
    const flows = vips.map((vip) => new Traffic(here, { ...job, url: urlOf(vip) }, this.until.bind(this)));
    this.#flows.push(...flows);
    await Promise.all(flows.map((traffic) => traffic.flows()));
    return flows;
  }

  async endTraffic(): Promise<void> {
    await Promise.all(this.#flows.splice(0).map((traffic) => traffic.abort()));
  }

  async drain(director: string): Promise<void> {
    this.#drained = director;
    await this.kubectl.patch(`lvsdir/${director}`, { maintenance: { drain: true, reason: this.name } });
  }

  /** It also works after an interruption. @throws Error with the commands that the user has to repeat */
  async cleanUp(): Promise<void> {
    const { context, namespace, timeoutSeconds } = this.options;
    const kubectl = new Kubectl({ ...this.options, timeoutSeconds: Math.max(timeoutSeconds, 120) });
    const undrain = ['patch', `lvsdir/${this.#drained}`, '--type=merge', '-p={"spec":{"maintenance":null}}'];
    const commands = [
      ...(this.#drained === undefined ? [] : [undrain]),
      ['delete', createdKinds, this.selector],
      ['delete', 'pods', this.selector, '--now', '--ignore-not-found'],
    ];
    const failures: string[] = [];
    for (const args of commands)
      await kubectl
        .run(args)
        .catch(({ message }: Error) =>
          failures.push(
            `${message}. Run: kubectl --context=${context} -n ${namespace} '${args.join("' '")}'`,
          ),
        );
    if (failures.length > 0) throw new Error(failures.join('\n'));
  }
}

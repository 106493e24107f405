/** The servers of an application on a site, and the place to which its objects are written. */
import { endpointSliceType, podType, realServerType, serviceType, virtualServiceType } from '#cluster';
import { LabSockets } from '../../lab/sockets.ts';
import type { Site } from '../site.ts';
import { allPorts, listSelected, ripOf, selectorOf, servers, targetOffset, vips } from './application.ts';

const types = {
  VirtualService: virtualServiceType,
  RealServer: realServerType,
  Service: serviceType,
  EndpointSlice: endpointSliceType,
};

export class Deployment {
  readonly sockets = new LabSockets();
  readonly objects = new Map<string, object>();
  readonly #site: Site;
  /** Whether each pod is ready. */
  readonly #pods = new Map<number, boolean>();
  readonly #stored = new Map<string, object>();

  constructor(site: Site) {
    this.#site = site;
  }

  async start(hasPods: boolean): Promise<void> {
    for (const host of this.#site.serverHosts) {
      if (!hasPods) await host.prepareForDirectReturn(vips);
      const onConnection = (socket) =>
        socket.on('data', () => socket.write(`${host.name} sees you`)).on('end', () => socket.end());
      for (const { protocol, port } of allPorts)
        for (const address of [host.rip4, ...(hasPods ? [] : vips)])
          for (const own of [port, port + targetOffset])
            await this.sockets.serve(host, protocol, own, { address, onConnection });
    }
    for (const server of hasPods ? servers : []) {
      await this.#api.createPod(`pod-${server}`, ripOf(server), selectorOf([server]));
      this.#pods.set(server, true);
    }
  }

  /** @param object undefined deletes it */
  async write(key: string, object: object, directors = [1, 2]): Promise<void> {
    if (object === undefined) this.objects.delete(key);
    else this.objects.set(key, object);
    if (this.#site.cluster === undefined) {
      for (const director of directors.map((one) => this.#site.director(one)))
        if (object === undefined) director.remove(`${key}.yaml`);
        else director.write(`${key}.yaml`, JSON.stringify(object));
      return;
    }
    await this.#store(key, object);
    if (key.startsWith('Service')) await this.#followService(key);
  }

  /** @param isReady undefined ends the pod */
  async setPod(server: number, isReady: boolean | undefined): Promise<void> {
    if (!this.#pods.delete(server)) return;
    if (isReady === undefined)
      await this.#api.patch(podType, `pod-${server}`, { status: { phase: 'Succeeded' } }, 'status');
    else {
      this.#pods.set(server, isReady);
      const status = { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] };
      await this.#api.patch(podType, `pod-${server}`, { status }, 'status');
    }
    for (const key of this.objects.keys()) if (key.startsWith('Service')) await this.#followService(key);
  }

  /** Does the work of the EndpointSlice controller. */
  #followService(key: string): Promise<void> {
    const { metadata, spec } = this.objects.get(key) ?? {};
    return this.#store(
      `slice of ${key}`,
      spec && {
        kind: 'EndpointSlice',
        metadata: {
          name: metadata.name,
          labels: {
            'kubernetes.io/service-name': metadata.name,
            'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io',
          },
        },
        addressType: 'IPv4',
        ports: spec.ports.map(({ name = '', protocol, targetPort }) => ({
          name,
          protocol,
          port: targetPort,
        })),
        endpoints: listSelected(spec.selector)
          .filter((one) => this.#pods.has(one))
          .map((one) => ({
            addresses: [ripOf(one)],
            conditions: { ready: this.#pods.get(one), serving: this.#pods.get(one) },
            targetRef: { kind: 'Pod', namespace: 'default', name: `pod-${one}` },
          })),
      },
    );
  }

  async #store(key: string, object: object): Promise<void> {
    const was = this.#stored.get(key);
    const { kind, metadata } = object ?? was;
    this.#stored.set(key, object);
    if (object === undefined) await this.#api.remove(types[kind], metadata.name);
    else if (was !== undefined) await this.#api.patch(types[kind], metadata.name, toMergePatch(was, object));
    else
      await this.#api.create(types[kind], metadata.name, {
        ...object,
        metadata: { ...metadata, namespace: 'default' },
      });
  }

  get #api() {
    return this.#site.cluster.api.objects;
  }
}

function toMergePatch(was: object, is: object): unknown {
  if (was?.constructor !== Object || is?.constructor !== Object) return is ?? null;
  return Object.fromEntries(
    Object.keys({ ...was, ...is }).map((key) => [key, toMergePatch(was[key], is[key])]),
  );
}

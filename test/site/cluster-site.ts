import {
  addressPoolType,
  bgpPeerType,
  directorType,
  nodeType,
  realServerType,
  virtualServiceType,
} from '#cluster';
import { LabCluster } from '../lab/cluster.ts';
import { LabController } from '../lab/controller-process.ts';
import { LabDirector } from '../lab/director-process.ts';
import { addPods, removePods, type LabPod } from '../lab/kube-proxy.ts';
import type { DirectorHost } from '../lab/network.ts';
import { Site, type SiteDirector, type SiteObject } from './site.ts';

const types = Object.fromEntries(
  [addressPoolType, bgpPeerType, realServerType, virtualServiceType].map((type) => [type.kind, type]),
);
/** The start of a program holds up the lab's one processor. */
const longLease = { duration: '60', 'renew-deadline': '40', 'retry-period': '10' };

/** A site with an API server and the controller. Each real server is a node too, with a pod labelled `app: web`. */
export class ClusterSite extends Site {
  readonly pods: LabPod[] = [];
  cluster: LabCluster;
  #controller: LabController;
  readonly #applied = new Map<string, readonly SiteObject[]>();

  protected override async createDirector(
    host: DirectorHost,
    flags: readonly string[],
  ): Promise<LabDirector> {
    if (host === this.network.director) await this.#startCluster();
    await this.#addNode(host.name, [host.uplink.ip4, host.uplink.ip6], {
      'networking.lvs-operator.io/director': '',
    });
    await this.cluster.objectsIn('lvs-directors').createDirectorPod(host.name);
    return LabDirector.ofCluster(host, { nodeName: host.name, kubeconfig: this.cluster.kubeconfig }, flags);
  }

  override listing(): object {
    return {};
  }

  override async apply(name: string, objects: readonly SiteObject[]): Promise<void> {
    for (const { kind, metadata } of this.#applied.get(name) ?? [])
      await this.cluster.objects.remove(types[kind], metadata.name);
    for (const { kind, metadata, spec } of objects)
      await this.cluster.objects.create(types[kind], metadata.name, { spec });
    this.#applied.set(name, objects);
  }

  override drain({ host }: SiteDirector, verb = 'drain'): Promise<void> {
    const maintenance = verb === 'drain' ? { drain: true } : null;
    return this.cluster.objects.patch(directorType, host.name, { spec: { maintenance } });
  }

  override async boot(director: SiteDirector): Promise<void> {
    await director.host.ip(['link set lo up']);
    await this.cluster.acceptFrom(director.host);
    await super.boot(director);
  }

  override async remove(): Promise<void> {
    await this.#controller.kill();
    await removePods(this.network.wires, this.pods);
    await super.remove();
    await this.cluster.close();
  }

  async assignPodCidrs(): Promise<void> {
    for (const { name, number } of this.network.realServers) {
      const podCIDRs = [`10.244.${number}.0/24`, `fd00:10:244:${number}::/64`];
      await this.cluster.objects.patch(nodeType, name, { spec: { podCIDR: podCIDRs[0], podCIDRs } });
    }
  }

  async #startCluster(): Promise<void> {
    this.cluster = await LabCluster.start(this.network.directors, {
      namespaces: ['lvs-system', 'lvs-directors'],
    });
    for (const server of this.network.realServers) {
      await this.#addNode(server.name, [server.rip4, server.rip6]);
      await server.sysctl({ 'net/ipv4/ip_forward': 1, 'net/ipv6/conf/all/forwarding': 1 });
      const [pod] = await addPods(server, 1, server.number);
      // Pods respond straight to the clients.
      await server.ip([`rule add from ${pod.ip4} lookup 100`]);
      await server.ip([`rule add from ${pod.ip6} lookup 100`], '-6');
      await this.cluster.objects.createPod(pod.name, [pod.ip4, pod.ip6], { app: 'web' }, {}, server.name);
      this.pods.push(pod);
    }
    this.#controller = new LabController(
      this.cluster.ownKubeconfig,
      'one',
      'lvs-system',
      undefined,
      [],
      longLease,
    );
    this.#controller.start();
  }

  async #addNode(name: string, ips: readonly string[], labels = {}): Promise<void> {
    await this.cluster.objects.createNode(name, labels);
    const addresses = ips.map((address) => ({ type: 'InternalIP', address }));
    const status = { addresses, conditions: [{ type: 'Ready', status: 'True' }] };
    await this.cluster.objects.patch(nodeType, name, { status }, 'status');
  }
}

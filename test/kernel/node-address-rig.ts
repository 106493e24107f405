import assert from 'node:assert/strict';
import { once } from 'node:events';
import { addressPoolType, directorType, endpointSliceType, nodeType, podType, serviceType } from '#cluster';
import type { ResourceType } from '#kube';
import { LabCluster } from '../lab/cluster.ts';
import { LabController } from '../lab/controller-process.ts';
import { LabDirector } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import { addPods, type LabPod } from '../lab/kube-proxy.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets, type AskOptions } from '../lab/sockets.ts';
import { until } from '../support/until.ts';

export interface RigNode {
  readonly name: string;
  readonly host: LabHost;
  readonly ip4: string;
  readonly ip6: string;
  readonly pods: readonly LabPod[];
  readonly director: LabDirector;
}

interface ServiceOptions {
  readonly port: number;
  readonly pods: readonly LabPod[];
  readonly protocol?: 'TCP' | 'UDP';
  readonly spec?: object;
  readonly annotations?: Readonly<Record<string, string>>;
}

const families = { IPv4: 'ip4', IPv6: 'ip6' } as const;

/** A dual-stack cluster whose nodes each have a director with default settings and two pods. The test is the kubelet. */
export class NodeAddressRig {
  readonly sockets = new LabSockets();
  readonly nodes: RigNode[] = [];
  network!: LabNetwork;
  cluster!: LabCluster;
  controller!: LabController;
  #services = 0;

  /** @param prepare runs before the directors start */
  static async start(size: 1 | 2, prepare?: (rig: NodeAddressRig) => Promise<void>): Promise<NodeAddressRig> {
    const rig = new NodeAddressRig();
    const network = (rig.network = await layOutNetwork({ realServers: 0, directors: size }));
    const namespaces = ['lvs-system', 'lvs-directors', 'neighbour'];
    const cluster = (rig.cluster = await LabCluster.start(network.directors, { namespaces }));
    for (const [index, host] of network.directors.entries()) await rig.#addNode(index + 1, host);
    await prepare?.(rig);
    const lease = { duration: '60', 'renew-deadline': '40', 'retry-period': '10' };
    const flags = ['--services-without-class'];
    rig.controller = new LabController(cluster.ownKubeconfig, 'one', 'lvs-system', undefined, flags, lease);
    rig.controller.start();
    for (const { director } of rig.nodes) await director.start();
    return rig;
  }

  async #addNode(number: number, host: LabNetwork['director']): Promise<void> {
    const { cluster, network } = this;
    const name = `n${number}`;
    const { ip4, ip6 } = host.uplink;
    await cluster.objects.createNode(name, { 'networking.lvs-operator.io/director': '' });
    const podCIDRs = [`10.244.${number}.0/24`, `fd00:10:244:${number}::/64`];
    await cluster.objects.patch(nodeType, name, { spec: { podCIDR: podCIDRs[0], podCIDRs } });
    const addresses = [ip4, ip6].map((address) => ({ type: 'InternalIP', address }));
    const status = { addresses, conditions: [{ type: 'Ready', status: 'True' }] };
    await cluster.objects.patch(nodeType, name, { status }, 'status');
    await cluster.objectsIn('lvs-directors').createDirectorPod(name);
    await host.sysctl({ 'net/ipv4/ip_forward': 1, 'net/ipv6/conf/all/forwarding': 1 });
    for (const other of network.directors.filter((one) => one !== host))
      await other.ip([`route add ${podCIDRs[0]} via ${ip4}`, `route add ${podCIDRs[1]} via ${ip6}`]);
    const pods = await addPods(host, 2, number);
    for (const pod of pods) await cluster.objects.createPod(pod.name, [pod.ip4, pod.ip6], {}, {}, name);
    const director = LabDirector.ofCluster(host, { nodeName: name, kubeconfig: cluster.kubeconfig });
    this.nodes.push({ name, host, ip4, ip6, pods, director });
  }

  get objects(): LabCluster['objects'] {
    return this.cluster.objects;
  }

  /** Moves the pods of a node to one bridge, as Flannel and the plug-in `bridge` have them. */
  async bridgePods({ host, pods, name }: RigNode): Promise<void> {
    const [ip4, ip6] = [`10.244.${name.slice(1)}.1`, `fd00:10:244:${name.slice(1)}::1`];
    await host.ip([
      'link add cni0 address 02:00:00:00:0c:01 type bridge stp_state 0 forward_delay 0 mcast_snooping 0',
      'link set cni0 up',
      `addr add ${ip4}/24 dev cni0`,
      `addr add ${ip6}/64 dev cni0 nodad`,
    ]);
    for (const pod of pods) {
      const end = `veth-${pod.name}`;
      await host.ip([
        `route del ${pod.ip4}/32`,
        `route del ${pod.ip6}/128`,
        `link set ${end} master cni0`,
        `link set ${end} type bridge_slave hairpin on`,
      ]);
      await pod.ip([
        `route add ${ip4.slice(0, -1)}0/24 dev eth0`,
        `route add ${ip6.slice(0, -1)}/64 dev eth0`,
        `route replace default via ${ip4}`,
        `route replace default via ${ip6}`,
      ]);
    }
  }

  async createNodePool({ ip4, ip6 }: RigNode, ports: readonly number[]): Promise<void> {
    const spec = {
      addresses: [ip4, ip6],
      announce: { node: { ports } },
      namespaces: ['default'],
      default: true,
    };
    await this.objects.create(addressPoolType, 'own', { spec });
  }

  /** Creates a dual-stack Service of type LoadBalancer, and lets its pods listen on a port of its own. */
  async createService(name: string, { port, pods, protocol = 'TCP', spec, annotations }: ServiceOptions) {
    const number = ++this.#services;
    const targetPort = 8000 + number;
    for (const pod of pods)
      for (const address of [pod.ip4, pod.ip6])
        await this.sockets.serve(pod, protocol, targetPort, { address, onConnection: echo(pod.name) });
    const clusterIPs = [`10.96.1.${number}`, `fd00:10:96::${number}`];
    await this.objects.create(serviceType, name, {
      metadata: { name, namespace: 'default', annotations },
      spec: {
        type: 'LoadBalancer',
        ipFamilies: Object.keys(families),
        ipFamilyPolicy: 'PreferDualStack',
        clusterIP: clusterIPs[0],
        clusterIPs,
        externalTrafficPolicy: 'Cluster',
        sessionAffinity: 'None',
        selector: { app: name },
        ports: [{ name: 'a', protocol, port, targetPort, nodePort: 31000 + number }],
        ...spec,
      },
    });
    for (const [addressType, field] of Object.entries(families)) {
      const endpoints = [];
      for (const pod of pods) {
        const { uid } = (await this.objects.get(podType, pod.name)).metadata;
        endpoints.push({
          addresses: [pod[field]],
          nodeName: this.nodes.find((node) => node.pods.includes(pod))?.name,
          conditions: { ready: true, serving: true, terminating: false },
          targetRef: { kind: 'Pod', namespace: 'default', name: pod.name, uid },
        });
      }
      const metadata = {
        name: `${name}-${field}`,
        namespace: 'default',
        labels: { 'kubernetes.io/service-name': name },
      };
      const ports = [{ name: 'a', protocol, port: targetPort }];
      await this.objects.create(endpointSliceType, metadata.name, {
        metadata,
        addressType,
        endpoints,
        ports,
      });
    }
    return { nodePort: 31000 + number, targetPort };
  }

  /** Returns what eight clients get, such as `pod1 sees 192.0.2.200`, sorted and each once. */
  async sample(
    from: LabHost,
    ip: string,
    port: number,
    options: AskOptions = {},
  ): Promise<readonly string[]> {
    const questions = Array.from({ length: 8 }, () => ({ vip: ip, port, timeoutMs: 3000, ...options }));
    const answers = await this.sockets.askMany(from, questions);
    return [
      ...new Set(answers.map(({ server, seen, outcome }) => (server ? `${server} sees ${seen}` : outcome))),
    ].toSorted();
  }

  async untilServedBy(
    servers: readonly LabHost[],
    ip: string,
    port: number,
    from: LabHost = this.network.client,
    options: AskOptions = {},
  ): Promise<void> {
    const wanted = servers
      .map(({ name }) => name)
      .toSorted()
      .join();
    let seen: readonly string[] = [];
    const isServed = async () => {
      seen = await this.sample(from, ip, port, options);
      return [...new Set(seen.map((text) => text.split(' ')[0]))].join() === wanted;
    };
    await until(`${wanted} serve ${from.name} at ${ip} port ${port}`, isServed, {
      timeoutMs: 60_000,
      seen: async () =>
        [
          ...seen,
          await this.nodes[0]?.host.check(['ipvsadm', '-Ln']),
          this.controller.log.slice(-1500),
          this.nodes[0]?.director.log.slice(-1500),
        ].join('\n'),
    });
  }

  /** Returns the conditions as lines of `Type=Status Reason: message`. */
  async conditions(name: string, type: ResourceType = serviceType): Promise<string> {
    const { conditions = [] } = (await this.objects.get(type, name))['status'] ?? {};
    return conditions
      .map((one) => `${one.type.split('/').at(-1)}=${one.status} ${one.reason}: ${one.message}`)
      .join('\n');
  }

  async untilSays(name: string, pattern: RegExp, type: ResourceType = serviceType): Promise<void> {
    const read = () => this.conditions(name, type);
    await until(`${name} says ${pattern}`, async () => pattern.test(await read()), {
      timeoutMs: 120_000,
      seen: read,
    });
  }

  async ingress(name: string): Promise<unknown> {
    return (await this.objects.get(serviceType, name))['status']?.loadBalancer?.ingress;
  }

  async drain({ name }: RigNode, isOn = true): Promise<void> {
    await this.objects.patch(directorType, name, { spec: { maintenance: isOn ? { drain: true } : null } });
  }

  /** Asserts that the node's addresses are on its uplink as the host has put them there, and on no other node. */
  async assertAddressesUntouched(owner: RigNode): Promise<void> {
    for (const ip of [owner.ip4, owner.ip6])
      for (const node of this.nodes) {
        const devices =
          (await node.host.check(['ip', '-br', 'addr', 'show', 'to', ip])).match(/^\w+/gm) ?? [];
        assert.deepEqual([...devices], node === owner ? ['eth0'] : [], `${ip} on ${node.name}`);
      }
  }

  async close(): Promise<void> {
    this.sockets.close();
    await this.controller?.stop();
    for (const { director } of this.nodes) await director.stop();
    await this.cluster.close();
    await this.network.remove();
  }
}

export function echo(name: string) {
  return (socket) => {
    socket.write(`${name} sees ${socket.remoteAddress}\n`);
    socket.pipe(socket);
  };
}

/** Whether an open connection still echoes. */
export async function echoes(socket): Promise<boolean> {
  if (socket.destroyed) return false;
  const echoed = once(socket, 'data', { signal: AbortSignal.timeout(5000) });
  socket.write('x');
  return echoed.then(
    () => true,
    () => false,
  );
}

import { readdirSync } from 'node:fs';
import type { Socket } from 'node:net';
import { endpointSliceType, nodeType, podType, realServerSliceType, serviceType } from '#cluster';
import { addPods, removePods, runKubeProxy, type LabPod, type ProxiedService } from '../lab/kube-proxy.ts';
import { describeHosts } from '../lab/describe-hosts.ts';
import type { LabHost } from '../lab/host.ts';
import { RealKubeProxy, realKubeProxyPath } from '../lab/real-kube-proxy.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes, readStatus, sleep } from './director-eyes.ts';
import { OperatorRig, directorNodes } from './operator-rig.ts';

/** The Service and its pods. They have another port than clients see, which only nodes can translate. */
const ports = [
  { name: 'http', protocol: 'TCP', port: 80, targetPort: 8080 },
  { name: 'dns', protocol: 'UDP', port: 53, targetPort: 5353 },
] as const;
/** As kube-proxy waits between two changes of its rules. */
const proxyMs = 1000;
/** What a pod sends for each request. */
export const answerBytes = 1_000_000;

/** A node of the cluster with kube-proxy, and pods that may serve. */
export interface RigNode {
  readonly name: string;
  readonly host: LabHost;
  readonly pods: readonly LabPod[];
}

interface ServiceSpec {
  readonly sessionAffinity?: string;
  readonly externalTrafficPolicy: 'Cluster' | 'Local';
  readonly ports: readonly {
    readonly name: string;
    readonly protocol: 'TCP' | 'UDP';
    readonly port: number;
    readonly targetPort: number;
  }[];
}

/** What the API says of a pod. */
type PodState = 'Ready' | 'Ending';

/**
 * An operator, and nodes with the pods of one Service, `web`. The test is everything else that a cluster has: the controller that
 * writes EndpointSlices, and kube-proxy, which follows the Service and writes its rules a second later.
 */
export class NodeRig {
  readonly operator: OperatorRig;
  /** In place of the rules that the test writes, where there is one. */
  readonly #realProxies = new Map<RigNode, RealKubeProxy>();
  readonly #usesRealProxies: boolean;
  readonly nodes: readonly RigNode[];
  readonly sockets = new LabSockets();
  readonly #states = new Map<LabPod, PodState>();
  readonly healthPort = 32_100;
  /** Nodes whose kube-proxy writes no rules. */
  readonly #pausedProxies = new Set<RigNode>();
  readonly #written = new Map<RigNode, string>();
  /** The pods in the rules of each node, which its health port counts. */
  readonly #counted = new Map<RigNode, number>();
  /** What happened, for the message of a test that fails. */
  readonly #history: string[] = [];
  #isClosed = false;
  #proxies: Promise<void> = Promise.resolve();

  private constructor(operator: OperatorRig, nodes: readonly RigNode[], program: string | undefined) {
    this.operator = operator;
    this.nodes = nodes;
    // Directors have kube-proxy's rules before they start.
    this.#usesRealProxies = operator.second === undefined && program !== undefined;
  }

  /**
   * @param podsOfNodes how many pods each node can have
   * @param podsOfDirectors the same for the nodes of directors, which come last
   * @param kubeProxy the real kube-proxy to run on each node
   */
  static async start(
    podsOfNodes: readonly number[],
    podsOfDirectors: readonly number[] = [],
    kubeProxy = realKubeProxyPath,
  ): Promise<NodeRig> {
    const operator = await OperatorRig.start(
      podsOfNodes.length,
      podsOfDirectors.length === 2 ? 2 : 1,
      async (network) => {
        // A director uses the notation of the rules that are there.
        for (const index of podsOfDirectors.keys()) {
          const host = network.directors[index];
          if (host !== undefined) await runKubeProxy(host, []);
        }
      },
    );
    const { objects } = operator.cluster;
    const nodes: RigNode[] = [];
    // Nodes are in the network of the clients, and answer these themselves.
    for (const host of operator.network.realServers)
      await host.ip(['route add 192.0.2.0/24 dev eth1', 'route add 2001:db8:c::/64 dev eth1']);
    for (const [index, count] of podsOfNodes.entries()) {
      const host = operator.network.realServers[index];
      if (host === undefined) throw new Error('there are too few hosts');
      const name = `worker${index + 1}`;
      await host.sysctl({ 'net/ipv4/ip_forward': 1, 'net/ipv6/conf/all/forwarding': 1 });
      const last = 101 + index;
      const addresses = [`192.0.2.${last}`, `2001:db8:c::${last.toString(16)}`] as const;
      await objects.createNode(name);
      await setAddresses(operator, name, addresses);
      const number = index + 2;
      // As the pod network does it.
      const { directors, realServers } = operator.network;
      for (const other of [...directors, ...realServers].filter((each) => each !== host))
        await other.ip([
          `route add 10.244.${number}.0/24 via ${addresses[0]}`,
          `route add fd00:10:244:${number}::/64 via ${addresses[1]}`,
        ]);
      nodes.push({ name, host, pods: await addPods(host, count, number) });
    }
    for (const [index, host] of operator.network.directors.entries()) {
      const name = directorNodes[index] ?? '';
      await setAddresses(operator, name, [host.uplink.ip4, host.uplink.ip6]);
      const count = podsOfDirectors[index] ?? 0;
      if (count > 0) nodes.push({ name, host, pods: await addPods(host, count, 8 + index) });
    }
    const rig = new NodeRig(operator, nodes, kubeProxy);
    for (const node of nodes) await rig.#serve(node);
    for (const family of ['IPv4', 'IPv6'])
      await objects.create(endpointSliceType, `web-${family.toLowerCase()}`, {
        metadata: {
          name: `web-${family.toLowerCase()}`,
          namespace: 'default',
          labels: { 'kubernetes.io/service-name': 'web' },
        },
        addressType: family,
        endpoints: [],
        ports: ports.map(({ name, protocol, targetPort: port }) => ({ name, protocol, port })),
      });
    if (!rig.#usesRealProxies) rig.#proxies = rig.#runProxies();
    else
      for (const node of nodes)
        rig.#realProxies.set(
          node,
          await RealKubeProxy.start(node, operator.cluster.kubeconfig, 'iptables', kubeProxy),
        );
    return rig;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#proxies;
    this.sockets.close();
    for (const { host, pods } of this.nodes) await removePods(host, pods);
    await this.operator.close();
  }

  /** Two directors have routed addresses, since both of them serve. */
  get vip(): string {
    const { network } = this.operator;
    return this.operator.second === undefined ? network.vip4(0) : network.routedVip4(0);
  }

  get vip6(): string {
    const { network } = this.operator;
    return this.operator.second === undefined ? network.vip6(0) : network.routedVip6(0);
  }

  /** A Service of type LoadBalancer with `externalTrafficPolicy: Local`, and an address of each family. */
  async createService(
    spec: Readonly<Record<string, unknown>> = {},
    annotations: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    await this.operator.cluster.objects.create(serviceType, 'web', {
      metadata: {
        name: 'web',
        namespace: 'default',
        annotations: { 'networking.lvs-operator.io/addresses': `${this.vip},${this.vip6}`, ...annotations },
      },
      spec: {
        type: 'LoadBalancer',
        loadBalancerClass: 'networking.lvs-operator.io/lvs',
        ipFamilies: ['IPv4', 'IPv6'],
        ipFamilyPolicy: 'RequireDualStack',
        // Without one, kube-proxy does not look at a Service.
        clusterIP: '10.96.0.10',
        clusterIPs: ['10.96.0.10', 'fd00:10:96::10'],
        externalTrafficPolicy: 'Local',
        healthCheckNodePort: this.healthPort,
        selector: { app: 'web' },
        ports,
        ...spec,
      },
    });
  }

  /** The kube-proxy of a node hangs while this runs. */
  async withoutProxy(node: RigNode, work: () => Promise<void>): Promise<void> {
    this.#pausedProxies.add(node);
    this.#realProxies.get(node)?.pause();
    await work();
    this.#pausedProxies.delete(node);
    this.#realProxies.get(node)?.resume();
  }

  async change(spec: Readonly<Record<string, unknown>>): Promise<void> {
    this.#note(JSON.stringify(spec));
    await this.operator.cluster.objects.patch(serviceType, 'web', { spec });
  }

  async annotate(annotations: Readonly<Record<string, string>>): Promise<void> {
    await this.operator.cluster.objects.patch(serviceType, 'web', { metadata: { annotations } });
  }

  /** Waits until every director has this scheduler. */
  async untilScheduled(scheduler: string): Promise<void> {
    const eyes = this.operator.network.directors.map((host) => new Eyes(host));
    const isScheduled = (): boolean =>
      eyes.every((each) => [...each.table().values()].every(({ config }) => config.scheduler === scheduler));
    try {
      await until(`the scheduler is ${scheduler}`, isScheduled);
    } finally {
      for (const each of eyes) each.close();
    }
  }

  /** Whether a pod still answers on an open connection. */
  async answers(socket: Socket): Promise<boolean> {
    const isAnswered = new Promise<boolean>((resolve) => {
      socket.once('data', () => resolve(true)).once('error', () => resolve(false));
      socket.once('close', () => resolve(false));
    });
    socket.write('x');
    return Promise.race([isAnswered, sleep(10_000).then(() => false)]);
  }

  /** Whether a pod receives something large. */
  async takesUpload(vip: string): Promise<boolean> {
    const { socket } = await this.sockets.hold(this.operator.network.client, vip, 80);
    const isReceived = new Promise<boolean>((resolve) => socket.once('end', () => resolve(true)));
    socket.resume().end(Buffer.alloc(100_000));
    const isDone = await Promise.race([isReceived, sleep(5000).then(() => false)]);
    socket.destroy();
    return isDone;
  }

  async startPods(...pods: readonly LabPod[]): Promise<void> {
    for (const pod of pods) {
      const node = this.#nodeOf(pod);
      const { objects } = this.operator.cluster;
      await objects.createPod(pod.name, [pod.ip4, pod.ip6], { app: 'web' }, {}, node.name);
      this.#states.set(pod, 'Ready');
    }
    await this.#writeSlices();
  }

  /** @param state undefined: it is gone */
  async setPods(state: PodState | undefined, ...pods: readonly LabPod[]): Promise<void> {
    for (const pod of pods) {
      if (state === undefined) {
        this.#states.delete(pod);
        await this.operator.cluster.objects.endPod(pod.name);
      } else this.#states.set(pod, state);
    }
    await this.#writeSlices();
  }

  /** Who answered so many clients, with how many each. @returns counts by pod, and by outcome if none answered */
  async ask(
    count: number,
    vip = this.vip,
    protocol: 'TCP' | 'UDP' = 'TCP',
  ): Promise<Readonly<Record<string, number>>> {
    const port = protocol === 'TCP' ? 80 : 53;
    const questions = Array.from({ length: count }, () => ({ vip, port, protocol, timeoutMs: 3000 }));
    const answers = await this.sockets.askMany(this.operator.network.client, questions);
    const counts: Record<string, number> = {};
    for (const { server, seen, outcome } of answers) {
      const isClient = seen === this.operator.network.client.ip4 || seen === this.operator.network.client.ip6;
      const key = server === undefined ? outcome : isClient ? server : `${server} sees ${seen}`;
      counts[key] = (counts[key] ?? 0) + 1;
    }
    return counts;
  }

  #note(text: string): void {
    this.#history.push(`${new Date().toISOString().slice(11, 23)} ${text}`);
  }

  #nodeOf(pod: LabPod): RigNode {
    const node = this.nodes.find(({ pods }) => pods.includes(pod));
    if (node === undefined) throw new Error(`${pod.name} is on no node`);
    return node;
  }

  #ready({ pods }: RigNode): readonly LabPod[] {
    return pods.filter((pod) => this.#states.get(pod) === 'Ready');
  }

  async #serve(node: RigNode): Promise<void> {
    const [http, dns] = ports;
    for (const pod of node.pods) {
      await this.sockets.serve(pod, 'TCP', http.targetPort, {
        onConnection: (socket) => {
          socket.write(`${pod.name} sees ${socket.remoteAddress?.replace('::ffff:', '')}\n`);
          socket.once('data', () => socket.write(Buffer.alloc(answerBytes))).resume();
          socket.on('end', () => socket.end());
        },
      });
      for (const address of [pod.ip4, pod.ip6])
        await this.sockets.serve(pod, 'UDP', dns.targetPort, { address });
    }
    if (this.#usesRealProxies) return;
    await this.sockets.serve(node.host, 'TCP', this.healthPort, {
      onConnection: (socket) => {
        const status = (this.#counted.get(node) ?? 0) > 0 ? '200 OK' : '503 Service Unavailable';
        socket.resume().end(`HTTP/1.1 ${status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`);
      },
    });
  }

  async #writeSlices(): Promise<void> {
    this.#note([...this.#states].map(([{ name }, state]) => `${name} ${state}`).join(', '));
    const { objects } = this.operator.cluster;
    const targets = new Map<LabPod, object>();
    for (const pod of this.#states.keys()) {
      const { metadata } = await objects.get(podType, pod.name);
      targets.set(pod, { kind: 'Pod', namespace: 'default', name: pod.name, uid: metadata.uid });
    }
    for (const [name, field] of [
      ['web-ipv4', 'ip4'],
      ['web-ipv6', 'ip6'],
    ] as const) {
      const endpoints = [...this.#states].map(([pod, state]) => ({
        addresses: [pod[field]],
        conditions: { ready: state === 'Ready', serving: true, terminating: state === 'Ending' },
        nodeName: this.#nodeOf(pod).name,
        targetRef: targets.get(pod),
      }));
      await objects.patch(endpointSliceType, name, { endpoints });
    }
  }

  async #runProxies(): Promise<void> {
    while (!this.#isClosed) {
      await sleep(proxyMs);
      const services = await this.#services();
      for (const node of this.nodes) {
        const ready = this.#ready(node).length;
        // The rules are the same when the last pod of a node is ready again.
        const text = JSON.stringify([services, ready]);
        if (this.#pausedProxies.has(node) || this.#written.get(node) === text) continue;
        await runKubeProxy(node.host, services);
        this.#counted.set(node, ready);
        this.#note(`${node.name} has rules for ${ready} ready pods`);
        this.#written.set(node, text);
      }
    }
  }

  /** As kube-proxy reads them: terminating pods only where no other pod of the node is ready. */
  async #services(): Promise<readonly ProxiedService[]> {
    const items = await this.operator.cluster.objects.list(serviceType);
    return items.flatMap((item): ProxiedService[] => {
      const { loadBalancer } = (item['status'] ?? {}) as {
        loadBalancer?: { ingress?: { ip: string; ipMode?: string }[] };
      };
      const addresses = (loadBalancer?.ingress ?? []).flatMap(({ ip, ipMode }) =>
        ipMode === 'Proxy' ? [] : [ip],
      );
      const pods = this.nodes.flatMap((node) => {
        const ready = this.#ready(node);
        return ready.length > 0 ? ready : node.pods.filter((pod) => this.#states.has(pod));
      });
      const endpoints = pods.flatMap(({ ip4, ip6 }) => [ip4, ip6]);
      const spec = item['spec'] as ServiceSpec;
      const { sessionAffinity, externalTrafficPolicy: policy } = spec;
      const common = {
        addresses,
        policy,
        endpoints,
        ...(sessionAffinity === 'ClientIP' ? { affinitySeconds: 10_800 } : {}),
      };
      return spec.ports.map(({ name, protocol, port, targetPort: endpointPort }) => ({
        ...common,
        name: `${item.metadata.name}-${name}`.toUpperCase(),
        protocol,
        port,
        endpointPort,
      }));
    });
  }

  /** Waits until clients reach exactly these pods. */
  async untilServing(...pods: readonly LabPod[]): Promise<void> {
    const wanted = pods
      .map(({ name }) => name)
      .toSorted()
      .join();
    let seen = '';
    await until(
      `${wanted} serve`,
      async () => {
        const answers = await Promise.all([this.vip, this.vip6].map((vip) => this.ask(pods.length * 8, vip)));
        seen = answers.map((counts) => Object.keys(counts).toSorted().join()).join(' and ');
        return seen === `${wanted} and ${wanted}`;
      },
      { timeoutMs: 40_000, seen: async () => `${seen}\n${await this.explain()}` },
    );
  }

  /** Whether the director has seen the answer to each client that it sent to a pod. */
  async hasNoHalfOpen(): Promise<boolean> {
    const table = await this.operator.network.director.check(['cat', '/proc/net/ip_vs_conn']);
    const port = ports[0].targetPort.toString(16).toUpperCase();
    return !new RegExp(` ${port} SYN_RECV`).test(table);
  }

  /** For the message of a test that fails: what the director and the nodes know of a client without an answer. */
  async explainClient(socket: Socket, vip: string): Promise<string> {
    const { localPort = 0, connecting } = socket;
    const port = localPort.toString(16).toUpperCase().padStart(4, '0');
    const defence = 'drop_entry drop_packet secure_tcp conntrack amemthresh';
    const texts = await Promise.all([
      this.operator.network.director.run([
        'sh',
        '-c',
        `grep ' ${port} ' /proc/net/ip_vs_conn; cd /proc/sys/net/ipv4/vs; grep . ${defence}; free`,
      ]),
      ...this.nodes.map(({ host }) =>
        host.run(['sh', '-c', `grep port=${localPort} /proc/net/nf_conntrack`]),
      ),
    ]);
    const now = new Date().toISOString().slice(11, 23);
    const phase = connecting ? 'not connected' : 'connected';
    return [`${now} ${vip} from port ${localPort}, ${phase}`, ...texts.map(({ stdout }) => stdout)].join(
      '\n',
    );
  }

  /** For the message of a test that fails: what happened, and what everyone says of it. */
  async explain(): Promise<string> {
    const { cluster, controller, director, eyes } = this.operator;
    const slices = await cluster.objects.list(realServerSliceType);
    return [
      ...this.#history.slice(-40),
      ...eyes.tableLines(),
      ...slices.map(({ spec }) => JSON.stringify(spec)),
      JSON.stringify(readStatus(director).failing),
      `${readdirSync('/proc/self/fd').length} open files`,
      await describeHosts([
        ...this.operator.network.directors,
        ...this.nodes.slice(0, 1).map(({ host }) => host),
      ]),
      ...[...this.#realProxies.values()].map(({ log }) => log.slice(-6000)),
      controller.log.slice(-3000),
      director.log.slice(-3000),
    ].join('\n');
  }
}

async function setAddresses(
  { cluster }: OperatorRig,
  node: string,
  addresses: readonly string[],
): Promise<void> {
  const status = { addresses: addresses.map((address) => ({ type: 'InternalIP', address })) };
  await cluster.objects.patch(nodeType, node, { status }, 'status');
}

import { LabHost } from './host.ts';

/**
 * What kube-proxy in `iptables` mode does with packets, written from its documentation: the chains that decide, without
 * those that only sort. A packet for a Service takes this way in the table `nat`, and another program sees it afterwards:
 *
 *      KUBE-SERVICES ─ address of the Service ──────────┬─► KUBE-EXT ─┬─► KUBE-SVC ─► one endpoint of all ─► DNAT
 *                    └ own address ─► KUBE-NODEPORTS ───┘             └─► KUBE-SVL ─► one on this node ────► DNAT
 */

/** Pods of the node have addresses of these networks. */
export const podNetworks = { IPv4: '10.244.0.0/16', IPv6: 'fd00:10:244::/56' } as const;

/** A pod on a node: a host behind a pair of interfaces, as most network plug-ins make it. */
export class LabPod extends LabHost {
  readonly ip4: string;
  readonly ip6: string;

  constructor(name: string, namespace: string, node: number, number: number) {
    super(name, namespace);
    this.ip4 = `10.244.${node}.${number}`;
    this.ip6 = `fd00:10:244:${node}::${number.toString(16)}`;
  }
}

/** Each has a part of the pod network. */
const nodeNumbers = new WeakMap<LabHost, number>();

/** The end of every pair on the node. Pods know it by a fixed neighbour entry. */
const gateway = { mac: 'ee:ee:ee:ee:ee:ee', ip4: '169.254.1.1', ip6: 'fe80::1' } as const;

/**
 * Starts `pod1`, `pod2` and so on. They end with `removePods`.
 * @param number of the node, from 1, where several have pods
 */
export async function addPods(node: LabHost, count: number, number = 1): Promise<LabPod[]> {
  nodeNumbers.set(node, number);
  const pods = Array.from({ length: count }, (_, index) => {
    const name = `${number === 1 ? '' : `node${number}-`}pod${index + 1}`;
    return new LabPod(name, `${node.namespace}-pod${index + 1}`, number, index + 2);
  });
  for (const pod of pods) {
    const end = `veth-${pod.name}`;
    await node.ip([
      `netns add ${pod.namespace}`,
      `link add ${end} address ${gateway.mac} type veth peer name eth0 netns ${pod.namespace}`,
      `link set ${end} up`,
      `route add ${pod.ip4}/32 dev ${end}`,
      `route add ${pod.ip6}/128 dev ${end}`,
    ]);
    await pod.ip([
      'link set lo up',
      'link set eth0 up',
      `addr add ${pod.ip4}/32 dev eth0`,
      `addr add ${pod.ip6}/128 dev eth0 nodad`,
      `neigh add ${gateway.ip4} dev eth0 lladdr ${gateway.mac} nud permanent`,
      `neigh add ${gateway.ip6} dev eth0 lladdr ${gateway.mac} nud permanent`,
      `route add default via ${gateway.ip4} dev eth0 onlink`,
      `route add default via ${gateway.ip6} dev eth0`,
    ]);
  }
  return pods;
}

export async function removePods(node: LabHost, pods: readonly LabPod[]): Promise<void> {
  for (const pod of pods) pod.killAll();
  await node.ip(pods.map((pod) => `netns del ${pod.namespace}`));
}

export interface ProxiedService {
  readonly name: string;
  readonly port: number;
  /** @default TCP */
  readonly protocol?: 'TCP' | 'UDP';
  /** @default none */
  readonly nodePort?: number;
  /** `externalIPs`, and addresses in `status.loadBalancer` whose `ipMode` is VIP. @default none */
  readonly addresses?: readonly string[];
  /** `externalTrafficPolicy`. @default Cluster */
  readonly policy?: 'Cluster' | 'Local';
  /** Addresses of pods. */
  readonly endpoints: readonly string[];
  readonly endpointPort: number;
  /** `sessionAffinity: ClientIP`. @default none */
  readonly affinitySeconds?: number;
}

const matchPort = ({ protocol = 'TCP' }: ProxiedService, port: number): string => {
  const name = protocol.toLowerCase();
  return `-p ${name} -m ${name} --dport ${port}`;
};

/**
 * Writes the rules of a node for these Services, of both families, in place of those that it had. As with the real one, its
 * jumps come first, and stay where they are from then on.
 */
export async function runKubeProxy(node: LabHost, services: readonly ProxiedService[]): Promise<void> {
  const isFirst = !started.has(node);
  started.add(node);
  for (const [family, command] of [
    ['IPv4', 'iptables'],
    ['IPv6', 'ip6tables'],
  ] as const) {
    const isOfFamily = (address: string): boolean => address.includes(':') === (family === 'IPv6');
    const own = services.map((service) => ({
      ...service,
      addresses: (service.addresses ?? []).filter(isOfFamily),
      endpoints: service.endpoints.filter(isOfFamily),
    }));
    const isHere = isOnNode(nodeNumbers.get(node));
    const tables = [formatTable('nat', natChains(own, podNetworks[family], isHere), isFirst ? natJumps : [])];
    tables.push(formatTable('filter', filterChains(own, isHere), isFirst ? filterJumps : []));
    // All hosts of the lab share the lock of iptables.
    await node.check([`${command}-restore`, '--wait', '--noflush'], { input: tables.join('') });
  }
}

const started = new WeakSet<LabHost>();

type Chains = Readonly<Record<string, readonly string[]>>;
type ServiceOfFamily = ProxiedService & { readonly addresses: readonly string[] };

const natJumps = [
  'PREROUTING 1 -j KUBE-SERVICES',
  'OUTPUT 1 -j KUBE-SERVICES',
  'POSTROUTING 1 -j KUBE-POSTROUTING',
];
const filterJumps = [
  'INPUT 1 -m conntrack --ctstate NEW -j KUBE-EXTERNAL-SERVICES',
  'FORWARD 1 -m conntrack --ctstate NEW -j KUBE-EXTERNAL-SERVICES',
  'FORWARD 1 -j KUBE-FORWARD',
];

function formatTable(name: string, chains: Chains, jumps: readonly string[]): string {
  const lines = [
    `*${name}`,
    ...Object.keys(chains).map((chain) => `:${chain} - [0:0]`),
    ...Object.entries(chains).flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...jumps.map((jump) => `-I ${jump}`),
    'COMMIT',
  ];
  return `${lines.join('\n')}\n`;
}

function natChains(services: readonly ServiceOfFamily[], podNetwork: string, isHere: IsHere): Chains {
  const ofServices = services.flatMap((service) => Object.entries(chainsOf(service, podNetwork, isHere)));
  return {
    'KUBE-MARK-MASQ': ['-j MARK --or-mark 0x4000'],
    'KUBE-POSTROUTING': [
      '-m mark ! --mark 0x4000/0x4000 -j RETURN',
      '-j MARK --xor-mark 0x4000',
      '-j MASQUERADE --random-fully',
    ],
    ...Object.fromEntries(ofServices),
    'KUBE-NODEPORTS': services.flatMap((service) =>
      service.nodePort === undefined
        ? []
        : [`${matchPort(service, service.nodePort)} -j KUBE-EXT-${service.name}`],
    ),
    'KUBE-SERVICES': [
      ...services.flatMap((service) =>
        service.addresses.map(
          (ip) => `-d ${ip} ${matchPort(service, service.port)} -j KUBE-EXT-${service.name}`,
        ),
      ),
      '-m addrtype --dst-type LOCAL -j KUBE-NODEPORTS',
    ],
  };
}

function chainsOf(
  { name, protocol = 'TCP', policy, endpoints, endpointPort, affinitySeconds }: ServiceOfFamily,
  podNetwork: string,
  isHere: IsHere,
): Chains {
  const chainOf = (pod: string): string => endpointChain(name, endpoints.indexOf(pod));
  const balance = (pods: readonly string[]): string[] => [
    ...pods.flatMap((pod) =>
      affinitySeconds === undefined
        ? []
        : [
            `-m recent --name ${chainOf(pod)} --rcheck --seconds ${affinitySeconds} --reap -j ${chainOf(pod)}`,
          ],
    ),
    ...pods.map((pod, index) => {
      const probability = (1 / (pods.length - index)).toFixed(5);
      return `-m statistic --mode random --probability ${probability} -j ${chainOf(pod)}`;
    }),
  ];
  const remember = (pod: string): string =>
    affinitySeconds === undefined ? '' : `-m recent --name ${chainOf(pod)} --set `;
  const ofEndpoints = endpoints.map((pod) => [
    chainOf(pod),
    [
      `-s ${pod} -j KUBE-MARK-MASQ`,
      `${remember(pod)}-p ${protocol.toLowerCase()} -j DNAT --to-destination ${pod.includes(':') ? `[${pod}]` : pod}:${endpointPort}`,
    ],
  ]);
  return {
    ...Object.fromEntries(ofEndpoints),
    [`KUBE-SVC-${name}`]: balance(endpoints),
    [`KUBE-SVL-${name}`]: balance(endpoints.filter(isHere)),
    [`KUBE-EXT-${name}`]:
      policy === 'Local'
        ? [
            `-s ${podNetwork} -j KUBE-SVC-${name}`,
            '-m addrtype --src-type LOCAL -j KUBE-MARK-MASQ',
            `-m addrtype --src-type LOCAL -j KUBE-SVC-${name}`,
            `-j KUBE-SVL-${name}`,
          ]
        : ['-j KUBE-MARK-MASQ', `-j KUBE-SVC-${name}`],
  };
}

function endpointChain(service: string, index: number): string {
  return `KUBE-SEP-${service}-${index}`;
}

type IsHere = (endpoint: string) => boolean;

function isOnNode(number = 0): IsHere {
  return (endpoint) =>
    endpoint.startsWith(`10.244.${number}.`) || endpoint.startsWith(`fd00:10:244:${number}::`);
}

function filterChains(services: readonly ServiceOfFamily[], isHere: IsHere): Chains {
  return {
    'KUBE-EXTERNAL-SERVICES': services
      .filter(({ policy, endpoints }) => policy === 'Local' && !endpoints.some(isHere))
      .flatMap((service) =>
        service.addresses.map((ip) => `-d ${ip} ${matchPort(service, service.port)} -j DROP`),
      ),
    'KUBE-FORWARD': [
      '-m conntrack --ctstate INVALID -j DROP',
      '-m mark --mark 0x4000/0x4000 -j ACCEPT',
      '-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
    ],
  };
}

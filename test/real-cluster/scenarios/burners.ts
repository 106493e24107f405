/** An application whose pods burn CPU under a limit, behind a Service with a weight policy. */
import { parse, parseAllDocuments } from 'yaml';
import type { Cluster } from '../cluster.ts';
import { readCodeBlock } from '../manual.ts';
import { perlImage } from '../perl-image.ts';
import { nodeAddress } from '../topology.ts';
import { untilPasses } from '../until.ts';

/** The relative CPU time of a request in each pod. `slow` stands for an old processor or a busy neighbour. */
const costs = { plain: 1, sidecar: 1, slow: 3 } as const;
export type BurnerName = keyof typeof costs;

export interface BurnerSize {
  /** The CPU time of a request in a fast pod. */
  readonly requestMs: number;
  readonly limitCores: number;
}

export const usualSize: BurnerSize = { requestMs: 20, limitCores: 0.1 };

/** The requests a second that all pods together can serve. */
export function capacityOf({ requestMs, limitCores }: BurnerSize): number {
  return Object.values(costs).reduce((sum, cost) => sum + (1000 * limitCores) / (cost * requestMs), 0);
}

const nodePort = 30_080;

/** Each has pods of its own, whose names begin with its name. */
export const burnerServices = {
  'pod-metrics': '192.0.2.124',
  prometheus: '192.0.2.125',
  readme: '192.0.2.124',
  defaults: '192.0.2.126',
  capacities: '192.0.2.127',
  'kube-proxy': `${nodeAddress(1)}:${nodePort}`,
} as const;
export type BurnerService = keyof typeof burnerServices;

const label = 'burners';

/** cAdvisor samples every 10 to 20 s, and the range of a query must hold two samples. */
const windowSeconds = 40;

function weightPolicyOf(service: BurnerService): object {
  if (service === 'pod-metrics') return { type: 'CapacityEstimate' };
  // The policy of the manual, with a shorter range.
  const policy = readCodeBlock('docs/guides/weights.md', 'container_cpu_usage_seconds_total')
    .replace(/\[\d+[ms]\]/, `[${windowSeconds}s]`)
    .replace(/windowSeconds: \d+/, `windowSeconds: ${windowSeconds}`);
  return parse(policy).spec.weightPolicy;
}

function describePod(
  service: BurnerService,
  name: string,
  cost: number,
  { requestMs, limitCores }: BurnerSize,
): object {
  const application = {
    name: 'application',
    image: 'perl',
    args: ['/programs/burner.pl'],
    env: [{ name: 'MILLISECONDS', value: `${cost * requestMs}` }],
    ports: [{ containerPort: 80 }],
    resources: { requests: { cpu: '10m' }, limits: { cpu: limitCores } },
  };
  // It comes first, has a far higher limit than the application, and is busy with work of its own.
  const sidecar = {
    name: 'agent',
    image: 'perl',
    args: ['/programs/agent.pl'],
    resources: { requests: { cpu: '10m' }, limits: { cpu: 2 } },
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `${service}-${name}`, labels: { [label]: service, burner: name } },
    spec: {
      // The same for every Service, so that they can be compared.
      nodeName: name === 'sidecar' ? 'node2' : 'node1',
      automountServiceAccountToken: false,
      containers: name === 'sidecar' ? [sidecar, application] : [application],
    },
  };
}

function describeService(name: BurnerService): object[] {
  const metadata = { name, labels: { [label]: name } };
  if (name === 'capacities' || name === 'readme' || name === 'defaults') return describeOwnObjects(name);
  if (name === 'kube-proxy') {
    const spec = { type: 'NodePort', selector: { [label]: name }, ports: [{ port: 80, nodePort }] };
    return [{ apiVersion: 'v1', kind: 'Service', metadata, spec }];
  }
  const annotations = {
    'networking.lvs-operator.io/addresses': burnerServices[name],
    'networking.lvs-operator.io/policy': name,
  };
  return [
    {
      apiVersion: 'networking.lvs-operator.io/v1alpha1',
      kind: 'BalancingPolicy',
      metadata,
      spec: { scheduler: 'wlc', weightPolicy: weightPolicyOf(name) },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...metadata, annotations },
      spec: {
        type: 'LoadBalancer',
        loadBalancerClass: 'networking.lvs-operator.io/lvs',
        selector: { [label]: name },
        ports: [{ port: 80 }],
      },
    },
  ];
}

/** `capacities` has one RealServer for each pod, with a weight in proportion to its true capacity. */
function describeOwnObjects(name: BurnerService): object[] {
  const apiVersion = 'networking.lvs-operator.io/v1alpha1';
  const labels = { [label]: name };
  const [readme] = parseAllDocuments(readCodeBlock('README.md', 'kind: VirtualService'));
  const spec = {
    addresses: [{ ip: burnerServices[name] }],
    ports: [{ port: 80 }],
    ...(name === 'readme' && { ...readme?.toJS().spec, weightPolicy: { type: 'CapacityEstimate' } }),
    scheduler: 'wlc',
  };
  const select = (suffix: string, more: object, weight?: number): object => ({
    apiVersion,
    kind: 'RealServer',
    metadata: { name: name + suffix, labels },
    spec: { virtualServiceRef: { name }, podSelector: { matchLabels: { ...labels, ...more } }, weight },
  });
  const weighted = Object.entries(costs).map(([burner, cost]) =>
    select(`-${burner}`, { burner }, costs.slow / cost),
  );
  return [
    { apiVersion, kind: 'VirtualService', metadata: { name, labels }, spec },
    ...(name === 'capacities' ? weighted : [select('', {})]),
  ];
}

/** Returns when every pod responds at its Service. It needs the shop's pool. */
export async function deployBurners(
  cluster: Cluster,
  services: readonly BurnerService[],
  size = usualSize,
): Promise<void> {
  const apply = (items: readonly object[]) =>
    cluster.apply(JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await cluster.images.push(perlImage);
  await apply(
    services.flatMap((service) =>
      Object.entries(costs).map(([name, cost]) => describePod(service, name, cost, size)),
    ),
  );
  await cluster.wait(`--for=condition=Ready pods --selector=${label}`);
  await apply(services.flatMap((service) => describeService(service)));
  for (const service of services)
    await untilPasses(`the Service ${service} responds`, () =>
      cluster
        .run(`curl --silent --show-error --fail --max-time 10 http://${burnerServices[service]}/`)
        .then(() => true),
    );
}

export async function removeBurners(cluster: Cluster): Promise<void> {
  await cluster.run(`kubectl delete services,balancingpolicies,lvsvs,lvsrs,pods --selector=${label}`);
}

interface BurnerWeight {
  readonly address?: string;
  readonly effectiveWeight?: number;
  readonly weightReason?: string;
}

/** From the status of the RealServer. */
export async function readWeights(
  cluster: Cluster,
  service: BurnerService,
): Promise<Record<BurnerName, BurnerWeight>> {
  const { status } = await cluster.get<{ status: { endpoints: (BurnerWeight & { podName: string })[] } }>(
    `lvsrs/${service}`,
  );
  const of = (name: BurnerName) =>
    status.endpoints.find(({ podName }) => podName === `${service}-${name}`) ?? {};
  return { plain: of('plain'), sidecar: of('sidecar'), slow: of('slow') };
}

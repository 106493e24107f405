/** Gateways, routes and Services on an API server, with a controller that serves them. */
import assert from 'node:assert/strict';
import {
  certificateReportName,
  configMapType,
  endpointSliceType,
  formatCertificateReport,
  gatewayClassType,
  gatewayType,
  grpcRouteType,
  httpRouteType,
  podType,
  realServerType,
  referenceGrantType,
  serviceType,
  tcpRouteType,
  tlsRouteType,
  udpRouteType,
} from '#cluster';
import { apiVersionOf, type KubeObject, type ResourceType } from '#kube';
import type { ApiServerOptions } from '../../../apiserver/start-api-server.ts';
import { gatewayDefinitions } from '../../../apiserver/gateway-definitions.ts';
import { readDefinitions } from '../../../apiserver/resource-type.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig, type Raw, type StartOptions } from '../cluster-rig.ts';
import { listSwitchPod } from './switch-pods.ts';

export const withGatewayApi: ApiServerOptions = {
  definitions: [...readDefinitions(), ...gatewayDefinitions()],
};

export const controllerName = 'networking.lvs-operator.io/gateway';

type Place = { readonly namespace?: string };

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
  readonly observedGeneration: number;
}

const typeOf = {
  TCP: tcpRouteType,
  UDP: udpRouteType,
  HTTP: httpRouteType,
  GRPC: grpcRouteType,
  TLS: tlsRouteType,
};
type Protocol = keyof typeof typeOf;

export class GatewayRig extends ClusterRig {
  /** The pod of the L7 switch that `waitForGateway` lists behind each Gateway. */
  switchPod: 'Ready' | 'NotReady' | 'Unlisted' = 'Ready';

  /** Of the GatewayClass. */
  get className(): string {
    return this.environment.clusterName('lvs');
  }

  async open(options: StartOptions = {}): Promise<void> {
    await this.pool('public', { addresses: ['192.0.2.10-192.0.2.99'], default: true });
    await this.director('a');
    await this.make(gatewayClassType, this.className, { controllerName });
    await this.start(options);
  }

  make(type: ResourceType, name: string, spec: Raw, place: Place & Raw = {}): Promise<KubeObject> {
    const { namespace = this.namespace, ...metadata } = place;
    return this.client.apply(
      type,
      {
        apiVersion: apiVersionOf(type),
        kind: type.kind,
        metadata: { name, ...(type.isNamespaced ? { namespace } : {}), ...metadata },
        spec,
      },
      { fieldManager: 'people' },
    );
  }

  gateway(
    name: string,
    listeners: readonly Raw[],
    spec: Raw = {},
    place: Place & Raw = {},
  ): Promise<KubeObject> {
    return this.make(gatewayType, name, { gatewayClassName: this.className, listeners, ...spec }, place);
  }

  route(
    protocol: 'TCP' | 'UDP',
    name: string,
    parentRefs: readonly Raw[],
    backendRefs: readonly Raw[],
    place: Place = {},
  ): Promise<KubeObject> {
    return this.make(typeOf[protocol], name, { parentRefs, rules: [{ backendRefs }] }, place);
  }

  /** @param spec beside `parentRefs` */
  httpRoute(name: string, parentRefs: readonly Raw[], spec: Raw, place: Place = {}): Promise<KubeObject> {
    return this.make(httpRouteType, name, { parentRefs, ...spec }, place);
  }

  /** @param spec beside `parentRefs` */
  grpcRoute(name: string, parentRefs: readonly Raw[], spec: Raw, place: Place = {}): Promise<KubeObject> {
    return this.make(grpcRouteType, name, { parentRefs, ...spec }, place);
  }

  tlsRoute(
    name: string,
    parentRefs: readonly Raw[],
    hostnames: readonly string[],
    ...backendRefs: readonly Raw[]
  ): Promise<KubeObject> {
    return this.make(tlsRouteType, name, { parentRefs, hostnames, rules: [{ backendRefs }] });
  }

  grant(name: string, from: Raw, to: Raw, place: Place): Promise<KubeObject> {
    const { group } = gatewayType;
    return this.make(
      referenceGrantType,
      name,
      { from: [{ group, ...from }], to: [{ group: '', kind: 'Service', ...to }] },
      place,
    );
  }

  /** What switches say of certificates, by Secret. An empty text: they can use it. */
  async certificates(report: Readonly<Record<string, string>>): Promise<void> {
    const { namespace } = this;
    await this.client.apply(
      configMapType,
      {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { namespace, name: certificateReportName },
        data: formatCertificateReport(new Map(Object.entries(report))),
      },
      { fieldManager: 'switches' },
    );
  }

  /** A Service with pods behind it, which listen on port 3000. */
  async service(
    name: string,
    ips: readonly string[],
    {
      namespace = this.namespace,
      protocol = 'TCP',
      cpuLimits = [],
    }: Place & { readonly protocol?: string; readonly cpuLimits?: readonly string[] } = {},
  ): Promise<void> {
    const ports = [{ name: 'main', protocol, port: 8080, targetPort: 3000 }];
    await this.make(serviceType, name, { selector: { app: name }, ports }, { namespace });
    const endpoints: Raw[] = [];
    for (const [index, ip] of ips.entries()) {
      const pod = { name: `${name}-${index + 1}`, namespace };
      const resources = { limits: { cpu: cpuLimits[index] } };
      const spec = { containers: [{ name: 'main', image: 'example.org/main', resources }] };
      const { metadata } = await this.client.create(podType, {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { ...pod, labels: { app: name } },
        spec,
      });
      const conditions = [{ type: 'Ready', status: 'True' }];
      const status = { phase: 'Running', podIP: ip, podIPs: [{ ip }], conditions };
      await this.client.mergePatch(podType, pod, { status }, { subresource: 'status' });
      endpoints.push({ addresses: [ip], targetRef: { kind: 'Pod', ...pod, uid: metadata.uid } });
    }
    await this.#endpointSlice(name, endpoints, { namespace, protocol });
  }

  /** A Service without selector, whose endpoints somebody writes by hand. */
  async serviceWithoutPods(name: string, ips: readonly string[]): Promise<void> {
    await this.make(serviceType, name, { ports: [{ name: 'main', port: 8080, targetPort: 3000 }] });
    const endpoints = ips.map((ip) => ({ addresses: [ip] }));
    await this.#endpointSlice(name, endpoints, { namespace: this.namespace, protocol: 'TCP' });
  }

  async #endpointSlice(
    name: string,
    endpoints: readonly Raw[],
    { namespace, protocol }: { readonly namespace: string; readonly protocol: string },
  ): Promise<void> {
    await this.client.apply(
      endpointSliceType,
      {
        apiVersion: 'discovery.k8s.io/v1',
        kind: 'EndpointSlice',
        metadata: { name: `${name}-x`, namespace, labels: { 'kubernetes.io/service-name': name } },
        addressType: JSON.stringify(endpoints).includes('::') ? 'IPv6' : 'IPv4',
        endpoints,
        ports: [{ name: 'main', port: 3000, protocol }],
      },
      { fieldManager: 'kubernetes' },
    );
  }

  async read(type: ResourceType, name: string, { namespace = this.namespace }: Place = {}): Promise<Raw> {
    const { status } = await this.client.get(type, { name, ...(type.isNamespaced ? { namespace } : {}) });
    return (status ?? {}) as Raw;
  }

  /** `True Accepted` of a Gateway or a GatewayClass; undefined: there is none, or it is about an older spec. */
  async conditionOf(type: ResourceType, name: string, condition: string): Promise<string | undefined> {
    const { metadata, status } = (await this.get(type, name)) ?? assert.fail(`${name} does not exist`);
    return tell(((status ?? {}) as Raw)['conditions'], condition, metadata['generation']);
  }

  /** The same of a route in each of its parents that are ours. */
  async routeCondition(
    protocol: Protocol,
    name: string,
    condition: string,
    { namespace = this.namespace }: Place = {},
  ): Promise<readonly (string | undefined)[]> {
    const { metadata, status } = await this.client.get(typeOf[protocol], { name, namespace });
    const { parents = [] } = (status ?? {}) as { readonly parents?: readonly Raw[] };
    return parents
      .filter((parent) => parent['controllerName'] === controllerName)
      .map((parent) => tell(parent['conditions'], condition, metadata['generation']));
  }

  /** Of one listener: `True Accepted`, and so on. */
  async listener(gateway: string, name: string): Promise<Raw & { readonly attachedRoutes: number }> {
    const { listeners = [] } = (await this.read(gatewayType, gateway)) as {
      readonly listeners?: readonly Raw[];
    };
    const found = listeners.find((listener) => listener['name'] === name) ?? {};
    const { attachedRoutes, supportedKinds } = found;
    const conditions = (found['conditions'] ?? []) as readonly Condition[];
    return {
      attachedRoutes: attachedRoutes as number,
      supportedKinds,
      ...Object.fromEntries(conditions.map(({ type, status, reason }) => [type, `${status} ${reason}`])),
    };
  }

  /** Does what Kubernetes and director a would do. */
  async report(report: Raw = {}): Promise<void> {
    if (this.switchPod !== 'Unlisted')
      await this.unlessNothingHappened('switch pod', this.switchPod, () =>
        listSwitchPod(this.client, this.namespace, this.switchPod === 'Ready'),
      );
    await this.director('a', report);
  }

  waitForGateway(name: string, condition: string, wanted: string, report: Raw = {}): Promise<void> {
    return this.#wait(`Gateway ${name} is ${condition}=${wanted}`, wanted, async () => {
      await this.report(report);
      return this.conditionOf(gatewayType, name, condition);
    });
  }

  waitForRoute(protocol: Protocol, name: string, condition: string, wanted: string): Promise<void> {
    return this.#wait(`${protocol}Route ${name} is ${condition}=${wanted}`, wanted, async () =>
      (await this.routeCondition(protocol, name, condition)).join(),
    );
  }

  /** The RealServers of a Gateway: `tcp-80 web-8080 100`, with the endpoints that they have. */
  async backends(gateway: string): Promise<readonly string[]> {
    const { items } = await this.client.listPage(realServerType, { namespace: this.namespace }, {});
    const prefix = `${gateway}.gateway.`;
    const found = (items as KubeObject[]).filter(({ metadata }) => metadata.name.startsWith(prefix));
    const told = found.map(async ({ metadata, spec }) => {
      const endpoints = await this.endpoints(metadata.name);
      const name = metadata.name.slice(prefix.length).replace('.', ' ');
      return [name, String((spec as Raw)['weight']), ...endpoints].join(' ');
    });
    return (await Promise.all(told)).toSorted();
  }

  async #wait(what: string, wanted: string, read: () => Promise<string | undefined>): Promise<void> {
    let seen: string | undefined;
    try {
      await time.until(what, async () => (seen = await read()) === wanted);
    } catch (error) {
      throw new Error(`not so: ${what}; it is ${seen}`, { cause: error });
    }
  }
}

function tell(conditions: unknown, type: string, generation: unknown): string | undefined {
  const found = ((conditions ?? []) as readonly Condition[]).find((condition) => condition.type === type);
  if (found === undefined || found.observedGeneration !== generation) return undefined;
  return `${found.status} ${found.reason}`;
}

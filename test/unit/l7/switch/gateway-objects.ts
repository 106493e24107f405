/** What an L7 switch watches, written by hand: the parts of users, of Kubernetes and of the controller. */
import { endpointSliceType, gatewayType, httpRouteType, serviceType, switchServiceLabels } from '#cluster';
import { apiVersionOf, type KubeClient, type ResourceType } from '#kube';

export class GatewayObjects {
  readonly #client: KubeClient;
  readonly #namespace: string;

  constructor(client: KubeClient, namespace: string) {
    this.#client = client;
    this.#namespace = namespace;
  }

  apply(type: ResourceType, name: string, { metadata = {}, ...fields }: Record<string, unknown>) {
    const head = { apiVersion: apiVersionOf(type), kind: type.kind };
    const named = { name, namespace: this.#namespace, ...(metadata as object) };
    return this.#client.apply(type, { ...head, metadata: named, ...fields }, { fieldManager: 'people' });
  }

  /** The Gateway `site`, whose port 80 arrives at this port of the L7 switches of the same namespace. */
  async gateway(targetPort: number): Promise<void> {
    const listeners = [{ name: 'http', port: 80, protocol: 'HTTP' }];
    await this.apply(gatewayType, 'site', { spec: { gatewayClassName: 'lvs', listeners } });
    const annotations = { 'networking.lvs-operator.io/gateway': `${this.#namespace}/site` };
    await this.apply(serviceType, 'gateway-site', {
      metadata: { labels: switchServiceLabels, annotations },
      spec: { ports: [{ name: 'http-80', port: 80, targetPort }] },
    });
  }

  route(name: string, hostnames: readonly string[], rules: readonly object[]) {
    return this.apply(httpRouteType, name, { spec: { parentRefs: [{ name: 'site' }], hostnames, rules } });
  }

  service(name: string, port = 80) {
    return this.apply(serviceType, name, { spec: { ports: [{ port }] } });
  }

  /** @param pods the address of each, by name. Without a name, the endpoint is not a pod. */
  slice(name: string, service: string, pods: Readonly<Record<string, string>>) {
    return this.apply(endpointSliceType, name, {
      metadata: { labels: { 'kubernetes.io/service-name': service } },
      addressType: 'IPv4',
      endpoints: Object.entries(pods).map(([pod, address]) => ({
        addresses: [address],
        ...(pod === '' ? {} : { targetRef: { kind: 'Pod', namespace: this.#namespace, name: pod } }),
      })),
      ports: [{ name: '', port: 80, protocol: 'TCP' }],
    });
  }
}

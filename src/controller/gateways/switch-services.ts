import { createHash } from 'node:crypto';
import { isEqualJson, objectKey, parseObjectKey, type ObjectKey, type Problem } from '#base';
import { apiGroup } from '#api';
import {
  gatewayAnnotation,
  keepsClientsAnnotation,
  gatewayClassType,
  mapSwitchPorts,
  serviceType,
  switchPodLabels,
  switchServiceLabels,
  type GatewayClassRecord,
  type Quotas,
  type SwitchPort,
  type SwitchServiceRecord,
} from '#cluster';
import { apiVersionOf, type KubeClient } from '#kube';
import type { TrackedKind } from '../stores/tracked-kinds.ts';

export interface SwitchServicesOptions {
  readonly services: TrackedKind<SwitchServiceRecord, 'targetPort'>;
  /** The namespace of the L7 switches. */
  readonly namespace: string;
  /** A fenced client: writes fail when this process does not lead. */
  readonly client: KubeClient;
  readonly fieldManager: string;
  readonly quotas: Quotas;
}

/** The desired state of the Service through which directors reach a Gateway's L7 switches. */
export interface DesiredSwitchService {
  /** The Gateway's ports that L7 switches serve. If there are none, it needs no Service. */
  readonly ports: readonly number[];
  /** Whether packets are delivered to the nodes of the L7 switches, still addressed to the VIP. */
  readonly isToNodes: boolean;
  /** Whether no director applies SNAT any more, so that the L7 switches see client addresses. */
  readonly keepsClients: boolean;
  /**
   * The VIPs of the Gateway. If the Gateway also has the address of a node, that is left out, because kube-proxy would
   * serve it on all nodes.
   */
  readonly addresses: readonly string[];
  /** The Gateway's class. It owns the Service, so deleting the class deletes the Service too. */
  readonly gatewayClass: Pick<GatewayClassRecord, 'name' | 'uid'>;
}

/** A class that no load balancer serves, including ours, so these Services get no address of their own. */
const loadBalancerClass = `${apiGroup}/gateway`;

/** The range of target ports lies below the kernel's ephemeral ports. */
const firstPort = 10_000;
const portCount = 22_000;

const nodeDeliverySpec = {
  type: 'LoadBalancer',
  loadBalancerClass,
  externalTrafficPolicy: 'Local',
  allocateLoadBalancerNodePorts: false,
} as const;

export interface SwitchServiceRef {
  readonly namespace: string;
  readonly name: string;
}

/**
 * Writes one Service for each Gateway that has L7 listeners. It selects the L7 switch pods, and maps each port of the
 * Gateway to a target port that no other Gateway uses.
 */
export class SwitchServices {
  readonly #options: SwitchServicesOptions;
  /** The Services that this process has written, by Gateway, because the store may not show them yet. */
  readonly #written = new Map<ObjectKey, { readonly ports: readonly SwitchPort[]; readonly uid: string }>();

  constructor(options: SwitchServicesOptions) {
    this.#options = options;
  }

  /** @returns the Service of a Gateway, as `RealServer.spec.serviceRef` names it */
  refOf(gateway: ObjectKey): SwitchServiceRef {
    const hash = createHash('sha256').update(gateway).digest('hex').slice(0, 20);
    return { namespace: this.#options.namespace, name: `gateway-${hash}` };
  }

  find(gateway: ObjectKey): SwitchServiceRecord | undefined {
    return this.#options.services.store.get(objectKey(this.refOf(gateway)));
  }

  /** Returns why a Gateway cannot have this many ports. It may always keep as many as it has. */
  checkPortQuotas(gateway: ObjectKey, count: number): readonly Problem<'LimitExceeded'>[] {
    // The quotas count the ports in the Services of the Gateways, one Service for each.
    const { store } = this.#options.services;
    if (count === 0) return [];
    const existing = this.#written.get(gateway) ?? store.get(objectKey(this.refOf(gateway)));
    // Only a Gateway that asks for more ports reads the Services of other Gateways. Reads are tracked, so only then is
    // it enqueued when they change.
    if (count <= (existing?.ports.length ?? 0)) return [];
    const counts = new Map([...store.values()].map((service) => [service.gateway, service.ports.length]));
    for (const [key, { ports }] of this.#written) counts.set(key, ports.length);
    counts.set(gateway, count);
    const { namespace } = parseObjectKey(gateway);
    const used = { namespace: 0, total: 0 };
    for (const [key, ports] of counts) {
      used.total += ports;
      if (key.startsWith(`${namespace}/`)) used.namespace += ports;
    }
    const { quotas } = this.#options;
    const scope = (['namespace', 'total'] as const).find((name) => used[name] > quotas[name].ports);
    if (scope === undefined) return [];
    const message =
      `The Gateways of ${scope === 'total' ? 'all namespaces' : `namespace ${namespace}`} would have more than ` +
      `${quotas[scope].ports} ports in the L7 switches. Let listeners with different host names share a port, or ` +
      `delete unused Gateways. An administrator can raise the quota ${scope}.ports.`;
    return [{ reason: 'LimitExceeded', message }];
  }

  async ensure(gateway: ObjectKey, desired: DesiredSwitchService, signal: AbortSignal): Promise<void> {
    const { ports, isToNodes, keepsClients, gatewayClass } = desired;
    if (ports.length === 0) return this.remove(gateway);
    const { services, client, fieldManager } = this.#options;
    const { namespace, name } = this.refOf(gateway);
    const storedService = services.store.get(objectKey({ namespace, name }));
    const recentlyAssignedPorts = new Set(
      [...this.#written].flatMap(([key, written]) =>
        key === gateway ? [] : written.ports.map(({ targetPort }) => targetPort),
      ),
    );
    const isTaken = (port: number): boolean => {
      const owner = mapSwitchPorts(services.store.byIndex('targetPort', `${port}`)).get(port);
      return recentlyAssignedPorts.has(port) || (owner !== undefined && owner.gateway !== gateway);
    };
    const chosenPorts = choosePorts(gateway, ports, {
      known: this.#written.get(gateway)?.ports ?? storedService?.ports ?? [],
      taken: { has: isTaken },
    });
    if (
      storedService?.gateway === gateway &&
      storedService.classUid === gatewayClass.uid &&
      isEqualJson(storedService.ports, chosenPorts) &&
      isEqualJson(storedService.selector, switchPodLabels) &&
      isToNodes === storedService.isToNodes &&
      keepsClients === storedService.keepsClients
    )
      return this.#publishAddresses(storedService, desired, signal);
    const service = {
      apiVersion: 'v1',
      kind: serviceType.kind,
      metadata: {
        namespace,
        name,
        labels: switchServiceLabels,
        annotations: {
          [gatewayAnnotation]: gateway,
          ...(keepsClients && { [keepsClientsAnnotation]: 'true' }),
        },
        // The class is the owner, since an uninstall deletes it and the Gateway is in another namespace.
        ownerReferences: [
          {
            apiVersion: apiVersionOf(gatewayClassType),
            kind: gatewayClassType.kind,
            name: gatewayClass.name,
            uid: gatewayClass.uid,
          },
        ],
      },
      spec: {
        ...(isToNodes ? nodeDeliverySpec : { type: 'ClusterIP' }),
        selector: switchPodLabels,
        // A Gateway may have addresses of both families.
        ipFamilyPolicy: 'PreferDualStack',
        ports: chosenPorts.map(({ port, targetPort }) => ({
          name: `http-${port}`,
          protocol: 'TCP',
          port,
          targetPort,
        })),
      },
    };
    const { metadata } = await client.apply(serviceType, service, { fieldManager, isForced: true, signal });
    this.#written.set(gateway, { ports: chosenPorts, uid: metadata.uid ?? '' });
    return undefined;
  }

  /** Publishes the VIPs in the Service's status, from which nodes derive their forwarding rules. */
  async #publishAddresses(
    { namespace, name, ingress }: SwitchServiceRecord,
    { isToNodes, addresses }: DesiredSwitchService,
    signal: AbortSignal,
  ): Promise<void> {
    if (!isToNodes || isEqualJson(ingress, addresses)) return;
    const status = { loadBalancer: { ingress: addresses.map((ip) => ({ ip, ipMode: 'VIP' })) } };
    const { client, fieldManager } = this.#options;
    const options = { subresource: 'status', fieldManager, signal } as const;
    await client.mergePatch(serviceType, { namespace, name }, { status }, options);
  }

  async remove(gateway: ObjectKey): Promise<void> {
    const { services, client } = this.#options;
    const ref = this.refOf(gateway);
    const uid = services.store.entry(objectKey(ref))?.uid ?? this.#written.get(gateway)?.uid;
    this.#written.delete(gateway);
    if (uid === undefined) return;
    await client.deleteIfExists(serviceType, ref, uid);
  }
}

/**
 * Chooses the target ports for a Gateway's ports. Existing ones are kept unless another Gateway has them. The search
 * for a new one starts at a hash of the Gateway, so a freed port is unlikely to be reused while directors still send
 * old clients to it.
 */
export function choosePorts(
  gateway: ObjectKey,
  ports: readonly number[],
  {
    known: existing,
    taken,
  }: { readonly known: readonly SwitchPort[]; readonly taken: Pick<ReadonlySet<number>, 'has'> },
): readonly SwitchPort[] {
  const kept = existing.filter(({ port, targetPort }) => ports.includes(port) && !taken.has(targetPort));
  const used = new Set(kept.map(({ targetPort }) => targetPort));
  return ports.map((port) => {
    const same = kept.find((each) => each.port === port);
    if (same !== undefined) return same;
    let offset = createHash('sha256').update(`${gateway} ${port}`).digest().readUInt32BE() % portCount;
    while (used.has(firstPort + offset) || taken.has(firstPort + offset)) offset = (offset + 1) % portCount;
    used.add(firstPort + offset);
    return { port, targetPort: firstPort + offset };
  });
}

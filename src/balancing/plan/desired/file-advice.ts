/**
 * Warnings about manifest files that only `lvs-operator validate` gives. Directors do not report them, because most of
 * the set-ups that get them work.
 */
import { listSharedServerWarnings, type NatEntry, type RealServerResource, type VirtualPort } from '#api';
import { ipFamily, objectKey, type IpAddress } from '#base';
import { formatAddressAndPort } from '#ipvs/pure';
import { findCheckAndPorts } from '../checks/check-advice.ts';
import { targetPortsWithoutPod } from '../real-servers/static-slices.ts';
import type { DesiredState, Rejection, VirtualServicePlan } from '../types.ts';

/** The pods of a Kubernetes Service that is defined in the files. */
export interface ServicePods {
  readonly selector: unknown;
  /** By the name of the port. The name is empty if the Service has a single port without one. */
  readonly targetPorts: ReadonlyMap<string, unknown>;
}

/**
 * Warns if several virtual ports lead by NAT to the same address and port of a server, because IPVS can then confuse
 * their responses.
 * @param services by `namespace/name`
 */
export function warnOfSharedServers(
  desired: DesiredState,
  services: ReadonlyMap<string, ServicePods> = new Map(),
): readonly Omit<Rejection, 'severity'>[] {
  const servers = groupServers(
    desired.accepted.realServers.filter(({ spec }) => spec.addresses === undefined),
  );
  const repeatedAddresses = findRepeatedAddresses(desired);
  const entries = [...desired.acceptedServices.plans].flatMap(([name, plan]) => [
    ...(repeatedAddresses.size === 0 ? [] : listAddressEntries(plan, desired, repeatedAddresses)),
    ...(servers.get(name) ?? []).flatMap((server) => listPodEntries(plan, server, services)),
  ]);
  return listSharedServerWarnings(entries).map(({ owner, ...problem }) => ({
    ...problem,
    object: owner,
    path: ['spec', 'ports'],
  }));
}

/**
 * Returns the addresses of the servers to which more than one virtual port leads. Most servers have only one, and need
 * no entry.
 */
function findRepeatedAddresses(desired: DesiredState): ReadonlySet<IpAddress> {
  const [seen, repeated] = [new Set<IpAddress>(), new Set<IpAddress>()];
  for (const { services } of desired.acceptedServices.plans.values())
    for (const { key: name, claims } of services)
      for (const { key } of desired.services.get(name)?.realServers.values() ?? [])
        (claims.length > 1 || seen.has(key.rip) ? repeated : seen).add(key.rip);
  return repeated;
}

/** Lists each pair of a virtual port and a NAT server that has one of these addresses. */
function listAddressEntries(
  { owner, services }: VirtualServicePlan,
  desired: DesiredState,
  addresses: ReadonlySet<IpAddress>,
): readonly NatEntry[] {
  return services.flatMap(({ key: name, claims }) =>
    [...(desired.services.get(name)?.realServers.values() ?? [])]
      .filter(({ key, config, isSorry }) => addresses.has(key.rip) && config.forwarding === 'NAT' && !isSorry)
      .flatMap(({ key }) =>
        claims.map(({ vip, protocol, port }) => {
          const serverLabel = formatAddressAndPort(key.rip, key.port || port);
          const virtualService = `${protocol} ${formatAddressAndPort(vip, port)}`;
          return { owner, virtualService, serverLabel, socket: `${protocol} ${serverLabel}` };
        }),
      ),
  );
}

/**
 * Like `listAddressEntries`, for a RealServer that selects pods. Files do not name the pods, but equal selectors find
 * the same ones.
 */
function listPodEntries(
  { owner, resource, vips }: VirtualServicePlan,
  { metadata: { namespace }, spec }: RealServerResource,
  services: ReadonlyMap<string, ServicePods>,
): readonly NatEntry[] {
  const service = spec.serviceRef && services.get(objectKey({ namespace, name: spec.serviceRef.name }));
  const selector = service?.selector ?? spec.podSelector;
  if (selector === undefined || (spec.forwarding?.method ?? resource.spec.forwarding.method) !== 'NAT')
    return [];
  const targetOf = ({ name, port, targetPort }: VirtualPort): unknown =>
    service === undefined
      ? (targetPortsWithoutPod(spec, resource.spec).find((serverPort) => serverPort.name === name)?.port ??
        targetPort ??
        port)
      : service.targetPorts.get(name ?? '');
  const ports = resource.spec.ports.filter(({ name }) => (spec.virtualServiceRef?.port ?? name) === name);
  return vips.flatMap((vip) =>
    ports.flatMap((virtualPort) => {
      const target = targetOf(virtualPort);
      if (typeof target !== 'number' && typeof target !== 'string') return [];
      return {
        owner,
        virtualService: `${virtualPort.protocol} ${formatAddressAndPort(vip, virtualPort.port)}`,
        serverLabel: `port ${target} of the same pods`,
        socket: [namespace, formatSelector(selector), ipFamily(vip), virtualPort.protocol, target].join(' '),
      };
    }),
  );
}

/** Formats a selector so that equal ones give the same text, whatever the order of their labels. */
function formatSelector(selector: unknown): string {
  return (JSON.stringify(selector).match(/"[^"]*":"[^"]*"|"matchExpressions".*/g) ?? []).toSorted().join();
}

const protocolChecks = ['http', 'https', 'grpc', 'smtp', 'dns'] as const;

/**
 * Warns of a check without `port` that covers several ports. Each port that does not speak the check's protocol then
 * gets no clients, and only the user knows whether all of them speak it.
 */
export function warnOfMultiPortChecks(desired: DesiredState): readonly Omit<Rejection, 'severity'>[] {
  const plans = [...desired.acceptedServices.plans].filter(
    ([, { resource }]) => resource.spec.ports.length > 1,
  );
  if (plans.length === 0) return [];
  const servers = groupServers(desired.accepted.realServers);
  const warnedServices = new Set(
    desired.rejections.flatMap(({ object, reason }) =>
      reason === 'HealthCheckPort' ? objectKey(object) : [],
    ),
  );
  return plans.flatMap(([name, { owner, resource }]) => {
    const specs = servers.get(name)?.map(({ spec }) => spec) ?? [{}];
    for (const { check, ports } of warnedServices.has(name)
      ? []
      : specs.map((spec) => findCheckAndPorts(resource, spec))) {
      const type = protocolChecks.find((checkType) => check?.[checkType] !== undefined);
      const portNumbers = [...new Set(ports.map(({ port }) => port))];
      const targets = new Set(ports.map(({ port, targetPort = port }) => targetPort));
      if (type === undefined || check?.port !== undefined || targets.size < 2) continue;
      const effect =
        resource.spec.portGrouping === 'Together'
          ? `all of them get no clients unless port ${portNumbers[0]} speaks ${type}`
          : `a port that does not speak ${type} gets no clients`;
      const message =
        `The ${type} check has no port and covers the ports ${portNumbers.slice(0, 8).join(', ')}, so ${effect}. ` +
        'To check one port for all, write it into healthCheck.port.';
      return { object: owner, path: ['spec', 'healthCheck'], reason: 'HealthCheckPort', message };
    }
    return [];
  });
}

function groupServers(
  realServers: readonly RealServerResource[],
): ReadonlyMap<string, readonly RealServerResource[]> {
  return Map.groupBy(realServers, ({ metadata: { namespace }, spec }) =>
    objectKey({ namespace, name: spec.virtualServiceRef?.name ?? '' }),
  );
}

/**
 * Warns of services with servers of another IP family than their VIP's, because the kernel allows either such servers
 * or sync daemons.
 */
export function warnOfMixedFamilies({ services }: DesiredState): readonly Omit<Rejection, 'severity'>[] {
  const owners = [...services.values()].flatMap(({ key, owner, realServers }) => {
    const family = key.kind === 'address' ? ipFamily(key.vip) : key.family;
    const isMixed = [...realServers.values()].some((server) => ipFamily(server.key.rip) !== family);
    return isMixed ? [[objectKey(owner), owner] as const] : [];
  });
  return Array.from(new Map(owners).values(), (object) => ({
    object,
    path: ['spec', 'forwarding'],
    reason: 'ConnectionSync',
    message:
      'A tunnel between IPv4 and IPv6 excludes connection sync. The kernel refuses whichever comes second: these ' +
      'servers, or the sync of all services. Set failover.synchronizeConnections: false, or use servers of the ' +
      "VIP's family.",
  }));
}

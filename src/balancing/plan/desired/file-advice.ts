/** Advice that only `validate` gives, because most of the set-ups that get it work. */
import { adviseOnSharedServers, type NatEntry, type RealServerResource, type VirtualPort } from '#api';
import { ipFamily, objectKey } from '#base';
import { formatAddressAndPort } from '#ipvs/pure';
import { findCoverage } from '../checks/check-advice.ts';
import { staticPorts } from '../real-servers/static-slices.ts';
import type { DesiredState, Rejection, VirtualServiceDraft } from '../types.ts';

/** The pods of a Service among the files. */
export interface ServicePods {
  readonly selector: unknown;
  /** By the name of the port, which is empty for an only one. */
  readonly targetPorts: ReadonlyMap<string, unknown>;
}

/** @param services by `namespace/name` */
export function listSharedServers(
  desired: DesiredState,
  services: ReadonlyMap<string, ServicePods> = new Map(),
): readonly Omit<Rejection, 'severity'>[] {
  const servers = groupServers(desired);
  const entries = [...desired.acceptedServices.drafts].flatMap(([name, draft]) => [
    ...listAddressEntries(draft, desired),
    ...(servers.get(name) ?? []).flatMap((server) => listPodEntries(draft, server, services)),
  ]);
  return adviseOnSharedServers(entries).map(({ owner, ...problem }) => ({
    ...problem,
    object: owner,
    path: ['spec', 'ports'],
  }));
}

function listAddressEntries(
  { owner, services }: VirtualServiceDraft,
  desired: DesiredState,
): readonly NatEntry[] {
  return services.flatMap(({ key: name, claims }) =>
    [...(desired.services.get(name)?.realServers.values() ?? [])]
      .filter(({ config, isSorry }) => config.forwarding === 'NAT' && !isSorry)
      .flatMap(({ key }) =>
        claims.map(({ vip, protocol, port }) => {
          const server = formatAddressAndPort(key.rip, key.port || port);
          const virtual = `${protocol} ${formatAddressAndPort(vip, port)}`;
          return { owner, virtual, server, socket: `${protocol} ${server}` };
        }),
      ),
  );
}

/** Files do not name the pods, but equal selectors find the same ones. */
function listPodEntries(
  { owner, resource, vips }: VirtualServiceDraft,
  { metadata: { namespace }, spec }: RealServerResource,
  services: ReadonlyMap<string, ServicePods>,
): readonly NatEntry[] {
  const service = spec.serviceRef && services.get(objectKey({ namespace, name: spec.serviceRef.name }));
  const selector = service?.selector ?? spec.podSelector;
  if (selector === undefined || (spec.forwarding?.method ?? resource.spec.forwarding.method) !== 'NAT')
    return [];
  const targetOf = ({ name, port, targetPort }: VirtualPort): unknown =>
    service === undefined
      ? (staticPorts(spec, resource.spec).find((one) => one.name === name)?.port ?? targetPort ?? port)
      : service.targetPorts.get(name ?? '');
  const ports = resource.spec.ports.filter(({ name }) => (spec.virtualServiceRef?.port ?? name) === name);
  return vips.flatMap((vip) =>
    ports.flatMap((one) => {
      const target = targetOf(one);
      if (typeof target !== 'number' && typeof target !== 'string') return [];
      return {
        owner,
        virtual: `${one.protocol} ${formatAddressAndPort(vip, one.port)}`,
        server: `port ${target} of the same pods`,
        socket: [namespace, formatSelector(selector), ipFamily(vip), one.protocol, target].join(' '),
      };
    }),
  );
}

/** The order of labels does not matter. */
function formatSelector(selector: unknown): string {
  return (JSON.stringify(selector).match(/"[^"]*":"[^"]*"|"matchExpressions".*/g) ?? []).toSorted().join();
}

const protocolChecks = ['http', 'https', 'grpc', 'smtp', 'dns'] as const;

/** A check without `port` closes each port that does not speak its protocol. Only the user knows whether all do. */
export function listChecksOfSeveralPorts(desired: DesiredState): readonly Omit<Rejection, 'severity'>[] {
  const servers = groupServers(desired);
  const warned = new Set(
    desired.refusals.flatMap(({ object, reason }) => (reason === 'HealthCheckPort' ? objectKey(object) : [])),
  );
  return [...desired.acceptedServices.drafts].flatMap(([name, { owner, resource }]) => {
    const specs = servers.get(name)?.map(({ spec }) => spec) ?? [{}];
    for (const { check, ports } of warned.has(name)
      ? []
      : specs.map((spec) => findCoverage(resource, spec))) {
      const type = protocolChecks.find((one) => check?.[one] !== undefined);
      const numbers = [...new Set(ports.map(({ port }) => port))];
      const targets = new Set(ports.map(({ port, targetPort = port }) => targetPort));
      if (type === undefined || check?.port !== undefined || targets.size < 2) continue;
      const effect =
        resource.spec.portGrouping === 'Together'
          ? `all of them get no clients unless port ${numbers[0]} speaks ${type}`
          : `a port that does not speak ${type} gets no clients`;
      const message =
        `The ${type} check has no port and covers the ports ${numbers.slice(0, 8).join(', ')}, so ${effect}. ` +
        'To check one port for all, write it into healthCheck.port.';
      return { object: owner, path: ['spec', 'healthCheck'], reason: 'HealthCheckPort', message };
    }
    return [];
  });
}

function groupServers({ accepted }: DesiredState): ReadonlyMap<string, readonly RealServerResource[]> {
  return Map.groupBy(accepted.realServers, ({ metadata: { namespace }, spec }) =>
    objectKey({ namespace, name: spec.virtualServiceRef?.name ?? '' }),
  );
}

/** The kernel allows either sync daemons or real servers of another IP family than their VIP's. */
export function listMixedFamilies({ services }: DesiredState): readonly Omit<Rejection, 'severity'>[] {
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

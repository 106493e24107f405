import { adviseOnSharedServers, formatObjectRef, type NatEntry } from '#api';
import type { Overview, OverviewSource, ReportedProblem, ServiceOverview } from '#overview';

/** Above this number, reading the servers of all services would slow the command down. */
const mostServices = 200;

/** Finds other ports and VIPs that lead to the same NAT server. Directors do not look for them, because they are common. */
export async function adviseOnService(
  service: ServiceOverview,
  { services }: Overview,
  source: OverviewSource,
): Promise<readonly ReportedProblem[]> {
  const own = listEntries(service);
  if (own.length === 0) return [];
  const { object } = service;
  const isOther = (one: ServiceOverview): boolean => formatObjectRef(one.object) !== formatObjectRef(object);
  const query = { namespace: object.namespace, detail: 'RealServers' } as const;
  const all =
    services.some(isOther) && services.length <= mostServices
      ? await source.read(query).catch(() => undefined)
      : undefined;
  const others = all?.services.filter(isOther).flatMap(listEntries) ?? [];
  return adviseOnSharedServers([...own, ...others])
    .filter(({ owner }) => owner === object)
    .map(({ reason, message }) => ({ severity: 'warning', reason, message, object, service: object }));
}

function listEntries({
  object: owner,
  realServers = [],
  addresses,
  ports,
}: ServiceOverview): readonly NatEntry[] {
  return realServers.flatMap(({ address, ipvsService, forwarding, state, object }) => {
    // A sorry server belongs to the VirtualService itself, and many services may share it.
    const isInUse = forwarding === 'NAT' && state !== 'Draining' && object?.kind !== 'VirtualService';
    if (!isInUse || ipvsService === undefined) return [];
    const [, protocol] = /^(TCP|UDP|SCTP) /.exec(ipvsService) ?? [];
    if (protocol !== undefined)
      return { owner, virtual: ipvsService, server: address, socket: `${protocol} ${address}` };
    // A service by firewall mark stands for all ports of its family's VIPs, and keeps the port.
    const isIpv6 = address.startsWith('[');
    return addresses
      .filter(({ ip }) => ip.includes(':') === isIpv6)
      .flatMap(({ ip }) =>
        ports.map((text) => {
          const [port = '', name] = text.split(/(?:-\d+)?\//);
          const server = address.replace(/:0$/, `:${port}`);
          return {
            owner,
            virtual: `${name} ${isIpv6 ? `[${ip}]` : ip}:${port}`,
            server,
            socket: `${name} ${server}`,
          };
        }),
      );
  });
}

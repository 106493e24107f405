import { listSharedServerWarnings, formatObjectRef, type NatEntry } from '#api';
import type { Overview, OverviewSource, ReportedProblem, ServiceOverview } from '#overview';

/** Above this number, reading the servers of all services would slow the command down. */
const maxServices = 200;

/**
 * Warns if other ports or VIPs lead to the same NAT server as this service, because IPVS can then confuse their
 * responses. Directors do not report such a set-up, because it is common.
 */
export async function warnOfSharedServers(
  service: ServiceOverview,
  { services }: Overview,
  source: OverviewSource,
): Promise<readonly ReportedProblem[]> {
  const ownEntries = listNatEntries(service);
  if (ownEntries.length === 0) return [];
  const { object } = service;
  const isOther = (candidate: ServiceOverview): boolean =>
    formatObjectRef(candidate.object) !== formatObjectRef(object);
  const query = { namespace: object.namespace, detail: 'RealServers' } as const;
  const namespaceOverview =
    services.some(isOther) && services.length <= maxServices
      ? await source.read(query).catch(() => undefined)
      : undefined;
  const others = namespaceOverview?.services.filter(isOther).flatMap(listNatEntries) ?? [];
  return listSharedServerWarnings([...ownEntries, ...others])
    .filter(({ owner }) => owner === object)
    .map(({ reason, message }) => ({ severity: 'warning', reason, message, object, service: object }));
}

/** Lists each pair of a virtual address (VIP and port) and a NAT real server of a service. */
function listNatEntries({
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
      return { owner, virtualService: ipvsService, serverLabel: address, socket: `${protocol} ${address}` };
    // A service by firewall mark stands for all ports of the VIPs in the server's IP family. Its servers get the port
    // that the client has used.
    const isIpv6 = address.startsWith('[');
    return addresses
      .filter(({ ip }) => ip.includes(':') === isIpv6)
      .flatMap(({ ip }) =>
        ports.map((text) => {
          const [port = '', name] = text.split(/(?:-\d+)?\//);
          const serverLabel = address.replace(/:0$/, `:${port}`);
          return {
            owner,
            virtualService: `${name} ${isIpv6 ? `[${ip}]` : ip}:${port}`,
            serverLabel,
            socket: `${name} ${serverLabel}`,
          };
        }),
      );
  });
}

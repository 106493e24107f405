import { ipFamily } from '#base';
import type { PortSpan } from '#host-network/pure';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  hasOwnerFlag,
  type IpvsTable,
  type RealServerKey,
  type VirtualServiceKey,
} from '#ipvs/pure';
import { doPortsOverlap } from '../addresses/claims.ts';
import { formatEntry } from '../format-entry.ts';
import type { DesiredRealServer, DesiredState, DesiredVirtualService } from '../types.ts';

/** The kernel service that replaces a removed one, and a real server's entry in it, if it has one. */
interface Successor {
  readonly service: DesiredVirtualService;
  readonly server: DesiredRealServer | undefined;
}

/**
 * Finds the kernel service that has taken over the VIPs and a port of a removed one, as after a change of
 * `portGrouping`, and the server in it. IPVS cannot move connections between the two.
 */
export function findSuccessorService(
  key: VirtualServiceKey,
  serverKey: RealServerKey,
  desired: DesiredState,
): Successor | undefined {
  const successors = listSuccessors(key, serverKey, desired);
  return successors.find(({ server }) => server !== undefined) ?? successors[0];
}

/**
 * After a change of `portGrouping`, a server gets its clients from the old kernel service until the iptables rules lead
 * them to the new one. Lists the entries (`formatEntry`) that such servers have in their new services.
 */
export function listRegroupedEntries(
  table: Pick<IpvsTable, 'entries'>,
  desired: DesiredState,
): readonly string[] {
  return [...table.entries()]
    .filter(([name, { config }]) => hasOwnerFlag(config) && !desired.services.has(name))
    .flatMap(([, { key, realServers }]) =>
      [...realServers.values()].flatMap((observedServer) =>
        observedServer.config.weight > 0 ? listSuccessors(key, observedServer.key, desired) : [],
      ),
    )
    .flatMap(({ service, server }) =>
      server ? formatEntry(formatVirtualServiceKey(service.key), formatRealServerKey(server.key)) : [],
    );
}

function listSuccessors(
  key: VirtualServiceKey,
  { rip, port }: RealServerKey,
  { services, allocations, acceptedServices }: DesiredState,
): readonly Successor[] {
  const marks = Object.values(allocations.marks);
  const spans: readonly PortSpan[] =
    key.kind === 'address'
      ? [{ ...key, endPort: key.port }]
      : marks.flatMap(({ mark, vip, claims }) =>
          mark === key.mark ? claims.map((claim) => ({ ...claim, vip })) : [],
        );
  const hasAllVips = spans.every(({ vip }) => acceptedServices.vips.has(vip));
  return spans.flatMap((span) => {
    const markKeys = marks
      .filter(({ vip, claims }) => vip === span.vip && claims.some((claim) => doPortsOverlap(claim, span)))
      .map(({ mark }): VirtualServiceKey => ({ kind: 'mark', family: ipFamily(span.vip), mark }));
    // In a mark service, the server port 0 keeps the port of the packet.
    const target = port || span.port;
    const serverKeys = [target, ...(target === span.port ? [0] : [])].map((serverPort) =>
      formatRealServerKey({ rip, port: serverPort }),
    );
    return (
      [...markKeys, { ...span, kind: 'address' } as const]
        .flatMap((successorKey) => services.get(formatVirtualServiceKey(successorKey)) ?? [])
        // If one of the VIPs is gone, the service is not merely regrouped, so it has no successor. The exception is a
        // service that is kept as a whole while an edit of several objects has only partly arrived (`bridgeEdits`).
        .filter(({ bridged }) => hasAllVips || bridged === 'Whole')
        .flatMap((service) => serverKeys.map((name) => ({ service, server: service.realServers.get(name) })))
    );
  });
}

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

interface Heir {
  readonly service: DesiredVirtualService;
  readonly server: DesiredRealServer | undefined;
}

/**
 * Finds the kernel service that has taken over the VIPs and a port of a removed one, as after a change of
 * `portGrouping`, and the server in it. IPVS cannot move connections between the two.
 */
export function findRegrouped(
  key: VirtualServiceKey,
  of: RealServerKey,
  desired: DesiredState,
): Heir | undefined {
  const heirs = listHeirs(key, of, desired);
  return heirs.find(({ server }) => server !== undefined) ?? heirs[0];
}

/** Lists the desired servers, by `formatEntry`, that still get their clients from a service before its regrouping. */
export function listMovingServers(
  table: Pick<IpvsTable, 'entries'>,
  desired: DesiredState,
): readonly string[] {
  return [...table.entries()]
    .filter(([name, { config }]) => hasOwnerFlag(config) && !desired.services.has(name))
    .flatMap(([, { key, realServers }]) =>
      [...realServers.values()].flatMap((one) =>
        one.config.weight > 0 ? listHeirs(key, one.key, desired) : [],
      ),
    )
    .flatMap(({ service, server }) =>
      server ? formatEntry(formatVirtualServiceKey(service.key), formatRealServerKey(server.key)) : [],
    );
}

function listHeirs(
  key: VirtualServiceKey,
  { rip, port }: RealServerKey,
  { services, allocations, acceptedServices }: DesiredState,
): readonly Heir[] {
  const marks = Object.values(allocations.marks);
  const spans: readonly PortSpan[] =
    key.kind === 'address'
      ? [{ ...key, endPort: key.port }]
      : marks.flatMap(({ mark, vip, claims }) =>
          mark === key.mark ? claims.map((claim) => ({ ...claim, vip })) : [],
        );
  const hasAllVips = spans.every(({ vip }) => acceptedServices.vips.has(vip));
  return spans.flatMap((span) => {
    const heirs = marks
      .filter(({ vip, claims }) => vip === span.vip && claims.some((claim) => doPortsOverlap(claim, span)))
      .map(({ mark }): VirtualServiceKey => ({ kind: 'mark', family: ipFamily(span.vip), mark }));
    const target = port || span.port;
    const names = [target, ...(target === span.port ? [0] : [])].map((one) =>
      formatRealServerKey({ rip, port: one }),
    );
    return [...heirs, { ...span, kind: 'address' } as const]
      .flatMap((heir) => services.get(formatVirtualServiceKey(heir)) ?? [])
      .filter(({ bridged }) => hasAllVips || bridged === 'Whole')
      .flatMap((service) => names.map((name) => ({ service, server: service.realServers.get(name) })));
  });
}

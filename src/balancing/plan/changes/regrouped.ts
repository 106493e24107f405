import { ipFamily } from '#base';
import type { PortSpan } from '#host-network/pure';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  type RealServerKey,
  type VirtualServiceKey,
} from '#ipvs/pure';
import { doPortsOverlap } from '../addresses/claims.ts';
import type { DesiredRealServer, DesiredState, DesiredVirtualService } from '../types.ts';

/**
 * Finds the kernel service that has taken over the VIPs and a port of a removed one, as after a change of
 * `portGrouping`, and the server in it. IPVS cannot move connections between the two.
 */
export function findRegrouped(
  key: VirtualServiceKey,
  { rip, port }: RealServerKey,
  { services, allocations, acceptedServices }: DesiredState,
): { readonly service: DesiredVirtualService; readonly server: DesiredRealServer | undefined } | undefined {
  const marks = Object.values(allocations.marks);
  const spans: readonly PortSpan[] =
    key.kind === 'address'
      ? [{ ...key, endPort: key.port }]
      : marks.flatMap(({ mark, vip, claims }) =>
          mark === key.mark ? claims.map((claim) => ({ ...claim, vip })) : [],
        );
  const hasAllVips = spans.every(({ vip }) => acceptedServices.vips.has(vip));
  const found = spans.flatMap((span) => {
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
  return found.find(({ server }) => server !== undefined) ?? found[0];
}

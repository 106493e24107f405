import type { Caches } from '#base';
import { findUnannouncedVips, reportVipFaults, type DesiredState, type Rejection } from '#plan';
import type { HostState } from '../host/host-state.ts';
import type { VipSharingState } from '../host/shared-connections.ts';
import { adviseOnUnnumberedLinks } from './unnumbered-links.ts';

/** Reports the VirtualServices with a VIP for which no director may reply to ARP or neighbour solicitations. */
export function reportUnreachableVips(
  desired: DesiredState,
  failover: VipSharingState | undefined,
  { links, addresses, uplinkHistory: { uplinks } }: HostState,
  caches: Caches,
): readonly Rejection[] {
  // `vipsWithoutHolder` are the VIPs that another director should hold, but for which no host replies. `vipsWithoutEligibleDirector` are
  // those that no director may hold.
  const { vipsWithoutHolder = [], vipsWithoutEligibleDirector = [] } = failover ?? {};
  const fault = { severity: 'error', reason: 'AddressNotHeld' } as const;
  // The first two lists have the VIPs of L2 pools without an uplink, and those that may belong on an interface that has
  // no subnet (an unnumbered link).
  return reportVipFaults(desired, [
    ...findUnannouncedVips(desired),
    ...caches.memo(adviseOnUnnumberedLinks, desired.acceptedServices.bindings, { links, addresses, uplinks }),
    ...vipsWithoutEligibleDirector.map((ip) => ({
      ...fault,
      ip,
      message:
        `No director has ${ip}, because announce.l2.allowedNodes of its pool selects none. Label the node of a ` +
        'director, or correct the selector.',
    })),
    ...vipsWithoutHolder.map(({ vip, device }) => ({
      ...fault,
      ip: vip,
      message:
        `No director has ${vip}: this one is a backup, and no host replies for it on ${device}. Check that the ` +
        'master has the same objects, accepts them, and is connected to that network.',
    })),
  ]);
}

import { formatObjectRef } from '#api';
import type { IpAddress } from '#base';
import type { DesiredState, Rejection } from '../types.ts';
import { vipsByMark } from './mark-allocation.ts';

/** Why clients may not reach a VIP although the kernel has its services. */
export interface VipFault extends Pick<Rejection, 'severity' | 'reason' | 'message'> {
  readonly ip: IpAddress;
}

/**
 * Reports each fault for the VirtualServices on its VIP. For one of the `floatingAddresses` of an AddressPool, which
 * fail over without a service, it is reported for the pool. The services stay in the kernel.
 */
export function reportVipFaults(
  desired: Pick<DesiredState, 'services' | 'allocations' | 'acceptedServices'>,
  faults: readonly VipFault[],
): readonly Rejection[] {
  if (faults.length === 0) return [];
  const byVip = Map.groupBy(faults, ({ ip }) => ip);
  const vipsOfMark = vipsByMark(desired.allocations.marks);
  const rejections = new Map<string, Rejection>();
  for (const { key, owner, isForProbes } of desired.services.values()) {
    // A service with `isForProbes` has no clients: it only forwards health checks to one real server.
    if (isForProbes === true) continue;
    const vips = key.kind === 'address' ? [key.vip] : (vipsOfMark.get(key.mark) ?? []);
    for (const { ip, ...fault } of vips.flatMap((vip) => byVip.get(vip) ?? []))
      rejections.set(`${formatObjectRef(owner)} ${ip} ${fault.reason}`, {
        object: owner,
        path: ['spec', 'addresses'],
        ...fault,
      });
  }
  const poolRejections = faults.flatMap(({ ip, ...fault }) => {
    const object = desired.acceptedServices.floating.get(ip);
    return object === undefined ? [] : { object, path: ['spec', 'floatingAddresses'], ...fault };
  });
  return [...rejections.values(), ...poolRejections];
}

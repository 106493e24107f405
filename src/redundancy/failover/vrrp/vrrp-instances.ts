import type { ObservedAddress, VipBinding } from '#host-network/pure';
import {
  placeholderAddress,
  type AddressOnDevice,
  type VrrpInstance,
  type VrrpInterface,
} from '../keepalived/keepalived-configuration.ts';
import type { SharingPolicy } from '../keepalived/sharing.ts';

/**
 * A VRRP instance, which may have been read back from keepalived's configuration after a restart. Whether this director
 * is preferred is then unknown until the first reconcile.
 */
export type InstanceAddresses = Omit<VrrpInstance, 'isPreferred'> & { readonly isPreferred?: boolean };

/** Computes the VRRP instances of one director. */
export function computeInstances(
  policy: SharingPolicy,
  { ip: ownIp, others }: VrrpInterface,
  vips: readonly AddressOnDevice[],
  gateways: readonly AddressOnDevice[],
): readonly VrrpInstance[] {
  const groupOf = policy.createGroupLookup(
    policy.directors.filter(({ ip }) => ip === ownIp || others.includes(ip)),
  );
  const instances = new Map<number, VrrpInstance & { readonly addresses: AddressOnDevice[] }>();
  // A VIP that is also a gateway address must not be listed twice.
  const otherVips = vips.filter(({ ip }) => !gateways.some((gateway) => gateway.ip === ip));
  for (const address of [...gateways, ...otherVips]) {
    const { virtualRouterId, preferredDirectors, allowedDirectors, preference } = groupOf(address.ip);
    if (allowedDirectors?.includes(ownIp) === false) continue;
    const instance = instances.get(virtualRouterId) ?? {
      virtualRouterId,
      isPreferred: preferredDirectors.includes(ownIp),
      preference,
      addresses: [],
    };
    instances.set(virtualRouterId, instance);
    instance.addresses.push(address);
  }
  return [...instances.values()].toSorted((a, b) => a.virtualRouterId - b.virtualRouterId);
}

/**
 * Whether this host is the master of the VRRP instance. keepalived adds the instance's placeholder address only on the
 * master.
 */
export function isMasterOf(virtualRouterId: number, hostAddresses: readonly ObservedAddress[]): boolean {
  const placeholders = (['IPv4', 'IPv6'] as const).map((family) =>
    placeholderAddress(virtualRouterId, family),
  );
  return hostAddresses.some(({ ip }) => placeholders.includes(ip));
}

/** Lists the addresses that keepalived has put on this host. */
export function listHeldAddresses(
  instances: readonly InstanceAddresses[],
  hostAddresses: readonly ObservedAddress[],
): readonly VipBinding[] {
  const present = new Set(hostAddresses.map(({ ip, device }) => `${ip} ${device}`));
  return listInstanceAddresses(
    instances.filter(({ virtualRouterId }) => isMasterOf(virtualRouterId, hostAddresses)),
  )
    .filter(({ ip, device }) => present.has(`${ip} ${device}`))
    .map(toBinding);
}

/** Lists the addresses of all instances, or of the one with this VRID. */
export function listInstanceAddresses(
  instances: readonly InstanceAddresses[],
  id?: number,
): AddressOnDevice[] {
  const lists = instances.map((instance) =>
    id === undefined || instance.virtualRouterId === id ? instance.addresses : [],
  );
  // Unlike `flatMap`, this copies thousands of addresses as one block.
  return ([] as AddressOnDevice[]).concat(...lists);
}

export function toBinding({ ip, device }: AddressOnDevice): VipBinding {
  return { vip: ip, device, announce: true };
}

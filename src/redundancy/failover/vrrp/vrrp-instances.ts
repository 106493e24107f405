import type { ObservedAddress, VipBinding } from '#host-network/pure';
import {
  ownerAddress,
  type AddressOnDevice,
  type Instance,
  type VrrpInterface,
} from '../keepalived/keepalived-configuration.ts';
import type { SharingPolicy } from '../keepalived/sharing.ts';

/** An instance as it is known after a restart. Its preference is missing until the first reconcile. */
export type InstanceAddresses = Omit<Instance, 'isHome'> & { readonly isHome?: boolean };

/** Computes the VRRP instances of one director. */
export function computeInstances(
  policy: SharingPolicy,
  { ip: own, others }: VrrpInterface,
  vips: readonly AddressOnDevice[],
  gateways: readonly AddressOnDevice[],
): readonly Instance[] {
  const groupOf = policy.group(policy.directors.filter(({ ip }) => ip === own || others.includes(ip)));
  const instances = new Map<number, Instance & { readonly addresses: AddressOnDevice[] }>();
  // A VIP that is also a gateway address must not be listed twice.
  const rest = vips.filter(({ ip }) => !gateways.some((gateway) => gateway.ip === ip));
  for (const address of [...gateways, ...rest]) {
    const { virtualRouterId, homes, members, preference } = groupOf(address.ip);
    if (members?.includes(own) === false) continue;
    const instance = instances.get(virtualRouterId) ?? {
      virtualRouterId,
      isHome: homes.includes(own),
      preference,
      addresses: [],
    };
    instances.set(virtualRouterId, instance);
    instance.addresses.push(address);
  }
  return [...instances.values()].toSorted((a, b) => a.virtualRouterId - b.virtualRouterId);
}

/** Whether this host is the master of the VRRP instance, as shown by its placeholder address. */
export function isMasterOf(virtualRouterId: number, host: readonly ObservedAddress[]): boolean {
  const marks = (['IPv4', 'IPv6'] as const).map((family) => ownerAddress(virtualRouterId, family));
  return host.some(({ ip }) => marks.includes(ip));
}

/** Lists the addresses that keepalived has put on this host. */
export function listHeld(
  instances: readonly InstanceAddresses[],
  host: readonly ObservedAddress[],
): readonly VipBinding[] {
  const present = new Set(host.map(({ ip, device }) => `${ip} ${device}`));
  return listAddresses(instances.filter(({ virtualRouterId }) => isMasterOf(virtualRouterId, host)))
    .filter(({ ip, device }) => present.has(`${ip} ${device}`))
    .map(toBinding);
}

/** Lists the addresses of all instances, or of the one with this VRID. */
export function listAddresses(instances: readonly InstanceAddresses[], id?: number): AddressOnDevice[] {
  const lists = instances.map((one) => (id === undefined || one.virtualRouterId === id ? one.addresses : []));
  // Unlike `flatMap`, this copies thousands of addresses as one block.
  return ([] as AddressOnDevice[]).concat(...lists);
}

export function toBinding({ ip, device }: AddressOnDevice): VipBinding {
  return { vip: ip, device, announce: true };
}

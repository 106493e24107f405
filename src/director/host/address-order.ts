import { isAnnouncingDevice, type ObservedAddress } from '#host-network';

/**
 * Finds the IPv4 VIPs that come before the host's own first address on their interface. That happens when a DHCP client
 * removes its address and adds it again. The kubelet and Calico would take the VIP as the node's address at their next
 * start. IPv6 lists the newest address first, so no order of ours could help there.
 *
 * The host's own address has a subnet, whereas another program's VIP has none. An address with a subnet is never
 * returned, because the kernel would remove the other addresses of that subnet with it.
 * @param addresses in the kernel's order
 */
export function findLeadingVips(
  addresses: readonly ObservedAddress[],
  isVip: (address: ObservedAddress) => boolean,
): readonly ObservedAddress[] {
  const candidates = addresses.filter(
    ({ family, device, ip }) => family === 'IPv4' && isAnnouncingDevice(device) && !ip.startsWith('169.254.'),
  );
  return [...Map.groupBy(candidates, ({ device }) => device).values()].flatMap((deviceAddresses) => {
    const ownAddressIndex = deviceAddresses.findIndex(
      (address) => address.prefixLength < 32 && !isVip(address),
    );
    return deviceAddresses.filter(
      (address, index) => index < ownAddressIndex && address.prefixLength === 32 && isVip(address),
    );
  });
}

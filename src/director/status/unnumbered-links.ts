/**
 * Warns about VIPs that may belong on an unnumbered link, which is an interface without a subnet. A VIP outside the
 * host's subnets is announced on the interface of the default route. That is right for a second subnet on the same LAN,
 * and wrong for a VLAN in which the host has no address. Only the administrator knows which it is.
 */
import { ipFamily, type IpFamily } from '#base';
import {
  findUplink,
  vipAddressProtocol,
  type ObservedAddress,
  type ObservedLink,
  type VipBinding,
} from '#host-network/pure';
import type { Uplink, VipFault } from '#plan';
import { isLinkLocal } from '../host/facts.ts';

interface Network {
  readonly links: readonly ObservedLink[];
  readonly addresses: readonly ObservedAddress[];
  readonly uplinks: readonly Uplink[];
}

export function adviseOnUnnumberedLinks(
  bindings: readonly VipBinding[],
  network: Network,
): readonly VipFault[] {
  const unnumbered = { IPv4: listUnnumbered('IPv4', network), IPv6: listUnnumbered('IPv6', network) };
  if (unnumbered.IPv4.length + unnumbered.IPv6.length === 0) return [];
  return bindings.flatMap(({ vip, device, announce }) => {
    if (!announce || findUplink(vip, network.uplinks) !== undefined) return [];
    const family = ipFamily(vip);
    const others = unnumbered[family].filter((name) => name !== device);
    if (others.length === 0) return [];
    const message =
      `${vip} is in no subnet of this director, so it is announced on ${device}. If its network is on ` +
      `${others.slice(0, 3).join(' or ')}, where the host has no ${family} subnet, clients lose it, at the latest in a ` +
      "failover. Name its interface in the director's configuration, as in " +
      `failover.interfaces: [{ name: ${others[0]}, addresses: ["${vip}"] }]`;
    return { ip: vip, severity: 'warning', reason: 'InterfaceAssumed', message };
  });
}

/** Lists the VLANs without a subnet of this family, and the connected network cards and bonds without any. */
function listUnnumbered(family: IpFamily, { links, addresses }: Network): readonly string[] {
  const trunks = new Set(links.flatMap(({ kind, parentIndex }) => (kind === 'vlan' ? parentIndex : [])));
  const hasSubnet = ({ name, kind }: ObservedLink): boolean =>
    addresses.some(
      (address) =>
        address.device === name &&
        (kind !== 'vlan' || address.family === family) &&
        address.protocol !== vipAddressProtocol &&
        !isLinkLocal(address.ip),
    );
  // A port (`isPort`) is an interface that belongs to a bridge, a bond or a VRF.
  return links
    .filter(
      ({ index, hasCarrier, hasArp, isPort }) =>
        hasCarrier && hasArp && isPort !== true && !trunks.has(index),
    )
    .filter(({ kind }) => kind === 'vlan' || kind === 'bond' || kind === undefined)
    .filter((link) => !hasSubnet(link))
    .map(({ name }) => name);
}

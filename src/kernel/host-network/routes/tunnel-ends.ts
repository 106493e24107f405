import { ipFamily, type IpAddress } from '#base';
import { errno, kernelRejection, type NetlinkConnection } from '#netlink';
import { addLinkAddressRequest } from './node-path-codec.ts';
import {
  deleteVipRequest,
  setLinkDownRequest,
  setLinkUpRequest,
  type RouteRequest,
} from './rtnetlink-codec.ts';
import { addTunnelRequest, setReversePathFilterRequest } from './tunnel-codec.ts';
import type { ObservedAddress, ObservedLink, SysctlProfile } from '../types.ts';

/**
 * Directors reach nodes behind a router with `forwarding: TUN`. A node's kernel has one device per family that
 * decapsulates packets from any host. kube-proxy's rules for Services then handle them as if they had arrived on the
 * uplink.
 */
export const tunnelDevices = { IPv4: 'tunl0', IPv6: 'ip6tnl0' } as const;

const kinds = { IPv4: 'ipip', IPv6: 'ip6tnl' } as const;
const modules = { IPv4: 'ipip', IPv6: 'ip6_tunnel' } as const;

/**
 * With `rp_filter=2`, the device accepts packets whose reverse path leads through another device, but only if it has an
 * address. Without one, it drops them all.
 */
const tunnelDeviceAddress = '169.254.76.87' as IpAddress;
const rpFilterPath = `net/ipv4/conf/${tunnelDevices.IPv4}/rp_filter`;
const defaultRpFilterPath = 'net/ipv4/conf/default/rp_filter';

export interface TunnelHost {
  readonly connection: Pick<NetlinkConnection, 'batch'>;
  readonly listLinks: () => readonly ObservedLink[];
  readonly listAddresses: (links: readonly ObservedLink[]) => readonly ObservedAddress[];
  readonly readSysctls: (paths: Iterable<string>) => SysctlProfile;
}

/** Whether `rp_filter` is in loose mode. It is polled, because no kernel event reports a change. */
export function isRpFilterLoose({ readSysctls }: Pick<TunnelHost, 'readSysctls'>): boolean {
  return readSysctls([rpFilterPath]).get(rpFilterPath) === '2';
}

/**
 * Sets up the devices that decapsulate tunnelled packets on a node, as far as they are not set up yet. Pod networks
 * with IPIP use the same device. If it has their address, ours is not added: theirs works as well, and they would
 * remove ours again.
 * @returns what was missing
 * @throws LvsError when the kernel rejects a request
 */
export function ensureTunnelEnds(host: TunnelHost): readonly string[] {
  const hasIpv6 = host.readSysctls(['net/ipv6/conf/all/forwarding']).size > 0;
  const missing: string[] = [];
  for (const family of hasIpv6 ? (['IPv4', 'IPv6'] as const) : (['IPv4'] as const)) {
    const name = tunnelDevices[family];
    const find = (): ObservedLink | undefined => host.listLinks().find((link) => link.name === name);
    // The request makes the kernel load the module, which creates this device itself.
    const [error] =
      find() === undefined ? host.connection.batch([addTunnelRequest(name, kinds[family])]) : [];
    const link = find();
    if (link === undefined) {
      const hint = `Load the kernel module ${modules[family]} on the host.`;
      const { errno: value = errno.ENODEV } = error ?? {};
      throw kernelRejection({ errno: value, operation: 'RTM_NEWLINK', subject: name, hint });
    }
    const requests: RouteRequest[] = [];
    if (!link.isUp) {
      missing.push(`${name} up`);
      requests.push(setLinkUpRequest(link));
    }
    if (family === 'IPv4') {
      if (!host.listAddresses([link]).some(({ ip }) => ipFamily(ip) === 'IPv4')) {
        missing.push(`an address on ${name}`);
        requests.push(addLinkAddressRequest(tunnelDeviceAddress, link));
      }
      if (!isRpFilterLoose(host)) {
        missing.push(`rp_filter=2 on ${name}`);
        requests.push(setReversePathFilterRequest(link, 2));
      }
    }
    sendChanges(host, requests);
  }
  return missing;
}

/**
 * Undoes our configuration. The devices are kept, because the kernel would only recreate them. A device with foreign
 * addresses stays up.
 */
export function removeTunnelEnds(host: TunnelHost): void {
  const links = host.listLinks();
  const defaultRpFilter = Number(host.readSysctls([defaultRpFilterPath]).get(defaultRpFilterPath) ?? 0);
  for (const name of Object.values(tunnelDevices)) {
    const link = links.find((candidate) => candidate.name === name);
    if (link === undefined) continue;
    const addresses = host.listAddresses([link]).filter(({ ip }) => !ip.startsWith('fe80:'));
    const hasOurAddress = addresses.some(({ ip }) => ip === tunnelDeviceAddress);
    const hasForeignAddress = addresses.some(({ ip }) => ip !== tunnelDeviceAddress);
    sendChanges(host, [
      ...(hasOurAddress ? [deleteVipRequest(tunnelDeviceAddress, link)] : []),
      ...(name === tunnelDevices.IPv4 ? [setReversePathFilterRequest(link, defaultRpFilter)] : []),
      ...(hasForeignAddress ? [] : [setLinkDownRequest(link)]),
    ]);
  }
}

/** Sends the requests, and ignores errors that mean that another program has already made the change. */
function sendChanges({ connection }: TunnelHost, requests: readonly RouteRequest[]): void {
  const harmlessErrors: readonly unknown[] = [errno.EEXIST, errno.EADDRNOTAVAIL, errno.ENODEV];
  const error = connection
    .batch(requests)
    .find((result) => result !== undefined && !harmlessErrors.includes(result.errno));
  if (error !== undefined) throw error;
}

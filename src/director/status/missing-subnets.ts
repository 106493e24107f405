/**
 * The advice in each warning. A director without an address in a VIP's subnet may be in a second subnet on the same
 * LAN, or in another network. Only the administrator knows which it is, so the advice covers both cases.
 */
import type { IpAddress } from '#base';
import type { FailoverState } from '#failover';
import type { VipFault } from '#plan';

const remedies =
  'If clients cannot reach the VIP on that director, connect it to their network, or in a cluster select the other ' +
  'directors with announce.l2.allowedNodes in the AddressPool. If they can, list the subnet in uplinks[].cidrs of ' +
  "its configuration, together with that interface's own subnets.";

/**
 * Warns about the VIPs in whose subnet only some of the directors have an address.
 * @param hasCluster in a cluster, other directors are not reported, because each reports itself to the controller
 */
export function adviseOnMissingSubnets(
  failover: FailoverState | undefined,
  hasCluster: boolean,
): readonly VipFault[] {
  // `vipsOutsideSubnets` are the VIPs in whose subnet this director has no address, while another has.
  // `peersOutsideSubnets` are the other directors that lack a subnet which this one has.
  const { vipsOutsideSubnets = [], distantPeers: peersOutsideSubnets = [], groups = [] } = failover ?? {};
  const heldVips = new Set(
    vipsOutsideSubnets.length === 0 ? [] : groups.flatMap(({ isMaster, vips }) => (isMaster ? vips : [])),
  );
  const advise = (ip: IpAddress, reason: VipFault['reason'], finding: string): VipFault => ({
    ip,
    severity: 'warning',
    reason,
    message: `${finding} ${remedies}`,
  });
  const ownWarnings = vipsOutsideSubnets.map((ip) =>
    heldVips.has(ip)
      ? advise(
          ip,
          'HeldOutsideSubnet',
          `This director holds ${ip}, but only another one has an address in its subnet.`,
        )
      : advise(
          ip,
          'DirectorOutsideSubnet',
          `This director can take over ${ip}, but only another one has an address in its subnet.`,
        ),
  );
  const peersOfVip = Map.groupBy(
    hasCluster
      ? []
      : peersOutsideSubnets.flatMap(({ director, vips }) => vips.map((ip) => ({ ip, director }))),
    ({ ip }) => ip,
  );
  const peerWarnings = [...peersOfVip].map(([ip, peers]) =>
    advise(
      ip,
      'DirectorOutsideSubnet',
      peers
        .map(({ director }) => `The director ${director} can get ${ip}, but has no address in its subnet.`)
        .join(' '),
    ),
  );
  return [...ownWarnings, ...peerWarnings];
}

import type { IpAddress } from '#base';
import type { RealServerContext } from '../real-servers/server-maker.ts';
import type { RejectionList } from '../rejections.ts';
import type { DesiredRealServer, VirtualServicePlan } from '../types.ts';

type Servers = readonly (readonly [string, DesiredRealServer])[];

/**
 * Prevents forwarding loops. With DR and TUN, a packet reaches its real server still addressed to the VIP. If that
 * server is a director of the same service, its IPVS schedules the packet again, perhaps to the first director, and the
 * packet loops until its hop limit expires.
 *
 * So of the directors that are real servers too, at most one may send packets to the others. With VRRP, that is the
 * master, and each backup uses only the server on its own host. Without a VRRP role, none of them sends packets to
 * another director. If the other directors are unknown, this function only warns.
 */
export function breakForwardingLoops(
  plan: VirtualServicePlan,
  rules: RealServerContext,
  rejections: RejectionList,
): void {
  const { ownAddresses, otherDirectors, failover } = rules;
  const removedPeers = new Set<string>();
  let mayLoop = false;
  for (const { service, claims } of plan.services) {
    const directServers = [...service.realServers].filter(([, { config }]) => config.forwarding !== 'NAT');
    const localServers = directServers.filter(([, { key }]) => ownAddresses.has(key.rip));
    if (localServers.length === 0) continue;
    const peers = directServers.filter(([, { key }]) => otherDirectors?.has(key.rip) === true);
    const vips = claims.map(({ vip }) => vip);
    const role = findVrrpRole(localServers, vips, rules);
    // `servesPeers` notes that other directors send clients to this host's server. It is `Only` on a VRRP backup, which
    // gets no other clients.
    const servesPeers = role === 'Backup' ? 'Only' : 'Also';
    if (getsClientsOfPeers(directServers, vips, rules))
      for (const [name, server] of localServers) service.realServers.set(name, { ...server, servesPeers });
    // Without a cluster, `failover.directors` lists one address of each director. If this host is a real server under
    // another address, its peers may be too, and then cannot be recognised.
    const usesUnlistedAddress =
      failover?.isFromFiles && !localServers.some(([, { key }]) => failover.directors.includes(key.rip));
    const arePeersUnknown = otherDirectors === undefined || usesUnlistedAddress === true;
    mayLoop ||= arePeersUnknown && directServers.length > 1 && (role === undefined || peers.length === 0);
    // The master uses only the directors from which it gets messages, because a silent one may still have the IPVS
    // table of a master.
    for (const [name, { key, config, lastResort }] of peers) {
      if (role === 'Backup' || (role === 'Master' && rules.vrrpRole?.livePeers.includes(key.rip))) continue;
      service.realServers.delete(name);
      if (role === undefined) removedPeers.add(key.rip);
      if (role === undefined && (config.weight > 0 || lastResort)) service.omitsPeers = true;
    }
    // A VRRP backup uses only the server on its own host. The other servers stay as standbys, so that their health is
    // known at a takeover. Some of them also become a last resort, which gets clients only while no other server takes
    // any.
    for (const [name, server] of role === 'Backup' ? service.realServers : []) {
      const { key, config, isSorry } = server;
      const isLastResort = config.weight > 0 && !isSorry && otherDirectors?.has(key.rip) !== true;
      if (!ownAddresses.has(key.rip))
        service.realServers.set(name, {
          ...server,
          intent: 'Standby',
          lastResort: isLastResort ? config : undefined,
        });
    }
  }
  if (!mayLoop && removedPeers.size === 0) return;
  rejections.warn({
    object: plan.owner,
    path: ['spec', 'forwarding', 'method'],
    reason: 'DirectorIsRealServer',
    message: mayLoop
      ? 'This director is a real server of the service, too. If another real server is also a director, the two send ' +
        'packets to each other in a loop, and some clients get no response. Name such servers by their addresses in ' +
        'failover.directors, or use NAT, or real servers that are not directors.'
      : `This director is a real server of the service, and so are the directors ${[...removedPeers].join(', ')}. It ` +
        'sends no clients to them, because their packets would loop. Use NAT, or real servers that are not directors.',
  });
}

/**
 * Returns this director's VRRP role, if VRRP backups can act as real servers. For that, a backup needs the VIP on `lo`,
 * and all backups are assumed to have it there if this host does. In a cluster, the VIP on `lo` comes and goes with the
 * server's pod. So a master whose own pod takes no clients still assumes that the backups have it.
 * @returns undefined if the role does not decide, as for routed VIPs
 */
function findVrrpRole(
  localServers: Servers,
  vips: readonly IpAddress[],
  rules: RealServerContext,
): 'Master' | 'Backup' | undefined {
  const { vrrpRole: role, pools, hasCluster } = rules;
  if (role === undefined) return undefined;
  if (vips.every((vip) => role.loopbackVips.includes(vip)))
    return vips.every((vip) => role.heldVips.includes(vip)) ? 'Master' : 'Backup';
  const isLocalPodOut = hasCluster && localServers.every(([, { config }]) => config.weight === 0);
  return isLocalPodOut && role.isMaster && vips.every((vip) => pools.isAnnouncedByL2(vip))
    ? 'Master'
    : undefined;
}

/**
 * Whether another director sends clients to the real server on this host. With VRRP, the master does so while this host
 * is a backup. With routed VIPs, every director does so that is not a real server itself.
 */
function getsClientsOfPeers(
  directServers: Servers,
  vips: readonly IpAddress[],
  rules: RealServerContext,
): boolean {
  const { vrrpRole: role, pools, failover, ownAddresses } = rules;
  if (!vips.some((vip) => pools.isRouted(vip)))
    return vips.some((vip) => role?.loopbackVips.includes(vip) === true && !role.heldVips.includes(vip));
  const isServer = (ip: IpAddress) =>
    ownAddresses.has(ip) || directServers.some(([, { key }]) => key.rip === ip);
  return failover?.directors.every(isServer) === false;
}

import type { IpAddress } from '#base';
import type { RealServerRules } from '../real-servers/server-maker.ts';
import type { RejectionList } from '../rejections.ts';
import type { DesiredRealServer, VirtualServiceDraft } from '../types.ts';

type Servers = readonly (readonly [string, DesiredRealServer])[];

/**
 * Prevents forwarding loops. With DR and TUN, a packet reaches its real server still addressed to the VIP. If that
 * server is a director of the same service, its IPVS schedules the packet again, perhaps to the first director, and the
 * packet loops until its hop limit expires.
 *
 * So at most one of these directors may balance. Where VRRP elects it, that is the master, and the backups serve what
 * they get. Otherwise, each sends nothing to other directors. If they are unknown, it only warns.
 */
export function breakCircles(
  draft: VirtualServiceDraft,
  rules: RealServerRules,
  refusals: RejectionList,
): void {
  const { ownAddresses, otherDirectors, failover } = rules;
  const removed = new Set<string>();
  let isOpen = false;
  for (const { service, claims } of draft.services) {
    const keepers = [...service.realServers].filter(([, { config }]) => config.forwarding !== 'NAT');
    const own = keepers.filter(([, { key }]) => ownAddresses.has(key.rip));
    if (own.length === 0) continue;
    const peers = keepers.filter(([, { key }]) => otherDirectors?.has(key.rip) === true);
    const vips = claims.map(({ vip }) => vip);
    const role = findRole(own, vips, rules);
    const servesPeers = role === 'Backup' ? 'Only' : 'Also';
    if (getsClientsOfPeers(keepers, vips, rules))
      for (const [name, server] of own) service.realServers.set(name, { ...server, servesPeers });
    // Files list one address of each director. If this one goes by another, its peers may too.
    const isDisguised =
      failover?.isFromFiles && !own.some(([, { key }]) => failover.directors.includes(key.rip));
    const isUnknown = otherDirectors === undefined || isDisguised === true;
    isOpen ||= isUnknown && keepers.length > 1 && (role === undefined || peers.length === 0);
    // The master uses only the directors that it hears, because a silent one may still have the table of a master.
    for (const [name, { key, config, lastResort }] of peers) {
      if (role === 'Backup' || (role === 'Master' && rules.vrrpRole?.livePeers.includes(key.rip))) continue;
      service.realServers.delete(name);
      if (role === undefined) removed.add(key.rip);
      if (role === undefined && (config.weight > 0 || lastResort)) service.omitsPeers = true;
    }
    // A VRRP backup uses only its own server. It keeps the others as standbys, so that they are checked for a takeover.
    for (const [name, server] of role === 'Backup' ? service.realServers : []) {
      const { key, config, isSorry } = server;
      const isSpare = config.weight > 0 && !isSorry && otherDirectors?.has(key.rip) !== true;
      if (!ownAddresses.has(key.rip))
        service.realServers.set(name, {
          ...server,
          intent: 'Standby',
          lastResort: isSpare ? config : undefined,
        });
    }
  }
  if (!isOpen && removed.size === 0) return;
  refusals.warn({
    object: draft.owner,
    path: ['spec', 'forwarding', 'method'],
    reason: 'DirectorIsRealServer',
    message: isOpen
      ? 'This director is a real server of the service, too. If another real server is also a director, the two send ' +
        'packets to each other in a loop, and some clients get no response. Name such servers by their addresses in ' +
        'failover.directors, or use NAT, or real servers that are not directors.'
      : `This director is a real server of the service, and so are the directors ${[...removed].join(', ')}. It ` +
        'sends no clients to them, because their packets would loop. Use NAT, or real servers that are not directors.',
  });
}

/**
 * Returns this director's VRRP role, provided that VRRP backups can serve, for which they need the VIP on `lo`. They are
 * assumed to have it if this host does, or if its pod takes no clients, because the address comes and goes with the pod.
 * @returns undefined if the role does not decide, as for routed VIPs
 */
function findRole(
  own: Servers,
  vips: readonly IpAddress[],
  rules: RealServerRules,
): 'Master' | 'Backup' | undefined {
  const { vrrpRole: role, pools, hasCluster } = rules;
  if (role === undefined) return undefined;
  if (vips.every((vip) => role.loopbackVips.includes(vip)))
    return vips.every((vip) => role.heldVips.includes(vip)) ? 'Master' : 'Backup';
  const isOut = hasCluster && own.every(([, { config }]) => config.weight === 0);
  return isOut && role.isMaster && vips.every((vip) => pools.isAnnouncedByL2(vip)) ? 'Master' : undefined;
}

/** Whether another director sends clients to this one: the master, or with routed VIPs one that is no server itself. */
function getsClientsOfPeers(keepers: Servers, vips: readonly IpAddress[], rules: RealServerRules): boolean {
  const { vrrpRole: role, pools, failover, ownAddresses } = rules;
  if (!vips.some((vip) => pools.isRouted(vip)))
    return vips.some((vip) => role?.loopbackVips.includes(vip) === true && !role.heldVips.includes(vip));
  const isServer = (ip: IpAddress) => ownAddresses.has(ip) || keepers.some(([, { key }]) => key.rip === ip);
  return failover?.directors.every(isServer) === false;
}

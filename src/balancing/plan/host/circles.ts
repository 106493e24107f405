import type { IpAddress } from '#base';
import type { RealServerRules } from '../real-servers/server-maker.ts';
import type { RejectionList } from '../rejections.ts';
import type { DesiredRealServer, VirtualServiceDraft } from '../types.ts';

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
    const own = keepers.map(([, { key }]) => key.rip).filter((rip) => ownAddresses.has(rip));
    if (keepers.length < 2 || own.length === 0) continue;
    const vips = claims.map(({ vip }) => vip);
    if (followRole(service.realServers, vips, rules)) continue;
    // Files list one address of each director. If this one goes by another, its peers may too.
    const isDisguised =
      failover?.isFromFiles === true && !own.some((rip) => failover.directors.includes(rip));
    isOpen ||= otherDirectors === undefined || isDisguised;
    for (const [name, { key }] of keepers) {
      if (otherDirectors?.has(key.rip) !== true) continue;
      removed.add(key.rip);
      service.realServers.delete(name);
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
 * Leaves a backup only its own servers. The master leaves out a director that is silent, because that one may
 * still have the table of a master.
 * @returns false if the role does not decide, as for routed VIPs
 */
function followRole(
  servers: Map<string, DesiredRealServer>,
  vips: readonly IpAddress[],
  { ownAddresses, otherDirectors, vrrpRole }: RealServerRules,
): boolean {
  const isPeer = ({ key, config }: DesiredRealServer): boolean =>
    config.forwarding !== 'NAT' && otherDirectors?.has(key.rip) === true;
  if (vrrpRole === undefined || !vips.every((vip) => vrrpRole.loopbackVips.includes(vip))) return false;
  if (![...servers.values()].some(isPeer)) return false;
  const isMaster = vips.every((vip) => vrrpRole.heldVips.includes(vip));
  for (const [name, server] of servers) {
    const { rip } = server.key;
    if (isMaster ? isPeer(server) && !vrrpRole.livePeers.includes(rip) : !ownAddresses.has(rip))
      servers.delete(name);
  }
  return true;
}

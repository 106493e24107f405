import { formatCidr, isInCidr, type Cidr, type IpAddress } from '#base';
import type { RealServerRules } from '../real-servers/server-maker.ts';
import type { RejectionList } from '../rejections.ts';
import type { Uplink, VirtualServiceDraft } from '../types.ts';

/**
 * A real server responds directly to a client in its own subnet, so NAT cannot restore the VIP as the source. This
 * warns if the service is evidently meant for such clients. Call it for services without SNAT. SNAT is not added for
 * them, because a server that routes everything through the director works, and may rely on client addresses.
 */
export function warnOfOwnNetwork(
  draft: VirtualServiceDraft,
  { ownAddresses }: Pick<RealServerRules, 'ownAddresses'>,
  uplinks: readonly Uplink[],
  refusals: RejectionList,
): void {
  const ranges = draft.resource.spec.sourceRanges.filter(({ prefixLength }) => prefixLength > 0);
  const subnets = uplinks.flatMap((uplink) => uplink.subnets);
  const vipSubnets = subnets.filter((subnet) => draft.vips.some((vip) => isInCidr(vip, subnet)));
  const findClients = (rip: IpAddress): Cidr | undefined => {
    if (ranges.length === 0) return vipSubnets.find((subnet) => isInCidr(rip, subnet));
    const own = subnets.filter((subnet) => isInCidr(rip, subnet));
    return ranges.find(
      (range) => isInCidr(rip, range) || own.some((subnet) => isInCidr(range.address, subnet)),
    );
  };
  if (ranges.length === 0 && vipSubnets.length === 0) return;
  for (const { service } of draft.services) {
    for (const { key, config } of service.realServers.values()) {
      // A server that refuses its clients has the VIP as its address.
      const isLocal = ownAddresses.has(key.rip) || draft.vips.includes(key.rip);
      const clients = config.forwarding === 'NAT' && !isLocal ? findClients(key.rip) : undefined;
      if (clients === undefined) continue;
      const subject = ranges.length === 0 ? "The VIP's subnet" : 'The source range';
      refusals.warn({
        object: draft.owner,
        path: ['spec', ranges.length === 0 ? 'forwarding' : 'sourceRanges'],
        reason: 'ClientsBesideServers',
        message:
          `${subject} ${formatCidr(clients)} includes neighbours of the real server ${key.rip}. With NAT, such ` +
          'clients get no response, because it bypasses the director. To serve them, use sourceNAT: true' +
          (service.isOnNode ? '.' : ', DR or TUN.'),
      });
      return;
    }
  }
}

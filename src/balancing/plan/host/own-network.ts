import { formatCidr, isInCidr, type Cidr, type IpAddress } from '#base';
import type { RealServerContext } from '../real-servers/server-maker.ts';
import type { RejectionList } from '../rejections.ts';
import type { Uplink, VirtualServicePlan } from '../types.ts';

/**
 * A real server responds directly to a client in its own subnet, so NAT cannot restore the VIP as the source. This
 * warns if the service is evidently meant for such clients. Call it for services without SNAT. SNAT is not added for
 * them, because a server that routes everything through the director works, and may rely on client addresses.
 */
export function warnOfSameSubnet(
  plan: VirtualServicePlan,
  { ownAddresses }: Pick<RealServerContext, 'ownAddresses'>,
  uplinks: readonly Uplink[],
  rejections: RejectionList,
): void {
  const ranges = plan.resource.spec.sourceRanges.filter(({ prefixLength }) => prefixLength > 0);
  const subnets = uplinks.flatMap((uplink) => uplink.subnets);
  const vipSubnets = subnets.filter((subnet) => plan.vips.some((vip) => isInCidr(vip, subnet)));
  const findClientNetwork = (rip: IpAddress): Cidr | undefined => {
    if (ranges.length === 0) return vipSubnets.find((subnet) => isInCidr(rip, subnet));
    const serverSubnets = subnets.filter((subnet) => isInCidr(rip, subnet));
    return ranges.find(
      (range) => isInCidr(rip, range) || serverSubnets.some((subnet) => isInCidr(range.address, subnet)),
    );
  };
  if (ranges.length === 0 && vipSubnets.length === 0) return;
  for (const { service } of plan.services) {
    for (const { key, config } of service.realServers.values()) {
      // Local servers are skipped. They include the entry of a RealServer with `refuse`, by which the director itself
      // refuses clients, because its address is the VIP.
      const isLocal = ownAddresses.has(key.rip) || plan.vips.includes(key.rip);
      const clientNetwork = config.forwarding === 'NAT' && !isLocal ? findClientNetwork(key.rip) : undefined;
      if (clientNetwork === undefined) continue;
      const subject = ranges.length === 0 ? "The VIP's subnet" : 'The source range';
      rejections.warn({
        object: plan.owner,
        path: ['spec', ranges.length === 0 ? 'forwarding' : 'sourceRanges'],
        reason: 'ClientsBesideServers',
        message:
          `${subject} ${formatCidr(clientNetwork)} includes neighbours of the real server ${key.rip}. With NAT, such ` +
          'clients get no response, because it bypasses the director. To serve them, use sourceNAT: true' +
          (service.isOnNode ? '.' : ', DR or TUN.'),
      });
      return;
    }
  }
}

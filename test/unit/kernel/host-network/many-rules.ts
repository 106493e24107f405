import { parseCidr, parseIpAddress, type IpAddress } from '#base';
import { emptyPacketRules, type PacketRules } from '#host-network';

export const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index);
export const vipOf = (index: number): IpAddress => parseIpAddress(`198.18.${index >> 8}.${index & 255}`);

/** Services with source ranges on a node with a firewall and kube-proxy. Each has its servers in another network. */
export function rulesOnNode(services: readonly number[]): PacketRules {
  const ports = { protocol: 'TCP', port: 80, endPort: 80 } as const;
  const spans = services.map((index) => ({ vip: vipOf(index), ...ports }));
  return {
    ...emptyPacketRules,
    claims: spans.map((span) => ({ ...span, sourceRanges: [parseCidr('192.0.2.0/24')], mark: undefined })),
    tracked: spans,
    acceptedFirst: spans,
    answers: services.map((index) => ({
      network: parseIpAddress(`10.${index >> 8}.${index & 255}.0`),
      ...ports,
    })),
    acceptIn: ['IPv4 PREROUTING', 'IPv4 INPUT', 'IPv4 FORWARD'],
    uplinks: ['eth0'],
  };
}

import { ipFamily, parseCidr, parseIpAddress } from '#base';
import { hostChainNames, type PacketRules, type Ring } from '../../src/kernel/host-network/types.ts';

const families = ['IPv4', 'IPv6'] as const;
const networks = { IPv4: parseCidr('198.18.0.0/25'), IPv6: parseCidr('2001:db8:a::/49') };
const both = (host: number) => [`192.0.2.${host}`, `2001:db8:c::${host}`].map((text) => parseIpAddress(text));
const spans = (host: number, port: number, endPort = port, protocol = 'TCP') =>
  both(host).map((vip) => ({ vip, protocol, port, endPort }));

/** The rules of a director with every feature, in both families, on a host with a firewall. */
export function everyRule(record: Ring['record'] = 'Nftables'): PacketRules {
  const [ftp, grouped, udp, direct] = [
    spans(150, 21),
    spans(151, 8000, 9000),
    spans(151, 53, 53, 'UDP'),
    spans(152, 80),
  ];
  const peers = both(2);
  return {
    vips: [],
    claims: [
      ...[...ftp, ...udp, ...direct].map((span) => ({ ...span, sourceRanges: [], mark: undefined })),
      ...grouped.map((span) => ({ ...span, sourceRanges: [networks[ipFamily(span.vip)]], mark: 0x40000001 })),
    ],
    sourceNat: [...ftp, ...grouped, ...udp],
    tracked: [...ftp, ...grouped, ...udp],
    sourceVips: both(150),
    openVips: both(152),
    ftp,
    direct,
    directTracking: 'Openings',
    mssClamps: direct.map((span) => ({ ...span, mss: 1400 })),
    acceptedFirst: grouped,
    servedHere: grouped,
    answers: ['198.51.100.0', '2001:db8:5::'].map((text) => ({
      network: parseIpAddress(text),
      protocol: 'TCP',
      port: 80,
      endPort: 80,
    })),
    acceptIn: families.flatMap((family) => hostChainNames.map((name) => `${family} ${name}`)),
    uplinks: ['eth0'],
    hasNodePaths: true,
    peers,
    untrackedPeers: peers,
    syncSources: peers.slice(0, 1),
    passing: { device: 'eth0', directors: ['02:00:5e:10:00:0a'] },
    routed: direct,
    ring: {
      devices: ['eth0'],
      members: peers,
      idleSeconds: 900,
      finSeconds: 120,
      isJoining: false,
      hasTunnel: true,
      copies: ['IPv6'],
      record,
    },
    interceptions: families.map((family) => ({
      family,
      mark: 0x60000080,
      ports: [{ protocol: 'TCP', port: 3128, endPort: 3128 }],
      sources: [networks[family]],
      destinations: [networks[family]],
      exemptSources: [],
      exemptDestinations: [],
      action: 'Refuse',
    })),
  };
}

import { healthCheckTypes, schedulerNames } from '#api';
import { apiVersion } from '../../../support/objects.ts';
import { clusterRefusals } from './cluster-refusal-table.ts';
import { healthRefusals } from './health-refusal-table.ts';
import { addressPool, realServer, virtualService, type RefusalRow } from './objects.ts';
import { realServerRefusals } from './real-server-refusal-table.ts';
import { weightObstacles, weightRefusals } from './weight-refusal-table.ts';

const schedulerList = schedulerNames.join(', ');
const tunnel = (method: string, fields: object) => virtualService({ forwarding: { method, tunnel: fields } });
const network = { network: '0.0.0.0/0', pool: 'caches' };
const intercepting = (spec: object) =>
  virtualService({
    addresses: [network],
    sourceRanges: ['10.0.0.0/8'],
    forwarding: { method: 'DR' },
    ...spec,
  });
const intercept = { sourceRanges: ['10.0.0.0/8'], networks: ['0.0.0.0/0'], ports: [{ port: 80 }] };
const onlyNetworks =
  'InterceptMismatch: spec.addresses has a network, so each entry needs network and pool, and no other field';
/** What one object can get wrong, and every problem that is told about it. */
export const refusals: readonly RefusalRow[] = [
  // Structure
  [
    'nothing',
    null,
    'InvalidValue: the object must be a mapping with apiVersion, kind, metadata and spec, not empty (null)',
  ],
  [
    'a list',
    [],
    'InvalidValue: the object must be a mapping with apiVersion, kind, metadata and spec, not a list of 0; ' +
      'write several objects one after another, or as items of a kind: List',
  ],
  [
    'an object without apiVersion',
    { kind: 'VirtualService' },
    `MissingField: apiVersion is required: write apiVersion: ${apiVersion}`,
  ],
  [
    'an object without kind',
    { apiVersion },
    'MissingField: kind is required: one of VirtualService, RealServer, AddressPool, Director, ' +
      'BalancingPolicy, BGPPeer',
  ],
  [
    'a kind of others',
    { apiVersion: 'apps/v1', kind: 'Deployment' },
    'ForeignKind: apiVersion "apps/v1" with kind "Deployment" is not one of ours; correct them, or remove the object',
  ],
  [
    'the VirtualService of others',
    { apiVersion: 'networking.istio.io/v1', kind: 'VirtualService' },
    'ForeignKind: apiVersion "networking.istio.io/v1" with kind "VirtualService" is not one of ours; ' +
      `write apiVersion: ${apiVersion}`,
  ],
  [
    'another version',
    { apiVersion: 'networking.lvs-operator.io/v1', kind: 'VirtualService' },
    'UnknownVersion: apiVersion "networking.lvs-operator.io/v1" is a version that this release does ' +
      `not read; write ${apiVersion}`,
  ],
  [
    'a misspelt kind',
    { apiVersion, kind: 'RealServers' },
    `UnknownKind: kind "RealServers" does not exist in ${apiVersion}; did you mean "RealServer"?`,
  ],
  [
    'an unknown kind',
    { apiVersion, kind: 'Gateway' },
    `UnknownKind: kind "Gateway" does not exist in ${apiVersion}; known kinds are VirtualService, ` +
      'RealServer, AddressPool, Director, BalancingPolicy, BGPPeer',
  ],
  [
    'no metadata and no spec',
    { apiVersion, kind: 'RealServer' },
    'MissingField: metadata is required: a mapping of fields',
    'MissingField: spec is required: a mapping of fields',
  ],
  [
    'an unknown field at the top',
    { ...Object(virtualService()), data: {} },
    'UnknownField: data is not a field here; known fields are apiVersion, kind, metadata, spec, status',
  ],
  [
    'a misspelt field',
    virtualService({ schedular: 'rr' }),
    'UnknownField: spec.schedular is not a field here; did you mean "scheduler"?',
  ],
  [
    'a field that belongs to another kind',
    virtualService({ weight: 1 }),
    'UnknownField: spec.weight is not a field here; known fields are addresses, addressFamilies, ' +
      'missingAddresses, ' +
      'shareAddressesWith, ports, portGrouping, scheduler, schedulerFlags, forwarding, persistence, onePacket, ' +
      'sourceRanges, whenUnavailable, healthCheck, onFailure, quorum, expectedUp, sorryServer, panicThresholdPercent, ' +
      'slowStart, ignoredClientFaults, drain, weightPolicy',
  ],
  [
    'a firewall mark',
    virtualService({ fwmark: 1 }),
    'UnknownField: spec.fwmark is not a field here: portGrouping Together uses a firewall mark that ' +
      'the director chooses',
  ],
  // Metadata
  [
    'a name in capitals',
    virtualService({}, { name: 'Web' }),
    'InvalidValue: metadata.name must be a name: at most 253 lower-case letters, digits, "-" and ' +
      '".", beginning and ending with a letter or digit, not "Web"',
  ],
  [
    'no name',
    virtualService({}, { name: undefined }),
    'MissingField: metadata.name is required: a name: at most 253 lower-case letters, digits, "-" ' +
      'and ".", beginning and ending with a letter or digit',
  ],
  [
    'a generated name',
    virtualService({}, { generateName: 'web-' }),
    'UnknownField: metadata.generateName cannot be used here: a file needs a fixed metadata.name',
  ],
  [
    'a label that YAML made a number',
    virtualService({}, { labels: { tier: 1 } }),
    'InvalidValue: metadata.labels.tier must be text; put the value in quotes',
  ],
  [
    'a namespace on a cluster-wide kind',
    addressPool({}, { namespace: 'default' }),
    'UnknownField: metadata.namespace does not belong here: this kind is cluster-wide; remove it',
  ],
  // Addresses
  [
    'an empty list of addresses',
    virtualService({ addresses: [] }),
    'InvalidValue: spec.addresses must have 1 to 32 entries, not 0',
  ],
  [
    'too many addresses',
    virtualService({
      addresses: Array.from({ length: 33 }, (_, index) => ({ ip: `2001:db8::${index.toString(16)}` })),
    }),
    'InvalidValue: spec.addresses must have 1 to 32 entries, not 33',
  ],
  [
    'an address with a leading zero',
    virtualService({ addresses: [{ ip: '192.0.2.010' }] }),
    'InvalidValue: spec.addresses[0].ip must be an IP address: "192.0.2.010" is not an IP address.',
  ],
  [
    'an address with a port',
    virtualService({ addresses: [{ ip: '192.0.2.1:80' }] }),
    'InvalidValue: spec.addresses[0].ip must be an IP address: "192.0.2.1:80" is not an IP address.',
  ],
  [
    'an IPv4-mapped address',
    virtualService({ addresses: [{ ip: '::ffff:192.0.2.1' }] }),
    'InvalidValue: spec.addresses[0].ip must be an IP address: "::ffff:192.0.2.1" is an IPv4-mapped ' +
      'IPv6 address; write the IPv4 address.',
  ],
  [
    'an address that YAML made a number',
    virtualService({ addresses: [{ ip: 192.2 }] }),
    'InvalidValue: spec.addresses[0].ip must be an IP address, not 192.2',
  ],
  [
    'one address in two spellings',
    virtualService({ addresses: [{ ip: '2001:db8::1' }, { ip: '2001:DB8:0::1' }] }),
    'DuplicateAddress: spec.addresses[1].ip repeats 2001:db8::1 of entry 0; write it once',
  ],
  [
    'an ip of another family',
    virtualService({ addresses: [{ ip: '192.0.2.1', family: 'IPv6' }] }),
    'AddressFamilyMismatch: spec.addresses[0].family is IPv6, but 192.0.2.1 is IPv4',
  ],
  [
    'a key for an address that is named',
    virtualService({ addresses: [{ ip: '192.0.2.1', sharedAs: 'web' }] }),
    'AddressKeyUnused: spec.addresses[0].sharedAs has no effect beside ip: every VirtualService of the namespace can ' +
      'name it; remove it',
  ],
  [
    'addressFamilies beside addresses',
    virtualService({ addresses: [{ ip: '192.0.2.1' }], addressFamilies: ['IPv4'] }),
    'AddressFamiliesUnused: spec.addressFamilies has no effect beside spec.addresses; remove one of them',
  ],
  [
    'a family twice',
    virtualService({ addressFamilies: ['IPv4', 'IPv4'] }),
    'AddressFamiliesUnused: spec.addressFamilies[1] repeats IPv4 of entry 0; write it once',
  ],
  [
    'a source range with host bits',
    virtualService({ sourceRanges: ['10.0.0.1/8'] }),
    'InvalidValue: spec.sourceRanges[0] must be a network such as 192.0.2.0/24 or 2001:db8::/32: ' +
      '"10.0.0.1/8" has host bits set; did you mean 10.0.0.0/8?',
  ],
  [
    'a source range twice',
    virtualService({ sourceRanges: ['10.0.0.0/8', '10.0.0.0/8'] }),
    'DuplicateSourceRange: spec.sourceRanges[1] repeats 10.0.0.0/8 of entry 0; write it once',
  ],
  // Ports
  ['no ports', virtualService({ ports: undefined }), 'MissingField: spec.ports is required: a list'],
  [
    'an empty list of ports',
    virtualService({ ports: [] }),
    'InvalidValue: spec.ports must have 1 to 1024 entries, not 0',
  ],
  [
    'ports that are no list',
    virtualService({ ports: { port: 80 } }),
    'InvalidValue: spec.ports must be a list, not a mapping; write [ … ], or begin each entry with "- "',
  ],
  [
    'port 0',
    virtualService({ ports: [{ port: 0 }] }),
    'InvalidValue: spec.ports[0].port must be a whole number from 1 to 65535, not 0',
  ],
  [
    'port 65536',
    virtualService({ ports: [{ port: 65536 }] }),
    'InvalidValue: spec.ports[0].port must be a whole number from 1 to 65535, not 65536',
  ],
  [
    'half a port',
    virtualService({ ports: [{ port: 80.5 }] }),
    'InvalidValue: spec.ports[0].port must be a whole number from 1 to 65535, not 80.5',
  ],
  [
    'a port in quotes',
    virtualService({ ports: [{ port: '80' }] }),
    'InvalidValue: spec.ports[0].port must be a whole number from 1 to 65535, not the text "80" ' +
      '(remove the quotes)',
  ],
  [
    'a port in octal',
    virtualService({ ports: [{ port: '0o120' }] }),
    'InvalidValue: spec.ports[0].port must be a whole number from 1 to 65535, not the text "0o120" ' +
      '(write it in decimal)',
  ],
  [
    'a port beyond all integers',
    virtualService({ ports: [{ port: 1e30 }] }),
    'InvalidValue: spec.ports[0].port must be a whole number from 1 to 65535, not 1e+30',
  ],
  [
    'a protocol in lower case',
    virtualService({ ports: [{ port: 80, protocol: 'tcp' }] }),
    'InvalidValue: spec.ports[0].protocol must be one of TCP, UDP, SCTP, not "tcp"; did you mean "TCP"?',
  ],
  [
    'two ports without names',
    virtualService({ ports: [{ name: 'a', port: 80 }, { port: 443 }] }),
    'PortNameMissing: spec.ports[1].name is required when there are several ports: RealServers join ' +
      'their ports by name',
  ],
  [
    'a port name twice',
    virtualService({
      ports: [
        { name: 'a', port: 80 },
        { name: 'a', port: 443 },
      ],
    }),
    'DuplicatePortName: spec.ports[1].name repeats a of entry 0; write it once',
  ],
  [
    'a port twice',
    virtualService({
      ports: [
        { name: 'a', port: 80 },
        { name: 'b', port: 80 },
      ],
    }),
    'DuplicatePort: spec.ports[1].port overlaps TCP port 80 of entry 0; write it once',
  ],
  [
    'a port inside a range',
    virtualService({
      portGrouping: 'Together',
      ports: [
        { name: 'a', port: 80, endPort: 90 },
        { name: 'b', port: 85 },
      ],
    }),
    'DuplicatePort: spec.ports[1].port overlaps TCP port 80 of entry 0; write it once',
  ],
  [
    'a range that ends before it begins',
    virtualService({ portGrouping: 'Together', ports: [{ port: 90, endPort: 80 }] }),
    'PortRangeInvalid: spec.ports[0].endPort is 80, before the first port 90 of its range',
  ],
  [
    'a range with Separate',
    virtualService({ ports: [{ port: 80, endPort: 90 }] }),
    'PortRangeInvalid: spec.ports[0].endPort needs portGrouping: Together; with Separate, list the ports one ' +
      'by one',
  ],
  ...[
    { forwarding: { method: 'DR' }, ports: [{ port: 80, targetPort: 81 }] },
    { portGrouping: 'Together', ports: [{ port: 80, endPort: 90, targetPort: 81 }] },
  ].map((spec) => [
    `a targetPort with ${Object.keys(spec)[0]}`,
    virtualService(spec),
    'TargetPortMismatch: spec.ports[0].targetPort must equal port, because DR, TUN and ranges keep the port; let the ' +
      'servers listen on that port, or use NAT for a single port',
  ]),
  [
    'a targetPort in quotes',
    virtualService({ ports: [{ port: 80, targetPort: '81' }] }),
    'InvalidValue: spec.ports[0].targetPort must be a port from 1 to 65535, or the name of a container port, not the text "81" (remove the quotes)',
  ],
  // Scheduler
  [
    'an unknown scheduler',
    virtualService({ scheduler: 'fastest' }),
    `InvalidValue: spec.scheduler must be one of ${schedulerList}, not "fastest"`,
  ],
  [
    'a misspelt scheduler',
    virtualService({ scheduler: 'wcl' }),
    `InvalidValue: spec.scheduler must be one of ${schedulerList}, not "wcl"; did you mean "wlc"?`,
  ],
  [
    'an unknown flag',
    virtualService({ scheduler: 'sh', schedulerFlags: ['flag-1'] }),
    'InvalidValue: spec.schedulerFlags[0] must be one of sh-port, sh-fallback, mh-port, mh-fallback, not "flag-1"',
  ],
  [
    'a flag on the wrong scheduler',
    virtualService({ scheduler: 'rr', schedulerFlags: ['sh-port'] }),
    'SchedulerFlagMismatch: spec.schedulerFlags[0] sh-port applies to scheduler sh only, and spec.scheduler is rr',
  ],
  [
    'an sh flag on mh',
    virtualService({ scheduler: 'mh', schedulerFlags: ['sh-fallback'] }),
    'SchedulerFlagMismatch: spec.schedulerFlags[0] sh-fallback applies to scheduler sh only, and ' +
      'spec.scheduler is mh',
  ],
  [
    'a flag twice',
    virtualService({ scheduler: 'mh', schedulerFlags: ['mh-port', 'mh-port'] }),
    'SchedulerFlagMismatch: spec.schedulerFlags[1] repeats mh-port of entry 0; write it once',
  ],
  // Forwarding
  [
    'a method in lower case',
    virtualService({ forwarding: { method: 'dr' } }),
    'InvalidValue: spec.forwarding.method must be one of NAT, DR, TUN, not "dr"; did you mean "DR"?',
  ],
  [
    'a tunnel with DR',
    tunnel('DR', {}),
    'TunnelMismatch: spec.forwarding.tunnel applies to method TUN only, and the method is DR; remove one of them',
  ],
  [
    'GUE without a port',
    tunnel('TUN', { type: 'GUE' }),
    'TunnelMismatch: spec.forwarding.tunnel.port is required: GUE needs the UDP port of the real servers',
  ],
  [
    'IPIP with a port',
    tunnel('TUN', { port: 6080 }),
    'TunnelMismatch: spec.forwarding.tunnel.port applies to GUE only; IPIP has no port',
  ],
  [
    'IPIP with a checksum',
    tunnel('TUN', { checksum: 'Checksum' }),
    'TunnelMismatch: spec.forwarding.tunnel.checksum must be None: IPIP has no checksum of its own',
  ],
  [
    'GRE with a remote checksum',
    tunnel('TUN', { type: 'GRE', checksum: 'RemoteChecksum' }),
    'TunnelMismatch: spec.forwarding.tunnel.checksum must be None or Checksum: RemoteChecksum is for GUE',
  ],
  [
    'a quorum without a minimum',
    virtualService({ quorum: { countIn: 'Weight' } }),
    'QuorumInvalid: spec.quorum needs exactly one of minimum and minimumPercent',
  ],
  [
    'a quorum that can never be lost',
    virtualService({ quorum: { minimumPercent: 30, hysteresis: 30 } }),
    'QuorumInvalid: spec.quorum.hysteresis must be below the minimum, or the quorum could never be lost',
  ],
  [
    'a sorry server in a tunnel that is none',
    virtualService({
      sorryServer: { addresses: ['198.51.100.9'], forwarding: { method: 'DR', tunnel: {} } },
    }),
    'SorryServerTunnelMismatch: spec.sorryServer.forwarding.tunnel applies to method TUN only, and the method is DR; ' +
      'remove one of them',
  ],
  [
    'a sorry server whose check asks nothing',
    virtualService({ sorryServer: { addresses: ['198.51.100.9'], healthCheck: {} } }),
    `HealthCheckInvalid: spec.sorryServer.healthCheck needs exactly one of ${healthCheckTypes.join(', ')}`,
  ],
  [
    'panic beside a sorry server',
    virtualService({ sorryServer: { addresses: ['198.51.100.9'] }, panicThresholdPercent: 50 }),
    'PanicBesideSorryServer: spec.panicThresholdPercent cannot be combined with sorryServer: directors would ' +
      'ignore health before they use the sorry server; remove one of them',
  ],
  ...['rr', 'lc', 'fo', 'ovf', 'dh', 'sh', 'mh'].map((scheduler): RefusalRow => [
    `slow start under ${scheduler}`,
    virtualService({ scheduler, slowStart: { durationSeconds: 30 } }),
    `SlowStartMismatch: spec.slowStart does not work with ${scheduler}, which ${weightObstacles[scheduler]}; ` +
      'use wrr or wlc, or remove it',
  ]),
  [
    'a ping through a virtual service',
    realServer({ healthCheck: { icmp: {}, through: 'virtualService' } }),
    'HealthCheckInvalid: spec.healthCheck.through is not possible with icmp, script and none, because they connect to no port',
  ],
  [
    'a health check by an unknown name',
    virtualService({ healthCheck: { htpp: {} } }),
    'UnknownField: spec.healthCheck.htpp is not a field here; did you mean "http"?',
  ],
  [
    'sourceNAT with TUN',
    virtualService({ forwarding: { method: 'TUN', sourceNAT: true } }),
    'SourceNATMismatch: spec.forwarding.sourceNAT works with method NAT only: with TUN the real ' +
      'server replies to the client directly',
  ],
  [
    'deliverTo Node with NAT',
    virtualService({ forwarding: { deliverTo: 'Node' } }),
    'DeliveryMismatch: spec.forwarding.deliverTo needs method DR or TUN, since nodes know the virtual address and no other',
  ],
  [
    'deliverTo Node with weights by connections',
    virtualService({ forwarding: { method: 'DR', deliverTo: 'Node' }, weightPolicy: { type: 'InFlight' } }),
    'NodesHaveNoLoad: spec.weightPolicy.type cannot be InFlight: with deliverTo Node directors count the connections of ' +
      'nodes and not of pods; use Static or CPULimit',
  ],
  [
    'sourceNAT on one real server',
    realServer({ forwarding: { method: 'NAT', sourceNAT: true } }),
    'UnknownField: spec.forwarding.sourceNAT belongs to the VirtualService: it holds for all of its real servers',
  ],
  // One packet, persistence, drain
  [
    'onePacket on TCP',
    virtualService({ onePacket: true }),
    'OnePacketMismatch: spec.onePacket works for UDP only, and port 80 is TCP; remove it',
  ],
  [
    'onePacket with persistence',
    virtualService({ onePacket: true, ports: [{ protocol: 'UDP', port: 53 }], persistence: {} }),
    'OnePacketMismatch: spec.onePacket chooses a real server for every datagram, which contradicts ' +
      'spec.persistence; remove one of them',
  ],
  [
    'onePacket said with yes',
    virtualService({ onePacket: 'yes' }),
    'InvalidValue: spec.onePacket must be true or false, not "yes" (in YAML 1.2 only true is true)',
  ],
  [
    'persistence for 32 days',
    virtualService({ persistence: { timeoutSeconds: 32 * 86400 } }),
    'InvalidValue: spec.persistence.timeoutSeconds must be a whole number from 1 to 2678400, not 2764800',
  ],
  [
    'an IPv4 prefix of 33',
    virtualService({ persistence: { ipv4PrefixLength: 33 } }),
    'InvalidValue: spec.persistence.ipv4PrefixLength must be a whole number from 1 to 32, not 33',
  ],
  [
    'an IPv6 prefix of 129',
    virtualService({ persistence: { ipv6PrefixLength: 129 } }),
    'InvalidValue: spec.persistence.ipv6PrefixLength must be a whole number from 1 to 128, not 129',
  ],
  [
    'a negative drain',
    virtualService({ drain: { timeoutSeconds: -1 } }),
    'InvalidValue: spec.drain.timeoutSeconds must be a whole number from 0 to 604800, not -1',
  ],
  // AddressPool
  [
    'a range of addresses that ends before it begins',
    addressPool({ addresses: ['192.0.2.9-192.0.2.1'] }),
    'InvalidValue: spec.addresses[0] must be a network (192.0.2.0/24) or a range ' +
      '(192.0.2.10-192.0.2.20): "192.0.2.9-192.0.2.1" ends before it begins.',
  ],
  [
    'a range in two spellings',
    addressPool({ addresses: ['192.0.2.0/24', '192.0.2.0-192.0.2.255'] }),
    'DuplicateRange: spec.addresses[1] repeats 192.0.2.0-192.0.2.255 of entry 0; write it once',
  ],
  [
    'a namespace twice',
    addressPool({ namespaces: ['a', 'a'] }),
    'DuplicateNamespace: spec.namespaces[1] repeats a of entry 0; write it once',
  ],
  [
    'control ports for every namespace',
    addressPool({ namespaces: ['*'], allowedControlPorts: [6443] }),
    'ControlPortsForTenants: spec.allowedControlPorts cannot be given to "*" or a namespaceSelector; use a pool that ' +
      'names the namespaces',
  ],
  ['a network beside a VIP', intercepting({ addresses: [network, { ip: '192.0.2.1' }] }), onlyNetworks],
  ['a network without a pool', intercepting({ addresses: [{ network: '::/0' }] }), onlyNetworks],
  [
    'a network without clients',
    intercepting({ sourceRanges: [] }),
    'InterceptMismatch: spec.sourceRanges is required with networks: list the clients whose traffic is intercepted',
  ],
  [
    'a network with NAT',
    intercepting({ forwarding: {} }),
    'InterceptMismatch: spec.forwarding.method must be DR or TUN with networks, because a cache needs the original destination',
  ],
  [
    'a network for nodes',
    intercepting({ forwarding: { method: 'DR', deliverTo: 'Node' } }),
    'InterceptMismatch: spec.forwarding.deliverTo cannot be Node with networks, because nodes deliver only the addresses of Services',
  ],
  [
    'a network with separate ports',
    intercepting({
      ports: [
        { name: 'a', port: 80 },
        { name: 'b', port: 81 },
      ],
    }),
    'InterceptMismatch: spec.portGrouping must be Together for several ports of networks',
  ],
  [
    'a shared network',
    intercepting({ shareAddressesWith: ['*'] }),
    'InterceptMismatch: spec.shareAddressesWith has no effect with networks; remove it',
  ],
  [
    'an optional network',
    intercepting({ missingAddresses: 'LeaveOut' }),
    'InterceptMismatch: spec.missingAddresses has no effect with networks; remove it',
  ],
  [
    'whenUnavailable for a VIP',
    virtualService({ whenUnavailable: 'Route' }),
    'InterceptMismatch: spec.whenUnavailable applies only to networks in spec.addresses; remove it',
  ],
  [
    'interception for all namespaces',
    addressPool({ addresses: [], namespaces: ['*'], intercept }),
    'InterceptInvalid: spec.intercept cannot be given to "*" or a namespaceSelector; use a pool that names the namespaces',
  ],
  [
    'interception in a pool of VIPs',
    addressPool({ namespaces: ['a'], intercept }),
    'InterceptInvalid: spec.intercept needs a pool without addresses; move it to a pool of its own',
  ],
  [
    'interception of a reversed range',
    addressPool({
      addresses: [],
      namespaces: ['a'],
      intercept: { ...intercept, ports: [{ port: 80, endPort: 79 }] },
    }),
    'InterceptInvalid: spec.intercept.ports[0].endPort is before the first port of its range',
  ],
  [
    'a default pool without addresses',
    addressPool({ addresses: [], default: true }),
    'DefaultPoolEmpty: spec.default is true, but spec.addresses is empty; add addresses or remove it',
  ],
  [
    'two ways to announce',
    addressPool({ announce: { l2: {}, none: {} } }),
    'Announcement: spec.announce has more than one of l2, routed, node, none; keep one of them',
  ],
  [
    'a floating address that another program assigns',
    addressPool({ floatingAddresses: ['192.0.2.9'], announce: { none: {} } }),
    'NotAnnounced: spec.floatingAddresses needs directors to hold the addresses, but announce.none or node is set; ' +
      'remove one of them',
  ],
  [
    'closed ports on addresses that another program assigns',
    addressPool({ otherPorts: 'Reject', announce: { none: {} } }),
    'NotAnnounced: spec.otherPorts cannot be Reject, because directors filter no ports with announce.none or node',
  ],
  ...[['192.0.2.0/30'], ['192.0.2.1-192.0.2.2'], ['192.0.2.1', '192.0.2.2'], ['2001:db8::/64']].map(
    (addresses) =>
      [
        `${addresses.join(' and ')} as the address of a node`,
        addressPool({ addresses, announce: { node: { ports: [80] } } }),
        'NodePoolInvalid: spec.addresses must be single addresses with announce.node, and at most one of each IP family',
      ] as const,
  ),
  [
    'a control port on the address of a node',
    addressPool({ addresses: ['192.0.2.1'], announce: { node: { ports: [80, 22] } } }),
    'NodePoolInvalid: spec.announce.node.ports[1] is a control port of the host or cluster; remove it',
  ],
  ...clusterRefusals,
  ...healthRefusals,
  ...realServerRefusals,
  ...weightRefusals,
];

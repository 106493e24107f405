import { ipFamily } from '#base';
import { deliveryRules } from './delivery-rules.ts';
import { tunnelCel, tunnelViolations } from './forwarding.ts';
import { duplicateViolations, duplicateSpellingNote } from '../schema/duplicates.ts';
import { forEachPortPair, portNameRules } from '../schema/port-name-rules.ts';
import type { ResourceRule, FieldError } from '../schema/problem.ts';
import { serviceHealthRules } from './service-health.ts';
import type { VirtualPort, VirtualServiceSpec } from './virtual-service.ts';
import { weightPolicyRules } from './weight-policy-rules.ts';
import { interceptRules } from './intercept-rules.ts';

const keepsPortMessage =
  'must equal port, because DR, TUN and ranges keep the port; let the servers listen on that port, or use NAT for a single port';
const rangeNeedsTogetherMessage = 'needs portGrouping: Together; with Separate, list the ports one by one';

/**
 * Returns CEL for the protocol of a port. It includes the default, which the API server does not apply inside lists.
 */
const protocolOf = (port: string): string => `(has(${port}.protocol) ? ${port}.protocol : 'TCP')`;

/** Validation rules that the VirtualService schema cannot express. Paths are relative to the object. */
export const virtualServiceRules: readonly ResourceRule<VirtualServiceSpec>[] = [
  {
    name: 'DuplicateAddress',
    guarantee: 'Addresses are unique.',
    violations: ({ addresses = [] }) =>
      duplicateViolations(addresses, ({ ip }) => ip, ['spec', 'addresses'], 'ip'),
    cel: [
      {
        at: ['spec', 'addresses'],
        // isIP comes first, because this rule runs even if an entry fails its own validation.
        rule:
          'self.all(a, !has(a.ip) || !isIP(a.ip) || ' +
          'self.exists_one(b, has(b.ip) && isIP(b.ip) && ip(b.ip) == ip(a.ip)))',
        message: 'An address is listed once.',
      },
    ],
  },
  {
    name: 'AddressFamilyMismatch',
    guarantee: 'If both `ip` and `family` are set, they match.',
    violations: ({ addresses = [] }) =>
      addresses.flatMap(({ ip, family }, index) =>
        ip === undefined || family === undefined || ipFamily(ip) === family
          ? []
          : [
              {
                path: ['spec', 'addresses', index, 'family'],
                message: `is ${family}, but ${ip} is ${ipFamily(ip)}`,
              },
            ],
      ),
    cel: [
      {
        at: ['spec', 'addresses', '[]'],
        rule:
          '!has(self.ip) || !has(self.family) || !isIP(self.ip) || ' +
          "ip(self.ip).family() == (self.family == 'IPv4' ? 4 : 6)",
        message: 'is not the family of the ip',
        messageExpression:
          "'is %s, but %s is %s'.format([self.family, self.ip, ip(self.ip).family() == 4 ? 'IPv4' : 'IPv6'])",
        fieldPath: '.family',
      },
    ],
  },
  {
    name: 'AddressKeyUnused',
    guarantee: 'sharedAs is valid only for an address that is allocated from a pool.',
    violations: ({ addresses = [] }) =>
      addresses.flatMap(({ ip, sharedAs }, index) =>
        ip === undefined || sharedAs === undefined
          ? []
          : [
              {
                path: ['spec', 'addresses', index, 'sharedAs'],
                message:
                  'has no effect beside ip: every VirtualService of the namespace can name it; remove it',
              },
            ],
      ),
    cel: [
      {
        at: ['spec', 'addresses', '[]'],
        rule: '!has(self.ip) || !has(self.sharedAs)',
        message: 'has no effect beside ip: every VirtualService of the namespace can name it; remove it',
        fieldPath: '.sharedAs',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'AddressFamiliesUnused',
    guarantee: 'addressFamilies is valid only when addresses is omitted, and its entries are unique.',
    violations: ({ addresses, addressFamilies = [] }) => [
      ...(addresses !== undefined && addressFamilies.length > 0
        ? [
            {
              path: ['spec', 'addressFamilies'],
              message: 'has no effect beside spec.addresses; remove one of them',
            },
          ]
        : []),
      ...duplicateViolations(addressFamilies, (family) => family, ['spec', 'addressFamilies']),
    ],
    cel: [
      {
        at: ['spec'],
        rule: '!has(self.addresses) || !has(self.addressFamilies)',
        message: 'has no effect beside spec.addresses; remove one of them',
        fieldPath: '.addressFamilies',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  ...portNameRules('is required when there are several ports: RealServers join their ports by name'),
  {
    name: 'PortRangeInvalid',
    guarantee: 'endPort is at least port, and requires portGrouping Together.',
    violations: ({ ports, portGrouping }) =>
      ports.flatMap((port, index) => rangeViolations(port, index, portGrouping)),
    cel: [
      {
        at: ['spec', 'ports', '[]'],
        rule: '!has(self.endPort) || self.endPort >= self.port',
        message: 'is before the first port of its range',
        messageExpression: "'is %d, before the first port %d of its range'.format([self.endPort, self.port])",
        fieldPath: '.endPort',
      },
      {
        at: ['spec'],
        rule: "self.portGrouping == 'Together' || self.ports.all(p, !has(p.endPort))",
        message: `endPort ${rangeNeedsTogetherMessage}`,
        fieldPath: '.ports',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'TargetPortMismatch',
    guarantee: 'With DR, TUN or endPort, a targetPort that is a number equals port.',
    violations: ({ ports, forwarding }) =>
      ports.flatMap(({ port, endPort, targetPort }, index) =>
        typeof targetPort === 'number' &&
        targetPort !== port &&
        (forwarding.method !== 'NAT' || endPort !== undefined)
          ? [{ path: ['spec', 'ports', index, 'targetPort'], message: keepsPortMessage }]
          : [],
      ),
    cel: [
      {
        at: ['spec'],
        rule:
          'self.ports.all(p, !has(p.targetPort) || type(p.targetPort) == string || p.targetPort == p.port || ' +
          "(self.forwarding.method == 'NAT' && !has(p.endPort)))",
        message: `targetPort ${keepsPortMessage}`,
        fieldPath: '.ports',
      },
    ],
  },
  {
    name: 'DuplicatePort',
    guarantee: 'Ports of the same protocol do not overlap.',
    violations: ({ ports }) => overlapViolations(ports),
    cel: [
      {
        at: ['spec', 'ports'],
        rule: forEachPortPair(
          (p, q) =>
            `${q}.port > (has(${p}.endPort) ? ${p}.endPort : ${p}.port) || ` +
            `${p}.port > (has(${q}.endPort) ? ${q}.endPort : ${q}.port) || ${protocolOf(q)} != ${protocolOf(p)}`,
        ),
        message: 'No two ports of one protocol overlap.',
      },
    ],
  },
  {
    name: 'SchedulerFlagMismatch',
    guarantee: 'The sh- flags require scheduler sh, and the mh- flags require mh. Flags are unique.',
    violations: ({ scheduler, schedulerFlags }) => [
      ...schedulerFlags.flatMap((flag, index) => {
        const flagScheduler = flag.slice(0, 2);
        return flagScheduler === scheduler
          ? []
          : [
              {
                path: ['spec', 'schedulerFlags', index],
                message: `${flag} applies to scheduler ${flagScheduler} only, and spec.scheduler is ${scheduler}`,
              },
            ];
      }),
      ...duplicateViolations(schedulerFlags, (flag) => flag, ['spec', 'schedulerFlags']),
    ],
    cel: [
      {
        at: ['spec'],
        rule: "self.schedulerFlags.all(f, f.startsWith(self.scheduler + '-'))",
        message: 'sh- flags apply to scheduler sh only, and mh- flags to mh only',
        messageExpression:
          "self.schedulerFlags.filter(f, !f.startsWith(self.scheduler + '-')).map(f, " +
          "'%s applies to scheduler %s only, and spec.scheduler is %s'" +
          ".format([f, f.startsWith('sh-') ? 'sh' : 'mh', self.scheduler]))[0]",
        fieldPath: '.schedulerFlags',
      },
    ],
  },
  {
    name: 'TunnelMismatch',
    guarantee:
      'tunnel requires method TUN. Only GUE has a port and requires one. The type must support the checksum.',
    violations: ({ forwarding }) => tunnelViolations(forwarding, ['spec', 'forwarding']),
    cel: tunnelCel(['spec', 'forwarding']),
  },
  {
    name: 'SourceNATMismatch',
    guarantee: 'sourceNAT can be true only with method NAT.',
    violations: ({ forwarding }) =>
      forwarding.sourceNAT === true && forwarding.method !== 'NAT'
        ? [
            {
              path: ['spec', 'forwarding', 'sourceNAT'],
              message: `works with method NAT only: with ${forwarding.method} the real server replies to the client directly`,
            },
          ]
        : [],
    cel: [
      {
        at: ['spec', 'forwarding'],
        rule: "!has(self.sourceNAT) || !self.sourceNAT || self.method == 'NAT'",
        message: 'works with method NAT only',
        messageExpression:
          "'works with method NAT only: with %s the real server replies to the client directly'.format([self.method])",
        fieldPath: '.sourceNAT',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  {
    name: 'OnePacketMismatch',
    guarantee: 'onePacket requires that all ports are UDP and that persistence is off.',
    violations: ({ onePacket, ports, persistence }) => {
      if (!onePacket) return [];
      const path = ['spec', 'onePacket'];
      // ip_vs_schedule() reads the flag only for UDP. For other protocols, it would be accepted and ignored.
      const nonUdpPort = ports.find(({ protocol }) => protocol !== 'UDP');
      if (nonUdpPort !== undefined) {
        return [
          {
            path,
            message: `works for UDP only, and port ${nonUdpPort.port} is ${nonUdpPort.protocol}; remove it`,
          },
        ];
      }
      return persistence === undefined
        ? []
        : [
            {
              path,
              message:
                'chooses a real server for every datagram, which contradicts spec.persistence; remove one of them',
            },
          ];
    },
    cel: [
      {
        at: ['spec'],
        rule: "!self.onePacket || self.ports.all(p, has(p.protocol) && p.protocol == 'UDP')",
        message: 'works for UDP only',
        // The elements of a CEL list literal must have one type, so each is wrapped in dyn().
        messageExpression:
          `self.ports.filter(p, ${protocolOf('p')} != 'UDP').map(p, 'works for UDP only, and port %d is %s; ` +
          `remove it'.format([dyn(p.port), dyn(${protocolOf('p')})]))[0]`,
        fieldPath: '.onePacket',
        reason: 'FieldValueForbidden',
      },
      {
        at: ['spec'],
        rule: '!self.onePacket || !has(self.persistence)',
        message:
          'chooses a real server for every datagram, which contradicts spec.persistence; remove one of them',
        fieldPath: '.onePacket',
        reason: 'FieldValueForbidden',
      },
    ],
  },
  ...deliveryRules,
  ...interceptRules,
  ...serviceHealthRules,
  {
    name: 'DuplicateSourceRange',
    guarantee: 'Source ranges are unique.',
    violations: ({ sourceRanges }) =>
      duplicateViolations(sourceRanges, ({ address, prefixLength }) => `${address}/${prefixLength}`, [
        'spec',
        'sourceRanges',
      ]),
    cel: [],
    // CEL cannot check this fully, and `directorOnlyCheck` says for the documentation what only a director detects.
    directorOnlyCheck: duplicateSpellingNote,
  },
  ...weightPolicyRules,
];

function rangeViolations(port: VirtualPort, index: number, portGrouping: string): readonly FieldError[] {
  if (port.endPort === undefined) return [];
  const path = ['spec', 'ports', index, 'endPort'];
  if (port.endPort < port.port) {
    return [{ path, message: `is ${port.endPort}, before the first port ${port.port} of its range` }];
  }
  return portGrouping === 'Together'
    ? []
    : [
        {
          path,
          message: rangeNeedsTogetherMessage,
        },
      ];
}

function overlapViolations(ports: readonly VirtualPort[]): readonly FieldError[] {
  return ports.flatMap((port, index) => {
    const firstOverlapIndex = ports.findIndex(
      (other) =>
        other.protocol === port.protocol &&
        other.port <= (port.endPort ?? port.port) &&
        port.port <= (other.endPort ?? other.port),
    );
    return firstOverlapIndex < index && firstOverlapIndex >= 0
      ? [
          {
            path: ['spec', 'ports', index, 'port'],
            message: `overlaps ${port.protocol} port ${ports[firstOverlapIndex]?.port} of entry ${firstOverlapIndex}; write it once`,
          },
        ]
      : [];
  });
}

import type * as z from 'zod';
import type { CelRule } from '../schema/cel.ts';
import { choice, fields, flag, integer } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { FieldPath, FieldError } from '../schema/problem.ts';

const forwardingMethods = ['NAT', 'DR', 'TUN'] as const;

const method = choice(forwardingMethods).describe(
  'Forwarding method. NAT rewrites the destination address, and responses must return through the director. DR ' +
    '(direct routing) rewrites only the MAC address, so the director and the real server must share an L2 network. ' +
    'TUN encapsulates packets and works across routers. With DR and TUN, the real server also holds the VIP, ' +
    'listens on the virtual port and responds directly to clients.',
);

const tunnelSchema = fields({
  type: choice(['IPIP', 'GUE', 'GRE'])
    .default('IPIP')
    .describe(
      'Encapsulation. IPIP is IP in IP. GUE uses UDP, for networks that block IP in IP. GRE is Generic Routing ' +
        'Encapsulation.',
    ),
  port: integer(1, 65535)
    .optional()
    .describe(
      'UDP port on which the real server receives GUE. Required for GUE and not allowed for other types.',
    ),
  checksum: choice(['None', 'Checksum', 'RemoteChecksum'])
    .default('None')
    .describe(
      'Checksum of the outer packet. GUE supports all three values, GRE supports None and Checksum, IPIP only ' +
        'None.',
    ),
});

export const forwardingSchema = fields({
  method: method.default('NAT'),
  deliverTo: choice(['Endpoint', 'Node'])
    .optional()
    .describe(
      'Where packets are delivered. Endpoint sends them to the pods. Node sends them by DR or TUN to nodes with ' +
        'ready pods, where the Service proxy picks the pod; pods then see client addresses and respond directly. ' +
        'Node requires the VIP to be in the status of a Service with externalTrafficPolicy: Local. Default: ' +
        'Endpoint.',
    ),
  tunnel: tunnelSchema
    .optional()
    .describe('Tunnel encapsulation. Valid only with method TUN. Default: IPIP.'),
  sourceNAT: flag()
    .optional()
    .describe(
      'Enables SNAT: an address of the director replaces the client address, so that responses return through ' +
        'the director. Real servers then do not see client addresses. Valid only with method NAT. Default: true ' +
        'for pods (podSelector, serviceRef) and false for static addresses.',
    ),
});

/** The forwarding settings that a RealServer may override: all that the kernel stores per real server. */
export const forwardingOverrideSchema = fields(
  {
    method,
    tunnel: tunnelSchema
      .optional()
      .describe(
        'Tunnel encapsulation. Valid only with method TUN. Default: forwarding.tunnel of the VirtualService, or IPIP ' +
          'if it has none.',
      ),
  },
  { sourceNAT: 'belongs to the VirtualService: it holds for all of its real servers' },
);

export type Forwarding = Immutable<z.output<typeof forwardingSchema>>;
export type ForwardingOverride = Immutable<z.output<typeof forwardingOverrideSchema>>;
export type TunnelSpec = Immutable<z.output<typeof tunnelSchema>>;

/** The tunnel of method TUN if `tunnel` is omitted. */
export const defaultTunnel: TunnelSpec = { type: 'IPIP', checksum: 'None' };

/** Checks that `tunnel` fits the forwarding method, and that its fields fit the tunnel type. */
export function tunnelViolations(
  forwarding: { readonly method: string; readonly tunnel?: TunnelSpec | undefined },
  path: FieldPath,
): readonly FieldError[] {
  const { method, tunnel } = forwarding;
  if (tunnel === undefined) return [];
  if (method !== 'TUN') {
    return [
      {
        path: [...path, 'tunnel'],
        message: `applies to method TUN only, and the method is ${method}; remove one of them`,
      },
    ];
  }
  const violations: FieldError[] = [];
  if (tunnel.type === 'GUE' && tunnel.port === undefined) {
    violations.push({
      path: [...path, 'tunnel', 'port'],
      message: 'is required: GUE needs the UDP port of the real servers',
    });
  }
  if (tunnel.type !== 'GUE' && tunnel.port !== undefined) {
    violations.push({
      path: [...path, 'tunnel', 'port'],
      message: `applies to GUE only; ${tunnel.type} has no port`,
    });
  }
  if (tunnel.type === 'IPIP' && tunnel.checksum !== 'None') {
    violations.push({
      path: [...path, 'tunnel', 'checksum'],
      message: 'must be None: IPIP has no checksum of its own',
    });
  }
  if (tunnel.type === 'GRE' && tunnel.checksum === 'RemoteChecksum') {
    violations.push({
      path: [...path, 'tunnel', 'checksum'],
      message: 'must be None or Checksum: RemoteChecksum is for GUE',
    });
  }
  return violations;
}

/** The CEL equivalent of `tunnelViolations`. `path` is the path of the forwarding settings. */
export function tunnelCel(path: readonly string[]): readonly CelRule[] {
  const tunnelPath = [...path, 'tunnel'];
  return [
    {
      at: path,
      rule: "!has(self.tunnel) || self.method == 'TUN'",
      message: 'applies to method TUN only',
      messageExpression:
        "'applies to method TUN only, and the method is %s; remove one of them'.format([self.method])",
      fieldPath: '.tunnel',
      reason: 'FieldValueForbidden',
    },
    {
      at: tunnelPath,
      rule: "self.type != 'GUE' || has(self.port)",
      message: 'is required: GUE needs the UDP port of the real servers',
      fieldPath: '.port',
      reason: 'FieldValueRequired',
    },
    {
      at: tunnelPath,
      rule: "self.type == 'GUE' || !has(self.port)",
      message: 'applies to GUE only',
      messageExpression: "'applies to GUE only; %s has no port'.format([self.type])",
      fieldPath: '.port',
      reason: 'FieldValueForbidden',
    },
    {
      at: tunnelPath,
      rule: "self.type != 'IPIP' || self.checksum == 'None'",
      message: 'must be None: IPIP has no checksum of its own',
      fieldPath: '.checksum',
    },
    {
      at: tunnelPath,
      rule: "self.type != 'GRE' || self.checksum != 'RemoteChecksum'",
      message: 'must be None or Checksum: RemoteChecksum is for GUE',
      fieldPath: '.checksum',
    },
  ];
}

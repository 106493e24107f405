import * as z from 'zod';
import { choice, fields, integer, ipAddress, label, list, objectName } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import { apiGroup } from '../schema/metadata.ts';
import type { NamespacedMetadata } from '../schema/metadata.ts';
import type { ObjectRule } from '../schema/problem.ts';
import { anyHostName } from './host-names.ts';

/** Group and version of the Gateway API. Its words, limits and defaults are theirs. */
export const gatewayApiGroup = 'gateway.networking.k8s.io';
export const gatewayApiVersion = 'gateway.networking.k8s.io/v1';

const most = 64;

const certificateRefSchema = fields({
  group: z.literal('', { error: () => 'must be empty, the group of Secrets' }).default(''),
  kind: z.literal('Secret', { error: () => 'must be Secret' }).default('Secret'),
  namespace: label('a namespace').optional(),
  name: objectName('the name of a Secret'),
});

const listenerSchema = fields({
  name: objectName('a name'),
  hostname: anyHostName().optional(),
  port: integer(1, 65_535),
  protocol: z.enum(['HTTP', 'HTTPS', 'TLS'], {
    error: () =>
      'must be HTTP, HTTPS or TLS; connections of other protocols need a VirtualService and no switch',
  }),
  tls: fields(
    {
      mode: choice(['Terminate', 'Passthrough']).default('Terminate'),
      certificateRefs: list(certificateRefSchema, 0, most).default([]),
    },
    { options: 'is not a field here: the switch has no options for TLS' },
  ).optional(),
  allowedRoutes: fields(
    {
      namespaces: fields({
        from: z
          .literal('Same', {
            error: () => 'must be Same: from files, routes are in the namespace of their Gateway',
          })
          .default('Same'),
      }).prefault({}),
    },
    { kinds: 'is not a field here: the protocol says which routes go with a listener' },
  ).optional(),
});

export const gatewaySpecSchema = fields(
  {
    /** It says who serves a Gateway in a cluster. From files, it is the switch that reads them. */
    gatewayClassName: objectName('the name of a GatewayClass').optional(),
    addresses: list(
      fields({
        type: choice(['IPAddress']).default('IPAddress'),
        value: ipAddress(),
      }),
      1,
      16,
    ),
    listeners: list(listenerSchema, 1, most),
    infrastructure: fields(
      {
        parametersRef: fields({
          group: z.literal(apiGroup, { error: () => `must be ${apiGroup}` }),
          kind: z.literal('BalancingPolicy', { error: () => 'must be BalancingPolicy' }),
          name: objectName('the name of a BalancingPolicy'),
        }),
      },
      {
        labels: 'is not a field here: from files, a Gateway makes no other objects',
        annotations: 'is not a field here: from files, a Gateway makes no other objects',
      },
    ).optional(),
  },
  {
    tls: 'is not a field here: the switch asks clients for no certificates',
    allowedListeners: 'is not a field here: from files, a Gateway lists all of its listeners',
  },
);

export type GatewaySpec = Immutable<z.output<typeof gatewaySpecSchema>>;
export type GatewayListener = GatewaySpec['listeners'][number];

/** What the structure of a Gateway cannot say. The API server of a cluster has the same rules from the Gateway API. */
export const gatewayRules: readonly ObjectRule<GatewaySpec>[] = [
  {
    name: 'TlsMismatch',
    promise: 'Listeners that end TLS have certificates, and all others have none.',
    violations: ({ listeners }) =>
      listeners.flatMap(({ protocol, tls }, index) => {
        const path = ['spec', 'listeners', index, 'tls'];
        if (protocol === 'HTTP')
          return tls === undefined
            ? []
            : [{ path, message: 'does not belong to a listener of HTTP; use protocol HTTPS' }];
        if (tls === undefined)
          return [{ path, message: `is required for ${protocol}: name a Secret in certificateRefs` }];
        const { mode, certificateRefs } = tls;
        if (protocol === 'HTTPS' && mode === 'Passthrough')
          return [
            { path: [...path, 'mode'], message: 'must be Terminate: the switch ends TLS to read requests' },
          ];
        const refs = [...path, 'certificateRefs'];
        if (mode === 'Terminate' && certificateRefs.length === 0)
          return [{ path: refs, message: 'is required in mode Terminate: name a Secret' }];
        return mode === 'Passthrough' && certificateRefs.length > 0
          ? [{ path: refs, message: 'does not belong to mode Passthrough, where servers have certificates' }]
          : [];
      }),
  },
  {
    name: 'ListenerRepeated',
    promise: 'Listeners have different names, and different host names on one port.',
    violations: ({ listeners }) =>
      listeners.flatMap((listener, index) => {
        const earlier = listeners.slice(0, index);
        const at = ['spec', 'listeners', index];
        if (earlier.some(({ name }) => name === listener.name))
          return [{ path: [...at, 'name'], message: `is ${listener.name}, as that of an earlier listener` }];
        return earlier.some(({ port, hostname }) => port === listener.port && hostname === listener.hostname)
          ? [
              {
                path: [...at, 'hostname'],
                message: `is that of an earlier listener on port ${listener.port}`,
              },
            ]
          : [];
      }),
  },
];

/** The host names and certificates of addresses that VirtualServices bring to a switch. */
export interface GatewayResource {
  readonly apiVersion: typeof gatewayApiVersion;
  readonly kind: 'Gateway';
  readonly metadata: NamespacedMetadata;
  readonly spec: GatewaySpec;
  readonly status?: Readonly<Record<string, unknown>>;
}

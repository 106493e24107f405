import * as z from 'zod';
import { isRecord } from '#base';
import { choice, fields, integer, ipAddress, label, list, objectName, text } from '../schema/fields.ts';
import { labelSelector } from '../schema/label-selector.ts';
import type { Immutable } from '../schema/immutable.ts';
import { apiGroup, type NamespacedMetadata } from '../schema/metadata.ts';
import type { ObjectRule } from '../schema/problem.ts';
import { anyHostName } from './host-names.ts';

/** Group and version of the Gateway API. Our schemas for its kinds follow its names, limits and defaults. */
export const gatewayApiGroup = 'gateway.networking.k8s.io';
export const gatewayApiVersion = 'gateway.networking.k8s.io/v1';

/** With the value `Ingress` in `tls.options`, a listener also presents the certificates of its Ingresses. */
export const certificatesOption = `${apiGroup}/certificates-from`;

export function takesIngressCertificates(options: unknown): boolean {
  return isRecord(options) && options[certificatesOption] === 'Ingress';
}

const maxListLength = 64;

export const apiGroupSchema = () => text('an API group, or "" for the core group', /^[-a-z0-9.]*$/, 253);
export const kindSchema = () => text('a kind', /^[A-Za-z][-A-Za-z0-9]*$/, 63);
const stringMap = () =>
  z.record(z.string(), z.string({ error: () => 'must be text; put the value in quotes' }), {
    error: () => 'must be a mapping of text to text',
  });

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
  protocol: choice(['HTTP', 'HTTPS', 'TLS', 'TCP', 'UDP']),
  tls: fields({
    mode: choice(['Terminate', 'Passthrough']).default('Terminate'),
    certificateRefs: list(certificateRefSchema, 0, maxListLength).default([]),
    options: stringMap().optional(),
  }).optional(),
  allowedRoutes: fields({
    namespaces: fields({
      from: choice(['Same', 'All', 'Selector']).default('Same'),
      selector: labelSelector().optional(),
    }).prefault({}),
    kinds: list(
      fields({ group: apiGroupSchema().default(gatewayApiGroup), kind: kindSchema() }),
      0,
      8,
    ).optional(),
  }).optional(),
});

const clientValidationSchema = fields({
  validation: fields({
    caCertificateRefs: list(
      fields({
        group: z.literal('', { error: () => 'must be empty, the group of ConfigMaps' }).default(''),
        kind: z.literal('ConfigMap', { error: () => 'must be ConfigMap' }).default('ConfigMap'),
        namespace: label('a namespace').optional(),
        name: objectName('the name of a ConfigMap'),
      }),
      1,
      16,
    ),
    mode: choice(['AllowValidOnly', 'AllowInsecureFallback']).default('AllowValidOnly'),
  }).optional(),
});

const gatewayTlsSchema = fields({
  frontend: fields({
    default: clientValidationSchema.prefault({}),
    perPort: list(fields({ port: integer(1, 65_535), tls: clientValidationSchema }), 0, maxListLength)
      .refine(
        (entries) => new Set(entries.map(({ port }) => port)).size === entries.length,
        'must name each port once',
      )
      .default([]),
  }).optional(),
  backend: fields({ clientCertificateRef: certificateRefSchema.optional() }).optional(),
});

export const listenerSetSpecSchema = fields({
  parentRef: fields({
    group: choice([gatewayApiGroup]).default(gatewayApiGroup),
    kind: choice(['Gateway']).default('Gateway'),
    namespace: label('a namespace').optional(),
    name: objectName('the name of a Gateway'),
  }),
  listeners: list(listenerSchema, 1, maxListLength),
});

export const gatewaySpecSchema = fields({
  gatewayClassName: objectName('the name of a GatewayClass').optional(),
  addresses: list(
    fields({ type: choice(['IPAddress']).default('IPAddress'), value: ipAddress() }),
    0,
    16,
  ).default([]),
  listeners: list(listenerSchema, 1, maxListLength),
  infrastructure: fields({
    labels: stringMap().optional(),
    annotations: stringMap().optional(),
    parametersRef: fields({
      group: z.literal(apiGroup, { error: () => `must be ${apiGroup}` }),
      kind: z.literal('BalancingPolicy', { error: () => 'must be BalancingPolicy' }),
      name: objectName('the name of a BalancingPolicy'),
    }).optional(),
  }).optional(),
  tls: gatewayTlsSchema.optional(),
  allowedListeners: fields({
    namespaces: fields({
      from: choice(['None', 'Same', 'All', 'Selector']).default('None'),
      selector: labelSelector().optional(),
    }).prefault({}),
  }).optional(),
});

export type GatewaySpec = Immutable<z.output<typeof gatewaySpecSchema>>;

/** Validation rules that the Gateway schema cannot express. In a cluster, the Gateway API CRDs have the same rules. */
export const gatewayRules: readonly ObjectRule<Pick<GatewaySpec, 'listeners'>>[] = [
  {
    name: 'TlsMismatch',
    guarantee: 'Listeners that terminate TLS have certificates, and other listeners have none.',
    violations: ({ listeners }) =>
      listeners.flatMap(({ protocol, tls }, index) => {
        const path = ['spec', 'listeners', index, 'tls'];
        if (protocol !== 'HTTPS' && protocol !== 'TLS')
          return tls === undefined
            ? []
            : [{ path, message: `does not belong to a listener of ${protocol}; use protocol HTTPS or TLS` }];
        if (tls === undefined)
          return [{ path, message: `is required for ${protocol}: name a Secret in certificateRefs` }];
        const { mode, certificateRefs } = tls;
        if (protocol === 'HTTPS' && mode === 'Passthrough')
          return [
            {
              path: [...path, 'mode'],
              message: 'must be Terminate: the L7 switch terminates TLS to read requests',
            },
          ];
        const refsPath = [...path, 'certificateRefs'];
        if (mode === 'Terminate' && certificateRefs.length === 0 && !takesIngressCertificates(tls.options))
          return [{ path: refsPath, message: 'is required in mode Terminate: name a Secret' }];
        return mode === 'Passthrough' && certificateRefs.length > 0
          ? [
              {
                path: refsPath,
                message: 'does not belong to mode Passthrough, where servers have certificates',
              },
            ]
          : [];
      }),
  },
  {
    name: 'ListenerRepeated',
    guarantee: 'Listener names are unique, and so are the hostnames on each port.',
    violations: ({ listeners }) =>
      listeners.flatMap((listener, index) => {
        const earlierListeners = listeners.slice(0, index);
        const listenerPath = ['spec', 'listeners', index];
        if (earlierListeners.some(({ name }) => name === listener.name))
          return [
            {
              path: [...listenerPath, 'name'],
              message: `is ${listener.name}, as that of an earlier listener`,
            },
          ];
        return earlierListeners.some(
          ({ port, hostname, protocol }) =>
            port === listener.port &&
            hostname === listener.hostname &&
            (protocol === 'UDP') === (listener.protocol === 'UDP'),
        )
          ? [
              {
                path: [...listenerPath, 'hostname'],
                message: `is that of an earlier listener on port ${listener.port}`,
              },
            ]
          : [];
      }),
  },
];

/** Defines hostnames and certificates for the addresses that VirtualServices forward to an L7 switch. */
export interface GatewayResource {
  readonly apiVersion: typeof gatewayApiVersion;
  readonly kind: 'Gateway';
  readonly metadata: NamespacedMetadata;
  readonly spec: GatewaySpec;
  readonly status?: Readonly<Record<string, unknown>>;
}

/** Adds listeners to a Gateway that allows it. */
export interface ListenerSetResource extends Omit<GatewayResource, 'kind' | 'spec'> {
  readonly kind: 'ListenerSet';
  readonly spec: Immutable<z.output<typeof listenerSetSpecSchema>>;
}

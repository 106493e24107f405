import * as z from 'zod';
import type { gatewayApiVersion } from '../gateway/gateway.ts';
import { preciseHostName } from '../gateway/host-names.ts';
import { backendKindFields, groupMismatchIssue, isGroupMatchingKind } from '../http-route/http-route.ts';
import { choice, fields, label, list, objectName } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { NamespacedMetadata } from '../schema/metadata.ts';
import type { ObjectRule } from '../schema/problem.ts';

const maxTargetRefs = 16;
const maxCaCertificateRefs = 8;

const targetSchema = fields({
  ...backendKindFields,
  name: objectName('the name of a RealServer'),
  sectionName: label('the name of a port').optional(),
});

const caCertificateRefSchema = fields({
  group: z.literal('', { error: () => 'must be empty, the group of ConfigMaps' }),
  kind: z.literal('ConfigMap', { error: () => 'must be ConfigMap' }),
  name: objectName('the name of a ConfigMap'),
});

const validationSchema = fields({
  hostname: preciseHostName(),
  caCertificateRefs: list(caCertificateRefSchema, 0, maxCaCertificateRefs).default([]),
  wellKnownCACertificates: choice(['System']).optional(),
  subjectAltNames: list(
    fields({
      type: z.literal('Hostname', { error: () => 'must be Hostname: the L7 switch does not match URIs' }),
      hostname: preciseHostName(),
    }),
    0,
    5,
  ).default([]),
});

export const backendTlsPolicySpecSchema = fields(
  {
    targetRefs: list(targetSchema.refine(isGroupMatchingKind, groupMismatchIssue), 1, maxTargetRefs),
    validation: validationSchema,
  },
  { options: 'is not a field here: the L7 switch has no TLS options' },
);

export type BackendTlsPolicySpec = Immutable<z.output<typeof backendTlsPolicySpecSchema>>;

/** Validation rules that the BackendTLSPolicy schema cannot express. */
export const backendTlsPolicyRules: readonly ObjectRule<BackendTlsPolicySpec>[] = [
  {
    name: 'AuthoritiesMismatch',
    guarantee: 'A policy either references CA certificates or uses those of the system.',
    violations: ({ validation: { caCertificateRefs, wellKnownCACertificates } }) =>
      (caCertificateRefs.length === 0) === (wellKnownCACertificates === undefined)
        ? [
            {
              path: ['spec', 'validation'],
              message: 'must have either caCertificateRefs or wellKnownCACertificates',
            },
          ]
        : [],
  },
  {
    name: 'OtherNames',
    guarantee: 'The hostname that the L7 switch sends as SNI is also the one that it verifies.',
    violations: ({ validation: { hostname, subjectAltNames } }) =>
      subjectAltNames.flatMap((name, index) =>
        name.hostname === hostname
          ? []
          : [
              {
                path: ['spec', 'validation', 'subjectAltNames', index, 'hostname'],
                message: `must be ${hostname}, as hostname: the L7 switch verifies no other name`,
              },
            ],
      ),
  },
];

/** Enables TLS from the L7 switch to RealServers, and defines how their certificates are verified. */
export interface BackendTlsPolicyResource {
  readonly apiVersion: typeof gatewayApiVersion;
  readonly kind: 'BackendTLSPolicy';
  readonly metadata: NamespacedMetadata;
  readonly spec: BackendTlsPolicySpec;
  readonly status?: Readonly<Record<string, unknown>>;
}

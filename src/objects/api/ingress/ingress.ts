/**
 * Ingresses and IngressClasses in manifest files. A folder of manifests may hold Ingresses for other controllers, and
 * must not be rejected for them. So the spec is validated only when an IngressClass of ours selects the Ingress.
 */
import * as z from 'zod';
import { isRecord } from '#base';
import { anyHostName } from '../gateway/host-names.ts';
import { parseWith } from '../schema/collect-problems.ts';
import { choice, fields, integer, label, list, objectName, freeText } from '../schema/fields.ts';
import type { Metadata, NamespacedMetadata } from '../schema/metadata.ts';
import type { FieldProblem } from '../schema/problem.ts';

export const ingressApiVersion = 'networking.k8s.io/v1';

export interface IngressResource {
  readonly apiVersion: typeof ingressApiVersion;
  readonly kind: 'Ingress';
  readonly metadata: NamespacedMetadata;
  readonly spec: unknown;
  /** Set on a generated Ingress that takes the place of a rejected one, and whose requests all fail. */
  readonly isStandIn?: true;
}

export interface IngressClassResource {
  readonly apiVersion: typeof ingressApiVersion;
  readonly kind: 'IngressClass';
  readonly metadata: Metadata;
  readonly spec: unknown;
}

export const uncheckedSpecSchema = z.unknown().optional();

/**
 * Returns the object with all annotation values as strings, because templates often leave `true` or `600` without
 * quotes.
 */
export function withTextAnnotations(value: unknown): unknown {
  if (!isRecord(value) || !isRecord(value['metadata'])) return value;
  const { metadata } = value;
  if (!isRecord(metadata['annotations'])) return value;
  const annotations = Object.entries(metadata['annotations']).map(([key, text]) => [
    key,
    typeof text === 'string' ? text : text === null ? '' : JSON.stringify(text),
  ]);
  return { ...value, metadata: { ...metadata, annotations: Object.fromEntries(annotations) } };
}

const maxListLength = 10_000;

const backendSchema = fields(
  {
    service: fields({
      name: objectName('the name of a RealServer'),
      port: fields({ number: integer(1, 65_535).optional(), name: label('a port name').optional() }),
    }),
  },
  { resource: 'is not a field here: a backend must be a service' },
);

const pathSchema = fields({
  path: freeText('a path', 1024).startsWith('/', 'must begin with "/"').optional(),
  pathType: choice(['Exact', 'Prefix', 'ImplementationSpecific']),
  backend: backendSchema,
});

const ingressSchema = z.object({
  spec: fields({
    ingressClassName: objectName('the name of an IngressClass').nullish(),
    defaultBackend: backendSchema.nullish(),
    rules: list(
      fields({
        host: anyHostName().or(z.literal('')).nullish(),
        http: fields({ paths: list(pathSchema, 1, maxListLength) }).nullish(),
      }),
      0,
      maxListLength,
    ).nullish(),
    tls: list(
      fields({
        hosts: list(anyHostName(), 0, maxListLength).nullish(),
        secretName: objectName('the name of a Secret').nullish(),
      }),
      0,
      maxListLength,
    ).nullish(),
  }),
});

/** Finds what an API server would reject. */
export function validateIngress({ spec }: IngressResource): readonly FieldProblem[] {
  const parsed = parseWith(ingressSchema, { spec });
  return parsed.ok ? [] : parsed.problems;
}

import * as z from 'zod';
import { parseWith, problem, type ParseOptions, type ParseResult } from '../schema/collect-problems.ts';
import { fields, flag } from '../schema/fields.ts';
import { namespacedMetadataSchema, selectMetadata, type NamespacedMetadata } from '../schema/metadata.ts';
import { readCaCertificates } from './certificate.ts';

const caKey = 'ca.crt';

/** The CA certificates with which the L7 switch verifies real servers. */
export interface ConfigMapResource {
  readonly apiVersion: 'v1';
  readonly kind: 'ConfigMap';
  readonly metadata: NamespacedMetadata;
  readonly data: Readonly<Record<typeof caKey, string>>;
  /** The parsed `data`. */
  readonly spec: { readonly pem: string };
}

const configMapSchema = fields({
  apiVersion: z.literal('v1'),
  kind: z.literal('ConfigMap'),
  metadata: namespacedMetadataSchema,
  immutable: flag().nullish(),
  // Other entries are skipped.
  data: z.object(
    {
      [caKey]: z.string({
        error: () => 'is required: the L7 switch reads only ConfigMaps with CA certificates',
      }),
    },
    { error: () => `must be a mapping with ${caKey}` },
  ),
});

/** Invalid CA certificates are rejected here, so that the last good ones stay in use. */
export function parseConfigMap(written: unknown, options?: ParseOptions): ParseResult<ConfigMapResource> {
  const parsed = parseWith(configMapSchema, written, options);
  if (!parsed.ok) return parsed;
  const { metadata, data } = parsed.value;
  const caResult = readCaCertificates(data[caKey]);
  if (!caResult.ok)
    return { ok: false, problems: [problem(['data', caKey], caResult.why, 'CertificateInvalid')] };
  return {
    ok: true,
    value: {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { ...selectMetadata(metadata), namespace: metadata.namespace },
      data: { [caKey]: caResult.pem },
      spec: { pem: caResult.pem },
    },
  };
}

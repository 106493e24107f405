import * as z from 'zod';
import { isRecord } from '#base';
import { parseWith, problem, type ParseOptions, type ParseResult } from '../schema/collect-problems.ts';
import { fields, flag } from '../schema/fields.ts';
import { namespacedMetadataSchema, selectMetadata, type NamespacedMetadata } from '../schema/metadata.ts';
import { readCertificate, type Certificate } from './certificate.ts';
import { hasPasswords, readSecretEntries, type SecretEntries } from './passwords.ts';

const tlsType = 'kubernetes.io/tls';

/** A certificate for the L7 switch. Messages about a Secret never quote its values. */
export interface SecretResource {
  readonly apiVersion: 'v1';
  readonly kind: 'Secret';
  readonly metadata: NamespacedMetadata;
  readonly type: typeof tlsType;
  readonly data: Readonly<Record<'tls.crt' | 'tls.key', string>>;
  /** The parsed `data`. */
  readonly spec: Certificate;
}

/**
 * The users for the basic authentication of an Ingress. Their hashes are not validated here but where they are used.
 * Otherwise an invalid edit would keep the last good version in use, with users who may have been removed.
 */
export interface PasswordsResource extends Pick<SecretResource, 'apiVersion' | 'kind' | 'metadata'> {
  readonly type: 'Opaque';
  readonly stringData: SecretEntries;
  readonly spec: SecretEntries;
}

/** Parses a Secret with password hashes. Returns undefined for any other Secret. */
export function parsePasswords(written: unknown): PasswordsResource | undefined {
  if (!isRecord(written) || written['type'] === tlsType) return undefined;
  const spec = readSecretEntries(written);
  const parsed = hasPasswords(spec) && parseWith(namespacedMetadataSchema, written['metadata']);
  if (parsed === false || !parsed.ok) return undefined;
  const metadata = { ...selectMetadata(parsed.value), namespace: parsed.value.namespace };
  return { apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', stringData: spec, spec };
}

const entryValueSchema = () => z.string({ error: () => 'must be text' }).optional();
/** Other entries, such as `ca.crt`, are skipped. */
const tlsEntriesSchema = () =>
  z
    .object(
      { 'tls.crt': entryValueSchema(), 'tls.key': entryValueSchema() },
      { error: () => 'must be a mapping with tls.crt and tls.key' },
    )
    .nullish();

const secretSchema = fields({
  apiVersion: z.literal('v1'),
  kind: z.literal('Secret'),
  metadata: namespacedMetadataSchema,
  type: z.literal(tlsType, {
    error: () => `must be ${tlsType}: the L7 switch reads only TLS Secrets and hashes of passwords`,
  }),
  immutable: flag().nullish(),
  data: tlsEntriesSchema(),
  stringData: tlsEntriesSchema(),
});

/** An invalid certificate is rejected here, so that the last good one stays in use. */
export function parseSecret(
  written: unknown,
  options?: ParseOptions,
): ParseResult<SecretResource | PasswordsResource> {
  const passwords = parsePasswords(written);
  if (passwords !== undefined) return { ok: true, value: passwords };
  const parsed = parseWith(secretSchema, written, options);
  if (!parsed.ok) return parsed;
  const { metadata, data, stringData } = parsed.value;
  const textOf = (entry: 'tls.crt' | 'tls.key') =>
    stringData?.[entry] ?? Buffer.from(data?.[entry] ?? '', 'base64').toString('utf8');
  const certificateResult = readCertificate(textOf('tls.crt'), textOf('tls.key'));
  if (!certificateResult.ok) {
    const { entry, why } = certificateResult;
    const field = stringData?.[entry] === undefined ? 'data' : 'stringData';
    return { ok: false, problems: [problem([field, entry], why, 'CertificateInvalid')] };
  }
  const encode = (text: string) => Buffer.from(text, 'utf8').toString('base64');
  return {
    ok: true,
    value: {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { ...selectMetadata(metadata), namespace: metadata.namespace },
      type: tlsType,
      data: { 'tls.crt': encode(textOf('tls.crt')), 'tls.key': encode(textOf('tls.key')) },
      spec: certificateResult.certificate,
    },
  };
}

import { validateCaCertificates, validateKeyPair } from '#health';
import type { KubeObject } from '#kube';

/** The PEM data that a check refers to: CA certificates, or a client certificate with its key. */
export type ReferencedContent =
  | { readonly kind: 'authorities'; readonly pem: string }
  | { readonly kind: 'certificate'; readonly certificate: string; readonly key: string };

/**
 * The result of reading one key of a Secret or ConfigMap. `why` continues a sentence that begins with the object's
 * name, and never quotes the value, which may be secret.
 */
export type ContentResult =
  { readonly ok: true; readonly content: ReferencedContent } | { readonly ok: false; readonly why: string };

export type ReferencedKind = 'ConfigMap' | 'Secret';

/** The same size limit as for the inline field `caBundle` of a health check. */
const maxBundleLength = 262_144;
const tlsSecretType = 'kubernetes.io/tls';

/**
 * Reads the value that a check needs from a Secret or ConfigMap.
 * @param key the key in a ConfigMap; a Secret has fixed keys
 */
export function readReferencedPem(kind: ReferencedKind, object: KubeObject, key: string): ContentResult {
  return kind === 'ConfigMap' ? readCaCertificates(object, key) : readCertificate(object);
}

function readCaCertificates(object: KubeObject, key: string): ContentResult {
  const pem = readDataEntry(object, key);
  if (pem === undefined) return { ok: false, why: `has no entry ${key}` };
  if (pem.length > maxBundleLength)
    return { ok: false, why: `holds more than ${maxBundleLength} characters in its entry ${key}` };
  const why = validateCaCertificates(pem);
  return why === undefined
    ? { ok: true, content: { kind: 'authorities', pem } }
    : { ok: false, why: `${why} in its entry ${key}` };
}

function readCertificate(object: KubeObject): ContentResult {
  if (object['type'] !== tlsSecretType) return { ok: false, why: `is not of type ${tlsSecretType}` };
  const certificate = decode(readDataEntry(object, 'tls.crt'));
  const key = decode(readDataEntry(object, 'tls.key'));
  const why = validateKeyPair(certificate, key);
  return why === undefined
    ? { ok: true, content: { kind: 'certificate', certificate, key } }
    : { ok: false, why };
}

/** Returns the value of one key in the `data` of a Secret or ConfigMap. */
export function readDataEntry({ data }: KubeObject, key: string): string | undefined {
  if (typeof data !== 'object' || data === null || !Object.hasOwn(data, key)) return undefined;
  const value: unknown = Reflect.get(data, key);
  return typeof value === 'string' ? value : undefined;
}

function decode(base64: string | undefined): string {
  return Buffer.from(base64 ?? '', 'base64').toString('utf8');
}

import {
  parseResource,
  readCaCertificates,
  readPasswords,
  readSecretEntries,
  type Certificate,
  type Passwords,
} from '#api';
import { configMapType, fieldsOf, secretType } from '#cluster';
import type { KubeObject } from '#kube';
import type { SecretOrConfigMapKind } from './certificate-reader.ts';

/** The certificates, with their keys, that listeners present to clients. */
export const servedCertificates: SecretOrConfigMapKind<Certificate> = {
  type: secretType,
  keepsLastGood: true,
  parse: (object) => {
    const secret = { ...object, apiVersion: 'v1', kind: 'Secret' };
    const parsed = parseResource(secret, { unknownFields: 'ignore' });
    if (parsed.ok && parsed.resource.kind === 'Secret')
      return parsed.resource.type === 'Opaque' ? 'it has no certificate' : parsed.resource.spec;
    return (parsed.ok ? [] : parsed.problems.map(({ message }) => message)).join(' ');
  },
};

/** The CA certificates with which backend servers and client certificates are verified. */
export const caCertificates: SecretOrConfigMapKind<{ readonly pem: string }> = {
  type: configMapType,
  keepsLastGood: false,
  parse: parseCaCertificates,
};

/**
 * The users of basic authentication. An invalid edit may have been meant to remove a user, so the last good content is
 * not kept, and all requests of the Ingress fail.
 */
export const passwordSecrets: SecretOrConfigMapKind<Passwords> = {
  type: secretType,
  keepsLastGood: false,
  parse: (object) => readPasswords(readSecretEntries(object)),
};

const caCertificateEntry = 'ca.crt';

function parseCaCertificates({ data }: KubeObject): { readonly pem: string } | string {
  const text = fieldsOf(data)[caCertificateEntry];
  const reading = readCaCertificates(typeof text === 'string' ? text : '');
  return reading.ok ? { pem: reading.pem } : `its entry ${caCertificateEntry} ${reading.why}`;
}

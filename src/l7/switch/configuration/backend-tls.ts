import { createHash } from 'node:crypto';
import { configurationFile } from './listener.ts';

/**
 * Returns the file name for these CA certificates. It changes with the content, so that HAProxy notices. The folder
 * name contains a dot, so it cannot collide with the certificate folders, which are named after namespaces.
 */
export function caCertificatesFile(pem: string): string {
  return `authorities.d/${hashedFileName(pem)}`;
}

/**
 * Returns the file name for the client certificate and key that HAProxy presents to servers. HAProxy loads it when
 * `default-path` no longer applies, so it is addressed as the path of the configuration (`${.FILE}`) plus a suffix.
 */
export function clientCertificateFile(pem: string): string {
  return `${configurationFile}.${hashedFileName(pem)}`;
}

function hashedFileName(pem: string): string {
  return `${createHash('sha256').update(pem).digest('hex').slice(0, 16)}.pem`;
}

/** Lists the files with certificates that the backends of a configuration need. */
export function listTlsFiles(configuration: string): readonly string[] {
  return [...configuration.matchAll(/ ca-file (\S+)| crt "\$\{\.FILE\}(\S+)"/g)].map(
    ([, file, suffix]) => file ?? configurationFile + suffix,
  );
}

/**
 * Returns the backend line that enables TLS to the servers. A server that fails verification gets no requests.
 * @param hostname the name that is sent as SNI and must be in the certificate
 * @param file the CA certificates
 * @param clientFile the client certificate
 */
export function formatBackendTls(
  { hostname }: { readonly hostname: string },
  caFile: string,
  clientFile?: string,
): string {
  const clientOption =
    clientFile === undefined ? '' : ` crt "\${.FILE}${clientFile.slice(configurationFile.length)}"`;
  return `default-server ssl verify required ca-file ${caFile}${clientOption} sni str(${hostname}) verifyhost ${hostname}`;
}

/** The backend line for TLS to servers that an administrator has exempted from verification. */
export const unverifiedTls = 'default-server ssl verify none';

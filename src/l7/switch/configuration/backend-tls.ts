import { createHash } from 'node:crypto';
import { configurationFile } from './listener.ts';

/**
 * Returns the file name for these CA certificates. It changes with the content, so that HAProxy notices. The folder
 * name contains a dot, so it cannot collide with the certificate folders, which are named after namespaces.
 */
export function caCertificatesFile(pem: string): string {
  return `authorities.d/${nameOf(pem)}`;
}

/**
 * Returns the file name for a client certificate and its key. HAProxy loads it when `default-path` no longer applies,
 * so the path is that of the configuration, with an ending.
 */
export function ownCertificateFile(pem: string): string {
  return `${configurationFile}.${nameOf(pem)}`;
}

function nameOf(pem: string): string {
  return `${createHash('sha256').update(pem).digest('hex').slice(0, 16)}.pem`;
}

/** Lists the files with certificates that the backends of a configuration need. */
export function listTlsFiles(configuration: string): readonly string[] {
  return [...configuration.matchAll(/ ca-file (\S+)| crt "\$\{\.FILE\}(\S+)"/g)].map(
    ([, file, ending]) => file ?? configurationFile + ending,
  );
}

/**
 * Returns the backend line that enables TLS to the servers. A server that fails verification gets no requests.
 * @param hostname the name that is sent as SNI and must be in the certificate
 * @param ownFile the client certificate
 */
export function formatBackendTls(
  { hostname }: { readonly hostname: string },
  file: string,
  ownFile?: string,
): string {
  const own = ownFile === undefined ? '' : ` crt "\${.FILE}${ownFile.slice(configurationFile.length)}"`;
  return `default-server ssl verify required ca-file ${file}${own} sni str(${hostname}) verifyhost ${hostname}`;
}

/** The same line for servers that an administrator has exempted from verification. */
export const unverifiedTls = 'default-server ssl verify none';

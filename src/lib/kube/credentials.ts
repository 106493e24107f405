import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { LvsError } from '#base';

/** The address of the API server and the credentials of this process. */
export interface Credentials {
  /** `https://host:port`, optionally with a path. */
  readonly server: string;
  readonly tls: TlsMaterial;
  /** The URL of an HTTP, HTTPS or SOCKS5 proxy. @default none */
  readonly proxy?: string;
  /** Sent with every request: Authorization, impersonation. */
  readonly headers: Readonly<Record<string, string | string[]>>;
}

/** PEM texts. A change needs new connections, unlike a new token. */
export interface TlsMaterial {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly serverName?: string;
  /** True only where a kubeconfig says `insecure-skip-tls-verify`. */
  readonly isUnverified: boolean;
}

/**
 * Reads the credentials at each call, because the kubelet and users replace tokens and certificates while the process
 * runs.
 */
export interface CredentialSource {
  /**
   * @param isRejected the API server has rejected the last credentials, so cached ones must not be used
   * @throws LvsError LVS_KUBE_CONFIG
   */
  read(isRejected: boolean): Promise<Credentials>;
}

export interface InClusterOptions {
  /** KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT. */
  readonly host: string;
  readonly port: string;
  /** @default /var/run/secrets/kubernetes.io/serviceaccount */
  readonly folder?: string;
}

/**
 * Returns the credentials of the pod's service account. It reads their two small files itself, because loading
 * `@kubernetes/client-node` for that would take 14 MB of memory.
 */
export function inClusterCredentials(options: InClusterOptions): CredentialSource {
  const { host, port, folder = '/var/run/secrets/kubernetes.io/serviceaccount' } = options;
  const server = `https://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return {
    async read() {
      const [token, ca] = await Promise.all([
        readCredentialFile(path.join(folder, 'token')),
        readCredentialFile(path.join(folder, 'ca.crt')),
      ]);
      return { server, tls: { ca, isUnverified: false }, headers: { authorization: `Bearer ${token}` } };
    },
  };
}

export async function readCredentialFile(file: string): Promise<string> {
  let text: string;
  try {
    text = (await readFile(file, 'utf8')).trim();
  } catch (cause) {
    throw new LvsError('LVS_KUBE_CONFIG', `${file} cannot be read.`, { cause, subject: file });
  }
  // The kubelet replaces files by renaming, but other tools truncate and write them. An empty file in between must
  // not become an empty token.
  if (text === '') throw new LvsError('LVS_KUBE_CONFIG', `${file} is empty.`, { subject: file });
  return text;
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { isRecord } from '#base';

/** The terminal of a user, which a plugin needs for a login. */
export interface UserTerminal {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly isTerminal: boolean;
  /** Writes to standard error. */
  err(text: string): void;
}

/** The `exec` section of a user in a kubeconfig. */
export interface CredentialPlugin {
  readonly apiVersion?: string;
  readonly command: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
  readonly installHint?: string;
  readonly interactiveMode?: string;
  readonly provideClusterInfo?: boolean;
}

export interface PluginCredential {
  readonly token: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
  /** Infinite if the plugin names no time. */
  readonly expiresMs: number;
}

/**
 * Runs a plugin as kubectl does (client.authentication.k8s.io). client-node's own runner sets no KUBERNETES_EXEC_INFO,
 * and hides the plugin's standard error, so a login that prints a URL there would wait forever.
 * @param cluster is passed to a plugin that asks for it
 */
export async function runCredentialPlugin(
  plugin: CredentialPlugin,
  cluster: Readonly<Record<string, unknown>>,
  terminal: UserTerminal,
): Promise<PluginCredential> {
  const { apiVersion, command, installHint = '' } = plugin;
  const interactive = terminal.isTerminal && plugin.interactiveMode !== 'Never';
  const spec = { interactive, ...(plugin.provideClusterInfo === true && { cluster }) };
  const child = spawn(command, plugin.args ?? [], {
    env: {
      ...terminal.env,
      ...Object.fromEntries((plugin.env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: 'ExecCredential', spec }),
    },
    stdio: [interactive ? 'inherit' : 'ignore', 'pipe', 'pipe'],
  });
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => terminal.err(chunk));
  const name = `the credential plugin ${command}`;
  const [output] = await Promise.all([child.stdout && text(child.stdout), once(child, 'close')]).catch(
    (cause: unknown) => {
      const code = isRecord(cause) ? String(cause['code']) : 'error';
      throw new Error(`${name} cannot be started (${code}). ${installHint}`.replace(/[.\s]+$/, ''), {
        cause,
      });
    },
  );
  if (child.exitCode !== 0)
    throw new Error(`${name} failed (${child.signalCode ?? `exit status ${child.exitCode}`})`);
  const credential = parseCredential(output ?? '');
  if (credential === undefined)
    throw new Error(`${name} printed no ExecCredential with a token or a certificate`);
  return credential;
}

function parseCredential(output: string): PluginCredential | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(output);
  } catch {
    // The parser's message would quote the output, which may hold a secret.
    return undefined;
  }
  const status = isRecord(parsed) && isRecord(parsed['status']) ? parsed['status'] : {};
  const [token, cert, key, expires] = [
    'token',
    'clientCertificateData',
    'clientKeyData',
    'expirationTimestamp',
  ]
    .map((field) => status[field])
    .map((value) => (typeof value === 'string' && value !== '' ? value : undefined));
  if (token === undefined && cert === undefined) return undefined;
  return { token, cert, key, expiresMs: expires === undefined ? Infinity : Date.parse(expires) };
}

import path from 'node:path';
import type { KubeConfig } from '@kubernetes/client-node';
import { formatErrorForUser, isRecord, LvsError, type Clock } from '#base';
import {
  runCredentialPlugin,
  type CredentialPlugin,
  type PluginCredential,
  type UserTerminal,
} from './credential-plugin.ts';
import { readCredentialFile, type CredentialSource, type Credentials } from './credentials.ts';
import { findProxy } from './proxy.ts';

export interface KubeconfigOptions {
  readonly file: string;
  /** Further files of KUBECONFIG. As in kubectl, the first file that sets a name or the current context wins. */
  readonly laterFiles?: readonly string[];
  /** @default the current-context */
  readonly context?: string;
  /** Parses a file for the fields that client-node drops, such as `tokenFile` and `as-groups`. */
  readonly parseYaml?: (text: string) => unknown;
  /** Set if a user runs the command. Credential plugins can then ask for a login, and `HTTPS_PROXY` applies. */
  readonly user?: { readonly terminal: UserTerminal; readonly clock: Clock };
}

/**
 * Credentials from a kubeconfig, with everything that client-node supports: files, exec plugins, OIDC. The file and the
 * files that it names are read at every call. A plugin's result is cached until it expires or is rejected.
 */
export function kubeconfigCredentials(options: KubeconfigOptions): CredentialSource {
  let last: { text: string; config: KubeConfig; login?: PluginCredential | undefined } | undefined;
  let pendingRead: Promise<Credentials> | undefined;
  const read = async (wereCredentialsRejected: boolean): Promise<Credentials> => {
    const files = await readFiles(options);
    const text = JSON.stringify(files);
    if (wereCredentialsRejected || last?.text !== text)
      last = { text, config: await parseKubeconfig(files, options) };
    try {
      if (options.user !== undefined) last.login = await logIn(last.config, last.login, options.user);
      return await credentialsOf(
        last.login === undefined ? last.config : withLogin(last.config, last.login),
        options,
      );
    } catch (cause) {
      if (cause instanceof LvsError) throw cause;
      throw configError(options, formatErrorForUser(cause), cause);
    }
  };
  // Concurrent requests share one reading, so that a plugin asks for one login.
  return {
    read: (isRejected) => (pendingRead ??= read(isRejected).finally(() => (pendingRead = undefined))),
  };
}

/**
 * Returns the name of the chosen context, and its namespace if it has one.
 * @throws LvsError LVS_KUBE_CONFIG
 */
export async function readKubeContext(
  options: KubeconfigOptions,
): Promise<{ readonly name: string; readonly namespace: string | undefined }> {
  const config = await parseKubeconfig(await readFiles(options), options);
  const name = config.getCurrentContext();
  return { name, namespace: config.getContextObject(name)?.namespace };
}

/** A cluster or user of a kubeconfig, with its fields as the file has them, including those that client-node drops. */
interface RawEntry {
  readonly name: string;
  readonly rawFields?: Readonly<Record<string, unknown>> | undefined;
}

interface KubeconfigFile {
  readonly file: string;
  readonly text: string;
}

function readFiles({ file: first, laterFiles = [] }: KubeconfigOptions): Promise<readonly KubeconfigFile[]> {
  return Promise.all(
    [first, ...laterFiles].map(async (file) => ({ file, text: await readCredentialFile(file) })),
  );
}

async function parseKubeconfig(
  files: readonly KubeconfigFile[],
  options: KubeconfigOptions,
): Promise<KubeConfig> {
  // Importing client-node needs memory and time, so it happens only with a kubeconfig.
  const clientNode = await import('./client-node.ts');
  const parts = files.map((file) => loadFile(new clientNode.KubeConfig(), file, options));
  const config = new clientNode.KubeConfig();
  // client-node looks names up from the start of each list, so the first file wins.
  config.loadFromOptions({
    // client-node accepts plain http only with certificate checks off. There is no certificate to check then.
    clusters: parts
      .flatMap(({ clusters }) => clusters)
      .map((cluster) =>
        cluster.server.startsWith('http://') ? { ...cluster, skipTLSVerify: true } : cluster,
      ),
    users: parts.flatMap(({ users }) => users),
    contexts: parts.flatMap(({ contexts }) => contexts),
    currentContext:
      options.context ?? parts.find((part) => Boolean(part.currentContext))?.currentContext ?? '',
  });
  const context = config.getCurrentContext();
  if (config.getContextObject(context) === null)
    throw configError(
      options,
      context === '' ? 'it has no current context' : `it has no context "${context}"`,
    );
  return config;
}

/** Paths in a file are relative to its directory. A command without a slash is looked up in PATH. */
function loadFile(
  config: KubeConfig,
  { file, text }: KubeconfigFile,
  { parseYaml }: KubeconfigOptions,
): KubeConfig {
  try {
    // As in kubectl, an incomplete entry matters only if it is used.
    config.loadFromString(text, { onInvalidEntry: 'filter' });
  } catch (cause) {
    // The further lines of a YAML error quote the file, which holds secrets.
    throw configError({ file }, formatErrorForUser(cause).replace(/\n.*/s, ''), cause);
  }
  const folder = path.dirname(path.resolve(file));
  config.makePathsAbsolute(folder);
  const parsedYaml = /tokenFile|as-|extension/.test(text) ? parseYaml?.(text) : undefined;
  const withFields = <Entry extends RawEntry>(entry: Entry, kind: 'cluster' | 'user') => ({
    ...entry,
    rawFields: findNamed(isRecord(parsedYaml) && parsedYaml[`${kind}s`], entry.name, kind),
  });
  config.clusters = config.clusters.map((cluster) => withFields(cluster, 'cluster'));
  config.users = config.users.map((loaded) => {
    const user = withFields(loaded, 'user');
    const tokenFile = user.token ? undefined : user.rawFields?.['tokenFile'];
    if (typeof tokenFile === 'string' && tokenFile !== '')
      return {
        ...user,
        authProvider: { name: 'tokenFile', config: { tokenFile: path.resolve(folder, tokenFile) } },
      };
    const plugin = pluginOf(user);
    return plugin?.command.includes('/') === true
      ? { ...user, exec: { ...plugin, command: path.resolve(folder, plugin.command) } }
      : user;
  });
  return config;
}

/** A kubeconfig has lists of the form `[{ name: NAME, FIELD: {…} }]`. */
function findNamed(list: unknown, name: string, field: string): RawEntry['rawFields'] {
  const entry: unknown = Array.isArray(list) && list.find((item) => isRecord(item) && item['name'] === name);
  return isRecord(entry) && isRecord(entry[field]) ? entry[field] : undefined;
}

function rawFieldsOf(entry: RawEntry | null): NonNullable<RawEntry['rawFields']> {
  return entry?.rawFields ?? {};
}

/** Returns the headers for `as-uid`, `as-groups` and `as-user-extra`, because client-node sends only `as`. */
function impersonationHeaders(user: RawEntry | null): Record<string, string[]> {
  const { 'as-uid': uid, 'as-groups': groups, 'as-user-extra': extra } = rawFieldsOf(user);
  const extras = Object.entries(isRecord(extra) ? extra : {}).map(
    ([key, values]) =>
      [`extra-${encodeURIComponent(key).replaceAll('(', '%28').replaceAll(')', '%29')}`, values] as const,
  );
  return Object.fromEntries(
    [['uid', uid] as const, ['group', groups] as const, ...extras].flatMap(([name, value]) => {
      const values = [value].flat().filter((item): item is string => typeof item === 'string' && item !== '');
      return values.length === 0 ? [] : [[`impersonate-${name}`, values]];
    }),
  );
}

function pluginOf({ exec }: { readonly exec?: unknown }): CredentialPlugin | undefined {
  return isRecord(exec) && typeof exec['command'] === 'string'
    ? { ...exec, command: exec['command'] }
    : undefined;
}

/** Runs the user's plugin, if there is one and its last result has expired. */
async function logIn(
  config: KubeConfig,
  last: PluginCredential | undefined,
  { terminal, clock }: NonNullable<KubeconfigOptions['user']>,
): Promise<PluginCredential | undefined> {
  const [plugin, cluster] = [pluginOf(config.getCurrentUser() ?? {}), config.getCurrentCluster()];
  if (plugin === undefined || cluster === null) return undefined;
  if (last !== undefined && last.expiresMs > clock.wallMs()) return last;
  const clusterInfo = {
    server: cluster.server,
    'proxy-url': cluster.proxyUrl,
    config: findNamed(rawFieldsOf(cluster)['extensions'], 'client.authentication.k8s.io/exec', 'extension'),
    'tls-server-name': cluster.tlsServerName,
    'insecure-skip-tls-verify': cluster.skipTLSVerify,
    'certificate-authority-data':
      cluster.caFile === undefined ? cluster.caData : btoa(await readCredentialFile(cluster.caFile)),
  };
  return runCredentialPlugin(plugin, clusterInfo, terminal);
}

/** Returns the configuration with the result of the plugin in place of the plugin. */
function withLogin(config: KubeConfig, { token, cert, key }: PluginCredential): KubeConfig {
  const login = {
    exec: undefined,
    ...(token !== undefined && { token }),
    ...(cert !== undefined && { certData: btoa(cert), keyData: btoa(key ?? '') }),
  };
  const users = config.users.map((user) => ({ ...user, ...login }));
  return Object.assign(Object.create(config) as KubeConfig, { users });
}

async function credentialsOf(config: KubeConfig, options: KubeconfigOptions): Promise<Credentials> {
  const cluster = config.getCurrentCluster();
  if (cluster === null) throw configError(options, 'its current context names no cluster');
  const proxy = findProxy(cluster.server, cluster.proxyUrl, options.user?.terminal.env ?? {});
  const httpsOptions: Parameters<KubeConfig['applyToHTTPSOptions']>[0] = { headers: {} };
  // client-node would build an agent for the proxy, and rejects forms that kubectl accepts.
  const clusters = [{ ...cluster, proxyUrl: undefined }];
  await Object.assign(Object.create(config) as KubeConfig, { clusters }).applyToHTTPSOptions(httpsOptions);
  const headers: Record<string, string | string[]> = impersonationHeaders(config.getCurrentUser());
  for (const [name, value] of Object.entries(httpsOptions.headers ?? {})) {
    if (typeof value === 'string') headers[name.toLowerCase()] = value.trim();
  }
  if (typeof httpsOptions.auth === 'string')
    headers['authorization'] = `Basic ${Buffer.from(httpsOptions.auth).toString('base64')}`;
  return {
    server: cluster.server.replace(/\/+$/, ''),
    ...(proxy === undefined ? {} : { proxy }),
    headers,
    tls: {
      ...pem('ca', httpsOptions.ca),
      ...pem('cert', httpsOptions.cert),
      ...pem('key', httpsOptions.key),
      ...(cluster.tlsServerName === undefined ? {} : { serverName: cluster.tlsServerName }),
      isUnverified: httpsOptions.rejectUnauthorized === false,
    },
  };
}

function pem(name: 'ca' | 'cert' | 'key', value: unknown): Partial<Record<typeof name, string>> {
  if (typeof value === 'string') return { [name]: value };
  return value instanceof Uint8Array ? { [name]: Buffer.from(value).toString('utf8') } : {};
}

function configError(options: KubeconfigOptions, problem: string, cause?: unknown): LvsError {
  const subject = [options.file, ...(options.laterFiles ?? [])].join(path.delimiter);
  return new LvsError('LVS_KUBE_CONFIG', `kubeconfig ${subject}: ${problem}.`, { cause, subject });
}

import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { connectCluster, type ClusterConnection } from '#cluster';
import { systemTimers, type KubeconfigOptions } from '#kube';
import { readYamlDocuments } from '#manifests';
import type { CommandInput, CommandIo, Flag } from '../command.ts';
import type { ClusterSource } from './object-source.ts';
import { systemClock } from '../system-clock.ts';
import { version } from '../version.ts';

/** The flags of commands that a user runs with a kubeconfig instead of a ServiceAccount. */
export const clusterFlags: readonly Flag[] = [
  {
    name: 'kubeconfig',
    type: 'string',
    placeholder: 'FILE',
    description: 'Kubeconfig file. Default: the files in KUBECONFIG, or ~/.kube/config.',
  },
  {
    name: 'context',
    type: 'string',
    placeholder: 'NAME',
    description: 'Kubeconfig context. Default: the current context.',
  },
];

/** Whether the command line asks for a cluster, even if a director runs on this host. */
export function isClusterRequested({ strings }: CommandInput, { isPlugin = false }: CommandIo): boolean {
  return isPlugin || clusterFlags.some(({ name }) => strings[name] !== undefined);
}

/**
 * Connects to the cluster with the user's kubeconfig.
 * @param noClusterHint a sentence for the error message that says what to do on a host without a cluster
 * @throws LvsError LVS_KUBE_CONFIG without credentials.
 */
export function connectAsUser(input: CommandInput, io: CommandIo, noClusterHint: string): ClusterConnection {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = io.env;
  return connectCluster({
    kubeconfig: findKubeconfig(input, io),
    ...(host === undefined || port === undefined ? {} : { service: { host, port } }),
    noCredentialsHint: `In a cluster, name a kubeconfig with --kubeconfig. ${noClusterHint}`,
    userAgent: `lvs-operator/${version}`,
    clock: systemClock,
    timers: systemTimers,
    random: Math.random,
  });
}

/** Finds the kubeconfig as kubectl does. */
export function findKubeconfig({ strings }: CommandInput, io: CommandIo): KubeconfigOptions | undefined {
  const { kubeconfig = '', context = '' } = strings;
  const [file, ...laterFiles] = kubeconfig === '' ? defaultFiles(io.env) : [kubeconfig];
  if (file === undefined) return undefined;
  const user = { terminal: io, clock: systemClock };
  return { file, laterFiles, ...(context !== '' && { context }), user, parseYaml };
}

/**
 * Adds the YAML parser for the kubeconfig. `readObjectSource` cannot, because a director calls it before any package is
 * loaded.
 */
export function withYamlParser(source: ClusterSource): ClusterSource {
  const { kubeconfig } = source.credentials;
  return kubeconfig === undefined
    ? source
    : { ...source, credentials: { kubeconfig: { ...kubeconfig, parseYaml } } };
}

export function parseYaml(text: string): unknown {
  const parsed = readYamlDocuments(text);
  return parsed.ok ? parsed.documents[0]?.value : undefined;
}

function defaultFiles({ KUBECONFIG: fileList = '', HOME: home = '' }: CommandIo['env']): readonly string[] {
  const files = fileList.split(path.delimiter).filter((file) => file !== '');
  if (files.length === 0) return [path.join(home, '.kube', 'config')].filter((file) => existsSync(file));
  // kubectl skips missing and empty files. If none is left, the error names the first.
  const usable = files.filter((file) => existsSync(file) && statSync(file).size > 0);
  return usable.length > 0 ? usable : files.slice(0, 1);
}

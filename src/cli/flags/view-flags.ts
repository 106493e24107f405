import { statSync } from 'node:fs';
import { join } from 'node:path';
import { LvsError } from '#base';
import type { ClusterConnection } from '#cluster';
import { readKubeContext } from '#kube';
import { switchFolderOf } from '#switch';
import { requireString, UsageError, type CommandInput, type CommandIo, type Flag } from '../command.ts';
import { clusterFlags, connectAsUser, findKubeconfig, isClusterRequested } from './cluster-flags.ts';
import { namespaceFlag, stateDirFlag } from './common-flags.ts';
import { checkNamespace } from './subject.ts';

const defaultStateDirectory = String(stateDirFlag.default);

/** The flags of the commands that show either this host or a cluster. */
export const hostOrClusterFlags: readonly Flag[] = [
  namespaceFlag,
  { name: 'all-namespaces', short: 'A', type: 'boolean', description: 'Show all namespaces.' },
  ...clusterFlags,
  {
    ...stateDirFlag,
    description:
      'State directory of a director on this host. Without this flag, it is used only if it has a status file.',
    // The command applies the default itself, because it must know whether the flag was given.
    isDefaultDeferred: true,
  },
  {
    name: 'live-timeout',
    type: 'string',
    placeholder: 'SECONDS',
    description: 'How long a director of a cluster may take for its live figures. 0 asks none.',
    default: '10',
  },
  {
    name: 'director-namespace',
    type: 'string',
    placeholder: 'NS',
    description: 'Namespace of the pods of the directors. Default: search for them.',
  },
  {
    name: 'controller-namespace',
    type: 'string',
    placeholder: 'NS',
    description: 'Namespace of the Lease of the controllers. Default: search for it.',
  },
  {
    name: 'lease-name',
    type: 'string',
    placeholder: 'NAME',
    description: 'Name of that Lease, if the controllers have this flag.',
  },
];

export type OverviewTarget = HostTarget | ClusterTarget;

export interface HostTarget {
  readonly kind: 'host';
  readonly stateDirectory: string;
  /** Set by -n. */
  readonly namespace: string | undefined;
  readonly isContextNamespace?: never;
}

export interface ClusterTarget {
  readonly kind: 'cluster';
  /** The caller closes it. */
  readonly connection: ClusterConnection;
  /** Undefined with the ServiceAccount of a pod. */
  readonly context: string | undefined;
  /** The namespace of -n, or else that of the kubeconfig context unless it is `default`. Undefined with -A. */
  readonly namespace: string | undefined;
  /** Whether `namespace` is that of the context. */
  readonly isContextNamespace: boolean;
  /** Whether -A was given. */
  readonly isAllNamespaces: boolean;
}

/**
 * Chooses what `status`, `inspect` and `ui` show. Flags decide first. Without them, a status file means this host, and
 * anything else the cluster. As a kubectl plugin, it is always the cluster.
 * @throws UsageError for flags that contradict each other
 * @throws LvsError LVS_KUBE_CONFIG if there is neither a status file nor a cluster
 */
export async function chooseTarget(
  input: CommandInput,
  io: CommandIo,
  defaultDirectory = defaultStateDirectory,
): Promise<OverviewTarget> {
  const host = findHostTarget(input, io, defaultDirectory);
  if (host !== undefined) return host;
  if (!hasCluster(input, io))
    throw nothingToShowError(isClusterRequested(input, io) ? undefined : defaultDirectory);
  return chooseCluster(input, io, 'On a director, name its --state-dir.');
}

/**
 * Returns this host as the target, or undefined if the command line means a cluster.
 * @throws UsageError
 */
export function findHostTarget(
  input: CommandInput,
  io: CommandIo,
  defaultDirectory = defaultStateDirectory,
): HostTarget | undefined {
  const namespace = readNamespace(input);
  const isCluster = isClusterRequested(input, io);
  if (input.strings[stateDirFlag.name] !== undefined) {
    if (isCluster) throw new UsageError('--state-dir is for a host, and this command line is for a cluster');
    return { kind: 'host', stateDirectory: requireString(input, stateDirFlag.name), namespace };
  }
  return !isCluster && hasLocalState(defaultDirectory)
    ? { kind: 'host', stateDirectory: defaultDirectory, namespace }
    : undefined;
}

export function hasCluster(input: CommandInput, io: CommandIo): boolean {
  const isInPod = io.env['KUBERNETES_SERVICE_HOST'] !== undefined && input.strings['context'] === undefined;
  return isInPod || findKubeconfig(input, io) !== undefined;
}

/** @param noClusterHint the hint for the error if there is no cluster: what the user can do on a host instead */
export async function chooseCluster(
  input: CommandInput,
  io: CommandIo,
  noClusterHint: string,
): Promise<ClusterTarget> {
  const isAllNamespaces = input.booleans['all-namespaces'] === true;
  const flagNamespace = readNamespace(input);
  const kubeconfig = findKubeconfig(input, io);
  const context = kubeconfig && (await readKubeContext(kubeconfig));
  // Many installers write `default` into the kubeconfig context. The user has not chosen that, so it does not hide the
  // other namespaces.
  const isContextNamespace =
    flagNamespace === undefined && !isAllNamespaces && (context?.namespace || 'default') !== 'default';
  return {
    kind: 'cluster',
    connection: connectAsUser(input, io, noClusterHint),
    context: context?.name,
    namespace: isContextNamespace ? context?.namespace : flagNamespace,
    isContextNamespace,
    isAllNamespaces,
  };
}

/** As in kubectl, -A wins over -n. @throws UsageError */
export function readNamespace({ strings, booleans }: CommandInput): string | undefined {
  return booleans['all-namespaces'] === true ? undefined : checkNamespace(strings['namespace']);
}

/**
 * Whether this host has a director or L7 switch. A directory that the user may not enter counts, so that the user is
 * told about it. A ledger without a status counts too: that director could not write its status, and a healthy cluster
 * must not be shown in its place.
 */
function hasLocalState(stateDirectory: string): boolean {
  const files = ['status.json', 'ledger.json'].map((name) => join(stateDirectory, name));
  return [...files, join(switchFolderOf(stateDirectory), 'status.json')].some((file) => {
    try {
      return statSync(file, { throwIfNoEntry: false }) !== undefined;
    } catch {
      return true;
    }
  });
}

function nothingToShowError(stateDirectory: string | undefined): LvsError {
  const host =
    stateDirectory === undefined ? 'There is' : `There is no status file in ${stateDirectory}, and`;
  return new LvsError('LVS_KUBE_CONFIG', `${host} no kubeconfig in KUBECONFIG or ~/.kube/config.`, {
    hint:
      'For a cluster, name one with --kubeconfig.' +
      (stateDirectory === undefined ? '' : ' For a director on this host, start it or name its --state-dir.'),
  });
}

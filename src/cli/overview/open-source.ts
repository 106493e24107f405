import { openClusterSource } from '#cluster-overview';
import { defaultLeaseName } from '#controller';
import type { OverviewSource } from '#overview';
import { UsageError, type CommandInput, type CommandIo } from '../command.ts';
import { chooseTarget, type ClusterTarget } from '../flags/view-flags.ts';
import { openHostSource } from './host-source.ts';

export interface OpenedSource {
  /** The caller closes it. */
  readonly source: OverviewSource;
  readonly kind: 'host' | 'cluster';
  /** The namespace of -n, or else of the kubeconfig context. Undefined with -A, and if neither names one. */
  readonly namespace: string | undefined;
  /** Whether `namespace` comes from the kubeconfig context. */
  readonly isContextNamespace: boolean;
  readonly isAllNamespaces: boolean;
}

/** Opens this host or a cluster, as the flags of the command line (`hostOrClusterFlags`) choose. */
export async function openOverviewSource(input: CommandInput, io: CommandIo): Promise<OpenedSource> {
  const target = await chooseTarget(input, io);
  const { kind, namespace, isContextNamespace = false } = target;
  const source =
    target.kind === 'host'
      ? openHostSource({ stateDirectory: target.stateDirectory })
      : openClusterOverview(target, input);
  return {
    source,
    kind,
    namespace,
    isContextNamespace,
    isAllNamespaces: input.booleans['all-namespaces'] === true,
  };
}

export function openClusterOverview(
  { connection, context, isAllNamespaces }: ClusterTarget,
  { strings }: CommandInput,
): OverviewSource {
  const { 'live-timeout': timeout = '' } = strings;
  if (!/^\d{1,3}(?:\.\d+)?$/.test(timeout))
    throw new UsageError(`--live-timeout must be a number of seconds below 1000, not "${timeout}"`);
  return openClusterSource({
    connection,
    context,
    fallbackNamespace: isAllNamespaces ? undefined : 'default',
    directorNamespace: strings['director-namespace'] || undefined,
    controllerNamespace: strings['controller-namespace'] || undefined,
    leaseName: strings['lease-name'] || defaultLeaseName,
    liveTimeoutMs: Number(timeout) * 1000,
  });
}

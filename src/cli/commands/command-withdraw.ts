import { withdrawDirectors } from '#controller';
import { clusterFlags, connectAsUser } from '../flags/cluster-flags.ts';
import { UsageError, requireString, type Command, type CommandInput, type CommandIo } from '../command.ts';
import { waitForStop } from '../process/stop-signal.ts';

export const withdrawCommand: Command = {
  name: 'withdraw',
  usage: 'withdraw [FLAGS]',
  examples: ['withdraw'],
  description: `
Directors leave their services and VIPs in place when they stop. This command changes their DaemonSet to run
"lvs-operator cleanup" on each node, and waits until all nodes are clean. Connections through the directors are
terminated.

"helm uninstall" runs it. Without Helm, run it yourself and then delete the DaemonSet. To restore the directors,
install the chart or the manifests again; a server-side apply needs --force-conflicts.

Requires permission to list and patch the DaemonSet, and to list its pods.`,
  flags: [
    {
      name: 'namespace',
      type: 'string',
      placeholder: 'NS',
      description: 'Namespace of the directors.',
      default: 'lvs-directors',
    },
    {
      name: 'daemonset',
      type: 'string',
      placeholder: 'NAME',
      description: 'Name of the DaemonSet.',
      default: 'lvs-director',
    },
    {
      name: 'timeout',
      type: 'string',
      placeholder: 'SECONDS',
      description: 'Time to wait for the nodes.',
      default: '300',
    },
    {
      name: 'if-argocd-cascades',
      type: 'boolean',
      description:
        'Do nothing unless the Argo CD Application of the DaemonSet is being deleted with its resources.',
    },
    ...clusterFlags,
  ],
  takesArguments: false,
  run: runWithdraw,
};

async function runWithdraw(input: CommandInput, io: CommandIo): Promise<number> {
  const timeout = requireString(input, 'timeout');
  if (!/^[1-9]\d{0,4}$/.test(timeout))
    throw new UsageError(`--timeout must be a number of seconds, not "${timeout}"`);
  const namespace = requireString(input, 'namespace');
  const daemonSet = requireString(input, 'daemonset');
  const connection = connectAsUser(input, io, 'Without a cluster, run "lvs-operator cleanup" on the host.');
  const stop = new AbortController();
  void waitForStop().then(() => stop.abort());
  try {
    const isDone = await withdrawDirectors({
      connection,
      namespace,
      daemonSet,
      timeoutMs: Number(timeout) * 1000,
      needsArgoCascade: input.booleans['if-argocd-cascades'],
      signal: stop.signal,
      report: (line) => io.out(`${line}\n`),
    });
    if (isDone) return 0;
  } finally {
    await connection.close();
  }
  io.err(
    `Some nodes are not clean. Find them with "kubectl -n ${namespace} get pods -o wide" and read the logs of their pods. ` +
      'Then run this command again, or run "lvs-operator cleanup" on the node.\n',
  );
  return 1;
}

import { hostname } from 'node:os';
import type { ObjectName } from '../../base/index.ts';
import { directorType, drainAnnotation, nodeType, realServerType } from '../../cluster/index.ts';
import type { ResourceType } from '../../kube/index.ts';
import { awaitDrained } from './await-drained.ts';
import { drainLocalDirector } from './drain-local-director.ts';
import { drainServerInCluster, drainServerOnHost, parseServerAddress } from './drain-server.ts';
import { lacksSuccessor, noSuccessorWarning } from './find-successor.ts';
import { UsageError, type Command, type CommandInput, type CommandIo } from '../command.ts';
import { clusterFlags, connectAsPerson, isClusterNamed } from '../flags/cluster-flags.ts';
import { stateDirFlag } from '../flags/common-flags.ts';
import { hasStatusFile } from '../flags/view-flags.ts';
import { waitForStop } from '../process/stop-signal.ts';

/** A patch for one object, and the message to print once it is applied. */
interface DrainTask {
  readonly type: ResourceType;
  readonly name: ObjectName;
  readonly patch: unknown;
  readonly message: string;
}

const defaultStateDirectory = String(stateDirFlag.default);
const fieldManager = 'lvs-operator-drain';
const subjects = '(server|realserver|node|director) [NAME]';

export const drainCommand: Command = {
  name: 'drain',
  summary: 'Take a real server, node or director out of service gracefully.',
  usage: `drain ${subjects} [FLAGS]`,
  examples: ['drain server 198.51.100.11', 'drain director --wait', 'drain realserver web -n shop'],
  description: `
Draining real servers get no new connections. Open connections continue until they end or the drain timeout of their
VirtualService expires. The command changes one object and returns; "lvs-operator undrain" reverts it.

  server ADDRESS   Drains one IP address in all services. On a host, the drain
                   is kept in the state directory; run it on each director. In
                   a cluster, it sets drainedAddresses in the RealServers of the
                   namespace that list it, or annotates the pod that has it.
  realserver NAME  Sets spec.state of the RealServer to Drained.
  node NAME        Drains all pods on the Node, for all VirtualServices. New
                   pods can still start there. Sets the annotation
                   ${drainAnnotation}.
  director NAME    Sets spec.maintenance of the Director. Open connections have
                   no timeout. Shared VIPs fail over, and /readyz returns 503
                   for routers that check it. New clients that still arrive are
                   rejected.
  director         Does the same for the director on this host that runs from
                   files. It must be running, and stays drained after a reboot.

Requires permission to patch the object, or root on the director's host.`,
  flags: [
    ...drainFlags(),
    {
      name: 'wait',
      type: 'boolean',
      description: 'Wait until the last connection has ended. Only for a director, or a server on a host.',
    },
  ],
  takesArguments: true,
  run: (input, io) => perform(input, io, true),
};

export const undrainCommand: Command = {
  name: 'undrain',
  summary: 'End a drain.',
  usage: `undrain ${subjects} [FLAGS]`,
  examples: ['undrain server 198.51.100.11', 'undrain director'],
  description: `
Reverts "lvs-operator drain", so that the real servers get new connections again. Open connections are not
interrupted.`,
  flags: drainFlags().filter(({ name }) => name !== 'reason'),
  takesArguments: true,
  run: (input, io) => perform(input, io, false),
};

function drainFlags(): Command['flags'] {
  return [
    {
      name: 'namespace',
      short: 'n',
      type: 'string',
      placeholder: 'NS',
      description: 'Namespace of the server or RealServer in a cluster.',
      default: 'default',
    },
    {
      name: 'reason',
      type: 'string',
      placeholder: 'TEXT',
      description: 'Reason for the drain. It is saved in the Node or Director for other administrators.',
    },
    {
      name: 'state-dir',
      type: 'string',
      placeholder: 'DIR',
      description: `State directory of the director on this host. Default: ${defaultStateDirectory}.`,
    },
    ...clusterFlags,
  ];
}

async function perform(input: CommandInput, io: CommandIo, isDrain: boolean): Promise<number> {
  const isAwaited = input.booleans['wait'] === true;
  if (input.positionals[0]?.toLowerCase() === 'server') return drainServer(input, io, isDrain);
  if (isForThisHost(input)) {
    if (io.isPlugin === true) throw new UsageError('name a director of the cluster: director NAME');
    const { reason = '', 'state-dir': stateDirectory = defaultStateDirectory } = input.strings;
    const maintenance = isDrain ? { drain: true, ...(reason === '' ? {} : { reason }) } : null;
    return drainLocalDirector({
      stateDirectory,
      maintenance,
      waitSignal: isAwaited ? stopSignal() : undefined,
      io,
    });
  }
  const task = drainTask(input, isDrain);
  if (isAwaited && task.type !== directorType) throw new UsageError('--wait works only with a director');
  const connection = connectAsPerson(input, io, adviceWithoutCluster(task, isDrain));
  try {
    const { type, name, patch, message } = task;
    const { metadata } = await connection.client.mergePatch(type, name, patch, { fieldManager });
    io.out(`${message}\n`);
    if (isDrain && type === directorType && (await lacksSuccessor(connection))) io.err(noSuccessorWarning);
    if (!isAwaited) return 0;
    const generation = Number(metadata['generation']);
    return await awaitDrained({ connection, name: name.name, generation, io, signal: stopSignal() });
  } finally {
    await connection.close();
  }
}

async function drainServer(input: CommandInput, io: CommandIo, isDrain: boolean): Promise<number> {
  const drain = { ip: parseServerAddress(input.positionals.slice(1)), isDrain, io };
  const { reason = '', namespace = 'default', 'state-dir': named } = input.strings;
  const isAwaited = input.booleans['wait'] === true;
  if (reason !== '') throw new UsageError('--reason works only with a node or a director');
  const isCluster = isClusterNamed(input, io);
  if (isCluster && named !== undefined)
    throw new UsageError('--state-dir is for a host, and this command line is for a cluster');
  if (named !== undefined || (!isCluster && hasStatusFile(defaultStateDirectory))) {
    if (namespace !== 'default')
      throw new UsageError('on a host, a server drains in all namespaces; omit -n');
    return drainServerOnHost(drain, named ?? defaultStateDirectory, isAwaited ? stopSignal() : undefined);
  }
  if (isAwaited) throw new UsageError('in a cluster, --wait works only with a director');
  const connection = connectAsPerson(input, io, 'On a host, name the --state-dir of its director.');
  try {
    return await drainServerInCluster(drain, connection, { namespace, fieldManager });
  } finally {
    await connection.close();
  }
}

function stopSignal(): AbortSignal {
  const stop = new AbortController();
  void waitForStop().then(() => stop.abort());
  return stop.signal;
}

/** Whether the command means the director on this host, and not an object in a cluster. @throws UsageError */
function isForThisHost({ positionals, strings }: CommandInput): boolean {
  const [kind = '', name, ...rest] = positionals;
  const isDirector = kind.toLowerCase() === 'director' && rest.length === 0;
  if (strings['state-dir'] === undefined) return isDirector && name === undefined;
  if (isDirector && (name === undefined || name === hostname())) return true;
  throw new UsageError(
    '--state-dir works only with the director on this host: write "director" without a name',
  );
}

/** Explains how to drain without a cluster, where manifests have the same fields. */
function adviceWithoutCluster({ type, name }: DrainTask, isDrain: boolean): string {
  const state = isDrain ? 'Drained' : 'Enabled';
  if (type === realServerType)
    return `Without a cluster, set "state: ${state}" in the manifest of RealServer ${name.name}. For one address, run "lvs-operator ${isDrain ? 'drain' : 'undrain'} server ADDRESS".`;
  return type === directorType
    ? `Without a cluster, run "lvs-operator ${isDrain ? 'drain' : 'undrain'} director" on that host, without a name.`
    : `With manifests, set "state: ${state}" in the RealServers.`;
}

/** @throws UsageError */
function drainTask({ positionals, strings }: CommandInput, isDrain: boolean): DrainTask {
  const [kind = '', name = '', ...rest] = positionals;
  if (name === '' || rest.length > 0) throw new UsageError('name one real server, node or director');
  const { reason = '', namespace = 'default' } = strings;
  switch (kind.toLowerCase()) {
    case 'realserver':
    case 'lvsrs':
      if (reason !== '') throw new UsageError('--reason works only with a node or a director');
      return {
        type: realServerType,
        name: { namespace, name },
        patch: { spec: { state: isDrain ? 'Drained' : 'Enabled' } },
        message: `RealServer ${namespace}/${name} ${isDrain ? 'drains: it gets no new connections' : 'is enabled'}.`,
      };
    case 'node':
      return {
        type: nodeType,
        name: { name },
        patch: { metadata: { annotations: { [drainAnnotation]: isDrain ? reason : null } } },
        message: isDrain
          ? `Node ${name} drains: real servers on it get no new connections.`
          : `Node ${name} no longer drains.`,
      };
    case 'director':
    case 'lvsdir':
      return {
        type: directorType,
        name: { name },
        patch: {
          spec: { maintenance: isDrain ? { drain: true, reason: reason === '' ? null : reason } : null },
        },
        message: isDrain
          ? `Director ${name} drains: it takes no new connections.`
          : `Director ${name} takes new connections again.`,
      };
    default:
      throw new UsageError(`"${kind}" is not one of server, realserver, node, director`);
  }
}

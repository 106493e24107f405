import { hostname } from 'node:os';
import { drainAnnotation } from '#cluster';
import { ipOf } from '#overview';
import { drainInCluster } from './drain-in-cluster.ts';
import { drainLocalDirector } from './drain-local-director.ts';
import { drainServerOnHost, parseServerAddress } from './drain-server.ts';
import { UsageError, type Command, type CommandInput, type CommandIo } from '../command.ts';
import { clusterFlags, isClusterRequested } from '../flags/cluster-flags.ts';
import { namespaceFlag, stateDirFlag } from '../flags/common-flags.ts';
import { parseSubject, type CommandSubject } from '../flags/subject.ts';
import { chooseCluster, findHostTarget, hasCluster, readNamespace } from '../flags/view-flags.ts';
import { waitForStop } from '../process/stop-signal.ts';

const defaultStateDirectory = String(stateDirFlag.default);
const kinds = ['Server', 'RealServer', 'Pod', 'Node', 'Director'];
const subjectUsage = `(${kinds.join('|').toLowerCase()}) [NAME]`;

export const drainCommand: Command = {
  name: 'drain',
  usage: `drain ${subjectUsage} [FLAGS]`,
  examples: ['drain server 198.51.100.11', 'drain director --wait', 'drain pod web-1 -n shop --wait'],
  description: `
Draining real servers get no new connections. Open connections continue until they end or the drain timeout of their
VirtualService expires. The command warns if a service has no server left. "lvs-operator undrain" reverts it.

  server ADDRESS   Drains one IP address in all services. On a host, the drain
                   is kept in the state directory; run it on each director. In
                   a cluster, it sets drainedAddresses in the RealServers of the
                   namespace that list it, or annotates the pod that has it.
  realserver NAME  Sets spec.state of the RealServer to Drained.
  pod NAME         Drains the pod in all services, by the annotation below.
  node NAME        Drains all pods on the Node, for all VirtualServices. New
                   pods can still start there. Sets the annotation
                   ${drainAnnotation}.
  director NAME    Sets spec.maintenance of the Director. Open connections have
                   no timeout. Shared VIPs fail over, and /readyz returns 503
                   for routers that check it. New clients that still arrive are
                   rejected, except on the node's own address (announce.node).
  director         Does the same for the director on this host that runs from
                   files. It must be running, and stays drained after a reboot.

A drained director also refuses the connections of its own host to VIPs, even if another director holds them. If the
host needs a VIP as its registry, resolver or API server, use "kubectl cordon" instead, which moves VRRP VIPs and
refuses nobody. Without a cluster, drain with --wait, stop the director, and run "lvs-operator cleanup".

Requires permission to patch the object, or root on the director's host. In a cluster, --wait takes the whole drain
timeout for a pod behind the L7 switch, and if you may not list Directors.`,
  flags: [
    ...drainFlags(),
    {
      name: 'wait',
      type: 'boolean',
      description: 'Wait until the last connection has ended. Not for a node.',
    },
  ],
  takesArguments: true,
  run: (input, io) => runDrainCommand(input, io, true),
};

export const undrainCommand: Command = {
  name: 'undrain',
  usage: `undrain ${subjectUsage} [FLAGS]`,
  examples: ['undrain server 198.51.100.11', 'undrain director'],
  description: `
Reverts "lvs-operator drain", so that the real servers get new connections again. Open connections are not
interrupted.`,
  flags: drainFlags().filter(({ name }) => name !== 'reason'),
  takesArguments: true,
  run: (input, io) => runDrainCommand(input, io, false),
};

function drainFlags(): Command['flags'] {
  return [
    namespaceFlag,
    {
      name: 'reason',
      type: 'string',
      placeholder: 'TEXT',
      description: 'Reason for the drain. It is saved in the Pod, Node or Director for other administrators.',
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

async function runDrainCommand(input: CommandInput, io: CommandIo, isDrain: boolean): Promise<number> {
  const subject = parseSubject(input.positionals, kinds);
  checkFlags(subject, input);
  const { kind, name = '' } = subject;
  const { reason = '', 'state-dir': stateDirectory = defaultStateDirectory } = input.strings;
  const waitSignal = input.booleans['wait'] === true ? stopSignal() : undefined;
  if (kind === 'Server') {
    const ip = parseServerAddress(name);
    const host = findHostTarget(input, io);
    if ((host?.namespace ?? 'default') !== 'default')
      throw new UsageError('on a host, a server drains in all namespaces; omit -n');
    if (isDrain && ipOf({ address: name }) !== name)
      io.err(`Warning: a drain applies to all ports of ${ip}.\n`);
    if (host !== undefined) return drainServerOnHost({ ip, isDrain, io }, host.stateDirectory, waitSignal);
  } else if (isLocalDirector(subject, input, io)) {
    const maintenance = isDrain ? { drain: true, ...(reason === '' ? {} : { reason }) } : null;
    return drainLocalDirector({ stateDirectory, maintenance, waitSignal, io });
  } else if (input.strings['state-dir'] !== undefined)
    throw new UsageError(`--state-dir is for a host. ${adviceWithoutCluster(subject, isDrain)}`);
  const target = await chooseCluster(input, io, `${adviceWithoutCluster(subject, isDrain)}.`);
  try {
    return await drainInCluster(subject, { target, isDrain, reason, waitSignal, io });
  } finally {
    await target.connection.close();
  }
}

/** @throws UsageError */
function checkFlags({ kind, namespace }: CommandSubject, input: CommandInput): void {
  if (input.strings['reason'] && (kind === 'Server' || kind === 'RealServer'))
    throw new UsageError('--reason works only with a pod, a node or a director');
  if (input.booleans['wait'] === true && kind === 'Node')
    throw new UsageError('--wait does not work with a node');
  const flagNamespace = readNamespace(input) ?? namespace;
  if ((namespace ?? flagNamespace) !== flagNamespace)
    throw new UsageError(`the name has the namespace ${namespace}, and -n has ${flagNamespace}`);
}

function stopSignal(): AbortSignal {
  const stop = new AbortController();
  void waitForStop().then(() => stop.abort());
  return stop.signal;
}

/** Whether the command means the director on this host, and not an object in a cluster. @throws UsageError */
function isLocalDirector({ kind, name }: CommandSubject, input: CommandInput, io: CommandIo): boolean {
  if (kind !== 'Director') return false;
  const isHostNamed = input.strings['state-dir'] !== undefined && io.isPlugin !== true;
  if (!isHostNamed && isClusterRequested(input, io)) {
    if (name === undefined) throw new UsageError('name a director of the cluster: director NAME');
    return false;
  }
  return name === undefined || (name === hostname() && (isHostNamed || !hasCluster(input, io)));
}

/** Explains how to drain without a cluster, where manifests have the same fields. */
function adviceWithoutCluster({ kind, name }: CommandSubject, isDrain: boolean): string {
  const [state, command] = isDrain ? ['Drained', 'lvs-operator drain'] : ['Enabled', 'lvs-operator undrain'];
  if (kind === 'Server') return 'On a host, name the --state-dir of its director';
  if (kind === 'Director') return `Without a cluster, run "${command} director" on that host, without a name`;
  const where = kind === 'RealServer' ? `the manifest of RealServer ${name}` : 'the RealServers';
  return `Without a cluster, set "state: ${state}" in ${where}. For one address, run "${command} server ADDRESS"`;
}

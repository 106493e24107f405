import { keepCompiledCode, restoreTable } from '../../restart/index.ts';
import { oneOf, requireString } from '../command.ts';
import type { Command, CommandInput, CommandIo } from '../command.ts';
import { configFlag, stateDirFlag } from '../flags/common-flags.ts';
import { describeOrigin } from '../flags/director-origin.ts';
import { goalFlags, readGoalSource } from '../flags/goal-source.ts';
import { logFlags } from '../flags/log-flags.ts';
import { keepHeapSmall, withoutOptimizing } from '../process/v8-flags.ts';
import { waitForStop } from '../process/stop-signal.ts';
import { systemClock } from '../system-clock.ts';

export const directorCommand: Command = {
  name: 'director',
  summary: 'Program IPVS on this host, from manifests or from a cluster.',
  usage: 'director (--manifests DIR | --node-name NAME) [FLAGS]',
  description: `
Reads VirtualServices, RealServers and AddressPools, programs them into the IPVS table, and binds and announces the
virtual addresses. Then it follows all changes, and repairs its entries when another program changes them. Entries of
other programs are not touched. Needs CAP_NET_ADMIN, and CAP_NET_RAW to announce addresses.

With --manifests, the objects are files in a folder. With --node-name, they are objects of a cluster, and this process
is the director of that Node. The Node needs the label networking.lvs-operator.io/director. When the label is removed,
the director removes its services and addresses. While the API server is down, the director keeps serving, also after
a restart.

After a reboot the director first restores the table that it had, and then reads the objects.

The HTTP endpoint has /healthz, /readyz, /metrics and /v1/counters. On a loopback address it is plain HTTP. On other
addresses in a cluster it is HTTPS, and metrics and counters need a token with the right to get them.

SIGTERM and SIGINT stop the process, and the kernel keeps forwarding. SIGHUP reads the manifests again.
NETLINK_DEBUG=1 in the environment prints netlink messages to stderr.`,
  flags: [
    ...goalFlags,
    stateDirFlag,
    configFlag,
    {
      name: 'on-stop',
      type: 'string',
      placeholder: 'keep|withdraw',
      description: 'What happens to services and addresses when the process stops.',
      default: 'keep',
    },
    {
      name: 'listen',
      type: 'string',
      placeholder: 'ADDRESS:PORT|off',
      description:
        'Address of the HTTP endpoint. Default: 127.0.0.1:9441, in a cluster :9441 (all addresses).',
    },
    ...logFlags,
  ],
  takesArguments: false,
  run: runDirectorCommand,
};

/** Clients wait after a reboot. So the kernel gets its last table before most of the code is loaded. */
async function runDirectorCommand(input: CommandInput, io: CommandIo): Promise<number> {
  oneOf(input, 'on-stop', ['keep', 'withdraw']);
  const goal = readGoalSource(input, io);
  // Before anything else: a signal during the start stops the director after its first pass.
  const stopped = waitForStop();
  // Without a listener it would end the process. A director that starts reads the manifests anyway.
  process.on('SIGHUP', () => {});
  const origin = describeOrigin(input);
  const stateDirectory = requireString(input, 'state-dir');
  const restored = await withoutOptimizing(() =>
    restoreTable({ stateDirectory, origin, clock: systemClock }),
  );
  keepHeapSmall();
  keepCompiledCode(stateDirectory);
  const { serveAsDirector } = await import('./serve-as-director.ts');
  return serveAsDirector(input, io, { goal, origin, restored, stopped });
}

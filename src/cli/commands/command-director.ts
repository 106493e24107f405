import { enableCodeCache, restoreTable } from '#restart';
import { requireOneOf, requireString, type Command, type CommandInput, type CommandIo } from '../command.ts';
import { withDefaultPackagePaths } from '../flags/packaged-paths.ts';
import { configFlag, stateDirFlag } from '../flags/common-flags.ts';
import { formatTableOrigin } from '../flags/director-origin.ts';
import { objectSourceFlags, readObjectSource } from '../flags/object-source.ts';
import { logFlags } from '../flags/log-flags.ts';
import { withoutV8Optimizers } from '../process/v8-flags.ts';
import { waitForStop } from '../process/stop-signal.ts';
import { systemClock } from '../system-clock.ts';

export const directorCommand: Command = {
  name: 'director',
  usage: 'director [--manifests DIR | --node-name NAME] [FLAGS]',
  examples: ['director --manifests /etc/lvs-operator/manifests'],
  prints: 'log',
  description: `
Reads VirtualServices, RealServers and AddressPools, programs them into IPVS, and binds and announces the VIPs. It
then watches for changes, and repairs its entries if another program modifies them. Entries of other programs are not
touched. Requires CAP_NET_ADMIN, and CAP_NET_RAW to announce VIPs.

With --manifests, the objects come from files in a directory. With --node-name, they come from a cluster, and this
process is the director of that Node. The Node must have the label networking.lvs-operator.io/director. When the label
is removed, the director removes its services and VIPs. While the API server is down, the director keeps serving, even
across a restart. Without either flag, it reads manifests/ and director.yaml in /etc/lvs-operator.

In a cluster, the environment variable LVS_PEER_SECRET=NAMESPACE/NAME names the Secret with the key of the directors.
The first director that finds no key there writes one.

After a reboot, the director restores its previous IPVS table before it reads the objects.

The HTTP endpoint serves /healthz, /readyz, /metrics and /v1/counters. On a loopback address it uses plain HTTP. On
other addresses in a cluster it uses HTTPS, and metrics and counters require a token with permission to get their
path.

SIGTERM and SIGINT stop the process, and the kernel keeps forwarding. SIGHUP reloads the manifests. Set the
environment variable NETLINK_DEBUG=1 to print netlink messages to stderr.`,
  flags: [
    ...objectSourceFlags,
    stateDirFlag,
    configFlag,
    {
      name: 'on-stop',
      type: 'string',
      placeholder: 'keep|withdraw',
      description: 'Whether to keep or withdraw services and VIPs when the process stops.',
      default: 'keep',
    },
    {
      name: 'listen',
      type: 'string',
      placeholder: 'ADDRESS:PORT|off',
      description:
        'Listen address of the HTTP endpoint. Default: 127.0.0.1:9441, or :9441 (all addresses) in a cluster.',
    },
    ...logFlags,
  ],
  takesArguments: false,
  run: (input, io) => runDirectorCommand(withDefaultPackagePaths(input), io),
};

/** Restores the last IPVS table before most of the code is loaded, because clients are waiting after a reboot. */
async function runDirectorCommand(input: CommandInput, io: CommandIo): Promise<number> {
  requireOneOf(input, 'on-stop', ['keep', 'withdraw']);
  const objectSource = readObjectSource(input, io);
  // The signal handlers are set first, so that a signal during startup stops the director after its first reconcile.
  const stopped = waitForStop();
  // Without a listener, SIGHUP would terminate the process. A starting director reads the manifests anyway.
  process.on('SIGHUP', () => {});
  // This variable marks a helper process that a stopping director has started. The helper runs the director's Stop
  // hooks unless the director is restarted (`stop-hook-process.ts`).
  if (io.env['LVS_AWAITS_RESTART'] !== undefined)
    return (await import('../process/stop-hook-process.ts')).runStopHookHelper(input, io, stopped);
  // The origin identifies this director's object source and configuration. A table that was saved with another origin
  // is not restored.
  const origin = formatTableOrigin(input);
  const stateDirectory = requireString(input, 'state-dir');
  const restored = await withoutV8Optimizers(() =>
    restoreTable({ stateDirectory, origin, clock: systemClock }),
  );
  enableCodeCache(stateDirectory);
  const { serveAsDirector } = await import('./serve-as-director.ts');
  return serveAsDirector(input, io, { objectSource, origin, restored, stopped });
}

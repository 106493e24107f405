import { cleanUp } from '#director';
import { requireString, type Command } from '../command.ts';
import { configFlag, stateDirFlag } from '../flags/common-flags.ts';
import { findPackagedPath, packagedPaths } from '../flags/packaged-paths.ts';
import { createLogger } from '../process/logger.ts';
import { netlinkDebugSink } from '../process/netlink-debug.ts';
import { readConfiguration } from '../flags/read-configuration.ts';
import { waitForStop } from '../process/stop-signal.ts';
import { systemClock } from '../system-clock.ts';

export const cleanupCommand: Command = {
  name: 'cleanup',
  usage: 'cleanup [FLAGS]',
  examples: ['cleanup --dry-run'],
  description: `
Removes the VIPs, IPVS services, iptables rules and network device of the director, restores the sysctls, and deletes
the state file. Entries of other programs are kept. The command fails if a director is running.

Open connections are terminated. To avoid that, drain the director first, or let another director take over the VIPs.

With --keep-serving, services and VIPs stay for another program, and so do their connections. VIPs that failed over by
VRRP stay for a minute, so start the other VRRP daemon at once. Services with sourceNAT or portGrouping Together need
the iptables rules and take no new connections, and sourceRanges no longer apply.`,
  flags: [
    stateDirFlag,
    {
      ...configFlag,
      description: `${configFlag.description} Default: ${packagedPaths.config}, if it exists and the state directory is the default.`,
    },
    { name: 'dry-run', type: 'boolean', description: 'Print what would be removed, without removing it.' },
    { name: 'keep-serving', type: 'boolean', description: 'Leave the services and VIPs to another program.' },
    {
      name: 'stay',
      type: 'boolean',
      description: 'Keep running afterwards, so that a DaemonSet does not restart the command.',
    },
  ],
  takesArguments: false,
  run: async (input, io) => {
    const stateDirectory = requireString(input, 'state-dir');
    const isDone = await cleanUp({
      stateDirectory,
      configuration: readConfiguration(input.strings['config'] ?? findConfigurationOf(stateDirectory)),
      clock: systemClock,
      logger: createLogger({ level: 'warn' }, 'text', (line) => io.err(line)),
      netlinkDebug: netlinkDebugSink(io),
      isDryRun: input.booleans['dry-run'] === true,
      keepsServing: input.booleans['keep-serving'] === true,
      report: (step) => io.out(`${step}\n`),
    });
    if (!isDone) return 1;
    if (input.booleans['stay'] === true) {
      // A signal handler does not keep the process alive.
      const hold = setInterval(() => {}, 2 ** 30);
      await waitForStop();
      clearInterval(hold);
    }
    return 0;
  },
};

/**
 * Returns the packaged configuration file only for the default state directory, because it does not belong to a
 * director with another one.
 */
function findConfigurationOf(stateDirectory: string): string | undefined {
  return stateDirectory === stateDirFlag.default ? findPackagedPath('config') : undefined;
}

import { previewCluster, previewManifests, type PreviewOptions } from '../../director/index.ts';
import { systemTimers } from '../../kube/index.ts';
import { previewSwitch } from '../../switch/index.ts';
import { requireString, type Command } from '../command.ts';
import { configFlag, stateDirFlag } from '../flags/common-flags.ts';
import { objectSourceFlags, readObjectSource } from '../flags/object-source.ts';
import { unusableWarning } from '../../runtime/index.ts';
import { createLogger } from '../process/logger.ts';
import { listHostAddresses } from '../process/host-addresses.ts';
import { netlinkDebugSink } from '../process/netlink-debug.ts';
import { readConfiguration } from '../flags/read-configuration.ts';
import { formatProblems } from '../format/format-problems.ts';
import { systemClock } from '../system-clock.ts';
import { version } from '../version.ts';

export const planCommand: Command = {
  name: 'plan',
  summary: 'Show what a director would change, without changing it.',
  usage: 'plan (--manifests DIR | --node-name NAME) [FLAGS]',
  description: `
Compares the kernel with the manifests or the cluster, and prints the changes that the next reconcile would make, in
order. With HTTPRoutes, it also prints the routes that an L7 switch (HAProxy) on this host would add or remove.
Problems go to stderr with their file and line, or their object. It is safe to run beside a director. Requires
CAP_NET_ADMIN to read the IPVS table.

Exit status: 0 without changes, 3 with changes, 1 after an error.`,
  flags: [...objectSourceFlags, stateDirFlag, configFlag],
  takesArguments: false,
  run: async (input, io) => {
    const objectSource = readObjectSource(input, io);
    const options: PreviewOptions = {
      stateDirectory: requireString(input, 'state-dir'),
      configuration: readConfiguration(input.strings['config']),
      clock: systemClock,
      timers: systemTimers,
      // The preview returns all other problems itself.
      logger: createLogger({ level: 'warn' }, 'text', (line) => {
        if (line.includes(unusableWarning)) io.err(line);
      }),
      netlinkDebug: netlinkDebugSink(io),
    };
    const preview =
      objectSource.kind === 'manifests'
        ? await previewManifests(objectSource.folder, options)
        : await previewCluster(
            { ...objectSource, random: Math.random, userAgent: `lvs-operator-plan/${version}` },
            options,
          );
    const routes =
      objectSource.kind === 'manifests'
        ? previewSwitch(objectSource.folder, { ...options, ownAddresses: listHostAddresses() })
        : { lines: [], problems: [] };
    io.err(formatProblems([...preview.problems, ...routes.problems]));
    io.out(`${[...preview.lines, ...routes.lines].join('\n')}\n`);
    return preview.hasChanges || routes.lines.length > 0 ? 3 : 0;
  },
};

import { systemTimers } from '#kube';
import { findClient, LiveOverview, readPageFiles, selectView, servePage } from '#ui';
import { UsageError, type Command, type CommandInput } from '../command.ts';
import { hostOrClusterFlags } from '../flags/view-flags.ts';
import { openOverviewSource } from '../overview/open-source.ts';
import { waitForStop } from '../process/stop-signal.ts';
import { systemClock } from '../system-clock.ts';

const defaultPort = 9444;

export const uiCommand: Command = {
  name: 'ui',
  usage: 'ui [FLAGS]',
  examples: ['ui'],
  description: `
Prints a link and serves the page until Ctrl-C. The page shows problems with their remedies, and each service with its
directors and real servers over the last five minutes. It reads with your rights, and changes nothing.

It listens only on 127.0.0.1. The link contains a random token, and any local user who has it sees what you see. To
open the page from another host, forward any local port and use that one in the link:

  ssh -L 8080:127.0.0.1:${defaultPort} HOST`,
  flags: [
    ...hostOrClusterFlags,
    {
      name: 'port',
      type: 'string',
      placeholder: 'PORT',
      description: `Port to listen on; 0 is any free one. Default: ${defaultPort}, or a free one if that is taken.`,
    },
    {
      name: 'interval',
      type: 'string',
      placeholder: 'SECONDS',
      description: 'Time between two readings. Default: 2, or up to 10 with many real servers.',
    },
  ],
  takesArguments: false,
  run: async (input, io) => {
    const port = readWholeNumber(input, 'port', [0, 65_535]);
    const seconds = readWholeNumber(input, 'interval', [1, 60]);
    const { source, namespace } = await openOverviewSource(input, io);
    try {
      const live = await LiveOverview.open({
        source,
        namespace,
        intervalMs: seconds && seconds * 1000,
        clock: systemClock,
        timers: systemTimers,
      });
      const server = await servePage({
        ports: port === undefined ? [defaultPort, 0] : [port],
        files: readPageFiles(import.meta.dirname),
        getView: (query) => selectView(live.state, query),
        findClient: (query) => findClient(source, namespace, query),
      });
      const stopped = new AbortController();
      void waitForStop().then(() => stopped.abort());
      io.out(`${server.url}\n`);
      io.err('Open this link in a browser, and keep it private. Ctrl-C stops the page.\n');
      await live.follow(stopped.signal);
      await server.close();
      return 0;
    } finally {
      await source.close();
    }
  },
};

function readWholeNumber(
  input: CommandInput,
  name: string,
  [min, max]: readonly [number, number],
): number | undefined {
  const text = input.strings[name];
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new UsageError(`--${name} must be a whole number from ${min} to ${max}, not "${text}"`);
}

import type { Command, CommandEntry, ListedCommand } from './command.ts';

/**
 * The commands, grouped by the headings of the help. Each is imported only when it runs, because a process keeps all
 * code that it loads in memory.
 */
export const commandGroups: Readonly<Record<string, readonly CommandEntry[]>> = {
  'Set up': [
    {
      name: 'init',
      summary: 'Write the configuration of a first service on this host.',
      load: async () => (await import('./commands/command-init.ts')).initCommand,
    },
    {
      name: 'import',
      summary: 'Convert the configuration of another load balancer.',
      load: async () => (await import('./commands/command-import.ts')).importCommand,
    },
    {
      name: 'validate',
      summary: 'Check manifests without a kernel or cluster.',
      load: async () => (await import('./commands/command-validate.ts')).validateCommand,
    },
    {
      name: 'plan',
      summary: 'Show what a director would change, without changing it.',
      load: async () => (await import('./commands/command-plan.ts')).planCommand,
    },
    {
      name: 'doctor',
      summary: 'Check whether this host can run a director and an L7 switch.',
      load: async () => (await import('./commands/command-doctor.ts')).doctorCommand,
    },
    {
      name: 'completion',
      summary: 'Print a completion script for bash, zsh or fish.',
      load: async () => (await import('./commands/command-completion.ts')).completionCommand(loadCommands),
    },
  ],
  Observe: [
    {
      name: 'status',
      summary: 'Show problems, directors, pools and services.',
      // `isForPlugin` means that the help of the kubectl plugin, `kubectl lvs`, lists the command.
      isForPlugin: true,
      load: async () => (await import('./commands/command-status.ts')).statusCommand,
    },
    {
      name: 'inspect',
      summary: 'Show all about one service, Gateway, route, Ingress, pool or director.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-inspect.ts')).inspectCommand,
    },
    {
      name: 'ui',
      summary: 'Serve a live, read-only page of this host or a cluster.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-ui.ts')).uiCommand,
    },
    {
      name: 'connections',
      summary: 'List connections and sticky entries.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-connections.ts')).connectionsCommand,
    },
    {
      name: 'routes',
      summary: 'Explain which rule of which route a request would match.',
      load: async () => (await import('./commands/command-routes.ts')).routesCommand,
    },
    {
      name: 'weights',
      summary: 'Explain the weights of the real servers of a VirtualService.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-weights.ts')).weightsCommand,
    },
    {
      name: 'stats',
      summary: 'Print the live figures of the director on this host as JSON.',
      load: async () => (await import('./commands/command-stats.ts')).statsCommand,
    },
    {
      name: 'support-bundle',
      summary: 'Write an archive for a bug report.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-support-bundle.ts')).supportBundleCommand,
    },
  ],
  Maintain: [
    {
      name: 'drain',
      summary: 'Take a real server, pod, node or director out of service gracefully.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-drain.ts')).drainCommand,
    },
    {
      name: 'undrain',
      summary: 'End a drain.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-drain.ts')).undrainCommand,
    },
    {
      name: 'log-level',
      summary: 'Show or change the log level of a running process.',
      load: async () => (await import('./commands/command-log-level.ts')).logLevelCommand,
    },
    {
      name: 'cleanup',
      summary: 'Remove everything that a director set up on this host.',
      load: async () => (await import('./commands/command-cleanup.ts')).cleanupCommand,
    },
    {
      name: 'withdraw',
      summary: 'Clean up all director nodes of a cluster before uninstalling.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-withdraw.ts')).withdrawCommand,
    },
  ],
  'Run (systemd and the chart start these)': [
    {
      name: 'director',
      summary: 'Program IPVS on this host, from manifests or from a cluster.',
      load: async () => (await import('./commands/command-director.ts')).directorCommand,
    },
    {
      name: 'controller',
      summary: 'Manage addresses, endpoints and status for a whole cluster.',
      isForPlugin: true,
      load: async () => (await import('./commands/command-controller.ts')).controllerCommand,
    },
    {
      name: 'switch',
      summary: 'Run the L7 switch (HAProxy) for HTTP, gRPC and TLS routes.',
      load: async () => (await import('./commands/command-switch.ts')).switchCommand,
    },
    {
      name: 'node-tunnel',
      summary: 'Terminate tunnels on this node for directors in other subnets.',
      load: async () => (await import('./commands/command-node-tunnel.ts')).nodeTunnelCommand,
    },
    {
      name: 'create-ipsets',
      summary: 'Create the ipsets that saved iptables rules of a director need.',
      load: async () => (await import('./commands/command-create-ipsets.ts')).createIpsetsCommand,
    },
  ],
};

export const commands: readonly CommandEntry[] = Object.values(commandGroups).flat();

export async function findCommand(name: string): Promise<Command | undefined> {
  return commands.find((entry) => entry.name === name)?.load();
}

/** For completions and manual pages, which need the flags of all commands. */
export function loadCommands(entries = commands): Promise<readonly ListedCommand[]> {
  return Promise.all(entries.map(async (entry) => ({ ...entry, ...(await entry.load()) })));
}

import { cleanupCommand } from './commands/command-cleanup.ts';
import { completionCommand } from './commands/command-completion.ts';
import { connectionsCommand } from './commands/command-connections.ts';
import { controllerCommand } from './commands/command-controller.ts';
import { createIpsetsCommand } from './commands/command-create-ipsets.ts';
import { directorCommand } from './commands/command-director.ts';
import { doctorCommand } from './commands/command-doctor.ts';
import { drainCommand, undrainCommand } from './commands/command-drain.ts';
import { importCommand } from './commands/command-import.ts';
import { initCommand } from './commands/command-init.ts';
import { inspectCommand } from './commands/command-inspect.ts';
import { logLevelCommand } from './commands/command-log-level.ts';
import { nodeTunnelCommand } from './commands/command-node-tunnel.ts';
import { planCommand } from './commands/command-plan.ts';
import { routesCommand } from './commands/command-routes.ts';
import { statsCommand } from './commands/command-stats.ts';
import { statusCommand } from './commands/command-status.ts';
import { supportBundleCommand } from './commands/command-support-bundle.ts';
import { switchCommand } from './commands/command-switch.ts';
import { uiCommand } from './commands/command-ui.ts';
import { validateCommand } from './commands/command-validate.ts';
import { weightsCommand } from './commands/command-weights.ts';
import { withdrawCommand } from './commands/command-withdraw.ts';
import type { Command } from './command.ts';

/** The commands by the headings of the help. */
export const commandGroups: Readonly<Record<string, readonly Command[]>> = {
  'Set up': [
    initCommand,
    importCommand,
    validateCommand,
    planCommand,
    doctorCommand,
    completionCommand(() => commands),
  ],
  Observe: [
    statusCommand,
    inspectCommand,
    uiCommand,
    connectionsCommand,
    routesCommand,
    weightsCommand,
    statsCommand,
    supportBundleCommand,
  ],
  Maintain: [drainCommand, undrainCommand, logLevelCommand, cleanupCommand, withdrawCommand],
  'Run (systemd and the chart start these)': [
    directorCommand,
    controllerCommand,
    switchCommand,
    nodeTunnelCommand,
    createIpsetsCommand,
  ],
};

export const commands: readonly Command[] = Object.values(commandGroups).flat();

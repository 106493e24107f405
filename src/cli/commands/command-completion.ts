import { UsageError, type Command, type ListedCommand } from '../command.ts';
import { formatCompletion, shells } from '../format/format-completion.ts';

/** @param listCommands returns all commands; the list includes this one, so it cannot be imported */
export function completionCommand(listCommands: () => Promise<readonly ListedCommand[]>): Command {
  return {
    name: 'completion',
    usage: `completion (${shells.join(' | ')})`,
    examples: ['completion bash'],
    prints: 'data',
    description: `
Prints a script that completes commands, flags and their values. The Debian package installs it. Otherwise, add one of
these lines to the start-up file of the shell:

  source <(lvs-operator completion bash)
  source <(lvs-operator completion zsh)     # after compinit
  lvs-operator completion fish | source

The plugin needs no script. kubectl's own completion covers it if kubectl_complete-lvs is on the PATH.`,
    flags: [],
    takesArguments: true,
    run: async ({ positionals }, io) => {
      const shell = shells.find((name) => name === positionals.join(' '));
      if (shell === undefined) throw new UsageError(`name one shell: ${shells.join(', ')}`);
      io.out(formatCompletion(shell, await listCommands()));
      return 0;
    },
  };
}

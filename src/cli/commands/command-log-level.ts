import { existsSync } from 'node:fs';
import { UsageError, type Command, type CommandInput, type CommandIo } from '../command.ts';
import { askControlSocket, controlSocketFile } from '../process/control-socket.ts';
import {
  maxLogLevelSeconds,
  type LogLevelResponse,
  type LogLevelRequest,
} from '../process/log-level-socket.ts';
import { logLevels } from '../flags/log-flags.ts';

/** The default control socket directories of the chart's controller and of a director. */
const defaultFolders = ['/run/lvs-operator', '/var/lib/lvs-operator'];

export const logLevelCommand: Command = {
  name: 'log-level',
  usage: `log-level [${logLevels.join('|')}] [FLAGS]`,
  examples: ['log-level debug --for 600'],
  description: `
Without a level, prints the current one. A new level takes effect at once and lasts until the process exits or the
time of --for expires. In a cluster:

  kubectl -n lvs-directors exec POD -- lvs-operator log-level debug --for 600

The command uses the control socket in the --state-dir of a director or in the --control-dir of a controller. Only
root and the user of that process can access it.`,
  flags: [
    {
      name: 'for',
      type: 'string',
      placeholder: 'SECONDS',
      description: 'Return to the startup log level after this time.',
    },
    {
      name: 'control-dir',
      type: 'string',
      placeholder: 'DIR',
      description: `Directory of the control socket. Default: ${defaultFolders.join(' or ')}.`,
    },
    {
      name: 'state-dir',
      type: 'string',
      placeholder: 'DIR',
      description: 'The same as --control-dir, for a director.',
    },
  ],
  takesArguments: true,
  run: runLogLevelCommand,
};

async function runLogLevelCommand(input: CommandInput, io: CommandIo): Promise<number> {
  const request = readRequest(input);
  const namedFolder = input.strings['control-dir'] ?? input.strings['state-dir'];
  const files = (namedFolder === undefined ? defaultFolders : [namedFolder]).map(controlSocketFile);
  const file = files.find((path) => existsSync(path));
  if (file === undefined) {
    io.err(`lvs-operator log-level: no running process found: there is no ${files.join(' and no ')}.\n`);
    return 1;
  }
  let response: LogLevelResponse;
  try {
    response = JSON.parse(await askControlSocket(file, JSON.stringify(request))) as LogLevelResponse;
  } catch (error) {
    const reason = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    io.err(`lvs-operator log-level: no response at ${file} (${reason}). Does the process still run?\n`);
    return 1;
  }
  if ('problem' in response) {
    io.err(`lvs-operator log-level: ${file}: ${response.problem}.\n`);
    return 1;
  }
  // `started` is the level with which the process was started.
  const { level, started } = response;
  const until = request.seconds === undefined ? '' : ` for ${request.seconds} s, then ${started}`;
  io.out(`${level}${until}\n`);
  return 0;
}

/** @throws UsageError */
function readRequest({ positionals, strings }: CommandInput): LogLevelRequest {
  const [name, ...others] = positionals;
  if (others.length > 0) throw new UsageError('name one level');
  const level = logLevels.find((known) => known === name);
  if (name !== undefined && level === undefined)
    throw new UsageError(`the level must be one of ${logLevels.join(', ')}, not "${name}"`);
  const time = strings['for'];
  if (level === undefined) {
    if (time !== undefined) throw new UsageError('--for needs a level');
    return {};
  }
  if (time === undefined) return { level };
  const seconds = Number(time);
  if (!/^\d+$/.test(time) || seconds < 1 || seconds > maxLogLevelSeconds)
    throw new UsageError(`--for must be a number of seconds from 1 to ${maxLogLevelSeconds}, not "${time}"`);
  return { level, seconds };
}

import { setTimeout as sleep } from 'node:timers/promises';
import type { StatsQuery } from '#overview';
import {
  requireOneOf,
  requireString,
  UsageError,
  type Command,
  type CommandInput,
  type CommandIo,
} from '../command.ts';
import { namespaceFlag, stateDirFlag } from '../flags/common-flags.ts';
import { askConnections, askStats } from '../process/ask-stats.ts';
import { untilOutputCloses } from '../process/output-closed.ts';
import { parseKindWord, splitSubject } from '../flags/subject.ts';

/** For each value of `--detail`, the level of detail that is requested from the director. */
const details: Readonly<Record<string, StatsQuery['detail']>> = {
  director: 'Statuses',
  services: 'Services',
  servers: 'RealServers',
};

/** This command runs inside a director's pod and counts against its memory limit, so this file imports little. */
export const statsCommand: Command = {
  name: 'stats',
  usage: 'stats [FLAGS] [NAMESPACE/NAME…]',
  examples: ['stats default/web'],
  // 'log' skips the wrapper that escapes output for terminals. The JSON is already escaped, and the wrapper would load
  // more code.
  prints: 'log',
  description: `
Prints one line of JSON: the state of the director, its problems and recent events, and its VirtualServices with
weights, health, drains and the kernel's counters. The named VirtualServices have their real servers whatever --detail
is. Requires root. "inspect", "status" and "ui" run this command in the pods of directors.

Exit status: 1 if the director does not respond.`,
  flags: [
    stateDirFlag,
    { ...namespaceFlag, description: 'Namespace of the names that have none.', default: 'default' },
    {
      name: 'detail',
      type: 'string',
      placeholder: 'director|services|servers',
      description: 'Whether to list only the named VirtualServices, all, or all with their real servers.',
      default: 'services',
    },
    {
      name: 'connections',
      type: 'string',
      placeholder: 'QUERY',
      description: 'Print connections instead. The command "connections" writes this query.',
    },
    { name: 'interval', type: 'string', placeholder: 'SECONDS', description: 'Print a line this often.' },
    {
      name: 'count',
      type: 'string',
      placeholder: 'N',
      description: 'With --interval, end after this many lines, or earlier if the output is closed.',
      default: '300',
    },
    {
      name: 'until-stdin-ends',
      type: 'boolean',
      description:
        'Also end when stdin does. A container runtime may keep the output open after its client is gone.',
    },
  ],
  takesArguments: true,
  run: runStatsCommand,
};

function runStatsCommand(input: CommandInput, io: CommandIo): Promise<number> {
  const detail = details[requireOneOf(input, 'detail', Object.keys(details))] ?? 'Services';
  const virtualServiceKeys = input.positionals.flatMap((word) =>
    listPossibleServiceKeys(word, requireString(input, 'namespace')),
  );
  const isStream = input.strings['interval'] !== undefined;
  const intervalMs = isStream ? 1000 * readNumber(input, 'interval', 0.1, 3600) : 0;
  const count = isStream ? readNumber(input, 'count', 1, 1_000_000) : 1;
  const stdin = input.booleans['until-stdin-ends'] === true ? process.stdin : undefined;
  const [folder, connectionQuery] = [requireString(input, 'state-dir'), input.strings['connections']];
  const printPart = (part: string): void => io.out(part);
  return untilOutputCloses(async (signal) => {
    for (let printed = 1; ; printed++) {
      const response = await (connectionQuery === undefined
        ? askStats(folder, { detail, focus: virtualServiceKeys }, printPart)
        : askConnections(folder, connectionQuery, printPart));
      if (!('line' in response)) {
        io.err(`lvs-operator stats: the director gives no figures: ${response.cause}.\n`);
        return 1;
      }
      io.out('\n');
      if (printed >= count || !(await sleep(intervalMs, true, { signal }).catch(() => false))) return 0;
    }
  }, stdin);
}

/**
 * Returns the keys of the VirtualServices that an argument may mean. In `service/web`, `service` may be a kind or a
 * namespace, so both keys are returned. Directors ignore the one that does not exist.
 */
function listPossibleServiceKeys(word: string, namespace: string): readonly string[] {
  const [first = '', ...rest] = splitSubject([word]);
  if (rest.length === 0) return [`${namespace}/${word}`];
  const isKind = ['VirtualService', 'Service'].includes(parseKindWord(first) ?? '');
  return isKind ? [word, [namespace, ...rest].slice(-2).join('/')] : [word];
}

function readNumber(input: CommandInput, name: string, min: number, max: number): number {
  const text = requireString(input, name);
  const value = Number(text);
  if (value >= min && value <= max) return value;
  throw new UsageError(`--${name} must be a number from ${min} to ${max}, not "${text}"`);
}

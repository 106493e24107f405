import { parseArgs, type ParseArgsConfig } from 'node:util';
import { wrapText } from './fold-text.ts';

/** One flag of a command. Only flags that kubectl abbreviates have a `short` form. */
export interface Flag {
  readonly name: string;
  readonly short?: string;
  readonly type: 'string' | 'boolean';
  /** Shown as `--name PLACEHOLDER` in the help. */
  readonly placeholder?: string;
  readonly description: string;
  /** Shown in the help and used when the flag is absent. */
  readonly default?: string;
  /** The command applies the default itself, because it must know whether the flag was given. */
  readonly isDefaultDeferred?: boolean;
}

export interface Command {
  readonly name: string;
  /** Follows `Usage: lvs-operator `. */
  readonly usage: string;
  /** Paragraphs are wrapped; indented ones are printed as they are. */
  readonly description: string;
  /** The words that shell completion offers for the placeholder in the usage line. */
  readonly completions?: readonly string[];
  /** Command lines without the program's name. */
  readonly examples: readonly [string, ...string[]];
  /**
   * Set if the output is a log, or is data for programs. It is then printed as it is, without being adapted to a
   * terminal.
   */
  readonly prints?: 'log' | 'data';
  readonly flags: readonly Flag[];
  readonly takesArguments: boolean;
  /** @returns the exit status: 0 for success, 1 for failure, 2 for a usage error */
  run(input: CommandInput, io: CommandIo): Promise<number>;
}

/** What the list of commands knows without a command's code. */
export interface CommandEntry {
  readonly name: string;
  /** One line. */
  readonly summary: string;
  /** Whether the help of the kubectl plugin, `kubectl lvs`, lists the command. */
  readonly isForPlugin?: true;
  load(): Promise<Command>;
}

export type ListedCommand = Command & CommandEntry;

export interface CommandInput {
  readonly strings: Readonly<Record<string, string>>;
  readonly booleans: Readonly<Record<string, boolean>>;
  readonly positionals: readonly string[];
}

/** The terminal and environment, replaceable in tests. */
export interface CommandIo {
  out(text: string): void;
  err(text: string): void;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly isTerminal: boolean;
  /** The width of the terminal, if the output is one. */
  readonly columns?: number | undefined;
  /** Clears the terminal. */
  readonly clear?: () => void;
  /** Whether the program runs as `kubectl lvs`. @default false */
  readonly isPlugin?: boolean;
}

/** An invalid command line. It is printed as one line that refers to --help, with exit status 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

export function parseCommandLine(
  command: Command,
  argv: readonly string[],
): CommandInput & { help: boolean } {
  const options: NonNullable<ParseArgsConfig['options']> = { help: { type: 'boolean', short: 'h' } };
  for (const flag of command.flags)
    options[flag.name] = { type: flag.type, ...(flag.short && { short: flag.short }) };
  let parsed;
  try {
    parsed = parseArgs({
      args: splitShortValues(command, argv),
      options,
      allowPositionals: true,
      strict: true,
    });
  } catch (error) {
    throw new UsageError(
      error instanceof Error ? (error.message.split('. ')[0] ?? error.message) : String(error),
      {
        cause: error,
      },
    );
  }
  if (!command.takesArguments && parsed.positionals.length > 0) {
    throw new UsageError(`Unexpected argument "${parsed.positionals[0]}"`);
  }
  const strings: Record<string, string> = {};
  const booleans: Record<string, boolean> = {};
  for (const flag of command.flags) {
    const value = parsed.values[flag.name] ?? (flag.isDefaultDeferred === true ? undefined : flag.default);
    if (typeof value === 'boolean') booleans[flag.name] = value;
    else if (typeof value === 'string') strings[flag.name] = value;
  }
  return { strings, booleans, positionals: parsed.positionals, help: parsed.values['help'] === true };
}

/** kubectl reads `-n=shop` as `-n shop`, where parseArgs would keep the equals sign. */
function splitShortValues({ flags }: Command, argv: readonly string[]): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  return argv.map((word, index) => {
    const flag = flags.find(({ short }) => short !== undefined && word.startsWith(`-${short}=`));
    return flag === undefined || index > end ? word : `--${flag.name}${word.slice(2)}`;
  });
}

/** @throws UsageError when the flag is absent or empty. */
export function requireString(input: CommandInput, name: string): string {
  const value = input.strings[name];
  if (value === undefined || value === '') throw new UsageError(`--${name} is required`);
  return value;
}

/** @throws UsageError with the possible values. */
export function requireOneOf(input: CommandInput, name: string, values: readonly string[]): string {
  const value = requireString(input, name);
  if (!values.includes(value))
    throw new UsageError(`--${name} must be one of ${values.join(', ')}, not "${value}"`);
  return value;
}

/** The width of the help, which fits a standard terminal. */
const helpWidth = 80;
/** Longer flags have a line of their own. */
const maxFlagWidth = 26;

export function formatCommandHelp(command: Command): string {
  const description = command.description
    .trim()
    .split('\n\n')
    .map((paragraph) => (paragraph.startsWith(' ') ? paragraph : wrapText(paragraph, '', helpWidth)));
  const rows = [...command.flags.map(describeFlag), ['--help', 'Show this help.'] as const];
  const width = Math.max(...rows.map(([left]) => left.length).filter((length) => length <= maxFlagWidth));
  const flags = rows.map(([left, right]) => {
    const start = `  ${left.padEnd(width)}  `;
    return left.length <= width
      ? wrapText(right, start, helpWidth)
      : `${start.trimEnd()}\n${wrapText(right, ' '.repeat(width + 4), helpWidth)}`;
  });
  const examples = command.examples.map((line) => `  lvs-operator ${line}`).join('\n');
  return `Usage: lvs-operator ${command.usage}\n\n${description.join('\n\n')}\n\nExamples:\n${examples}\n\nFlags:\n${flags.join('\n')}\n`;
}

function describeFlag({
  name,
  short,
  placeholder,
  description,
  default: value,
}: Flag): readonly [string, string] {
  const words = [`--${name}`, ...(short === undefined ? [] : [`-${short}`])].join(', ');
  return [
    placeholder === undefined ? words : `${words} ${placeholder}`,
    value === undefined ? description : `${description} Default: ${value}.`,
  ];
}

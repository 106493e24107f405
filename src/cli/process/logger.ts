import pino from 'pino';
import type { LogKeys, Logger } from '#base';
import { requireOneOf, type CommandInput, type CommandIo } from '../command.ts';
import { logLevels, type LogLevel } from '../flags/log-flags.ts';

/** The level of a logger and of its children. Can be changed at any time. */
export interface LogThreshold {
  level: LogLevel;
}

export interface AdjustableLog {
  readonly logger: Logger;
  readonly threshold: LogThreshold;
}

/** Opens the log as `logFlags` say. @throws UsageError */
export function openLog(input: CommandInput, io: CommandIo): AdjustableLog {
  const level = requireOneOf(input, 'log-level', logLevels) as LogLevel;
  const threshold = { level };
  return {
    threshold,
    logger: createLogger(threshold, readFormat(input, io), (line) => io.err(line)),
  };
}

/**
 * Opens a log on stdout, in the format of `--log-format`, that no log level silences.
 * @throws UsageError
 */
export function openAccessLog(input: CommandInput, io: CommandIo): Logger {
  return createLogger({ level: 'info' }, readFormat(input, io), (line) => io.out(line));
}

function readFormat(input: CommandInput, io: CommandIo): 'json' | 'text' {
  if (input.strings['log-format'] === undefined) return io.isTerminal ? 'text' : 'json';
  return requireOneOf(input, 'log-format', ['json', 'text']) === 'text' ? 'text' : 'json';
}

/**
 * Creates a logger that passes each line to `write` at once. It buffers nothing, so that the last lines before a crash
 * are not lost. `json` gives JSON lines, and `text` gives the same content for a terminal.
 */
export function createLogger(
  threshold: LogThreshold,
  format: 'json' | 'text',
  write: (line: string) => void,
): Logger {
  const destination = { write: format === 'json' ? write : (line: string) => write(formatLogLine(line)) };
  return wrap(
    pino(
      {
        // Children of a pino logger do not follow later changes of its level, so `wrap` filters instead.
        level: 'debug',
        base: null,
        timestamp: pino.stdTimeFunctions.isoTime,
        messageKey: 'message',
        formatters: { level: (label) => ({ level: label }) },
        serializers: { error: describeError },
      },
      destination,
    ),
    threshold,
  );
}

function wrap(logger: pino.Logger, threshold: LogThreshold): Logger {
  const print = (level: LogLevel) => (message: string, keys?: LogKeys) => {
    if (logLevels.indexOf(level) >= logLevels.indexOf(threshold.level)) logger[level](keys ?? {}, message);
  };
  return {
    isDebugging: () => threshold.level === 'debug',
    debug: print('debug'),
    info: print('info'),
    warn: print('warn'),
    error: print('error'),
    child: (keys: LogKeys) => wrap(logger.child(keys), threshold),
  };
}

/** Omits the stack trace. A bug prints its own when it terminates the process. */
function describeError(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  return 'code' in error ? { code: error.code, message: error.message } : { message: error.message };
}

/** `03:14:15.926 warn  message  key=value` */
function formatLogLine(line: string): string {
  const { time, level, message, ...keys } = JSON.parse(line) as Record<string, unknown>;
  const tail = Object.entries(keys)
    .map(
      ([key, value]) =>
        `${key}=${typeof value === 'string' && !/[\s"]/.test(value) ? value : JSON.stringify(value)}`,
    )
    .join(' ');
  return `${String(time).slice(11, 23)} ${String(level).padEnd(5)} ${String(message)}${tail === '' ? '' : `  ${tail}`}\n`;
}

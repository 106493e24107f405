import { formatErrorForUser, type Timers } from '#base';
import { openControlSocket, type ControlResponse, type ControlSocket } from './control-socket.ts';
import { logLevels, type LogLevel } from '../flags/log-flags.ts';
import type { AdjustableLog } from './logger.ts';

/** A request to set the log level. Without a level, it queries the current one. */
export interface LogLevelRequest {
  readonly level?: LogLevel;
  /** The time after which the startup level is restored. If absent, the change is permanent. */
  readonly seconds?: number;
}

export type LogLevelResponse =
  | {
      readonly level: LogLevel;
      /** The level that was set on the command line. */
      readonly started: LogLevel;
    }
  | { readonly problem: string };

/** One day. Use --log-level for anything longer. */
export const maxLogLevelSeconds = 86_400;

/**
 * Opens a control socket that changes the log level at run time. On failure, it logs a warning and continues without
 * one.
 * @param handleOther handles other requests, and returns undefined for one that it does not know
 */
export async function openLogLevelSocket(
  folder: string,
  log: AdjustableLog,
  timers: Timers,
  handleOther: (line: string) => ControlResponse | undefined = () => undefined,
): Promise<ControlSocket> {
  const { logger } = log;
  const levelControl = new LogLevelControl(log, timers);
  try {
    const socket = await openControlSocket(
      folder,
      (line) => handleOther(line) ?? JSON.stringify(levelControl.respond(line)),
    );
    return {
      close: async () => {
        levelControl.close();
        await socket.close();
      },
    };
  } catch (error) {
    logger.warn('no control socket; the log level cannot be changed at run time', {
      reason: formatErrorForUser(error),
    });
    return { close: () => Promise.resolve() };
  }
}

class LogLevelControl {
  readonly #log: AdjustableLog;
  readonly #timers: Timers;
  readonly #startupLevel: LogLevel;
  #cancelReset = (): void => {};

  constructor(log: AdjustableLog, timers: Timers) {
    this.#log = log;
    this.#timers = timers;
    this.#startupLevel = log.threshold.level;
  }

  close(): void {
    this.#cancelReset();
  }

  respond(line: string): LogLevelResponse {
    const request = parseRequest(line);
    if (request === undefined) return { problem: 'this version does not support the request' };
    const { level, seconds } = request;
    if (level !== undefined) {
      this.#cancelReset();
      this.#cancelReset = (): void => {};
      this.#set(level, seconds);
      if (seconds !== undefined)
        this.#cancelReset = this.#timers.after(seconds * 1000, () =>
          this.#set(this.#startupLevel, undefined),
        );
    }
    return { level: this.#log.threshold.level, started: this.#startupLevel };
  }

  #set(level: LogLevel, seconds: number | undefined): void {
    const { threshold, logger } = this.#log;
    const from = threshold.level;
    // The change is logged while the more verbose of the two levels applies, so that the new level does not hide it.
    if (logLevels.indexOf(level) < logLevels.indexOf(from)) threshold.level = level;
    logger.warn('log level changed', { from, to: level, ...(seconds === undefined ? {} : { seconds }) });
    threshold.level = level;
  }
}

function parseRequest(line: string): LogLevelRequest | undefined {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const parts = new Map<string, unknown>(Object.entries(value));
  const level = logLevels.find((known) => known === parts.get('level'));
  const seconds = parts.get('seconds');
  if (level === undefined) return parts.size === 0 ? {} : undefined;
  if (seconds === undefined) return { level };
  const isValidDuration = typeof seconds === 'number' && seconds > 0 && seconds <= maxLogLevelSeconds;
  return isValidDuration ? { level, seconds } : undefined;
}

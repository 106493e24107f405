/** The logging interface: a constant message plus keys. `cli` implements it with pino; pure folders never log. */
export interface Logger {
  /** Whether debug lines are printed, so that a caller can skip those that take time to prepare. */
  isDebugging?(): boolean;
  debug(message: string, keys?: LogKeys): void;
  info(message: string, keys?: LogKeys): void;
  warn(message: string, keys?: LogKeys): void;
  error(message: string, keys?: LogKeys): void;
  child(keys: LogKeys): Logger;
}

export type LogKeys = Record<string, unknown>;

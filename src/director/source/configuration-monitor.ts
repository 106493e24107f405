import type { DirectorConfiguration } from '#api';
import { formatErrorForUser, isEqualJson, isLvsError, type Logger, type Timers } from '#base';
import { readDirectorConfiguration } from '#manifests';
import { readText } from '#runtime';
import type { ProblemStatus } from './desired-source.ts';

export interface ConfigurationMonitorOptions {
  readonly file: string;
  /** What the director has read from the file at its start. */
  readonly configuration: DirectorConfiguration;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly onChange: () => void;
}

const intervalMs = 5000;

/** Warns when the configuration file no longer says what the director uses, because only a start reads it. */
export class ConfigurationMonitor {
  readonly #options: ConfigurationMonitorOptions;
  /**
   * The file's text at the last check, or undefined if it was unreadable. Null until the first check, because the file
   * may have changed since the director read it.
   */
  #lastText: string | undefined | null = null;
  #problems: readonly ProblemStatus[] = [];
  #cancel: () => void;

  constructor(options: ConfigurationMonitorOptions) {
    this.#options = options;
    this.#cancel = options.timers.after(intervalMs, () => this.check());
  }

  get problems(): readonly ProblemStatus[] {
    return this.#problems;
  }

  check(): void {
    const { file, timers, logger, onChange } = this.#options;
    this.#cancel();
    this.#cancel = timers.after(intervalMs, () => this.check());
    const text = readText(file);
    if (text === this.#lastText) return;
    this.#lastText = text;
    const problem = this.#compare();
    const problems: readonly ProblemStatus[] =
      problem === undefined ? [] : [{ where: file, object: undefined, severity: 'warning', ...problem }];
    if (isEqualJson(problems, this.#problems)) return;
    this.#problems = problems;
    if (problem !== undefined) logger.warn(`${file}: ${problem.message}`, { reason: problem.reason });
    onChange();
  }

  close(): void {
    this.#cancel();
  }

  #compare(): Pick<ProblemStatus, 'reason' | 'message'> | undefined {
    const { file, configuration } = this.#options;
    try {
      const usedSettings = new Map<string, unknown>(Object.entries(configuration));
      const fileSettings = new Map<string, unknown>(Object.entries(readDirectorConfiguration(file)));
      const changed = [...new Set([...usedSettings.keys(), ...fileSettings.keys()])].filter(
        (name) => !isEqualJson(usedSettings.get(name), fileSettings.get(name)),
      );
      if (changed.length === 0) return undefined;
      const message = `The edit of ${changed.join(', ')} takes effect only when the director restarts.`;
      return { reason: 'RestartNeeded', message };
    } catch (error) {
      if (!isLvsError(error)) throw error;
      const message = `The director keeps its settings, but its next start would fail: ${formatErrorForUser(error)}`;
      return { reason: 'ConfigurationInvalid', message };
    }
  }
}

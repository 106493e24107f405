import type { DirectorConfiguration } from '../../api/index.ts';
import type { Logger } from '../../base/index.ts';
import { warnOfSettings, type SettingFacts } from '../../failover/index.ts';
import type { ProblemStatus } from '../source/desired-source.ts';

/** Returns the settings that do not take effect as they are written. */
export function findSettingProblems(
  { failover }: DirectorConfiguration,
  facts?: SettingFacts,
): readonly ProblemStatus[] {
  const warnings = failover === undefined ? [] : warnOfSettings(failover, facts);
  return warnings.map((warning) => ({ ...warning, object: undefined, severity: 'warning' }));
}

/** Checks the director's configuration against its host, and logs each new problem. */
export class SettingsMonitor {
  readonly #configuration: DirectorConfiguration;
  readonly #logger: Logger;
  #problems: readonly ProblemStatus[] = [];

  constructor(configuration: DirectorConfiguration, logger: Logger) {
    this.#configuration = configuration;
    this.#logger = logger;
  }

  check(facts: SettingFacts): readonly ProblemStatus[] {
    const known = new Set(this.#problems.map(({ message }) => message));
    this.#problems = findSettingProblems(this.#configuration, facts);
    for (const { where, reason, message } of this.#problems)
      if (!known.has(message)) this.#logger.warn(message, { reason, at: where });
    return this.#problems;
  }
}

import type { LogKeys, Logger, Timers } from '#base';

/** The first transitions of a period get a line each, and one more line sums up the others. */
const periodMs = 5000;
const mostLines = 20;
/** Limits on the lists in a summary. */
const mostGroups = 10;
const mostExamples = 3;

export interface TransitionKeys extends LogKeys {
  readonly service?: string | undefined;
  readonly realServer?: string | undefined;
  /** The check and its result, or another cause. A summary counts transitions by it. */
  readonly cause?: string | undefined;
}

type Level = 'info' | 'warn';

interface Period {
  readonly level: Level;
  readonly message: string;
  readonly cancel: () => void;
  count: number;
  readonly groups: Map<string, { count: number; readonly examples: string[] }>;
}

/**
 * Logs transitions of servers and services, and sums up those of a burst, such as when a rack fails. Each message has
 * its own limit, so drains cannot hide failures. What is summed up has its own line at the debug level.
 */
export class TransitionLog {
  readonly #logger: Logger;
  readonly #timers: Timers;
  readonly #periods = new Map<string, Period>();

  constructor(logger: Logger, timers: Timers) {
    this.#logger = logger;
    this.#timers = timers;
  }

  /** @param message a constant */
  write(level: Level, message: string, keys: TransitionKeys): void {
    const period = this.#periodOf(level, message);
    if (++period.count <= mostLines) return this.#logger[level](message, keys);
    this.#logger.debug(message, keys);
    const { service, realServer, cause = '' } = keys;
    const group = period.groups.get(cause) ?? { count: 0, examples: [] };
    period.groups.set(cause, group);
    if (++group.count <= mostExamples)
      group.examples.push([realServer, service].filter((part) => part !== undefined).join(' of '));
  }

  /** Writes the pending summaries now. */
  flush(): void {
    for (const id of this.#periods.keys()) this.#end(id);
  }

  #periodOf(level: Level, message: string): Period {
    const id = `${level} ${message}`;
    const period = this.#periods.get(id) ?? {
      level,
      message,
      cancel: this.#timers.after(periodMs, () => this.#end(id)),
      count: 0,
      groups: new Map(),
    };
    this.#periods.set(id, period);
    return period;
  }

  #end(id: string): void {
    const period = this.#periods.get(id);
    this.#periods.delete(id);
    period?.cancel();
    if (period === undefined || period.count <= mostLines) return;
    const groups = [...period.groups].toSorted(([, a], [, b]) => b.count - a.count);
    const message = `${period.message} (summary)`;
    for (const [cause, { count, examples }] of groups.slice(0, mostGroups))
      this.#logger[period.level](message, { count, ...(cause !== '' && { cause }), examples });
    const count = groups.slice(mostGroups).reduce((sum, [, group]) => sum + group.count, 0);
    if (count > 0)
      this.#logger[period.level](message, { count, cause: `${groups.length - mostGroups} other causes` });
  }
}

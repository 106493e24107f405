import type { LogKeys, Logger, Timers } from '#base';

/**
 * In each period, the first `maxLines` transitions get a line each. The others are summed up by their cause at its end.
 */
const periodMs = 5000;
const maxLines = 20;
/** Limits on the lists in a summary. */
const maxGroups = 10;
const maxExamples = 3;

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
 * Logs changes of state of servers and services, and sums up those of a burst, such as when a rack fails. Each message
 * text has its own limit, so a burst of drains cannot hide failures. A transition that goes into a summary is still
 * logged at the debug level.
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
    if (++period.count <= maxLines) return this.#logger[level](message, keys);
    this.#logger.debug(message, keys);
    const { service, realServer, cause = '' } = keys;
    const group = period.groups.get(cause) ?? { count: 0, examples: [] };
    period.groups.set(cause, group);
    if (++group.count <= maxExamples)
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
    if (period === undefined || period.count <= maxLines) return;
    const groups = [...period.groups].toSorted(([, a], [, b]) => b.count - a.count);
    const message = `${period.message} (summary)`;
    for (const [cause, { count, examples }] of groups.slice(0, maxGroups))
      this.#logger[period.level](message, { count, ...(cause !== '' && { cause }), examples });
    const count = groups.slice(maxGroups).reduce((sum, [, group]) => sum + group.count, 0);
    if (count > 0)
      this.#logger[period.level](message, { count, cause: `${groups.length - maxGroups} other causes` });
  }
}

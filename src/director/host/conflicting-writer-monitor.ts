import { readFileSync, readdirSync } from 'node:fs';
import {
  describeConflictingWriter,
  entryOfChange,
  isRepair,
  noRepairs,
  recordRepairs,
  withholdRepairs,
  type Change,
  type RepairLog,
} from '#plan';
import type { Logger } from '#base';
import type { Host } from './host.ts';
import { logRestored } from './repairs.ts';

/**
 * Detects another program that keeps undoing the director's changes. An entry that has to be repaired again and again
 * is contested, and its repairs are delayed. Only then does this class look for the program's name.
 */
export class ConflictingWriterMonitor {
  readonly #host: Host;
  readonly #logger: Logger;
  #state: RepairLog = noRepairs;
  #loggedEntries: ReadonlySet<string> = new Set();

  constructor(host: Host, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
  }

  /** Returns the changes that may be applied now. Repairs of contested entries wait until `wakeAtMs` (monotonic). */
  select(
    changes: readonly Change[],
    nowMs: number,
  ): { changes: readonly Change[]; wakeAtMs: number | undefined } {
    return withholdRepairs(changes, this.#state, nowMs);
  }

  record(applied: readonly Change[], nowMs: number): void {
    const repaired = [...new Set(applied.filter(isRepair).map(entryOfChange))];
    logRestored(this.#logger, repaired);
    this.#state = recordRepairs(this.#state, repaired, nowMs);
    const contested = this.#contested;
    // The warning is logged once per entry, not once per repair.
    if (contested.some((entry) => !this.#loggedEntries.has(entry)))
      this.#logger.warn('another program changes entries of this director', { detail: this.describe() });
    this.#loggedEntries = new Set(contested);
  }

  get #contested(): readonly string[] {
    return [...new Set([...this.#state.contested, ...this.#host.repairLog.contested])].toSorted();
  }

  /** Returns the message for the director's status, or undefined while no entry is contested. */
  describe(): string | undefined {
    if (this.#contested.length === 0) return undefined;
    return describeConflictingWriter(this.#contested, {
      interfaces: this.#host.state.links.map((link) => link.name),
      processes: listProcessNames(),
    });
  }
}

/** Names of the processes that this process can see. In a container these are few, which is enough for a hint. */
function listProcessNames(): readonly string[] {
  const names = new Set<string>();
  for (const entry of readdirSync('/proc')) {
    if (!/^\d+$/.test(entry)) continue;
    try {
      names.add(readFileSync(`/proc/${entry}/comm`, 'utf8').trim());
    } catch {
      // The process has exited.
    }
  }
  return [...names];
}

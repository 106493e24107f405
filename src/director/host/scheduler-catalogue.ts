import { schedulerNames } from '#api';

/** Queries the kernel for a scheduler. If the module has to be loaded, the call takes tens of milliseconds. */
export interface SchedulerProbe {
  isSchedulerAvailable(name: string): boolean;
}

/**
 * Tracks which schedulers this kernel has. Each is probed before its first use, so that a missing module only causes
 * the objects that name it to be rejected, and does not fail the reconcile. Missing schedulers that are in use are
 * probed again at each full check (the periodic reading of the whole host), because the module may have been installed.
 */
export class SchedulerCatalogue {
  readonly #probe: SchedulerProbe;
  readonly #isAvailable = new Map<string, boolean>();
  #inUse: ReadonlySet<string> = new Set();

  constructor(probe: SchedulerProbe) {
    this.#probe = probe;
  }

  /**
   * Lists the schedulers that the kernel lacks, or none if it has all that are in use. The list includes unused ones
   * too, so that a message can suggest those that exist.
   */
  listUnavailable(inUse: Iterable<string>): readonly string[] {
    const usedNames = new Set(inUse);
    for (const name of usedNames) if (!this.#inUse.has(name)) this.#forgetIfUnavailable(name);
    this.#inUse = usedNames;
    if ([...usedNames].every((name) => this.#has(name))) return [];
    return schedulerNames.filter((name) => !this.#has(name));
  }

  /**
   * Makes the next `listUnavailable` probe the missing schedulers that are in use again. Call it at each full check.
   */
  forgetUnavailable(): void {
    for (const name of this.#inUse) this.#forgetIfUnavailable(name);
  }

  #forgetIfUnavailable(name: string): void {
    if (this.#isAvailable.get(name) === false) this.#isAvailable.delete(name);
  }

  #has(name: string): boolean {
    const isAvailable = this.#isAvailable.get(name) ?? this.#probe.isSchedulerAvailable(name);
    this.#isAvailable.set(name, isAvailable);
    return isAvailable;
  }
}

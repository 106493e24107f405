import { isEqualJson, keepIfEqual } from '#base';
import { shiftDrainTimes, type ChangePlan } from '#plan';
import { hasSameOwnedEntries, keepLedgerIfEqual, type Ledger, type LedgerStore } from './ledger.ts';
import type { Maintenance } from './maintenance.ts';

export interface LedgerCacheOptions {
  readonly store: LedgerStore;
  /**
   * Called after each write.
   * @param error the file system's error, or undefined on success
   */
  readonly onWrite: (error: unknown) => void;
}

/** The ledger of the running director. If it cannot be written, the director continues without it and tries again. */
export class LedgerCache {
  readonly #options: LedgerCacheOptions;
  /** Why the ledger on disk could not be used. */
  readonly readProblem: string | undefined;
  #current: Ledger;
  #hasWriteFailed = false;
  /**
   * The owned services of the last plan. They are compared by identity, because comparing thousands of keys would cost
   * more than an edit.
   */
  #plannedServices: ChangePlan['ownedServices'] | undefined;

  constructor(options: LedgerCacheOptions) {
    this.#options = options;
    ({ ledger: this.#current, damage: this.readProblem } = options.store.read());
  }

  get current(): Ledger {
    return this.#current;
  }

  /** Records the original IPVS timeouts. Call it before they are changed. */
  recordTimeouts(timeoutsBefore: NonNullable<Ledger['timeoutsBefore']>): void {
    if (isEqualJson(timeoutsBefore, this.#current.timeoutsBefore)) return;
    this.#current = { ...this.#current, timeoutsBefore };
    this.#write();
  }

  /**
   * Adds what a plan will change. New entries are on disk before the kernel is changed.
   * @param writtenSysctls the value that each sysctl had before this process first wrote it
   */
  record(
    plan: ChangePlan,
    maintenance: Maintenance | undefined,
    writtenSysctls: ReadonlyMap<string, string>,
  ): void {
    const { store } = this.#options;
    const before = this.#current;
    const sysctlsBefore: Record<string, string> = { ...before.sysctlsBefore };
    let { hasPacketRules } = before;
    for (const change of plan.changes) {
      if (change.type === 'setSysctl' && change.was !== undefined) sysctlsBefore[change.path] ??= change.was;
      if (change.type === 'setPacketRules') hasPacketRules = true;
    }
    for (const [path, value] of writtenSysctls) sysctlsBefore[path] ??= value;
    const hasSameServices = plan.ownedServices === this.#plannedServices;
    const services = hasSameServices ? before.services : keepIfEqual(before.services, plan.ownedServices);
    this.#plannedServices = plan.ownedServices;
    this.#current = keepLedgerIfEqual(before, {
      services,
      vips: keepIfEqual(before.vips, plan.ownedVips),
      drains: keepIfEqual(before.drains, plan.drains),
      drainSettings: plan.drainSettings && keepIfEqual(before.drainSettings, plan.drainSettings),
      // If the services have changed, the ledger is written anyway, so the allocations need not be compared.
      allocations:
        services === before.services ? keepIfEqual(before.allocations, plan.allocations) : plan.allocations,
      sysctlsBefore: keepIfEqual(before.sysctlsBefore, sysctlsBefore),
      ...(before.timeoutsBefore && { timeoutsBefore: before.timeoutsBefore }),
      hasPacketRules,
      maintenance,
    });
    if (this.#hasWriteFailed || store.isMissing() || !hasSameOwnedEntries(before, this.#current))
      this.#write();
    else if (before !== this.#current)
      store.writeSoon(this.#current, (error) => this.#noteWriteResult(error));
  }

  /**
   * Shifts the drains after the wall clock was stepped, so that each keeps its duration. An endpoint's own deadline is
   * an absolute time and is not shifted.
   */
  moveDrains(byMs: number): void {
    const { drains } = this.#current;
    if (drains.length === 0) return;
    this.#current = { ...this.#current, drains: drains.map((drain) => shiftDrainTimes(drain, byMs)) };
    this.#options.store.writeSoon(this.#current, (error) => this.#noteWriteResult(error));
  }

  /** Resolves when no write is running or pending. */
  flush(): Promise<void> {
    return this.#options.store.flush();
  }

  #write(): void {
    try {
      this.#options.store.write(this.#current);
      this.#noteWriteResult(undefined);
    } catch (error) {
      this.#noteWriteResult(error);
    }
  }

  #noteWriteResult(error: unknown): void {
    this.#hasWriteFailed = error !== undefined;
    this.#options.onWrite(error);
  }
}

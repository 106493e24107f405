import type { Clock, Logger, Timers } from '../base/index.ts';
import { Checker, sharedNowMs, startProbeWorker, type Check, type FailureReason } from '../health/index.ts';

export interface ServerHealthOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  /** Called when a server goes down or comes up. */
  readonly onChange: () => void;
}

/** The health checks of the servers behind an L7 switch. */
export class ServerHealth {
  readonly #checker: Checker;
  readonly #logger: Logger;
  #failing = new Set<string>();
  #checks: readonly Check[] = [];
  #version = 0;

  constructor(options: ServerHealthOptions) {
    this.#logger = options.logger;
    this.#checker = new Checker({
      ...options,
      nowMs: sharedNowMs,
      startWorker: startProbeWorker,
      onVerdicts: () => {
        if (this.#compare()) options.onChange();
      },
    });
  }

  /** Increases when a server goes down or comes up. */
  get version(): number {
    return this.#version;
  }

  /** A server counts as up until its check is known. */
  isUp(check: string): boolean {
    return !this.#failing.has(check);
  }

  /** Why each server is down, by the id of its check. */
  listFailing(): ReadonlyMap<string, FailureReason | undefined> {
    return new Map([...this.#failing].map((id) => [id, this.#checker.verdictOf(id)?.reason]));
  }

  /** Sets all checks that should run. */
  setChecks(checks: readonly Check[]): void {
    if (checks === this.#checks) return;
    this.#checks = checks;
    this.#checker.setChecks(checks);
    // A check may begin with a server that is down.
    this.#compare();
  }

  async close(): Promise<void> {
    await this.#checker.close();
  }

  #compare(): boolean {
    const failing = new Set<string>();
    for (const { id } of this.#checks) {
      const verdict = this.#checker.verdictOf(id);
      if (verdict?.isUp !== false) continue;
      failing.add(id);
      if (!this.#failing.has(id) && verdict.isProven)
        this.#logger.warn('a real server fails its check', { realServer: id, reason: verdict.reason });
    }
    const recovered = [...this.#failing].filter((id) => !failing.has(id));
    for (const id of recovered) this.#logger.info('a real server passes its check again', { realServer: id });
    const isChange = recovered.length > 0 || failing.size !== this.#failing.size;
    this.#failing = failing;
    if (isChange) this.#version++;
    return isChange;
  }
}

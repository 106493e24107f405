import type { Clock, Logger, Timers } from '#base';
import { Checker, sharedNowMs, startProbeWorker } from '#health';
import { describeCheck, describeCheckFailure, type Check, type FailureReason } from '#health/pure';
import { TransitionLog } from '#runtime';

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
  readonly #log: TransitionLog;
  #failing = new Set<string>();
  /**
   * The failing checks that were logged. A new server also counts as failing until its first probe, which is not
   * logged.
   */
  #logged = new Set<string>();
  #checks: readonly Check[] = [];
  #version = 0;

  constructor(options: ServerHealthOptions) {
    this.#log = new TransitionLog(options.logger, options.timers);
    this.#checker = new Checker({
      ...options,
      nowMs: sharedNowMs,
      startWorker: startProbeWorker,
      onCheckStatesChanged: () => {
        if (this.#updateFailing()) options.onChange();
      },
    });
  }

  /** Increases when a server goes down or comes up. */
  get version(): number {
    return this.#version;
  }

  /** Whether the server of the check with this id is up. It counts as up until that check is known. */
  isUp(check: string): boolean {
    return !this.#failing.has(check);
  }

  /** Why each server is down, by the id of its check. */
  listFailing(): ReadonlyMap<string, FailureReason | undefined> {
    return new Map([...this.#failing].map((id) => [id, this.#checker.stateOf(id)?.reason]));
  }

  /** Sets all checks that should run. */
  setChecks(checks: readonly Check[]): void {
    if (checks === this.#checks) return;
    this.#checks = checks;
    this.#checker.setChecks(checks);
    // A check may begin with a server that is down.
    this.#updateFailing();
  }

  async close(): Promise<void> {
    await this.#checker.close();
    this.#log.flush();
  }

  /** Reads the states of all checks, logs their changes, and returns whether the set of failing checks has changed. */
  #updateFailing(): boolean {
    const failing = new Set<string>();
    const logged = new Set<string>();
    for (const { id, probe } of this.#checks) {
      const { isUp = true, reason, status } = this.#checker.stateOf(id) ?? {};
      if (isUp && this.#failing.has(id)) {
        const cause = `${describeCheck(probe.spec)}: passed`;
        this.#log.write('info', 'a real server passes its check again', { realServer: id, cause });
      }
      if (isUp) continue;
      failing.add(id);
      if (reason === undefined) continue;
      logged.add(id);
      if (this.#logged.has(id)) continue;
      const cause = `${describeCheck(probe.spec)}: ${describeCheckFailure(probe.spec, reason, status)}`;
      this.#log.write('warn', 'a real server fails its check', { realServer: id, reason, cause });
    }
    const isChange = failing.size !== this.#failing.size || [...failing].some((id) => !this.#failing.has(id));
    this.#logged = logged;
    this.#failing = failing;
    if (isChange) this.#version++;
    return isChange;
  }
}

import type { ScriptSpec, TrackedScriptSpec } from '#api';
import { startScript, type ScriptResult } from '#runtime';
import { describeFailure, type ScriptOptions } from './hook-runner.ts';
import type { ScriptMemory } from './script-memory.ts';

export interface TrackingOptions extends ScriptOptions {
  /**
   * The results that the previous director process has saved, if keepalived has run ever since. Each says how a script
   * has failed, or is null if it passes.
   */
  readonly memory?: ScriptMemory | undefined;
  /**
   * Whether this host had VIPs before the director started. If so, it does not lose them merely because a script has no
   * result yet.
   */
  readonly hadVipsAtStart: boolean;
  /** Called when a reconcile has something new to apply or to report. */
  readonly onChange: () => void;
}

/** Runs one script again and again, and says whether it lowers the priority of this director. */
export class TrackedScript {
  readonly spec: TrackedScriptSpec;
  readonly #script: ScriptSpec;
  readonly #options: TrackingOptions;
  /** Undefined until the first result, which needs no threshold. */
  #isPassing: boolean | undefined;
  #resultText = '';
  /** The number of results in a row that differ from the present state. */
  #oppositeResults = 0;
  #cancel = (): void => {};

  constructor(spec: TrackedScriptSpec, script: ScriptSpec, options: TrackingOptions) {
    this.spec = spec;
    this.#script = script;
    this.#options = options;
    const { memory, hadVipsAtStart } = options;
    const savedResult = new Map(Object.entries(memory?.results ?? {})).get(spec.script);
    // With `reverse`, a script counts as a fault while it passes.
    const wasFit = (savedResult === null) !== spec.reverse;
    if (savedResult === undefined) {
      if (spec.initiallyFailed === true && !hadVipsAtStart)
        [this.#isPassing, this.#resultText] = [false, 'has not passed yet'];
      // A saved result is reused if the host holds VIPs, or if it was a fault. A saved success must not win VIPs for a
      // host that has none.
    } else if (hadVipsAtStart || !wasFit)
      [this.#isPassing, this.#resultText] = [savedResult === null, savedResult ?? 'passed'];
  }

  /** Whether the director has to wait for the first result before it competes for VIPs. */
  get isUntested(): boolean {
    return this.#isPassing === undefined && !this.#options.hadVipsAtStart;
  }

  /**
   * Its entry for `ScriptMemory.results`, once it has a result: the script's name, and how it has failed or null if it
   * passes.
   */
  get savedResults(): readonly (readonly [string, string | null])[] {
    return this.#isPassing === undefined
      ? []
      : [[this.spec.script, this.#isPassing ? null : this.#resultText]];
  }

  /** Why the priority is lowered, as the rest of a sentence about the script; undefined if it is not. */
  get fault(): string | undefined {
    return this.#isPassing === this.spec.reverse ? this.#resultText : undefined;
  }

  close(): void {
    this.#cancel();
  }

  run(): void {
    const { clock, timers, start = startScript } = this.#options;
    const { intervalSeconds, timeoutSeconds } = this.spec;
    const dueMs = clock.monotonicMs() + intervalSeconds * 1000;
    // A run is `late` once it has timed out and been counted as a failure.
    let state: 'running' | 'late' | 'closed' = 'running';
    const kill = start(this.#script, {}, (result: ScriptResult) => {
      if (state === 'closed') return;
      cancelTimeout();
      if (state === 'running') this.#recordResult(describeFailure(result));
      this.#cancel = timers.after(Math.max(0, dueMs - clock.monotonicMs()), () => this.run());
    });
    // A process that waits for a dead disk does not exit when it is killed, so the failure counts now.
    const cancelTimeout = timers.after(timeoutSeconds * 1000, () => {
      state = 'late';
      kill();
      this.#recordResult(`was killed after ${timeoutSeconds} s`);
    });
    this.#cancel = () => {
      state = 'closed';
      cancelTimeout();
      kill();
    };
  }

  #recordResult(failure: string | undefined): void {
    const isPassing = failure === undefined;
    this.#oppositeResults = isPassing === this.#isPassing ? 0 : this.#oppositeResults + 1;
    const threshold = isPassing ? this.spec.successThreshold : this.spec.failureThreshold;
    if (this.#oppositeResults < (this.#isPassing === undefined ? 1 : threshold)) return;
    const before = this.fault;
    [this.#isPassing, this.#resultText, this.#oppositeResults] = [isPassing, failure ?? 'passed', 0];
    this.#options.onChange();
    if (this.fault === before) return;
    const { logger } = this.#options;
    const script = this.#script.name;
    if (this.fault === undefined) logger.info('a tracked script no longer lowers the priority', { script });
    else logger.warn('a tracked script lowers the priority', { script, cause: `it ${this.fault}` });
  }
}

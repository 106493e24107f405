import type { HookSpec, ScriptSpec } from '#api';
import type { Clock, Logger, Timers } from '#base';
import { startScript, TransitionLog, type ScriptResult } from '#runtime';

export interface ScriptOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  /** @default starts a process */
  readonly start?: typeof startScript | undefined;
}

/** One execution of a hook, which is a user's script that runs when a state changes. */
export interface HookRun {
  readonly hook: HookSpec;
  readonly script: ScriptSpec;
  /** What has changed: a VRRP instance, a virtual service or one of its servers. */
  readonly subject: string;
  readonly variables: Readonly<Record<string, string>>;
}

interface RunningHook extends HookRun {
  readonly startedMs: number;
  /** @param why the rest of a sentence about the script */
  readonly kill: (why: string) => void;
}

const maxRunning = 64;
/** One script that hangs for every server must leave room for the others. */
const maxRunningPerScript = 8;
const maxWaiting = 4096;
/**
 * How long a running hook may delay later hooks for the same subject. The limit is needed because a hook that runs a
 * daemon never ends.
 */
const maxBlockingMs = 60_000;
const maxBlockingOnStopMs = 2000;
/** How often waiting hooks are tried again. */
const retryIntervalMs = 500;
/** How long `close` waits for the remaining hooks. */
const closeTimeoutMs = 5000;

/** @param failure the rest of a sentence about the script, or undefined after a success */
type OnEnd = (run: HookRun, failure: string | undefined) => void;

/**
 * Runs hooks beside the reconcile loop. The hooks for one subject run in order. One that is still running is killed
 * before a hook for a later event of its subject starts.
 */
export class HookRunner {
  readonly #options: ScriptOptions;
  readonly #log: TransitionLog;
  readonly #running = new Set<RunningHook>();
  readonly #onEnd: OnEnd;
  #maxBlockingMs = maxBlockingMs;
  #waiting: HookRun[] = [];
  #cancelWake = (): void => {};
  #onIdle = (): void => {};

  constructor(options: ScriptOptions, onEnd: OnEnd = () => {}) {
    this.#onEnd = onEnd;
    this.#options = options;
    this.#log = new TransitionLog(options.logger, options.timers);
  }

  add(runs: readonly HookRun[]): void {
    if (runs.length === 0) return;
    const all = [...this.#waiting, ...runs];
    // The newest runs are kept, because they tell the present state.
    for (const run of all.slice(0, -maxWaiting))
      this.#report(run, 'was dropped, because too many hooks wait');
    this.#waiting = all.slice(-maxWaiting);
    this.#startWaitingHooks();
  }

  /** Gives the remaining hooks a few seconds, and then kills them. */
  async close(): Promise<void> {
    this.#maxBlockingMs = maxBlockingOnStopMs;
    if (this.#running.size + this.#waiting.length > 0) {
      let cancel = (): void => {};
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
        cancel = this.#options.timers.after(closeTimeoutMs, resolve);
      });
      cancel();
    }
    this.#waiting = [];
    this.#cancelWake();
    for (const { kill } of this.#running) kill('was killed, because the director stops');
    this.#log.flush();
  }

  #startWaitingHooks(): void {
    const { clock, timers } = this.#options;
    const nowMs = clock.monotonicMs();
    const blocking = [...this.#running].filter(({ startedMs }) => nowMs - startedMs < this.#maxBlockingMs);
    const blocked = new Set(blocking.map(({ subject }) => subject));
    this.#waiting = this.#waiting.filter((run) => {
      if (!blocked.has(run.subject)) this.#killOutdated(run);
      const mustWait = blocked.has(run.subject) || !this.#hasRoomFor(run);
      blocked.add(run.subject);
      if (!mustWait) this.#start(run, nowMs);
      return mustWait;
    });
    this.#cancelWake();
    if (this.#waiting.length > 0)
      this.#cancelWake = timers.after(retryIntervalMs, () => this.#startWaitingHooks());
    else if (this.#running.size === 0) this.#onIdle();
  }

  #killOutdated({ subject, variables: { LVS_EVENT: event } }: HookRun): void {
    for (const other of this.#running)
      if (other.subject === subject && other.variables['LVS_EVENT'] !== event)
        other.kill(`was killed, because ${event} has followed`);
  }

  #hasRoomFor({ script }: HookRun): boolean {
    if (this.#running.size >= maxRunning) return false;
    return [...this.#running].filter((running) => running.script === script).length < maxRunningPerScript;
  }

  #start(run: HookRun, nowMs: number): void {
    const { timers, start = startScript } = this.#options;
    const { timeoutSeconds } = run.hook;
    let whyKilled: string | undefined;
    const killScript = start(run.script, run.variables, (result) => {
      cancel();
      this.#running.delete(running);
      this.#report(run, whyKilled ?? describeFailure(result));
      this.#startWaitingHooks();
    });
    const kill = (why: string): void => {
      whyKilled ??= why;
      killScript();
    };
    const cancel = timers.after(timeoutSeconds * 1000, () => kill(`was killed after ${timeoutSeconds} s`));
    const running = { ...run, startedMs: nowMs, kill };
    this.#running.add(running);
  }

  #report(run: HookRun, failure: string | undefined): void {
    const { script, subject, variables } = run;
    this.#onEnd(run, failure);
    const keys = { script: script.name, event: variables['LVS_EVENT'], subject };
    if (failure === undefined) this.#log.write('info', 'hook has run', keys);
    else this.#log.write('warn', 'hook has failed', { ...keys, cause: `it ${failure}` });
  }
}

/** Completes a sentence about a script. @returns undefined if it has succeeded */
export function describeFailure(result: ScriptResult): string | undefined {
  // `refused` means that the script was not started.
  if (result.kind === 'refused') return result.why;
  if (result.kind === 'killed') return `was ended by ${result.signal}`;
  return result.status === 0 ? undefined : `exited with status ${result.status}`;
}

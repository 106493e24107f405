import type { HookSpec, ScriptSpec } from '#api';
import { isHookFor, buildHookEnvironment, type HookSubject } from './hook-events.ts';
import type { HookRun } from './hook-runner.ts';
import type { ScriptMemory } from './script-memory.ts';

interface SubjectState {
  readonly subject: HookSubject;
  /** The runs for its present event. */
  readonly runs: readonly HookRun[];
  /** The names of the scripts that have succeeded for this event. */
  readonly succeededScripts: string[];
}

/**
 * Tracks the last event of each subject (a VRRP instance, service or real server), and which of its hooks have
 * succeeded or failed.
 */
export class HookStates {
  readonly #hooks: readonly HookSpec[];
  readonly #scripts: ReadonlyMap<string, ScriptSpec>;
  readonly #savedStates: ScriptMemory['instances'];
  readonly #states = new Map<string, SubjectState>();
  readonly #failures = new Map<string, string>();

  /** @param savedStates the events and successful hooks that the previous director process has saved */
  constructor(
    hooks: readonly HookSpec[],
    scripts: ReadonlyMap<string, ScriptSpec>,
    savedStates: ScriptMemory['instances'] = {},
  ) {
    this.#hooks = hooks;
    this.#scripts = scripts;
    this.#savedStates = savedStates;
  }

  /** A sentence for each subject with a failed hook for its present state. */
  get failures(): readonly string[] {
    return [...this.#failures.values()];
  }

  /** The last event of each subject and the hooks that have succeeded for it, to be saved for the next process. */
  get handledEvents(): ScriptMemory['instances'] {
    const present = Array.from(
      this.#states,
      ([name, { subject, succeededScripts }]) =>
        [name, { event: subject.event, done: succeededScripts }] as const,
    );
    return { ...this.#savedStates, ...Object.fromEntries(present) };
  }

  /** @returns the runs that bring the hooks up to date with these subjects */
  update(subjects: readonly HookSubject[]): readonly HookRun[] {
    return subjects.flatMap((subject) => {
      const { name, event, runsAtStart } = subject;
      const before = this.#states.get(name);
      if (before?.subject.event === event) {
        this.#states.set(name, { ...before, subject });
        return [];
      }
      const savedState = before === undefined ? this.#savedStates[name] : undefined;
      const succeededScripts = savedState?.event === event ? [...savedState.done] : [];
      // The first event that this process sees of a subject runs its hooks only with `runsAtStart`. Every later change
      // runs them.
      const due = before !== undefined || runsAtStart ? this.listRuns(subject) : [];
      const runs = due.filter(({ script }) => !succeededScripts.includes(script.name));
      this.#states.set(name, { subject, runs, succeededScripts });
      this.#failures.delete(name);
      return runs;
    });
  }

  /** Forgets all other subjects. */
  keepOnly(subjects: readonly HookSubject[]): void {
    const names = new Set(subjects.map(({ name }) => name));
    for (const map of [this.#states, this.#failures])
      for (const name of map.keys()) if (!names.has(name)) map.delete(name);
  }

  /** Records the end of a run, unless its event is outdated. */
  finish(run: HookRun, failure: string | undefined): void {
    const state = this.#states.get(run.subject);
    if (state?.runs.includes(run) !== true) return;
    const { name, event } = state.subject;
    if (failure === undefined) state.succeededScripts.push(run.script.name);
    else this.#failures.set(name, `The hook ${run.script.name} for ${event} of ${name} ${failure}.`);
  }

  listRuns(subject: HookSubject): readonly HookRun[] {
    return this.#hooks.flatMap((hook) => {
      const script = isHookFor(hook, subject) ? this.#scripts.get(hook.script) : undefined;
      return script === undefined
        ? []
        : { hook, script, subject: subject.name, variables: buildHookEnvironment(subject) };
    });
  }
}

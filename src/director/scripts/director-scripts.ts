import type { DirectorConfiguration, ScriptSpec, TrackedScriptSpec } from '#api';
import type { Reason } from '#base';
import type { DesiredState, HealthMemory } from '#plan';
import { findScriptProblem } from '#runtime';
import type { ProblemStatus } from '../source/desired-source.ts';
import {
  toInstanceSubject,
  listInstanceSubjects,
  listServiceSubjects,
  type VrrpView,
} from './hook-events.ts';
import { HookRunner, type HookRun } from './hook-runner.ts';
import { HookStates } from './hook-states.ts';
import type { ScriptMemory } from './script-memory.ts';
import { TrackedScript, type TrackingOptions } from './tracked-script.ts';
import type { VirtualRouting } from './virtual-routing.ts';

type Settings = Pick<DirectorConfiguration, 'scripts' | 'hooks' | 'trackedScripts'>;

interface DirectorScriptsOptions extends TrackingOptions {
  /** Maintains the routes and policy rules that belong to the VIPs which this host holds. */
  readonly routing?: VirtualRouting | undefined;
  /**
   * Stores which events the hooks have handled and the results of tracked scripts, so that a restart repeats no hook.
   */
  readonly saveMemory: (memory: ScriptMemory) => void;
  /** Gets the `Stop` hooks, if there are any. */
  readonly onStop: (runs: readonly HookRun[]) => Promise<void>;
}

/**
 * How often the files of the scripts are checked for problems, for the status. They are also checked before each run.
 */
const fileCheckIntervalMs = 10_000;
/**
 * The limit on failed hooks in the status. One broken hook may fail for thousands of servers, and the log has them all.
 */
const maxListedFailures = 10;

/**
 * The hooks, tracked scripts and routes of a director that runs from files. A hook is a script that runs when a state
 * changes. A tracked script runs periodically, and its result affects the VRRP priority. The scripts of health checks
 * are not run here, but by the prober.
 */
export class DirectorScripts {
  readonly #options: DirectorScriptsOptions;
  readonly #scripts: ReadonlyMap<string, ScriptSpec>;
  readonly #hasHooks: boolean;
  readonly #tracked: readonly TrackedScript[];
  readonly #runner: HookRunner;
  readonly #instanceHooks: HookStates;
  readonly #serviceHooks: HookStates;
  /** The last known state of each VRRP instance, by virtual router ID. */
  readonly #lastInstanceStates = new Map<number, VrrpView['groups'][number]>();
  #lastCompared: { readonly declared: DesiredState; readonly health: HealthMemory } | undefined;
  #filesCheckedMs = Number.NEGATIVE_INFINITY;
  #scriptProblems: readonly ProblemStatus[] = [];
  #problems: readonly ProblemStatus[] = [];

  constructor({ scripts = [], hooks = [], trackedScripts = [] }: Settings, options: DirectorScriptsOptions) {
    this.#options = options;
    this.#scripts = new Map(scripts.map((script) => [script.name, script]));
    this.#hasHooks = hooks.length > 0;
    this.#instanceHooks = new HookStates(hooks, this.#scripts, options.memory?.instances);
    this.#serviceHooks = new HookStates(hooks, this.#scripts);
    this.#runner = new HookRunner(options, (run, failure) => {
      for (const states of [this.#instanceHooks, this.#serviceHooks]) states.finish(run, failure);
      if (failure === undefined) this.#saveMemory();
      else options.onChange();
    });
    this.#tracked = trackedScripts.flatMap((spec) => {
      const script = this.#scripts.get(spec.script);
      return script === undefined ? [] : new TrackedScript(spec, script, options);
    });
  }

  start(): void {
    this.#options.routing?.start();
    for (const tracked of this.#tracked) tracked.run();
  }

  /**
   * The tracked scripts that fail or have no result yet. Scripts with a `weight` are left out, because they only change
   * the configured priority.
   */
  get failingScripts(): readonly TrackedScriptSpec[] {
    return this.#tracked.flatMap(({ spec, fault, isUntested }) =>
      !spec.weight && (isUntested || fault !== undefined) ? spec : [],
    );
  }

  /** The tracked scripts whose weight is added to the configured priority now. */
  get scriptsAdjustingPriority(): readonly TrackedScriptSpec[] {
    return this.#tracked.flatMap(({ spec, fault, isUntested }) =>
      !isUntested && Math.sign(spec.weight ?? 0) === (fault === undefined ? 1 : -1) ? spec : [],
    );
  }

  get problems(): readonly ProblemStatus[] {
    return this.#problems;
  }

  /** Starts the hooks for what has changed. Call it once the kernel has the change. */
  observe(declared: DesiredState, health: HealthMemory, vrrp: VrrpView | undefined): void {
    const { routing } = this.#options;
    for (const group of vrrp?.groups ?? []) this.#lastInstanceStates.set(group.virtualRouterId, group);
    // Hooks wait until the routes are in place, because they may need them. While keepalived restarts, an instance
    // keeps its last state, so no hook runs twice.
    if (routing?.reconcile() !== false && vrrp !== undefined) {
      const untested = this.#tracked.flatMap(({ spec, isUntested }) => (isUntested ? spec : []));
      this.#runner.add(
        this.#instanceHooks.update(listInstanceSubjects(vrrp, { failing: this.failingScripts, untested })),
      );
    }
    if (
      this.#hasHooks &&
      (this.#lastCompared?.declared !== declared || this.#lastCompared.health !== health)
    ) {
      const subjects = [...listServiceSubjects(declared, health)];
      this.#serviceHooks.keepOnly(subjects);
      this.#runner.add(this.#serviceHooks.update(subjects));
      this.#lastCompared = { declared, health };
    }
    this.#saveMemory();
    this.#problems = [
      ...this.#listScriptProblems(),
      ...toWarnings('trackedScripts', 'TrackedScriptFails', this.#tracked.flatMap(describeTracked)),
      ...toWarnings('hooks', 'HookFailed', [
        ...this.#instanceHooks.failures,
        ...this.#serviceHooks.failures.slice(0, maxListedFailures),
      ]),
      ...toWarnings('virtualRouting', 'RouteFailed', routing?.failures ?? []),
    ];
  }

  async close(): Promise<void> {
    for (const tracked of this.#tracked) tracked.close();
    await Promise.all([this.#runner.close(), this.#options.routing?.close()]);
    const { handledEvents } = this.#instanceHooks;
    const runs = Array.from(this.#lastInstanceStates.values(), (group) => toInstanceSubject(group, 'Stop'))
      .filter(({ name }) => name in handledEvents)
      .flatMap((subject) => this.#instanceHooks.listRuns(subject));
    if (runs.length > 0) await this.#options.onStop(runs);
  }

  #saveMemory(): void {
    const results = Object.fromEntries(this.#tracked.flatMap((tracked) => tracked.savedResults));
    this.#options.saveMemory({ instances: this.#instanceHooks.handledEvents, results });
  }

  #listScriptProblems(): readonly ProblemStatus[] {
    const { clock, logger } = this.#options;
    if (clock.monotonicMs() - this.#filesCheckedMs < fileCheckIntervalMs) return this.#scriptProblems;
    this.#filesCheckedMs = clock.monotonicMs();
    const known = new Set(this.#scriptProblems.map(({ message }) => message));
    this.#scriptProblems = [...this.#scripts.values()].flatMap((script) => {
      const why = findScriptProblem(script);
      if (why === undefined) return [];
      const message = `The script ${script.name} ${why}.`;
      return {
        where: 'scripts',
        object: undefined,
        severity: 'error',
        reason: 'ScriptRefused',
        message,
      } as const;
    });
    for (const { message, reason } of this.#scriptProblems)
      if (!known.has(message)) logger.error(message, { reason });
    return this.#scriptProblems;
  }
}

function describeTracked({ spec, fault }: TrackedScript): readonly string[] {
  if (fault === undefined) return [];
  const effect = spec.weight === 0 ? 'has left the VRRP election' : 'has a lower VRRP priority';
  return [`The script ${spec.script} ${fault}, so this director ${effect}.`];
}

function toWarnings(where: string, reason: Reason, messages: readonly string[]): readonly ProblemStatus[] {
  return messages.map((message) => ({ where, object: undefined, severity: 'warning', reason, message }));
}

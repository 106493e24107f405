import {
  Caches,
  emptyMap,
  isEqualJson,
  isSameInputs,
  keepIfEqual,
  listEdits,
  type Clock,
  type Logger,
  type Timers,
} from '#base';
import type { ObjectRef, ScriptSpec } from '#api';
import {
  Checker,
  probeOnce,
  sharedNowMs,
  startProbeWorker,
  type ProbeRecord,
  type ProberHealth,
  type ProbeTotals,
} from '#health';
import {
  beginningFrom,
  firstCheckState,
  tlsReferences,
  type Beginning,
  type Check,
  type CheckState,
  type Probe,
  type Target,
} from '#health/pure';
import type { IpvsTable } from '#ipvs';
import {
  applyHealth,
  describeChecks,
  describeFormerHealth,
  hasProbeRoute,
  isSameChecks,
  listCheckedServers,
  listMovingServers,
  noHealthMemory,
  serviceOfEntry,
  type CheckedServer,
  type DesiredState,
  type DesiredVirtualService,
  type HealthMemory,
  type HealthView,
} from '#plan';
import type { CheckReferences, ReferenceProblem, ReferenceUse } from './check-references.ts';
import { RefusingServers, type RefusingServersOptions } from './refusing-servers.ts';
import { TransitionCounter, type TransitionCounts } from './transition-counter.ts';

/** The desired state with the results of health checks applied. */
export interface StateWithHealth {
  readonly desired: DesiredState;
  readonly health: HealthState;
  /** The delay until the result changes by time alone, as during a slow start, or undefined if it never does. */
  readonly wakeInMs: number | undefined;
}

/** The health data for the status. The object keeps its identity while nothing changes. */
export interface HealthState {
  readonly memory: HealthMemory;
  /** The services with a server that is out because it refuses connections. */
  readonly refusing: DesiredState['services'];
  /** Whether health checks run late, because the prober hangs or lacks CPU time. Their results are then stale. */
  readonly isProberLate: boolean;
  /** Checks that cannot run because a referenced object is missing. */
  readonly problems: readonly ReferenceProblem[];
  /** The wall clock minus the clock that timestamps check states. */
  readonly clockOffsetMs: number;
}

export const noHealth: HealthState = {
  memory: noHealthMemory,
  refusing: emptyMap,
  isProberLate: false,
  problems: [],
  clockOffsetMs: 0,
};

/** The part of a `Checker` that this class needs. */
export interface HealthChecker extends Pick<
  Checker,
  'setChecks' | 'stateOf' | 'recordOf' | 'totals' | 'proberHealth' | 'close'
> {
  /** @returns undefined if any check state may have changed */
  takeChanged(): readonly string[] | undefined;
}

/** The figures for the metrics, as of the last reconcile and the prober's last report. */
export interface HealthNumbers extends Pick<HealthState, 'memory' | 'refusing'> {
  readonly transitions: TransitionCounts;
  readonly totals: readonly ProbeTotals[];
  readonly prober: ProberHealth;
  /** Returns the last probe of a server, keyed by `formatEntry`, or undefined if it has no running check. */
  recordOf(entry: string): ProbeRecord | undefined;
}

export interface DirectorHealthOptions {
  readonly checkStates: HealthChecker;
  /** The clock that timestamps check states. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  /** Resolves references to Secrets and ConfigMaps. Without it, they are not resolved. */
  readonly references?: CheckReferences | undefined;
  /** @default servers that refuse connections stay in use */
  readonly refusing?: Pick<RefusingServers, 'apply' | 'mayHide' | 'close'> | undefined;
  /** Whether most servers were silent when the previous process ended. @default false */
  readonly wasIsolated?: boolean | undefined;
}

type Table = Pick<IpvsTable, 'get' | 'entries'>;

interface Unasked {
  readonly check: CheckedServer['check'];
  readonly beginning: Beginning;
}

const latenessIntervalMs = 1000;

/**
 * Connects the reconcile loop to the prober: it tells the prober which real servers to check, and applies the results
 * to the desired state.
 */
export class DirectorHealth {
  readonly #options: DirectorHealthOptions;

  #services: DesiredState['services'] | undefined;
  #state: HealthState = noHealth;
  #lateness = { atMs: Number.NEGATIVE_INFINITY, isLate: false };
  /**
   * The check states of servers that cannot be probed yet because the kernel lacks the route for the probe, keyed by
   * `formatEntry`.
   */
  readonly #waiting = new Map<string, CheckState>();
  #uses: ReadonlyMap<string, readonly ReferenceUse[]> = emptyMap;
  #referencesVersion = 0;
  readonly #filled = new WeakMap<Probe, Probe>();
  /** The initial state of checks that could not run yet, as of when they were added, keyed by `formatEntry`. */
  readonly #unasked = new Map<string, Unasked>();
  readonly #transitions = new TransitionCounter();

  constructor(options: DirectorHealthOptions) {
    this.#options = options;
  }

  /** The result of the last `evaluate`. */
  get memory(): HealthMemory {
    return this.#state.memory;
  }

  readonly #stateOf: HealthView['stateOf'] = (entry) =>
    this.#waiting.get(entry) ?? this.#options.checkStates.stateOf(entry);

  /**
   * Applies the results of health checks to a desired state.
   * @param desired the state that the objects declare
   * @param table the kernel's table, from which a new server takes its first check state
   */
  evaluate(
    desired: DesiredState,
    table: Table,
    isUplinkDown: boolean,
    caches = new Caches(),
  ): StateWithHealth {
    const { checkStates, nowMs, wallMs } = this.#options;
    const wasIsolated = this.#options.wasIsolated === true && this.#services === undefined;
    const reported = checkStates.takeChanged()?.map(serviceOfEntry);
    const asked = this.#updateChecks(desired, table, caches);
    const now = nowMs();
    const view: HealthView = {
      stateOf: this.#stateOf,
      weightOf: (service, server) => table.get(service)?.realServers.get(server)?.config.weight,
      isUplinkDown,
      wasIsolated,
    };
    const changed = reported && new Set([...reported, ...asked]);
    const answer = applyHealth({ desired, view, memory: this.#state.memory, changed, nowMs: now }, caches);
    const { memory } = answer;
    const isProberLate = this.#isProberLate(now);
    this.#transitions.compare(this.#state.memory, memory);
    const problems = this.#options.references?.problems ?? noHealth.problems;
    const { desired: effective = answer.desired, refusing = emptyMap } =
      this.#options.refusing?.apply(answer.desired, caches) ?? {};
    const next = { ...this.#state, memory, refusing, isProberLate, problems };
    if (!isSameInputs(this.#state, next)) this.#state = { ...next, clockOffsetMs: wallMs() - now };
    return {
      desired: effective,
      health: this.#state,
      wakeInMs: answer.wakeAtMs === undefined ? undefined : Math.max(0, answer.wakeAtMs - now),
    };
  }

  /** Recomputed at most once a second, because it iterates over all probes. */
  #isProberLate(nowMs: number): boolean {
    if (nowMs - this.#lateness.atMs >= latenessIntervalMs)
      this.#lateness = { atMs: nowMs, isLate: this.#options.checkStates.proberHealth().overdue > 0 };
    return this.#lateness.isLate;
  }

  numbers(): HealthNumbers {
    const { checkStates } = this.#options;
    return {
      memory: this.#state.memory,
      refusing: this.#state.refusing,
      transitions: this.#transitions.counts,
      totals: checkStates.totals(),
      prober: checkStates.proberHealth(),
      recordOf: (entry) => checkStates.recordOf(entry),
    };
  }

  /** See `RefusingServers.mayHide`. */
  readonly mayHide = (source: Target): Promise<boolean> =>
    this.#options.refusing?.mayHide(source) ?? Promise.resolve(false);

  async close(): Promise<void> {
    this.#options.refusing?.close();
    this.#options.references?.close();
    await this.#options.checkStates.close();
  }

  /** Tells the prober about the services whose checks may have changed. @returns their keys */
  #updateChecks(desired: DesiredState, table: Table, caches: Caches): ReadonlySet<string> {
    const { services } = desired;
    const last = this.#services;
    this.#services = services;
    const edited = listEdits(last, services).filter(
      ({ key, was, is }) => !isSameChecks(listCheckedServers(key, was), listCheckedServers(key, is)),
    );
    const keys = new Set([
      ...edited.map(({ key }) => key),
      ...[...this.#waiting.keys()].map(serviceOfEntry),
      ...this.#followReferences(caches.map(usesOf, services)),
    ]);
    if (keys.size === 0) return keys;
    const listIn = (map: typeof last) => [...keys].flatMap((key) => listCheckedServers(key, map?.get(key)));
    const checked = new Map(listIn(services).map((one) => [one.entry, one]));
    const gone = listIn(last).flatMap(({ entry }) => (checked.has(entry) ? [] : entry));
    const removed = listIn(last).filter(({ serviceKey }) => !services.has(serviceKey));
    const former = describeFormerHealth(removed, this.#stateOf);
    for (const entry of gone) {
      this.#waiting.delete(entry);
      this.#unasked.delete(entry);
    }
    const { wasIsolated } = this.#options;
    const isFirst = last === undefined;
    const moving = new Set(isFirst ? listMovingServers(table, desired) : []);
    const all = describeChecks([...checked.values()], table, isFirst, { former, moving, wasIsolated });
    const checks = all.flatMap((described) => {
      const [one, check] = [checked.get(described.id), this.#unlessWaiting(described, table)];
      return one === undefined || check === undefined ? [] : this.#fill(check, one);
    });
    this.#options.checkStates.setChecks(checks, [...gone, ...this.#waiting.keys()]);
    return keys;
  }

  /** @returns the services whose references may have new contents */
  #followReferences(uses: ReadonlyMap<string, readonly ReferenceUse[]>): Iterable<string> {
    const { references } = this.#options;
    if (references === undefined) return [];
    const hasNews = this.#referencesVersion !== references.version;
    if (uses !== this.#uses) references.want(distinct([...uses.values()].flat()));
    this.#uses = uses;
    this.#referencesVersion = references.version;
    return hasNews ? uses.keys() : [];
  }

  /**
   * While a probe has no route in the kernel, its server keeps its last or initial check state, and the check later
   * resumes from that.
   */
  #unlessWaiting(check: Check, table: Table): Check | undefined {
    const { checkStates, nowMs } = this.#options;
    const held = this.#waiting.get(check.id);
    if (!hasProbeRoute(check, table)) {
      this.#waiting.set(
        check.id,
        held ?? checkStates.stateOf(check.id) ?? firstCheckState(check.beginning, nowMs()),
      );
      return undefined;
    }
    this.#waiting.delete(check.id);
    return held === undefined ? check : { ...check, beginning: beginningFrom(held) };
  }

  /** Adds the contents of references. Most checks have none and stay unchanged. */
  #fill(check: Check, one: CheckedServer): Check {
    const { references } = this.#options;
    const before = this.#unasked.get(check.id);
    this.#unasked.delete(check.id);
    if (references === undefined || tlsReferences(check.probe.spec.tls) === undefined) return check;
    const probe = this.#fillProbe(check.probe, one, references);
    const beginning =
      before !== undefined && isEqualJson(before.check, one.check) ? before.beginning : check.beginning;
    if (probe === check.probe) this.#unasked.set(check.id, { check: one.check, beginning });
    return { ...check, probe, beginning };
  }

  /** Returns the same object for the same probe, because probes are compared by identity. */
  #fillProbe(probe: Probe, { server }: CheckedServer, references: CheckReferences): Probe {
    const spec = references.fill(probe.spec, namespaceOf(server.owner));
    if (spec === probe.spec) return probe;
    const last = this.#filled.get(probe);
    if (last?.spec === spec) return last;
    const filled = { ...probe, spec };
    this.#filled.set(probe, filled);
    return filled;
  }
}

function usesOf(
  { owner: object, realServers }: DesiredVirtualService,
  _key: string,
  _inputs: object,
  last: readonly ReferenceUse[] | undefined,
): readonly ReferenceUse[] | undefined {
  const uses = [...realServers.values()].flatMap(({ owner, check }) => {
    const references = tlsReferences(check?.probe.spec.tls);
    return references === undefined ? [] : { object, namespace: namespaceOf(owner), references };
  });
  return uses.length === 0 ? undefined : keepIfEqual(last, distinct(uses));
}

function distinct(uses: readonly ReferenceUse[]): readonly ReferenceUse[] {
  return [...new Map(uses.map((use) => [JSON.stringify(use), use])).values()];
}

function namespaceOf({ namespace }: ObjectRef): string {
  return namespace ?? 'default';
}

/** Returns fixed check states, without a prober. */
export function knownStates(stateOf: (entry: string) => CheckState | undefined): HealthChecker {
  const punctuality = { delayMs: 0, missed: 0, heldUpMs: 0 };
  return {
    stateOf,
    takeChanged: () => undefined,
    setChecks: () => {},
    recordOf: () => undefined,
    totals: () => [],
    proberHealth: () => ({ probes: 0, overdue: 0, oldestAgeMs: 0, restarts: 0, punctuality }),
    close: async () => {},
  };
}

export function connectWith(timers: Timers): RefusingServersOptions['connect'] {
  return (target, timeoutMs) => probeOnce({ type: 'tcp', settings: {} }, target, timeoutMs, timers);
}

/** Creates a `DirectorHealth` with a prober. The prober's thread starts with the first check. */
export function openDirectorHealth(options: {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly onCheckStates: () => void;
  readonly host: RefusingServersOptions['host'];
  readonly scripts?: readonly ScriptSpec[] | undefined;
  readonly references?: CheckReferences | undefined;
  readonly wasIsolated?: boolean;
}): DirectorHealth {
  const checker = new Checker({ ...options, nowMs: sharedNowMs, startWorker: startProbeWorker });
  const { clock, timers, references, wasIsolated } = options;
  return new DirectorHealth({
    refusing: new RefusingServers({
      ...options,
      nowMs: sharedNowMs,
      connect: connectWith(timers),
      onChange: options.onCheckStates,
    }),
    checkStates: checker,
    nowMs: sharedNowMs,
    wallMs: () => clock.wallMs(),
    references,
    wasIsolated,
  });
}

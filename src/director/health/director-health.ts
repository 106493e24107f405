import {
  Caches,
  emptyMap,
  isEqualJson,
  hasSameFields,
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
  toCheckStart,
  firstCheckState,
  tlsReferences,
  type CheckStart,
  type Check,
  type CheckState,
  type Probe,
  type Target,
} from '#health/pure';
import type { IpvsTable } from '#ipvs';
import {
  applyHealth,
  describeChecks,
  inheritCheckStates,
  hasProbeRoute,
  isSameChecks,
  listCheckedServers,
  listRegroupedEntries,
  noHealthMemory,
  serviceOfEntry,
  type CheckedServer,
  type DesiredState,
  type DesiredVirtualService,
  type HealthMemory,
  type HealthObservations,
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
  /** The health of each service and its servers, which one reconcile keeps for the next. */
  readonly memory: HealthMemory;
  /** The services in which a server has weight 0 because it refuses connections. */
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

/** The part of a `Checker` that `DirectorHealth` needs. */
export interface HealthChecker extends Pick<
  Checker,
  'setChecks' | 'stateOf' | 'recordOf' | 'totals' | 'proberHealth' | 'close'
> {
  /**
   * Returns the ids of the checks whose state has changed since the last call, or undefined if any may have changed.
   */
  takeChanged(): readonly string[] | undefined;
}

/** The figures for the metrics, as of the last reconcile and the prober's last report. */
export interface HealthStats extends Pick<HealthState, 'memory' | 'refusing'> {
  readonly transitions: TransitionCounts;
  readonly totals: readonly ProbeTotals[];
  readonly prober: ProberHealth;
  /**
   * Returns the last probe of a server, or undefined if it has no running check.
   * @param entry the keys of the service and the server, as joined by `formatEntry`
   */
  recordOf(entry: string): ProbeRecord | undefined;
}

export interface DirectorHealthOptions {
  readonly checker: HealthChecker;
  /** The clock that timestamps check states. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  /** Resolves references to Secrets and ConfigMaps. Without it, they are not resolved. */
  readonly references?: CheckReferences | undefined;
  /** Gives weight 0 to NAT servers that refuse connections. @default such servers stay in use */
  readonly refusing?: Pick<RefusingServers, 'apply' | 'canDropReset' | 'close'> | undefined;
  /** Whether this director was isolated (most servers did not reply) when the previous process ended. @default false */
  readonly wasIsolated?: boolean | undefined;
}

type Table = Pick<IpvsTable, 'get' | 'entries'>;

/** A check that cannot run yet, because a Secret or ConfigMap that it refers to has not been read. */
interface UnresolvedCheck {
  readonly check: CheckedServer['check'];
  /** The state in which the check starts once it can run. */
  readonly start: CheckStart;
}

const lateCheckIntervalMs = 1000;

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
   * The check states of servers that cannot be probed yet, keyed by `formatEntry`. A probe that is sent through the VIP
   * needs a route: an IPVS service with a firewall mark that leads to this one server. The kernel still lacks it.
   */
  readonly #awaitingRoute = new Map<string, CheckState>();
  /** The references to Secrets and ConfigMaps in the checks, by service. */
  #referenceUses: ReadonlyMap<string, readonly ReferenceUse[]> = emptyMap;
  #referencesVersion = 0;
  /** Each probe, with the certificates from its Secrets and ConfigMaps filled in. */
  readonly #filledProbes = new WeakMap<Probe, Probe>();
  /**
   * The checks that still wait for a Secret or ConfigMap, keyed by `formatEntry`. Each keeps the initial state that it
   * had when it was added.
   */
  readonly #unresolvedChecks = new Map<string, UnresolvedCheck>();
  readonly #transitions = new TransitionCounter();

  constructor(options: DirectorHealthOptions) {
    this.#options = options;
  }

  /** The result of the last `evaluate`. */
  get memory(): HealthMemory {
    return this.#state.memory;
  }

  readonly #stateOf: HealthObservations['stateOf'] = (entry) =>
    this.#awaitingRoute.get(entry) ?? this.#options.checker.stateOf(entry);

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
    const { checker, nowMs, wallMs } = this.#options;
    const wasIsolated = this.#options.wasIsolated === true && this.#services === undefined;
    const servicesWithResults = checker.takeChanged()?.map(serviceOfEntry);
    const servicesWithEdits = this.#updateChecks(desired, table, caches);
    const now = nowMs();
    const healthView: HealthObservations = {
      stateOf: this.#stateOf,
      kernelWeightOf: (service, server) => table.get(service)?.realServers.get(server)?.config.weight,
      isUplinkDown,
      wasIsolated,
    };
    const changed = servicesWithResults && new Set([...servicesWithResults, ...servicesWithEdits]);
    const result = applyHealth(
      { desired, observations: healthView, memory: this.#state.memory, changed, nowMs: now },
      caches,
    );
    const { memory } = result;
    const isProberLate = this.#isProberLate(now);
    this.#transitions.countTransitions(this.#state.memory, memory);
    const problems = this.#options.references?.problems ?? noHealth.problems;
    const { desired: effective = result.desired, refusing = emptyMap } =
      this.#options.refusing?.apply(result.desired, caches) ?? {};
    const next = { ...this.#state, memory, refusing, isProberLate, problems };
    if (!hasSameFields(this.#state, next)) this.#state = { ...next, clockOffsetMs: wallMs() - now };
    return {
      desired: effective,
      health: this.#state,
      wakeInMs: result.wakeAtMs === undefined ? undefined : Math.max(0, result.wakeAtMs - now),
    };
  }

  /** Recomputed at most once a second, because it iterates over all probes. */
  #isProberLate(nowMs: number): boolean {
    if (nowMs - this.#lateness.atMs >= lateCheckIntervalMs)
      this.#lateness = { atMs: nowMs, isLate: this.#options.checker.proberHealth().overdue > 0 };
    return this.#lateness.isLate;
  }

  readStats(): HealthStats {
    const { checker } = this.#options;
    return {
      memory: this.#state.memory,
      refusing: this.#state.refusing,
      transitions: this.#transitions.counts,
      totals: checker.totals(),
      prober: checker.proberHealth(),
      recordOf: (entry) => checker.recordOf(entry),
    };
  }

  /** Whether a server's TCP reset may be dropped, so that the client repeats its SYN and gets another server. */
  readonly canDropReset = (source: Target): Promise<boolean> =>
    this.#options.refusing?.canDropReset(source) ?? Promise.resolve(false);

  async close(): Promise<void> {
    this.#options.refusing?.close();
    this.#options.references?.close();
    await this.#options.checker.close();
  }

  /** Tells the prober about the services whose checks may have changed. @returns their keys */
  #updateChecks(desired: DesiredState, table: Table, caches: Caches): ReadonlySet<string> {
    const { services } = desired;
    const last = this.#services;
    this.#services = services;
    const edited = listEdits(last, services).filter(
      ({ key, oldValue, newValue }) =>
        !isSameChecks(listCheckedServers(key, oldValue), listCheckedServers(key, newValue)),
    );
    const keys = new Set([
      ...edited.map(({ key }) => key),
      ...[...this.#awaitingRoute.keys()].map(serviceOfEntry),
      ...this.#followReferences(caches.map(listReferenceUses, services)),
    ]);
    if (keys.size === 0) return keys;
    const listCheckedIn = (map: typeof last) =>
      [...keys].flatMap((key) => listCheckedServers(key, map?.get(key)));
    const checked = new Map(listCheckedIn(services).map((server) => [server.entry, server]));
    const goneEntries = listCheckedIn(last).flatMap(({ entry }) => (checked.has(entry) ? [] : entry));
    const serversOfRemovedServices = listCheckedIn(last).filter(
      ({ serviceKey }) => !services.has(serviceKey),
    );
    // A change of `portGrouping` replaces the IPVS services. Their servers then start as healthy as they were.
    const inheritedStates = inheritCheckStates(serversOfRemovedServices, this.#stateOf);
    for (const entry of goneEntries) {
      this.#awaitingRoute.delete(entry);
      this.#unresolvedChecks.delete(entry);
    }
    const { wasIsolated } = this.#options;
    const isFirst = last === undefined;
    // The servers that still get clients from an IPVS service that a change of `portGrouping` replaces.
    const regroupedEntries = new Set(isFirst ? listRegroupedEntries(table, desired) : []);
    const describedChecks = describeChecks([...checked.values()], table, isFirst, {
      formerHealth: inheritedStates,
      movingEntries: regroupedEntries,
      wasIsolated,
    });
    const checks = describedChecks.flatMap((described) => {
      const [server, check] = [checked.get(described.id), this.#deferWithoutRoute(described, table)];
      return server === undefined || check === undefined ? [] : this.#resolveReferences(check, server);
    });
    this.#options.checker.setChecks(checks, [...goneEntries, ...this.#awaitingRoute.keys()]);
    return keys;
  }

  /** @returns the services whose references may have new contents */
  #followReferences(uses: ReadonlyMap<string, readonly ReferenceUse[]>): Iterable<string> {
    const { references } = this.#options;
    if (references === undefined) return [];
    const haveContentsChanged = this.#referencesVersion !== references.version;
    if (uses !== this.#referenceUses) references.setUses(distinct([...uses.values()].flat()));
    this.#referenceUses = uses;
    this.#referencesVersion = references.version;
    return haveContentsChanged ? uses.keys() : [];
  }

  /**
   * Returns undefined while the kernel lacks the route for the check's probe. The server meanwhile keeps its last or
   * initial check state, and the check later resumes from that state.
   */
  #deferWithoutRoute(check: Check, table: Table): Check | undefined {
    const { checker, nowMs } = this.#options;
    const savedState = this.#awaitingRoute.get(check.id);
    if (!hasProbeRoute(check, table)) {
      this.#awaitingRoute.set(
        check.id,
        savedState ?? checker.stateOf(check.id) ?? firstCheckState(check.start, nowMs()),
      );
      return undefined;
    }
    this.#awaitingRoute.delete(check.id);
    return savedState === undefined ? check : { ...check, start: toCheckStart(savedState) };
  }

  /**
   * Adds the certificates from the Secrets and ConfigMaps that a check refers to. Most checks refer to none and stay
   * unchanged.
   */
  #resolveReferences(check: Check, server: CheckedServer): Check {
    const { references } = this.#options;
    const unresolved = this.#unresolvedChecks.get(check.id);
    this.#unresolvedChecks.delete(check.id);
    if (references === undefined || tlsReferences(check.probe.spec.tls) === undefined) return check;
    const probe = this.#fillProbe(check.probe, server, references);
    const start =
      unresolved !== undefined && isEqualJson(unresolved.check, server.check)
        ? unresolved.start
        : check.start;
    if (probe === check.probe) this.#unresolvedChecks.set(check.id, { check: server.check, start });
    return { ...check, probe, start };
  }

  /**
   * Returns the probe with the certificates that it refers to. The same probe gives the same object, because probes are
   * compared by identity.
   */
  #fillProbe(probe: Probe, { server }: CheckedServer, references: CheckReferences): Probe {
    const spec = references.fillReferences(probe.spec, namespaceOf(server.owner));
    if (spec === probe.spec) return probe;
    const last = this.#filledProbes.get(probe);
    if (last?.spec === spec) return last;
    const filled = { ...probe, spec };
    this.#filledProbes.set(probe, filled);
    return filled;
  }
}

/** Lists the references to Secrets and ConfigMaps in the checks of a service. Returns undefined if there are none. */
function listReferenceUses(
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

/** Returns a checker that reports the given check states and sends no probes. */
export function createFixedChecker(stateOf: (entry: string) => CheckState | undefined): HealthChecker {
  const timing = { delayMs: 0, missed: 0, blockedMs: 0 };
  return {
    stateOf,
    takeChanged: () => undefined,
    setChecks: () => {},
    recordOf: () => undefined,
    totals: () => [],
    proberHealth: () => ({ probes: 0, overdue: 0, oldestAgeMs: 0, restarts: 0, delays: timing }),
    close: async () => {},
  };
}

export function createTcpProbe(timers: Timers): RefusingServersOptions['connect'] {
  return (target, timeoutMs) => probeOnce({ type: 'tcp', settings: {} }, target, timeoutMs, timers);
}

/** Creates a `DirectorHealth` with a prober. The prober's thread starts with the first check. */
export function openDirectorHealth(options: {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly onCheckStatesChanged: () => void;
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
      connect: createTcpProbe(timers),
      onChange: options.onCheckStatesChanged,
    }),
    checker,
    nowMs: sharedNowMs,
    wallMs: () => clock.wallMs(),
    references,
    wasIsolated,
  });
}

import { probeKey, type Probe } from '../probe-spec.ts';
import { toCheckStart, type CheckStart, type CheckState, type Thresholds } from '../policy/check-state.ts';
import { listEdits, memoize, withEdits } from '#base';

/** The health check of one real server of one service. */
export interface Check {
  /** Unique, and unchanged when the check is edited. */
  readonly id: string;
  readonly probe: Probe;
  /** The namespace of the object that defines the check. */
  readonly tenant?: string | undefined;
  readonly policy: Thresholds;
  /** The state to start from if no check state of this id is known. */
  readonly start: CheckStart;
}

/** Counts successes and failures of one probe by one pair of thresholds. Several checks may use its check state. */
export interface HealthCounter {
  readonly id: number;
  readonly probeKey: string;
  readonly policy: Thresholds;
}

/** A probe and its counters. The ids identify them in messages between threads. */
export interface SharedProbe {
  readonly id: number;
  readonly probe: Probe;
  /** The tenant of the first check that uses the probe. */
  readonly tenant: string | undefined;
  readonly counters: readonly HealthCounter[];
}

/** Which checks share which probes and counters. */
export interface ProbeSharing {
  /** By `probeKey`. */
  readonly probes: ReadonlyMap<string, SharedProbe>;
  /** The counter of a check, by id of the check. */
  readonly counterOf: ReadonlyMap<string, HealthCounter>;
  /** The ids of the checks of a counter, by its id. */
  readonly checksOf: ReadonlyMap<number, readonly string[]>;
  readonly nextId: number;
}

export const noSharing: ProbeSharing = {
  probes: new Map(),
  counterOf: new Map(),
  checksOf: new Map(),
  nextId: 1,
};

export interface AddedCounter {
  readonly counter: HealthCounter;
  readonly start: CheckStart;
}

/** What changes for the prober. Probes and counters that are not listed continue undisturbed. */
export interface ProbeSharingChange {
  readonly sharing: ProbeSharing;
  readonly addedProbes: readonly SharedProbe[];
  readonly removedProbes: readonly number[];
  readonly addedCounters: readonly AddedCounter[];
  readonly removedCounters: readonly number[];
}

/**
 * Computes the probes for a list of checks. Checks with the same target, spec and interval share a probe; those that
 * also have the same thresholds share a counter.
 * @param stateOf the check state of a running counter, from which an edited check continues
 * @param removed the ids of the checks that end; by default all that are not in `checks`
 */
export function shareProbes(
  previous: ProbeSharing,
  checks: readonly Check[],
  stateOf: (counter: HealthCounter) => CheckState | undefined,
  removed: Iterable<string> = previous.counterOf.keys(),
): ProbeSharingChange {
  let { nextId } = previous;
  const probes = new Map<string, SharedProbe | undefined>();
  const probeAt = (key: string) => probes.get(key) ?? previous.probes.get(key);
  const counterOf = new Map<string, HealthCounter | undefined>(Array.from(removed, (id) => [id, undefined]));
  const addedCounters: AddedCounter[] = [];
  for (const check of checks) {
    const key = cachedProbeKey(check.probe);
    const existingProbe = probeAt(key);
    let counter = findCounter(existingProbe?.counters ?? [], check.policy);
    if (counter === undefined) {
      counter = { id: nextId++, probeKey: key, policy: check.policy };
      addedCounters.push({ counter, start: chooseCheckStart(check, previous, stateOf) });
      const shared = existingProbe ?? {
        id: nextId++,
        probe: check.probe,
        tenant: check.tenant,
        counters: [],
      };
      probes.set(key, { ...shared, counters: shared.counters.concat(counter) });
    }
    counterOf.set(check.id, counter);
  }
  const checksOf = new Map<number, readonly string[] | undefined>();
  for (const [counter, ids] of regroupChecksByCounter(previous, counterOf)) {
    checksOf.set(counter.id, ids.size === 0 ? undefined : [...ids]);
    const shared = probeAt(counter.probeKey);
    if (ids.size > 0 || shared === undefined) continue;
    const counters = shared.counters.filter((other) => other !== counter);
    probes.set(counter.probeKey, counters.length === 0 ? undefined : { ...shared, counters });
  }
  const sharing = {
    probes: withEdits(previous.probes, probes),
    counterOf: withEdits(previous.counterOf, counterOf),
    checksOf: withEdits(previous.checksOf, checksOf),
    nextId,
  };
  const edits = listEdits(previous.probes, sharing.probes);
  return {
    sharing,
    addedProbes: edits.flatMap(({ oldValue, newValue }) => (oldValue === undefined ? (newValue ?? []) : [])),
    removedProbes: edits.flatMap(({ oldValue, newValue }) =>
      newValue === undefined ? (oldValue?.id ?? []) : [],
    ),
    addedCounters,
    removedCounters: [...checksOf].flatMap(([id, ids]) => (ids === undefined ? id : [])),
  };
}

/** Returns the checks of each counter that gains or loses one. */
function regroupChecksByCounter(
  previous: ProbeSharing,
  counterOf: ReadonlyMap<string, HealthCounter | undefined>,
): ReadonlyMap<HealthCounter, ReadonlySet<string>> {
  const checkIdsByCounter = new Map<HealthCounter, Set<string>>();
  const checksOf = (counter: HealthCounter | undefined) => {
    if (counter !== undefined && !checkIdsByCounter.has(counter))
      checkIdsByCounter.set(counter, new Set(previous.checksOf.get(counter.id)));
    return counter && checkIdsByCounter.get(counter);
  };
  for (const [id, counter] of counterOf) {
    const before = previous.counterOf.get(id);
    if (before === counter) continue;
    checksOf(before)?.delete(id);
    checksOf(counter)?.add(id);
  }
  return checkIdsByCounter;
}

/**
 * An edited check keeps its check state, so that editing its path, for example, does not make its server count as new.
 * That needs a state that a probe has decided (`isProven`).
 */
function chooseCheckStart(
  check: Check,
  previous: ProbeSharing,
  stateOf: (counter: HealthCounter) => CheckState | undefined,
): CheckStart {
  const before = previous.counterOf.get(check.id);
  const checkState = before === undefined ? undefined : stateOf(before);
  return checkState?.isProven === true ? toCheckStart(checkState) : check.start;
}

function findCounter(counters: readonly HealthCounter[], policy: Thresholds): HealthCounter | undefined {
  return counters.find(
    (counter) =>
      counter.policy.successThreshold === policy.successThreshold &&
      counter.policy.failureThreshold === policy.failureThreshold &&
      counter.policy.refusalThreshold === policy.refusalThreshold,
  );
}

/** The director passes the same Probe objects in each reconcile, so each key is computed once. */
const cachedProbeKey = memoize(probeKey);

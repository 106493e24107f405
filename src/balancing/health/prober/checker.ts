import type { Logger, Timers } from '#base';
import {
  noSharing,
  shareProbes,
  type Check,
  type HealthCounter,
  type SharedProbe,
  type ProbeSharing,
} from './share-probes.ts';
import { toCheckStart, firstCheckState, type CheckStart, type CheckState } from '../policy/check-state.ts';
import { maxProbePeriodMs } from '../probe-spec.ts';
import type { ProbeWorker, WorkerEvents, WorkerSettings } from './worker-thread.ts';
import type {
  AddedCounter,
  ProberReport,
  ProbeSample,
  AddedProbe,
  ProbeTotals,
  ProberDelays,
} from './worker-protocol.ts';

export interface CheckerOptions extends WorkerSettings {
  /** Reads the monotonic clock that all threads share. */
  readonly nowMs: () => number;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly startWorker: (settings: WorkerSettings, events: WorkerEvents) => ProbeWorker;
  /** Called once for each report with changed check states. */
  readonly onCheckStatesChanged: () => void;
}

/** Whether the prober itself works. */
export interface ProberHealth {
  readonly probes: number;
  /** The number of probes that should have finished long ago, which means that the prober hangs or gets no CPU. */
  readonly overdue: number;
  /** The longest time since a probe last finished, or 0 if there are no probes. */
  readonly oldestAgeMs: number;
  /** How often the thread was restarted. */
  readonly restarts: number;
  /** How late probes have run, summed over all prober threads since this process started. */
  readonly delays: ProberDelays;
}

/** The last result of the probe of a check. */
export interface ProbeRecord {
  /** The time since the probe last finished or, if it has not yet, since the check was added. */
  readonly ageMs: number;
  /**
   * `passed`, or the reason why the probe failed or is void (not counted, because its cause is on this host). Undefined
   * until the probe first finishes.
   */
  readonly outcome: string | undefined;
  /** The duration of the probe. Undefined until the probe first finishes. */
  readonly latencyMs: number | undefined;
  /** When the last verified certificate expires, in wall-clock time. */
  readonly certificateEndsMs: number | undefined;
}

/** The delay before the thread is restarted. It doubles after each failure, up to `maxRestartDelayMs`. */
const restartDelayMs = 1000;
const maxRestartDelayMs = 30_000;
/** A probe is overdue if it has not finished within this many intervals, plus its timeout and the grace period. */
const overdueIntervals = 3;
const overdueGraceMs = 5000;
/** How often to check whether all probes are overdue. If they are twice in a row, the thread hangs. */
const watchdogMs = 5000;

interface ProbeState {
  readonly probe: AddedProbe['probe'];
  /** When the current thread received the probe, or when the probe last finished. */
  lastActivityMs: number;
  /** When the probe last finished on any thread or, if it has not yet, when it was added. */
  endedMs: number;
  sample: ProbeSample | undefined;
  /** The certificate expiry from the last probe that passed, because failed probes report no certificate. */
  certificateEndsMs: number | undefined;
}

const noDelays: ProberDelays = { delayMs: 0, missed: 0, blockedMs: 0 };

/**
 * Runs checks with a prober on a dedicated thread, and keeps their states. If the thread exits, the next one continues
 * from the check states kept here.
 *
 * Equal checks share one probe. Those that also have equal thresholds share one counter, which counts successes and
 * failures and has the check state.
 */
export class Checker {
  readonly #options: CheckerOptions;
  /** By counter id. */
  readonly #checkStates = new Map<number, CheckState>();
  readonly #probes = new Map<number, ProbeState>();
  /** The totals of the current thread. */
  #totals: readonly ProbeTotals[] = [];
  /** The totals of all previous threads. */
  #pastTotals: readonly ProbeTotals[] = [];
  #delays = noDelays;
  #pastDelays = noDelays;
  /** Which checks share which counter and probe. */
  #sharing: ProbeSharing = noSharing;
  #worker: ProbeWorker | undefined;
  /** The counters with a new state since `takeChanged`. */
  readonly #changed = new Set<number>();
  /** The sequence number of the next probe. It determines the probe's offset within its interval. */
  #nextOrdinal = 0;
  #restarts = 0;
  #restartDelayMs = restartDelayMs;
  #cancelRestart: () => void = () => {};
  #cancelWatchdog: () => void = () => {};
  #isClosed = false;

  constructor(options: CheckerOptions) {
    this.#options = options;
  }

  /**
   * Starts or edits these checks. Unchanged ones are not interrupted.
   * @param removed the ids of the checks that end; by default all others
   */
  setChecks(checks: readonly Check[], removed?: readonly string[]): void {
    const nowMs = this.#options.nowMs();
    const change = shareProbes(this.#sharing, checks, ({ id }) => this.#checkStates.get(id), removed);
    this.#sharing = change.sharing;
    for (const id of change.removedCounters) this.#changed.delete(id);
    for (const id of change.removedCounters) this.#checkStates.delete(id);
    for (const id of change.removedProbes) this.#probes.delete(id);
    for (const { counter, start } of change.addedCounters)
      this.#checkStates.set(counter.id, firstCheckState(start, nowMs));
    const addedProbes = change.addedProbes.map((added) => this.#addProbe(added, nowMs));
    const addedCounters = change.addedCounters.map(({ counter, start }) =>
      this.#toCounterStart(counter, start),
    );
    const { removedProbes, removedCounters } = change;
    const isChange =
      addedProbes.length + addedCounters.length + removedProbes.length + removedCounters.length > 0;
    if (this.#worker !== undefined && isChange)
      this.#worker.post({ type: 'update', addedProbes, removedProbes, addedCounters, removedCounters });
    else if (this.#sharing.probes.size > 0) this.#start();
  }

  /** Returns the ids of the checks whose state the prober has changed since the last call. */
  takeChanged(): readonly string[] {
    const ids = [...this.#changed].flatMap((id) => this.#sharing.checksOf.get(id) ?? []);
    this.#changed.clear();
    return ids;
  }

  /** Returns undefined for an unknown check. */
  stateOf(checkId: string): CheckState | undefined {
    const counter = this.#sharing.counterOf.get(checkId);
    return counter === undefined ? undefined : this.#checkStates.get(counter.id);
  }

  /** Returns undefined for an unknown check. */
  recordOf(checkId: string): ProbeRecord | undefined {
    const counter = this.#sharing.counterOf.get(checkId);
    const probe = counter === undefined ? undefined : this.#sharing.probes.get(counter.probeKey);
    const state = probe === undefined ? undefined : this.#probes.get(probe.id);
    if (state === undefined) return undefined;
    const { endedMs, sample, certificateEndsMs } = state;
    const { outcome, latencyMs } = sample ?? {};
    return { ageMs: this.#options.nowMs() - endedMs, outcome, latencyMs, certificateEndsMs };
  }

  /** Counts since this checker started, over all threads. */
  totals(): readonly ProbeTotals[] {
    return addTotals(this.#pastTotals, this.#totals);
  }

  proberHealth(): ProberHealth {
    const nowMs = this.#options.nowMs();
    let overdue = 0;
    let oldestAgeMs = 0;
    for (const { probe, lastActivityMs, endedMs } of this.#probes.values()) {
      oldestAgeMs = Math.max(oldestAgeMs, nowMs - endedMs);
      if (
        nowMs - lastActivityMs >
        overdueIntervals * maxProbePeriodMs(probe) + probe.timeoutMs + overdueGraceMs
      )
        overdue++;
    }
    const delays = addDelays(this.#pastDelays, this.#delays);
    return { probes: this.#probes.size, overdue, oldestAgeMs, restarts: this.#restarts, delays };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelRestart();
    this.#cancelWatchdog();
    await this.#worker?.terminate();
    this.#worker = undefined;
  }

  #addProbe({ id, probe, tenant }: SharedProbe, nowMs: number): AddedProbe {
    const { endedMs = nowMs, sample, certificateEndsMs } = this.#probes.get(id) ?? {};
    this.#probes.set(id, { probe, lastActivityMs: nowMs, endedMs, sample, certificateEndsMs });
    return { id, probe, tenant, ordinal: this.#nextOrdinal++ };
  }

  #toCounterStart({ id, probeKey, policy }: HealthCounter, start: CheckStart): AddedCounter {
    return { id, probeId: this.#sharing.probes.get(probeKey)?.id ?? 0, policy, start };
  }

  /** Starts a thread with all probes. Each counter continues from the check state that is kept here. */
  #start(): void {
    if (this.#worker !== undefined || this.#isClosed) return;
    this.#cancelRestart();
    const { startWorker, maxInFlight, allowLoopback, scripts, nowMs } = this.#options;
    const worker = startWorker(
      { maxInFlight, allowLoopback, ...(scripts && { scripts }) },
      { onReport: (report) => this.#takeReport(report), onExit: (error) => this.#restartLater(error) },
    );
    this.#worker = worker;
    this.#watchForHang(false);
    const probes = [...this.#sharing.probes.values()];
    const startMs = nowMs();
    worker.post({
      type: 'update',
      addedProbes: probes.map((sharedProbe) => this.#addProbe(sharedProbe, startMs)),
      removedProbes: [],
      addedCounters: probes.flatMap(({ counters }) =>
        counters.map((counter) => this.#toCounterStart(counter, this.#findCheckStart(counter))),
      ),
      removedCounters: [],
    });
  }

  #findCheckStart({ id }: HealthCounter): CheckStart {
    const checkState = this.#checkStates.get(id);
    return checkState === undefined ? { kind: 'new', initialState: 'Down' } : toCheckStart(checkState);
  }

  /**
   * Restarts the thread if all probes are overdue at two checks in a row. If the main thread was paused, it reads the
   * waiting reports between the two checks, so that its own pause is not mistaken for a hang.
   */
  #watchForHang(wasStuck: boolean): void {
    this.#cancelWatchdog();
    this.#cancelWatchdog = this.#options.timers.after(watchdogMs, () => {
      const { probes, overdue } = this.proberHealth();
      const isStuck = probes > 0 && overdue === probes;
      if (!isStuck || !wasStuck) return this.#watchForHang(isStuck);
      void this.#worker?.terminate();
      this.#restartLater(new Error('the thread hangs'));
    });
  }

  #restartLater(error: Error | undefined): void {
    const { logger, timers } = this.#options;
    this.#worker = undefined;
    this.#cancelWatchdog();
    this.#pastTotals = addTotals(this.#pastTotals, this.#totals);
    this.#totals = [];
    this.#pastDelays = addDelays(this.#pastDelays, this.#delays);
    this.#delays = noDelays;
    this.#restarts++;
    logger.error('the prober exited; the health of real servers stays as it is until the prober runs again', {
      reason: error?.message ?? 'the thread exited',
      inMs: this.#restartDelayMs,
    });
    this.#cancelRestart = timers.after(this.#restartDelayMs, () => this.#start());
    this.#restartDelayMs = Math.min(this.#restartDelayMs * 2, maxRestartDelayMs);
  }

  #takeReport({ checkStates, samples, totals, delays }: ProberReport): void {
    for (const { counterId, checkState } of checkStates) {
      // The counter may have been removed since the report was sent.
      if (!this.#checkStates.has(counterId)) continue;
      this.#checkStates.set(counterId, checkState);
      this.#changed.add(counterId);
    }
    for (const sample of samples) {
      const state = this.#probes.get(sample.probeId);
      if (state === undefined) continue;
      state.lastActivityMs = sample.atMs;
      state.endedMs = sample.atMs;
      state.sample = sample;
      state.certificateEndsMs = sample.certificateEndsMs ?? state.certificateEndsMs;
    }
    if (totals !== undefined) {
      this.#totals = totals;
      this.#delays = delays ?? this.#delays;
      this.#restartDelayMs = restartDelayMs;
    }
    if (checkStates.length === 0) return;
    this.#options.onCheckStatesChanged();
  }
}

function addDelays(a: ProberDelays, b: ProberDelays): ProberDelays {
  return {
    delayMs: a.delayMs + b.delayMs,
    missed: a.missed + b.missed,
    blockedMs: a.blockedMs + b.blockedMs,
  };
}

function addTotals(a: readonly ProbeTotals[], b: readonly ProbeTotals[]): readonly ProbeTotals[] {
  const sums = new Map(a.map((totals) => [totals.type, totals]));
  for (const totals of b) {
    const sum = sums.get(totals.type);
    if (sum === undefined) {
      sums.set(totals.type, totals);
      continue;
    }
    const outcomes: Record<string, number> = { ...sum.outcomes };
    for (const [name, count] of Object.entries(totals.outcomes))
      outcomes[name] = (outcomes[name] ?? 0) + count;
    sums.set(totals.type, {
      type: totals.type,
      outcomes,
      latency: totals.latency.map((count, index) => count + (sum.latency[index] ?? 0)),
      latencySumMs: sum.latencySumMs + totals.latencySumMs,
    });
  }
  return [...sums.values()];
}

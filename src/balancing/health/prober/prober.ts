import { isEqualJson, type Timers } from '#base';
import type { ProbeFunction, Attempt } from '../probes/attempt.ts';
import type { ConntrackDropDetector } from './drop-watch.ts';
import { DueQueue } from './due-queue.ts';
import { FairShare } from './fair-share.ts';
import { LagMeter } from './lag-meter.ts';
import { failed, voidOutcome, type ProbeOutcome } from '../policy/outcome.ts';
import { ProbeStatistics } from './probe-statistics.ts';
import type { Probe, ProbeSpec } from '../probe-spec.ts';
import { firstProbeDelayMs, nextProbeAtMs, phaseOf } from './spread.ts';
import { isForbiddenTarget, isLoopback } from '../probes/target-guard.ts';
import {
  firstCheckState,
  isSuspect,
  nextCheckState,
  type CheckState,
  type Thresholds,
} from '../policy/check-state.ts';
import type { ProberCommand, ProberReport } from './worker-protocol.ts';

export interface ProberOptions {
  /** Monotonic, and the same clock that the reader of the reports uses. */
  readonly nowMs: () => number;
  readonly timers: Timers;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  readonly prepare: (spec: ProbeSpec) => ProbeFunction;
  readonly report: (report: ProberReport) => void;
  /**
   * The limit of concurrent probes over all targets.
   * @default defaultMaxInFlight
   */
  readonly maxInFlight?: number | undefined;
  /** Recognises failures that a full conntrack table on this host may have caused. @default every failure counts */
  readonly conntrackDrops?: Pick<ConntrackDropDetector, 'mayHaveDropped'> | undefined;
  /** For tests. @default false */
  readonly allowLoopback?: boolean | undefined;
}

/**
 * Counts the successes and failures of a probe against one set of thresholds. Checks that share a probe can have
 * different counters.
 */
interface CounterState {
  readonly policy: Thresholds;
  checkState: CheckState;
}

interface ProbeState {
  readonly id: number;
  /**
   * The namespace of the check, by which the slots for concurrent probes are shared. Each script counts as a tenant of
   * its own, so that one that hangs delays no other check.
   */
  readonly tenant: string;
  readonly slots: FairShare<ProbeState>;
  readonly probe: Probe;
  /** The probe's fixed offset within its interval, from 0 to 1. */
  readonly phase: number;
  /**
   * Only one probe at a time runs for each key. The key includes the tenant, so that one tenant's probes cannot delay
   * those of another to the same target.
   */
  readonly targetKey: string;
  readonly startAttempt: ProbeFunction;
  readonly isForbidden: boolean;
  readonly counters: Map<number, CounterState>;
  /** When the running probe was due, or when the next one is. */
  dueMs: number;
  isRemoved: boolean;
  /** Whether `isBlockedTooLong` applied to the last probe. */
  wasBlockedTooLong: boolean;
  running: RunningProbe | undefined;
}

interface RunningProbe {
  readonly startMs: number;
  readonly lagAtStartMs: number;
  attempt: Attempt | undefined;
}

interface ScheduledCall {
  readonly atMs: number;
  readonly cancel: () => void;
}

/**
 * Probing 10,000 unresponsive targets every 5 s with a timeout of 1 s takes 2,000 concurrent probes, each with up to
 * two connections.
 */
const defaultMaxInFlight = 4096;
/** A process costs far more than a socket. */
const maxScriptsInFlight = 128;
/** How long a changed check state waits for others, so that one message reports them all. */
const reportDelayMs = 20;
const statisticsDelayMs = 500;
/** How long a probe waits while another probe of its target is running. */
const busyDelayMs = 20;
/** How long this thread may be blocked during a probe, as a multiple of the timeout. */
const maxLagFactor = 2;

/**
 * Runs probes on schedule and turns their outcomes into states. It has a dedicated thread, so that other work in the
 * process does not delay it. It still measures how long the thread was blocked, and extends the deadlines of running
 * probes by that time, so an overloaded host detects unresponsive servers later, but does detect them. A probe that was
 * blocked for more than twice its timeout is void, which is neither a success nor a failure, unless the one before it
 * was blocked like that too.
 *
 * Guarantees:
 * - A probe finishes by its deadline, unless the thread was blocked.
 * - Only one probe at a time runs for each tenant and target (address, port and mark).
 * - At most `maxInFlight` probes run at once, and each tenant has its share. Others wait, which is not a failure.
 * - Nothing is sent to a forbidden address.
 * - Adding, removing or editing one probe does not change the schedule of others.
 */
export class Prober {
  readonly #options: ProberOptions;
  readonly #lag: LagMeter;
  readonly #probes = new Map<number, ProbeState>();
  readonly #probeByCounter = new Map<number, ProbeState>();
  readonly #dueProbes = new DueQueue<ProbeState>();
  readonly #deadlines = new DueQueue<{ readonly state: ProbeState; readonly running: RunningProbe }>();
  readonly #busyTargets = new Set<string>();
  readonly #statistics = new ProbeStatistics();
  readonly #unreportedStates = new Map<number, CheckState>();
  /** The total time by which probes have started later than they were due. */
  #delayMs = 0;
  #missedProbes = 0;
  readonly #slots: FairShare<ProbeState>;
  readonly #scriptSlots = new FairShare<ProbeState>(maxScriptsInFlight);
  #wakeTimer: ScheduledCall | undefined;
  #nextReport: ScheduledCall | undefined;
  #statisticsDueMs = 0;
  #isClosed = false;

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#slots = new FairShare(options.maxInFlight ?? defaultMaxInFlight);
    this.#lag = new LagMeter(options.nowMs, options.timers);
  }

  get inFlight(): number {
    return this.#slots.running + this.#scriptSlots.running;
  }

  update(command: Extract<ProberCommand, { type: 'update' }>): void {
    for (const id of command.removedCounters) this.#removeCounter(id);
    for (const id of command.removedProbes) this.#removeProbe(id);
    const nowMs = this.#options.nowMs();
    command.addedProbes.forEach(({ id, probe, tenant: namespace = '', ordinal }, index) => {
      const { target, spec, intervalMs } = probe;
      const tenant = spec.type === 'script' ? `script ${spec.settings.name}` : namespace;
      const state: ProbeState = {
        id,
        tenant,
        slots: spec.type === 'script' ? this.#scriptSlots : this.#slots,
        probe,
        phase: phaseOf(ordinal),
        targetKey: `${tenant} ${target.ip} ${target.port} ${target.route?.mark ?? ''}`,
        startAttempt: this.#options.prepare(spec),
        isForbidden: this.#isForbidden(probe),
        counters: new Map(),
        dueMs: nowMs + firstProbeDelayMs(index, command.addedProbes.length, intervalMs),
        isRemoved: false,
        wasBlockedTooLong: false,
        running: undefined,
      };
      this.#probes.set(id, state);
      state.slots.register(state);
      this.#dueProbes.push(state.dueMs, state);
    });
    for (const { id, probeId, policy, start } of command.addedCounters) {
      const state = this.#probes.get(probeId);
      if (state === undefined) continue;
      state.counters.set(id, { policy, checkState: firstCheckState(start, nowMs) });
      this.#probeByCounter.set(id, state);
    }
    this.#armTimer();
  }

  /** Aborts every running probe. Nothing is reported afterwards. */
  close(): void {
    this.#isClosed = true;
    for (const id of this.#probes.keys()) this.#removeProbe(id);
    this.#wakeTimer?.cancel();
    this.#wakeTimer = undefined;
    this.#nextReport?.cancel();
    this.#lag.stop();
  }

  #removeProbe(id: number): void {
    const state = this.#probes.get(id);
    if (state === undefined) return;
    this.#probes.delete(id);
    this.#statistics.forget(id);
    for (const counterId of state.counters.keys()) this.#removeCounter(counterId);
    // #run drops its entry in the queue when it is due.
    state.isRemoved = true;
    if (state.running !== undefined) {
      state.running.attempt?.abandon();
      this.#release(state);
    }
    state.slots.unregister(state);
  }

  #removeCounter(id: number): void {
    this.#probeByCounter.get(id)?.counters.delete(id);
    this.#probeByCounter.delete(id);
    this.#unreportedStates.delete(id);
  }

  /** Sets the one timer for the next probe and the next deadline. */
  #armTimer(): void {
    if (this.#isClosed) return;
    // Most probes finish long before their deadline and need no timer.
    this.#deadlines.dropWhile(({ state, running }) => state.running !== running);
    const atMs = Math.min(this.#dueProbes.nextAtMs ?? Infinity, this.#deadlines.nextAtMs ?? Infinity);
    if (atMs === Infinity || (this.#wakeTimer !== undefined && this.#wakeTimer.atMs <= atMs)) return;
    this.#wakeTimer?.cancel();
    const delayMs = Math.max(1, Math.ceil(atMs - this.#options.nowMs()));
    const cancel = this.#options.timers.after(delayMs, () => {
      this.#wakeTimer = undefined;
      this.#runDue();
      this.#armTimer();
    });
    this.#wakeTimer = { atMs, cancel };
  }

  #runDue(): void {
    const nowMs = this.#options.nowMs();
    for (
      let deadline = this.#deadlines.popDue(nowMs);
      deadline !== undefined;
      deadline = this.#deadlines.popDue(nowMs)
    ) {
      if (deadline.state.running === deadline.running)
        this.#handleDeadline(deadline.state, deadline.running, nowMs);
    }
    for (
      let state = this.#dueProbes.popDue(nowMs);
      state !== undefined;
      state = this.#dueProbes.popDue(nowMs)
    ) {
      if (state.isRemoved) continue;
      if (this.#busyTargets.has(state.targetKey)) this.#dueProbes.push(nowMs + busyDelayMs, state);
      else if (state.slots.acquire(state)) this.#start(state);
    }
  }

  #start(state: ProbeState): void {
    const { probe, targetKey } = state;
    const startMs = this.#options.nowMs();
    const running: RunningProbe = {
      startMs,
      lagAtStartMs: this.#lag.totalMs,
      attempt: undefined,
    };
    state.running = running;
    this.#delayMs += Math.max(0, startMs - state.dueMs);
    this.#busyTargets.add(targetKey);
    this.#lag.start();
    if (state.isForbidden) return this.#finish(state, running, voidOutcome('TargetForbidden'));
    const attempt = state.startAttempt(probe.target, probe.timeoutMs, (outcome) =>
      this.#finish(state, running, outcome),
    );
    // The attempt may have finished before it returned.
    if (state.running !== running) return;
    running.attempt = attempt;
    this.#deadlines.push(startMs + probe.timeoutMs, { state, running });
  }

  #isForbidden({ target }: Probe): boolean {
    if (this.#options.allowLoopback === true && isLoopback(target.ip)) return false;
    return isForbiddenTarget(target.ip);
  }

  #handleDeadline(state: ProbeState, running: RunningProbe, nowMs: number): void {
    const { timeoutMs } = state.probe;
    const lagMs = this.#lag.totalMs - running.lagAtStartMs;
    const remainingMs = Math.floor(running.startMs + timeoutMs + lagMs - nowMs);
    // Only the first of several blocked probes in a row is void. Otherwise, a host that stays overloaded would never
    // take a silent server out.
    const isVoid = remainingMs > 0 && isBlockedTooLong(state, lagMs) && !state.wasBlockedTooLong;
    if (remainingMs > 0 && !isVoid) return this.#deadlines.push(nowMs + remainingMs, { state, running });
    const outcome = running.attempt?.abandon() ?? failed('ConnectFailed');
    this.#finish(state, running, isVoid ? voidOutcome('ProberLate') : outcome);
  }

  #finish(state: ProbeState, running: RunningProbe, result: ProbeOutcome): void {
    if (state.running !== running) return;
    state.wasBlockedTooLong = isBlockedTooLong(state, this.#lag.totalMs - running.lagAtStartMs);
    this.#release(state);
    const nowMs = this.#options.nowMs();
    const isDropped = this.#options.conntrackDrops?.mayHaveDropped(
      state.probe.spec.type,
      result,
      running.startMs,
      nowMs,
    );
    const outcome = isDropped === true ? voidOutcome('LocalResources') : result;
    const sample = { probeId: state.id, atMs: nowMs, latencyMs: nowMs - running.startMs };
    this.#statistics.add(state.probe.spec.type, outcome, sample);
    for (const [counterId, counter] of state.counters) {
      const next = nextCheckState(counter.checkState, outcome, counter.policy, nowMs);
      if (isWorthReporting(counter.checkState, next)) this.#unreportedStates.set(counterId, next);
      counter.checkState = next;
    }
    this.#scheduleReport(nowMs);
    state.dueMs = this.#findNextDueMs(state, outcome, { startMs: running.startMs, endMs: nowMs });
    this.#dueProbes.push(state.dueMs, state);
    this.#armTimer();
  }

  #findNextDueMs(
    { probe, phase, counters, dueMs }: ProbeState,
    outcome: ProbeOutcome,
    last: { readonly startMs: number; readonly endMs: number },
  ): number {
    const { intervalMs, timeoutMs, retryDelayMs } = probe;
    const mayRetry = retryDelayMs !== undefined && outcome.kind === 'failed';
    if (mayRetry && [...counters.values()].some(({ checkState }) => isSuspect(checkState)))
      return last.endMs + retryDelayMs;
    const nextMs = nextProbeAtMs(phase, intervalMs, last, this.#options.random());
    // If the timeout is longer than the interval, the intervals that pass within the timeout do not count as missed.
    const allowedMs = timeoutMs > intervalMs ? Math.min(last.endMs - last.startMs, timeoutMs) : 0;
    this.#missedProbes += countSkippedIntervals(dueMs + allowedMs, nextMs, intervalMs);
    return nextMs;
  }

  #release(state: ProbeState): void {
    state.running = undefined;
    this.#busyTargets.delete(state.targetKey);
    const next = state.slots.release(state);
    if (next !== undefined) this.#dueProbes.push(next.dueMs, next);
    if (this.inFlight === 0) this.#lag.stop();
  }

  #scheduleReport(nowMs: number): void {
    if (this.#isClosed) return;
    const soonMs = nowMs + reportDelayMs;
    const atMs = this.#unreportedStates.size > 0 ? soonMs : Math.max(soonMs, this.#statisticsDueMs);
    if (this.#nextReport !== undefined && this.#nextReport.atMs <= atMs) return;
    this.#nextReport?.cancel();
    const cancel = this.#options.timers.after(atMs - nowMs, () => this.#report());
    this.#nextReport = { atMs, cancel };
  }

  #report(): void {
    this.#nextReport = undefined;
    const nowMs = this.#options.nowMs();
    const checkStates = [...this.#unreportedStates].map(([counterId, checkState]) => ({
      counterId,
      checkState,
    }));
    this.#unreportedStates.clear();
    if (nowMs >= this.#statisticsDueMs) {
      this.#statisticsDueMs = nowMs + statisticsDelayMs;
      const delays = { delayMs: this.#delayMs, missed: this.#missedProbes, blockedMs: this.#lag.totalMs };
      this.#options.report({ checkStates, ...this.#statistics.take(), delays });
    } else if (checkStates.length > 0) {
      this.#options.report({ checkStates, samples: [], totals: undefined });
    }
    if (!this.#statistics.isEmpty) this.#scheduleReport(nowMs);
  }
}

/** Whether this thread was blocked for so long during a probe that the server may have given up on it. */
function isBlockedTooLong({ probe }: ProbeState, lagMs: number): boolean {
  return lagMs > maxLagFactor * probe.timeoutMs;
}

/** The number of intervals that were skipped between two probes. The added tenth allows for jitter. */
function countSkippedIntervals(dueMs: number, nextMs: number, intervalMs: number): number {
  return Math.max(0, Math.floor((nextMs - dueMs) / intervalMs + 0.1) - 1);
}

/**
 * Whether the main thread must be told of a new check state. It needs to know when a server that is up begins or ceases
 * to fail its probes (`isSuspect`), but not the count of outcomes that contradict the state (`contradictions`).
 */
function isWorthReporting(before: CheckState, after: CheckState): boolean {
  return (
    before !== after &&
    (isSuspect(before) !== isSuspect(after) ||
      !isEqualJson({ ...before, contradictions: 0 }, { ...after, contradictions: 0 }))
  );
}

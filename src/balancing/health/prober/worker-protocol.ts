import type { Probe } from '../probe-spec.ts';
import type { CheckStart, CheckState, Thresholds } from '../policy/check-state.ts';

/** Messages between the main thread and the prober. Messages are copied, so they hold plain values only. */
export interface AddedProbe {
  readonly id: number;
  readonly probe: Probe;
  /**
   * The namespace of the object that defines the check.
   * @default none
   */
  readonly tenant?: string | undefined;
  /**
   * The sequence number of the probe among all that this process has started. It determines the probe's offset within
   * its interval.
   */
  readonly ordinal: number;
}

/** A new counter, which counts the successes and failures of one probe against thresholds, and so has a check state. */
export interface AddedCounter {
  readonly id: number;
  readonly probeId: number;
  readonly policy: Thresholds;
  /** The state in which the counter begins. */
  readonly start: CheckStart;
}

/** From the main thread to the prober. */
export type ProberCommand =
  | {
      readonly type: 'update';
      readonly addedProbes: readonly AddedProbe[];
      readonly removedProbes: readonly number[];
      readonly addedCounters: readonly AddedCounter[];
      readonly removedCounters: readonly number[];
    }
  | { readonly type: 'close' };

/** The last finished probe of a target. Times come from the monotonic clock that all threads share (`sharedNowMs`). */
export interface ProbeSample {
  readonly probeId: number;
  readonly atMs: number;
  readonly latencyMs: number;
  /**
   * `passed`, or the reason why the probe failed or is void. A void probe does not count, because its cause is on this
   * host.
   */
  readonly outcome: string;
  readonly certificateEndsMs: number | undefined;
}

/** Counts of one check type since the prober started. */
export interface ProbeTotals {
  readonly type: string;
  /** The number of probes for each outcome: `passed` or a reason. */
  readonly outcomes: Readonly<Record<string, number>>;
  /** How many passed and failed probes took at most as long as each of `latencyBucketsMs`. */
  readonly latency: readonly number[];
  readonly latencySumMs: number;
}

/** How late the prober has been since it started. */
export interface ProberDelays {
  /** Sum of the delays with which probes started. */
  readonly delayMs: number;
  /** The number of probes that were skipped because the previous one had not finished or the thread was blocked. */
  readonly missed: number;
  /** How long the thread was blocked while probes were running. */
  readonly blockedMs: number;
}

export const latencyBucketsMs = [1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, Infinity] as const;

/** From the prober to the main thread. */
export interface ProberReport {
  /** Check states that changed. */
  readonly checkStates: readonly { readonly counterId: number; readonly checkState: CheckState }[];
  /** Probes that finished. They are reported twice a second. */
  readonly samples: readonly ProbeSample[];
  /** Set only in reports that carry samples. */
  readonly totals: readonly ProbeTotals[] | undefined;
  /** Set together with `totals`. */
  readonly delays?: ProberDelays | undefined;
}

import type { SchedulerName } from '../api/index.ts';
import type { WeightPolicy } from './policy.ts';

/**
 * The shapes that go into and come out of a WeightController. Times are milliseconds of one clock, the one that `tick`
 * is called with; what a remote clock stamped must be moved to it by the caller, except for metric timestamps, which
 * are judged. CPU is in cores. Names of real servers and directors are whatever the caller likes, as long as they are
 * the same in every call.
 */
export interface WeightControllerOptions {
  readonly scheduler: SchedulerName;
  readonly policy: WeightPolicy;
  /** The virtual service that the weights belong to, as in `ConnectionReading.virtualService`. @default '' */
  readonly virtualService?: string;
  /** Whether kernels answer the health checks, so that these are fast however busy a program is. @default false */
  readonly hasKernelChecks?: boolean;
}

/** A real server as the caller knows it. */
export interface WeightedRealServer {
  readonly name: string;
  /** Its name in messages. @default its name */
  readonly title?: string;
  /** The configured weight, 0..1000. With 0 it gets no advice. @default 100 */
  readonly configuredWeight?: number;
  /** CPU limit of the pod in cores; absent: none declared. */
  readonly cpuLimitCores?: number;
  /** CPU request of the pod in cores. Used when not every server of the pool has a limit, but every one a request. */
  readonly cpuRequestCores?: number;
  /** Drained and failed servers get no advice. When they return, they count as new. @default 'Serving' */
  readonly state?: 'Serving' | 'Drained' | 'Failed';
  /** The weight in the kernels now. Absent: the one that was advised last. */
  readonly effectiveWeight?: number;
  /** Since when it serves. Absent: since it was first named here, and the servers of the first list since long ago. */
  readonly servingSinceMs?: number;
}

/**
 * What one director counts for one real server of one virtual service; about one a second.
 *
 * Hand in the readings of every director, and of every virtual service that the pod serves, since they share its CPU.
 * Totals are added up over all of them: only the director that scheduled a connection counts it in its total. Active
 * connections are different: a connection that the sync daemon copied is active on both directors. So either say how
 * many of them are copies, or name the sync group, and the directors of one group count as one, the one with the most.
 */
export interface ConnectionReading {
  readonly realServer: string;
  readonly director: string;
  /** @default the virtual service of the controller */
  readonly virtualService?: string;
  readonly atMs: number;
  /**
   * The kernel's counter of all connections that were ever scheduled (not its smoothed rate). It may restart. The
   * kernel updates it only every 2 seconds; the computation allows for that.
   */
  readonly totalConnections: number;
  /** The kernel's count of active connections. */
  readonly activeConnections: number;
  /** Of the active ones, those that another director reports as its own. @default 0 */
  readonly synchronisedConnections?: number;
  readonly syncGroup?: string;
  /** How long its last health check took. Absent: it has none, or the last one did not pass. */
  readonly probeMs?: number;
}

/**
 * What a metric source says about a pod, over a window that ends at its timestamp. CPU use comes as cores or, from a
 * source that knows no cores, as the part of the server that is busy.
 */
export interface MetricSample {
  readonly realServer: string;
  /** The END of the window, as metrics.k8s.io has it, by the clock of the source. */
  readonly timestampMs: number;
  readonly windowMs: number;
  /** Mean cores used in the window. Needs limits or requests, or else is compared with the base weights. */
  readonly cpuCores?: number;
  /** The used part of the server's own capacity, 1 is full. Wins over `cpuCores`. */
  readonly utilisation?: number;
  /** The part of its requests that failed, 0..1. */
  readonly failing?: number;
  /** For LVSDynamicFeedback: parts of what there is, 1 is full. */
  readonly memory?: number;
  readonly disk?: number;
  readonly processes?: number;
  /** For LVSDynamicFeedback: mean response time in the window. */
  readonly responseMs?: number;
}

/** The reason of a weight. `weightReasons` has a text for each. */
export type WeightReason =
  | 'Configured'
  | 'CPULimit'
  | 'NoCPULimit'
  | 'StartWeight'
  | 'FromLoad'
  | 'InFlight'
  | 'Ramp'
  | 'StaleMetrics'
  | 'FewFreshMetrics'
  | 'ReturningToStartWeight'
  | 'NoConnectionReadings'
  | 'LittleLoad'
  | 'NoResponseTimes'
  | 'SlowerThanBefore'
  | 'SchedulerIgnoresWeights';

export interface ServerAdvice {
  /** The weight that the kernels should have: a whole number, 1 or more. */
  readonly effectiveWeight: number;
  /** Whether it differs enough from the current weight to be written. */
  readonly isChanged: boolean;
  readonly reason: WeightReason;
  /** Completions per unit of CPU, relative to the mean of the pool; undefined until learnt. */
  readonly capacityEstimate: number | undefined;
  /** Factor on the weight because of a backlog; 1: none. */
  readonly inFlightFactor: number;
  /** Time since the end of the last usable window; undefined: there was none. */
  readonly metricAgeMs: number | undefined;
}

/** The condition WeightsFromLoad, for a status. */
export interface WeightVerdict {
  readonly isFromLoad: boolean;
  readonly reason: WeightReason;
  readonly message: string;
}

export interface WeightAdvice {
  /**
   * By name. Only servers that serve: drained and failed ones, and those with a configured weight of 0, are missing.
   */
  readonly weights: ReadonlyMap<string, ServerAdvice>;
  /** How many of them have to be written. */
  readonly changes: number;
  /** Fewer than half of the servers have fresh metrics, and estimates are frozen. */
  readonly isPanic: boolean;
  readonly verdict: WeightVerdict;
  /** For people: why the weights have less effect than they could. */
  readonly warnings: readonly string[];
  /** Samples and readings that were left out since the advice before, by reason. */
  readonly leftOut: ReadonlyMap<InputRejection, number>;
}

/** One line of an explanation. `value` is in the unit that `text` names. */
export interface ExplanationStep {
  readonly step: string;
  readonly value: number | undefined;
  readonly text: string;
}

export interface WeightExplanation {
  readonly realServer: string;
  readonly weight: number | undefined;
  readonly reason: string;
  readonly steps: readonly ExplanationStep[];
}

export interface WeightController {
  /** The complete list; servers that are missing are forgotten. */
  observeRealServers(servers: readonly WeightedRealServer[]): void;
  /** Any number of readings, in the order of their times per director. What cannot be true is left out and counted. */
  observeConnections(readings: readonly ConnectionReading[]): void;
  /** Any samples, also ones that were seen before. What cannot be true is left out, and `explain` says why. */
  observeMetrics(samples: readonly MetricSample[]): void;
  /** The metric source did not answer; the reason appears in the verdict until samples come again. */
  observeMetricsFailure(message: string): void;
  /** The weights at this moment. May be called at any pace; weights move at the pace of the policy. */
  tick(nowMs: number): WeightAdvice;
  /** The inputs and each step behind the last weight of a server; undefined for one that is not known. */
  explain(realServer: string): WeightExplanation | undefined;
}

/** Why a sample was left out, for `explain`, the verdict and metrics. */
export type MetricRejection =
  | 'NotANumber'
  | 'Negative'
  | 'Huge'
  | 'ClockAhead'
  | 'SeenBefore'
  | 'TooOld'
  | 'WindowOutOfRange'
  | 'NothingToCompareWith'
  | 'NotWatched'
  | 'TooYoung';

/** Of everything that comes in. */
export type InputRejection = MetricRejection | 'ImpossibleReading';

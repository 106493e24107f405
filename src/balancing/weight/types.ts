import type { SchedulerName } from '#api';
import type { WeightPolicy } from './policy.ts';

/**
 * The inputs and outputs of a WeightController, which computes the weights of the real servers of one virtual service
 * (a pool) from their load. Times are milliseconds on the clock that `tick` is called with. The caller must convert
 * remote timestamps to it, except for metric timestamps, which are validated here. CPU is in cores. Names of real
 * servers and directors are arbitrary, but must be the same in every call.
 */
export interface WeightControllerOptions {
  readonly scheduler: SchedulerName;
  readonly policy: WeightPolicy;
  /** The virtual service that the weights belong to, as in `ConnectionReading.virtualService`. @default '' */
  readonly virtualService?: string;
  /**
   * Whether a server's kernel alone replies to the health check, as to a ping or a TCP connect. The check is then fast
   * even if the program is busy.
   * @default false
   */
  readonly hasKernelChecks?: boolean;
  /**
   * Whether the directors ramp up new servers themselves, so that the advised weights must have no ramp.
   * @default false
   */
  readonly directorsRamp?: boolean;
  /** Whether the readings count requests instead of connections, so that none is idle. @default false */
  readonly countsRequests?: boolean;
}

/** A real server as the caller knows it. */
export interface WeightedRealServer {
  readonly name: string;
  /** Its name in messages. @default its name */
  readonly title?: string;
  /** The configured weight, 0..1000. With 0 it gets no advice. @default 100 */
  readonly configuredWeight?: number;
  /** Servers of one group together keep the share of the total weight that is configured for them. @default none */
  readonly group?: string | undefined;
  /** The CPU limit of the pod in cores, if it declares one. */
  readonly cpuLimitCores?: number;
  /** The CPU request of the pod in cores. For CPULimit and LVSDynamicFeedback, it stands in for missing limits. */
  readonly cpuRequestCores?: number;
  /** Drained and failed servers get no advice. When they return, they count as new. @default 'Serving' */
  readonly state?: 'Serving' | 'Drained' | 'Failed';
  /** The current weight in the kernels. If absent, the last advised weight is assumed. */
  readonly effectiveWeight?: number;
  /**
   * Since when it serves. If absent, since it was first listed; servers of the first list count as long established.
   */
  readonly servingSinceMs?: number;
}

/**
 * What one director counts for one real server of one virtual service, about once a second.
 *
 * Pass in the readings of every director, and of every virtual service that the pod serves, since they share its CPU.
 * Totals are summed over all of them: only the director that scheduled a connection counts it in its total. Active
 * connections differ: a connection that the sync daemon copied is active on both directors. So either report how many
 * are copies, or name the sync group, in which only the director with the highest count is used.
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
  /** How many of the active connections another director reports as its own. @default 0 */
  readonly synchronisedConnections?: number;
  readonly syncGroup?: string;
  /** How long the last health check took. Absent if the server has no check or the last one failed. */
  readonly probeMs?: number;
}

/**
 * What a metric source reports about a pod, over a window that ends at its timestamp. CPU use is given in cores or, if
 * the source knows no cores, as the busy fraction of the server.
 */
export interface MetricSample {
  readonly realServer: string;
  /** The end of the window, as in metrics.k8s.io, on the clock of the source. */
  readonly timestampMs: number;
  readonly windowMs: number;
  /**
   * Mean cores used in the window. Without CPU limits, it is compared with the start weights, which apply before any
   * load is known.
   */
  readonly cpuCores?: number;
  /** The used fraction of the server's own capacity, where 1 is full. Takes precedence over `cpuCores`. */
  readonly utilisation?: number;
  /** The fraction of its requests that failed, 0..1. */
  readonly failing?: number;
  /** For LVSDynamicFeedback: the used fractions of memory, disk and processes, where 1 is full. */
  readonly memory?: number;
  readonly disk?: number;
  readonly processes?: number;
  /** For LVSDynamicFeedback: mean response time in the window. */
  readonly responseMs?: number;
}

/** Why a server has its weight. `weightReasons` has a text for each. */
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
  /** Completed connections per unit of CPU, relative to the mean of the pool; undefined until learnt. */
  readonly capacityEstimate: number | undefined;
  /** The factor applied to the weight for a backlog or slow responses; 1 has no effect. */
  readonly inFlightFactor: number;
  /** Time since the end of the last usable window; undefined if there was none. */
  readonly metricAgeMs: number | undefined;
}

/** Whether the weights follow the load, and why. It becomes the condition `WeightsFromLoad` of a status. */
export interface WeightBasis {
  readonly isFromLoad: boolean;
  readonly reason: WeightReason;
  readonly message: string;
}

/** The inputs that the policy needs and does not have now. A flag is true if that input is missing. */
export interface MissingInputs {
  readonly connections?: boolean;
  readonly responseTimes?: boolean;
  readonly cpuLimits?: boolean;
  /** The servers for which the source has no current and valid sample. */
  readonly samples?: readonly UnreportedServer[];
}

export interface UnreportedServer {
  readonly title: string;
  /** Whether it has never had a sample. */
  readonly isNew: boolean;
  /** Why its last sample was left out, if it was. */
  readonly rejection: string | undefined;
}

export interface WeightAdvice {
  /**
   * By name. Only servers that serve: drained and failed ones, and those with a configured weight of 0, are missing.
   */
  readonly weights: ReadonlyMap<string, ServerAdvice>;
  /** How many of them have to be written. */
  readonly changes: number;
  /** Whether fewer than half of the servers have fresh metrics, so that the estimates are frozen. */
  readonly hasFewFreshMetrics: boolean;
  readonly basis: WeightBasis;
  readonly missingInputs: MissingInputs;
  /** Messages for users on why the weights have less effect than they could. */
  readonly warnings: readonly string[];
  /** The number of samples and readings rejected since the previous advice, by reason. */
  readonly rejectedInputs: ReadonlyMap<InputRejection, number>;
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
  /** Takes the complete list of servers, and forgets those that are missing from it. */
  observeRealServers(servers: readonly WeightedRealServer[]): void;
  /** Takes any number of readings, in time order per director. Impossible ones are rejected and counted. */
  observeConnections(readings: readonly ConnectionReading[]): void;
  /** Takes any samples, including repeated ones. Impossible ones are rejected, and `explain` says why. */
  observeMetrics(samples: readonly MetricSample[]): void;
  /**
   * Records that the metric source did not respond. The reason appears in the message of `basis` until samples arrive
   * again.
   */
  observeMetricsFailure(message: string): void;
  /** Returns the current weights. May be called at any rate; weights change at the rate of the policy. */
  tick(nowMs: number): WeightAdvice;
  /** The inputs and each step behind the last weight of a server; undefined for one that is not known. */
  explain(realServer: string): WeightExplanation | undefined;
}

/** Why a sample was rejected, for `explain`, the status message and metrics. `rejectionTexts` has a text for each. */
export type MetricRejection =
  | 'NotANumber'
  | 'Negative'
  | 'Huge'
  | 'ClockAhead'
  | 'SeenBefore'
  | 'TooOld'
  | 'WindowOutOfRange'
  /** The sample is in cores, but not every server has a CPU limit, request or weight to compare it with. */
  | 'NothingToCompareWith'
  /** Connection counts are missing for a part of its window. */
  | 'NotWatched'
  /** The server had only just been added. */
  | 'TooYoung';

/** Why a sample or a connection reading was rejected. */
export type InputRejection = MetricRejection | 'ImpossibleReading';

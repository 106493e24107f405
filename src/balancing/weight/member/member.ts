import { CapacityLearner } from './capacity-learner.ts';
import type { StartShares } from './start-shares.ts';
import { MetricIntake } from './metric-intake.ts';
import { ResponseTimes } from './response-times.ts';
import { ServerConnections } from './server-connections.ts';
import type {
  InputRejection,
  MetricRejection,
  MetricSample,
  WeightedRealServer,
  WeightReason,
  MissingInputs,
} from '../types.ts';

/**
 * A real server that serves, and everything that is known about it. The pool is all such servers of one virtual
 * service. A share is a weight relative to the mean of the pool, so 1 is average, and the start share is the one before
 * any load is known. Policies write their results into `weightTrace`, `currentShare` and `advisedWeight`.
 */
export class PoolMember {
  server: WeightedRealServer;
  readonly connections = new ServerConnections();
  readonly checkTimes = new ResponseTimes();
  readonly metricIntake = new MetricIntake();
  readonly learner = new CapacityLearner();
  /** When its share began to ramp up; undefined if the server has been there from the start. */
  readonly rampSinceMs: number | undefined;
  readonly firstSeenMs: number;

  /**
   * The computed share, relative to the mean, before rounding; undefined until it is computed. LVSDynamicFeedback keeps
   * its unrounded weight here.
   */
  currentShare: number | undefined;
  /** The weight that was advised last. */
  advisedWeight: number | undefined;
  /** With `weightOf: Group`, it replaces `advisedWeight`, so that the servers of one RealServer keep their joint share. */
  weightInGroup: number | undefined;
  /** The fraction of its share that the server completed when it last had a backlog. */
  backoffFactor = 1;
  /** The fraction of its share that its response times confirm. */
  confirmedFraction = 1;
  /**
   * How far a metric that shows the server's CPU as slow is ignored, from 0 to 1. It falls when response times confirm
   * the metric.
   */
  metricDistrust = 1;
  /** Whether it responds so fast that it is probably failing. */
  isFailingFast = false;
  /** Whether it responded as fast as the others while it was new. */
  isProvenFast = false;
  /**
   * The share that it would have had in the last step if response times did not have to confirm it: the larger of what
   * its metrics suggest and its start share.
   */
  lastUnconfirmedShare: number | undefined;
  /**
   * The share to use until there is a capacity estimate. It comes from the weights that the kernels had, or from the
   * last estimate before the policy changed how it measures work: in completed connections or in connection seconds.
   */
  fallbackShare: number | undefined;
  /** Number of impossible readings. */
  badReadings = 0;
  lastSample: MetricSample | undefined;
  lastSampleEndMs = -Infinity;
  /** Unlike `lastSample`, it is also set if there were no connections to compare the sample with. */
  lastValidSample: MetricSample | undefined;
  lastUtilisation: number | undefined;
  lastRejection: MetricRejection | undefined;
  /** The inputs rejected since the last count, without repeated samples. */
  pendingRejections: InputRejection[] = [];
  readonly weightTrace = emptyTrace();

  constructor(server: WeightedRealServer, nowMs: number, isNew: boolean) {
    this.server = server;
    this.firstSeenMs = nowMs;
    this.rampSinceMs = isNew ? (server.servingSinceMs ?? nowMs) : undefined;
  }
}

/** The servers that share the load now, and their start shares. */
export interface Pool {
  readonly members: readonly PoolMember[];
  readonly shares: StartShares;
  /** Whether a configured weight has changed since the last step. */
  readonly isEdited?: boolean;
}

/**
 * The result of a policy for the whole pool. Results of single servers are in `advisedWeight` and `weightTrace` of each
 * member.
 */
export interface PolicyOutcome {
  readonly reason: WeightReason;
  /** Whether the weights follow the load. */
  readonly isFromLoad: boolean;
  /** While it is true, the capacity estimates are frozen. */
  readonly hasFewFreshMetrics: boolean;
  readonly missing?: MissingInputs;
  readonly message: string;
}

/** One way to compute weights. `step` is called every `periodMs` with all members that serve. */
export interface PolicyEngine {
  readonly periodMs: number;
  step(pool: Pool, nowMs: number, elapsedMs: number): PolicyOutcome;
}

/**
 * The numbers behind the last weight, in the order of the computation. `explain` turns them into text. Shares are
 * relative to the mean of the pool.
 */
export interface WeightTrace {
  reason: WeightReason;
  // The share before any load is measured: from the configured weight or the CPU limit.
  start: number;
  // The configured weight, as a share.
  configured: number;
  // The capacity that its metrics suggest, as a share; undefined until it is learnt.
  estimate: number | undefined;
  /** How far the estimate counts, 0..1. The rest is the start share. */
  trust: number;
  /** How fast its CPU is, relative to the others: the inverse of the CPU use of a connection. */
  speed: number;
  /** The CPU cost of a connection according to its metric, as a multiple of the typical cost; at least 1. */
  cost: number;
  /** The fraction of its CPU limit that counts as capacity. It is below 1 if servers with high limits have proved slower. */
  usable: number;
  // The share that follows from the estimate, the start share and the failures.
  relative: number;
  // How far it has returned to the start share because its metrics are stale, from 0 to 1.
  fade: number;
  isFresh: boolean;
  metricAgeMs: number | undefined;
  connectionTimeMs: number | undefined;
  typicalConnectionTimeMs: number | undefined;
  // The server's active connections.
  active: number;
  arrivalsPerSecond: number;
  // A factor that is below 1 while the server has a backlog, so that it can catch up. It is unrelated to the drain of a
  // server that leaves.
  drain: number;
  // The member's `backoffFactor`, as far as it applies in this step.
  backoff: number;
  // The member's `confirmedFraction`, as far as it applies in this step.
  confirmed: number;
  /** The fraction of its requests or health checks that fail. */
  failing: number;
  /** The share of its configured weight, if the user wants that applied on top of the load (`base: Policy`). Otherwise 1. */
  factor: number;
  // The target share: the product of `relative` and all factors, within `lowerLimit` and `upperLimit`.
  wanted: number;
  lowerLimit: number;
  upperLimit: number;
  // The factor for a new server, which rises to 1.
  ramp: number;
  // The share in effect. It approaches the target share (`wanted`) in limited steps, and includes the ramp.
  level: number;
  exactWeight: number;
  // This field and the next two are only for LVSDynamicFeedback: the sum of the `loads` by their shares, where 1 is
  // full, the change of the weight in the last period, and the inputs of that sum.
  aggregateLoad: number | undefined;
  weightChange: number | undefined;
  loads: readonly (readonly [input: string, value: number, share: number])[];
}

function emptyTrace(): WeightTrace {
  return {
    reason: 'StartWeight',
    start: 1,
    configured: 1,
    estimate: undefined,
    trust: 1,
    speed: 1,
    cost: 1,
    usable: 1,
    relative: 1,
    fade: 0,
    isFresh: false,
    metricAgeMs: undefined,
    connectionTimeMs: undefined,
    typicalConnectionTimeMs: undefined,
    active: 0,
    arrivalsPerSecond: 0,
    drain: 1,
    backoff: 1,
    confirmed: 1,
    failing: 0,
    factor: 1,
    wanted: 1,
    lowerLimit: 0,
    upperLimit: Infinity,
    ramp: 1,
    level: 1,
    exactWeight: 0,
    aggregateLoad: undefined,
    weightChange: undefined,
    loads: [],
  };
}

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
 * A real server that serves, and everything that is known about it. Policies change `trace`, `level` and `advised`
 * only.
 */
export class Member {
  server: WeightedRealServer;
  readonly connections = new ServerConnections();
  readonly responses = new ResponseTimes();
  readonly intake = new MetricIntake();
  readonly learner = new CapacityLearner();
  /** When its share began to ramp up; undefined if the server has been there from the start. */
  readonly rampSinceMs: number | undefined;
  readonly firstSeenMs: number;

  /** The computed share, relative to the mean, before rounding; undefined until it is computed. */
  level: number | undefined;
  /** The weight that was advised last. */
  advised: number | undefined;
  /** The weight that replaces `advised`, so that its group keeps its share. */
  inGroup: number | undefined;
  /** The fraction of its share that the server completed when it last had a backlog. */
  backoff = 1;
  /** The fraction of its share that its response times confirm. */
  confirmed = 1;
  /** The doubt, 0..1, that its CPU is as slow as its metric claims. Response times must confirm the claim first. */
  doubt = 1;
  /** Whether it responds so fast that it is probably failing. */
  isFailingFast = false;
  /** Whether it responded as fast as the others while it was new. */
  isProven = false;
  /** The share last claimed for it: the larger of what its metrics suggest and its start share. */
  claimed: number | undefined;
  /**
   * The relative share until there is an estimate: from the weights that the kernels had, or from an estimate in
   * another unit.
   */
  fallback: number | undefined;
  /** Number of impossible readings. */
  badReadings = 0;
  lastSample: MetricSample | undefined;
  lastSampleEndMs = -Infinity;
  /** The last valid sample, also if there were no connections to compare it with. */
  lastReport: MetricSample | undefined;
  lastUtilisation: number | undefined;
  lastRejection: MetricRejection | undefined;
  /** The inputs rejected since the last count, without repeated samples. */
  uncounted: InputRejection[] = [];
  readonly trace = emptyTrace();

  constructor(server: WeightedRealServer, nowMs: number, isNew: boolean) {
    this.server = server;
    this.firstSeenMs = nowMs;
    this.rampSinceMs = isNew ? (server.servingSinceMs ?? nowMs) : undefined;
  }
}

/** The servers that share the load now, and their start shares. */
export interface Pool {
  readonly members: readonly Member[];
  readonly shares: StartShares;
  /** Whether a configured weight has changed since the last step. */
  readonly isEdited?: boolean;
}

/** The result of a policy for the whole pool. Results of single servers are in `advised` and `trace` of each member. */
export interface PolicyOutcome {
  readonly reason: WeightReason;
  readonly isFromLoad: boolean;
  readonly isPanic: boolean;
  readonly missing?: MissingInputs;
  readonly message: string;
}

/** One way to compute weights. `step` is called every `periodMs` with all members that serve. */
export interface PolicyEngine {
  readonly periodMs: number;
  step(pool: Pool, nowMs: number, elapsedMs: number): PolicyOutcome;
}

/** The numbers behind the last weight, in the order of the computation. `explain` turns them into text. */
export interface Trace {
  reason: WeightReason;
  start: number;
  configured: number;
  estimate: number | undefined;
  /** How far the estimate counts, 0..1. The rest is the start share. */
  trust: number;
  /** How fast its CPU is, relative to the others: the inverse of the CPU use of a connection. */
  speed: number;
  /** The CPU cost of a connection according to its metric, as a multiple of the typical cost; at least 1. */
  cost: number;
  /** The fraction of its CPU limit that counts. */
  usable: number;
  relative: number;
  fade: number;
  isFresh: boolean;
  metricAgeMs: number | undefined;
  residenceMs: number | undefined;
  typicalResidenceMs: number | undefined;
  active: number;
  arrivalsPerSecond: number;
  drain: number;
  backoff: number;
  confirmed: number;
  /** The fraction of its requests or health checks that fail. */
  failing: number;
  factor: number;
  wanted: number;
  lower: number;
  upper: number;
  ramp: number;
  level: number;
  exactWeight: number;
  aggregateLoad: number | undefined;
  moved: number | undefined;
  loads: readonly (readonly [input: string, value: number, share: number])[];
}

function emptyTrace(): Trace {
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
    residenceMs: undefined,
    typicalResidenceMs: undefined,
    active: 0,
    arrivalsPerSecond: 0,
    drain: 1,
    backoff: 1,
    confirmed: 1,
    failing: 0,
    factor: 1,
    wanted: 1,
    lower: 0,
    upper: Infinity,
    ramp: 1,
    level: 1,
    exactWeight: 0,
    aggregateLoad: undefined,
    moved: undefined,
    loads: [],
  };
}

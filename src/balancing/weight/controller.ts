import { findLoadWeightProblem, schedulerTraits } from '#api';
import { computeStartShares, defaultWeight, toShares } from './member/start-shares.ts';
import { CpuLimitWeights } from './policies/cpu-limit-weights.ts';
import { explainMissingWeight, explainMember } from './explain.ts';
import { LoadBasedWeights } from './policies/load-based-weights.ts';
import { LvsDynamicFeedback } from './policies/lvs-dynamic-feedback.ts';
import { PoolMember, type PolicyEngine, type PolicyOutcome } from './member/member.ts';
import { meanEffectiveWeight } from './policy.ts';
import { StaticWeights } from './policies/static-weights.ts';
import { divideGroupShares, listGroups } from './shares/group-shares.ts';
import type {
  ServerAdvice,
  ConnectionReading,
  InputRejection,
  MetricSample,
  WeightAdvice,
  WeightController,
  WeightControllerOptions,
  WeightedRealServer,
  WeightExplanation,
} from './types.ts';

/**
 * Creates the state machine that computes the weights of one virtual service. Deterministic: the same calls give the
 * same weights.
 *
 * @example
 * const controller = createWeightController({ scheduler: 'wlc', policy: { type: 'CapacityEstimate' } });
 * controller.observeRealServers([{ name: 'a', cpuLimitCores: 2 }, { name: 'b', cpuLimitCores: 1 }]);
 * // every second:
 * controller.observeConnections([{ realServer: 'a', director: 'n1', atMs, totalConnections, activeConnections }]);
 * // whenever there are some, repetitions included:
 * controller.observeMetrics([{ realServer: 'a', timestampMs, windowMs: 15_000, cpuCores: 1.2 }]);
 * const { weights } = controller.tick(nowMs);
 */
export function createWeightController(options: WeightControllerOptions): WeightController {
  return new Controller(options);
}

class Controller implements WeightController {
  readonly #options: WeightControllerOptions;
  readonly #engine: PolicyEngine;
  /** The servers that get an advised weight, by name. Each has a `weightTrace` with the numbers behind its last weight. */
  readonly #members = new Map<string, PoolMember>();
  /** Known servers that get no advice, and why. */
  readonly #reasonsWithoutAdvice = new Map<string, string>();
  #nowMs = -Infinity;
  #lastStepMs: number | undefined;
  #haveMembersChanged = true;
  #isWeightEdited = false;
  #hasHadMembers = false;
  #advice = initialAdvice;
  #metricsFailure: string | undefined;

  constructor(options: WeightControllerOptions) {
    this.#options = options;
    this.#engine = createEngine(options);
  }

  observeRealServers(servers: readonly WeightedRealServer[]): void {
    const serving = new Set<string>();
    this.#reasonsWithoutAdvice.clear();
    for (const server of servers) {
      const blocker = whyNoAdvice(server);
      if (blocker !== undefined) {
        this.#reasonsWithoutAdvice.set(server.name, blocker);
        continue;
      }
      serving.add(server.name);
      const member = this.#members.get(server.name);
      if (member !== undefined) {
        this.#isWeightEdited ||= member.server.configuredWeight !== server.configuredWeight;
        member.server = server;
      } else {
        this.#members.set(server.name, new PoolMember(server, this.#nowMs, this.#hasHadMembers));
        this.#haveMembersChanged = true;
      }
    }
    for (const name of this.#members.keys()) {
      if (serving.has(name)) continue;
      this.#members.delete(name);
      this.#haveMembersChanged = true;
    }
    if (!this.#hasHadMembers) adoptKernelWeights([...this.#members.values()]);
    this.#hasHadMembers ||= this.#members.size > 0;
  }

  observeConnections(readings: readonly ConnectionReading[]): void {
    const ownService = this.#options.virtualService ?? '';
    for (const reading of readings) {
      const member = this.#members.get(reading.realServer);
      if (member === undefined) continue;
      const isOwn = reading.virtualService === undefined || reading.virtualService === ownService;
      // Another virtual service may use a different health check.
      if (isOwn) member.checkTimes.add(reading);
      if (member.connections.add(reading, isOwn)) continue;
      member.badReadings++;
      if (member.pendingRejections.length < maxPendingRejections)
        member.pendingRejections.push('ImpossibleReading');
    }
  }

  observeMetrics(samples: readonly MetricSample[]): void {
    if (samples.length > 0) this.#metricsFailure = undefined;
    for (const sample of samples) this.#members.get(sample.realServer)?.metricIntake.offer(sample);
  }

  observeMetricsFailure(message: string): void {
    this.#metricsFailure = message;
  }

  tick(nowMs: number): WeightAdvice {
    // If the clock was set back, the weights stay until it has caught up.
    if (!(nowMs > this.#nowMs)) return this.#advice;
    this.#nowMs = nowMs;
    const isDue = this.#lastStepMs === undefined || nowMs - this.#lastStepMs >= this.#engine.periodMs;
    if (!isDue && !this.#haveMembersChanged && !this.#isWeightEdited) {
      this.#advice = this.#repeat();
      return this.#advice;
    }
    const members = [...this.#members.values()];
    const currentWeights = members.map(
      ({ advisedWeight, weightInGroup, server }) => server.effectiveWeight ?? weightInGroup ?? advisedWeight,
    );
    const elapsedMs = nowMs - (this.#lastStepMs ?? nowMs);
    const { policy, scheduler } = this.#options;
    // A group is the servers of a RealServer with `weightOf: Group`, which keep a fixed share together.
    const groups = listGroups(members);
    // `base` says what a configured weight means: the weight to start from (`Prior`), or a fixed factor on the computed
    // one (`Policy`). A share is a weight relative to the mean of all servers.
    const base = 'base' in policy ? policy.base : undefined;
    const shares = computeStartShares(
      members.map(({ server }) => server),
      base ?? (groups.length > 0 ? 'Policy' : 'Prior'),
      policy.type === 'LVSDynamicFeedback',
    );
    const outcome =
      members.length === 0
        ? noMembersOutcome
        : this.#engine.step({ members, shares, isEdited: this.#isWeightEdited }, nowMs, elapsedMs);
    const weightsInGroups = divideGroupShares(groups, meanEffectiveWeight(scheduler));
    for (const member of members) {
      member.weightInGroup = weightsInGroups.get(member);
      member.connections.forgetSilent(nowMs);
    }
    this.#lastStepMs = nowMs;
    this.#haveMembersChanged = this.#isWeightEdited = false;
    this.#advice = this.#advise(members, currentWeights, outcome);
    return this.#advice;
  }

  explain(realServer: string): WeightExplanation | undefined {
    const member = this.#members.get(realServer);
    if (member !== undefined) return explainMember(member, this.#options.policy.type);
    const blocker = this.#reasonsWithoutAdvice.get(realServer);
    return blocker === undefined ? undefined : explainMissingWeight(realServer, blocker);
  }

  #advise(
    members: readonly PoolMember[],
    currentWeights: readonly (number | undefined)[],
    outcome: PolicyOutcome,
  ): WeightAdvice {
    const weights = new Map<string, ServerAdvice>();
    let changes = 0;
    for (const [index, member] of members.entries()) {
      const { weightTrace } = member;
      const advised = member.weightInGroup ?? member.advisedWeight ?? defaultWeight;
      const isChanged = advised !== currentWeights[index];
      if (isChanged) changes++;
      weights.set(member.server.name, {
        effectiveWeight: advised,
        isChanged,
        reason: weightTrace.reason,
        capacityEstimate: weightTrace.estimate,
        // `drain` and `backoff` lower the weight during and after a backlog, and `confirmed` lowers it for slow
        // responses.
        inFlightFactor: weightTrace.drain * weightTrace.backoff * weightTrace.confirmed,
        metricAgeMs: weightTrace.metricAgeMs,
      });
    }
    const { reason, isFromLoad, hasFewFreshMetrics, missing: missingInputs = {} } = outcome;
    const failure =
      this.#metricsFailure === undefined ? '' : ` The metric source failed: ${this.#metricsFailure}.`;
    const basis = { isFromLoad, reason, message: outcome.message + failure };
    const warnings = this.#warnings(members);
    return {
      weights,
      changes,
      hasFewFreshMetrics,
      basis,
      missingInputs,
      warnings,
      rejectedInputs: countRejectedInputs(members),
    };
  }

  /** Repeats the weights between two steps. Only those that another program has changed since must be written. */
  #repeat(): WeightAdvice {
    let changes = 0;
    const weights = new Map<string, ServerAdvice>();
    for (const [name, advised] of this.#advice.weights) {
      const current = this.#members.get(name)?.server.effectiveWeight;
      const isChanged = current !== undefined && current !== advised.effectiveWeight;
      if (isChanged) changes++;
      weights.set(name, advised.isChanged === isChanged ? advised : { ...advised, isChanged });
    }
    return { ...this.#advice, changes, weights, rejectedInputs: noRejectedInputs };
  }

  #warnings(members: readonly PoolMember[]): readonly string[] {
    const { scheduler, policy } = this.#options;
    // Only `wrr` reads a weight as a number of turns in a round.
    if (schedulerTraits(scheduler)?.weight !== 'Turns' || policy.type === 'Static') return [];
    const arrivalsPerSecond = members.reduce(
      (sum, { weightTrace }) => sum + weightTrace.arrivalsPerSecond,
      0,
    );
    const connectionsPerRound = members.reduce((sum, { advisedWeight = 0 }) => sum + advisedWeight, 0);
    if (arrivalsPerSecond === 0 || connectionsPerRound / arrivalsPerSecond <= maxRoundSeconds) return [];
    return [
      `One round of wrr takes ${(connectionsPerRound / arrivalsPerSecond).toFixed(1)} s at this rate of connections, and within a round ` +
        'shares are uneven. Use wlc for low traffic.',
    ];
  }
}

function createEngine({
  policy,
  scheduler,
  // Whether a server's kernel alone replies to the health check, which then says nothing about the program's speed.
  hasKernelChecks = false,
  // Whether the directors ramp up new servers themselves, so that the advised weights need no ramp.
  directorsRamp = false,
  countsRequests = false,
}: WeightControllerOptions): PolicyEngine {
  const blocker = findLoadWeightProblem(scheduler);
  if (policy.type === 'Static' || blocker !== undefined) return new StaticWeights(policy, blocker);
  const meanWeight = meanEffectiveWeight(scheduler);
  if (policy.type === 'CPULimit') return new CpuLimitWeights(meanWeight);
  const isRoundRobin = schedulerTraits(scheduler)?.weight === 'Turns';
  // Long rounds of wrr cause bursts, so its weights stay small whatever users have configured.
  if (policy.type === 'LVSDynamicFeedback')
    return new LvsDynamicFeedback(policy, isRoundRobin ? meanWeight : undefined);
  const hasMetrics = policy.type === 'CapacityEstimate';
  return new LoadBasedWeights({
    policy,
    meanWeight,
    hasMetrics,
    hasKernelChecks,
    directorsRamp,
    countsRequests,
    countsConnections: !isRoundRobin,
    countsInactive: schedulerTraits(scheduler)?.countsInactive === true,
  });
}

function whyNoAdvice({
  state = 'Serving',
  configuredWeight = defaultWeight,
}: WeightedRealServer): string | undefined {
  if (state !== 'Serving') return state === 'Drained' ? 'drained' : 'failed';
  return configuredWeight > 0 ? undefined : 'its configured weight is 0';
}

/**
 * After a restart or a change of leader, the computation continues from the weights in the kernels. It does not if they
 * are proportional to the configured weights, because then they were not computed from load.
 */
function adoptKernelWeights(members: readonly PoolMember[]): void {
  const kernelWeights = members.map(({ server }) => server.effectiveWeight ?? 0);
  if (kernelWeights.length === 0 || kernelWeights.some((weight) => !(weight > 0))) return;
  const configured = toShares(members.map(({ server }) => server.configuredWeight ?? defaultWeight));
  const shares = toShares(kernelWeights);
  const isConfigured = shares.every((share, index) => {
    const expected = configured[index] ?? 1;
    return Math.abs(share - expected) <= 0.1 * expected;
  });
  if (isConfigured) return;
  for (const [index, member] of members.entries()) member.fallbackShare = shares[index];
}

/** Counts the inputs rejected since the last call, by reason, and clears them. */
function countRejectedInputs(members: readonly PoolMember[]): WeightAdvice['rejectedInputs'] {
  let counts: Map<InputRejection, number> | undefined;
  for (const member of members) {
    if (member.pendingRejections.length === 0) continue;
    counts ??= new Map();
    for (const reason of member.pendingRejections) counts.set(reason, (counts.get(reason) ?? 0) + 1);
    member.pendingRejections = [];
  }
  return counts ?? noRejectedInputs;
}

const noRejectedInputs: WeightAdvice['rejectedInputs'] = new Map();
/** The limit of rejected inputs that are counted per server between two steps, which bounds memory. */
const maxPendingRejections = 64;

/**
 * A round of `wrr` has as many connections as the sum of the weights, and shares are uneven within it. Clients notice
 * that if a round takes longer than this.
 */
const maxRoundSeconds = 1;

const noMembersOutcome: PolicyOutcome = {
  reason: 'StartWeight',
  isFromLoad: false,
  hasFewFreshMetrics: false,
  message: 'No real server is serving.',
};

const initialAdvice: WeightAdvice = {
  weights: new Map(),
  changes: 0,
  hasFewFreshMetrics: false,
  basis: { isFromLoad: false, reason: 'StartWeight', message: 'Nothing was observed yet.' },
  missingInputs: {},
  warnings: [],
  rejectedInputs: noRejectedInputs,
};

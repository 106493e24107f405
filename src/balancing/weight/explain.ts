import type { PoolMember } from './member/member.ts';
import { rejectionTexts } from './member/metric-intake.ts';
import type { WeightPolicy } from './policy.ts';
import type { ExplanationStep, WeightExplanation } from './types.ts';
import { weightReasons } from './shares/weight-reasons.ts';

/**
 * Explains a weight to users: its inputs and steps, in the order of the computation. The member's `weightTrace` has the
 * numbers from the last computation, and a share is a weight relative to the mean of all servers.
 */
export function explainMember(member: PoolMember, type: WeightPolicy['type']): WeightExplanation {
  const { weightTrace, advisedWeight, weightInGroup, server } = member;
  const steps: ExplanationStep[] = [];
  const addStep = (step: string, value: number | undefined, text: string): void => {
    steps.push({ step, value, text });
  };
  addStep(
    'configured',
    server.configuredWeight ?? 100,
    `configured weight, ${format(weightTrace.configured)} times the mean of all servers`,
  );
  if (type === 'CPULimit') {
    addStep('start', weightTrace.start, 'CPU limit, relative to a typical one');
    addStep('exact', weightTrace.exactWeight, 'the product as a weight for the scheduler');
  } else if (type !== 'Static') {
    addStep('start', weightTrace.start, 'start share, relative to the mean of all servers');
    if (type !== 'InFlight') explainMetrics(member, addStep);
    explainConnections(member, addStep);
    if (type === 'LVSDynamicFeedback') explainFormula(member, addStep);
    else {
      if (type === 'CapacityEstimate')
        addStep(
          'estimate',
          weightTrace.estimate,
          'connections completed per CPU, relative to the mean of all servers',
        );
      explainShares(member, addStep);
    }
    addStep('exact', weightTrace.exactWeight, 'the same as a weight for the scheduler');
  }
  addStep('weight', advisedWeight, 'rounded; written if it differs enough from the current weight');
  if (weightInGroup !== undefined)
    addStep('group', weightInGroup, 'scaled so that each RealServer keeps its configured share');
  return {
    realServer: server.name,
    weight: weightInGroup ?? advisedWeight,
    reason: weightReasons[weightTrace.reason],
    steps,
  };
}

/** Explains why a server gets no advised weight. */
export function explainMissingWeight(realServer: string, state: string): WeightExplanation {
  return { realServer, weight: undefined, reason: `not computed: ${state}`, steps: [] };
}

type AddStep = (step: string, value: number | undefined, text: string) => void;

function explainMetrics(
  { weightTrace, lastSample, lastUtilisation, lastRejection }: PoolMember,
  addStep: AddStep,
): void {
  const { metricAgeMs } = weightTrace;
  const age = metricAgeMs === undefined ? undefined : metricAgeMs / 1000;
  addStep(
    'metric age',
    age,
    `seconds since the end of its window; ${weightTrace.isFresh ? 'fresh' : 'not fresh'}`,
  );
  if (lastSample !== undefined)
    addStep(
      'metric window',
      lastSample.windowMs / 1000,
      'seconds over which the last usable sample is averaged',
    );
  if (lastSample?.cpuCores !== undefined) addStep('cores', lastSample.cpuCores, 'CPU used in that window');
  addStep('utilisation', lastUtilisation, 'used share of its CPU in that window');
  if (lastRejection !== undefined)
    addStep('left out', undefined, `the last sample: ${rejectionTexts[lastRejection]}`);
}

function explainConnections({ weightTrace, badReadings }: PoolMember, addStep: AddStep): void {
  const { connectionTimeMs, typicalConnectionTimeMs } = weightTrace;
  addStep('arrivals', weightTrace.arrivalsPerSecond, 'new connections per second, over all directors');
  addStep('active', weightTrace.active, 'open connections, over all directors');
  if (badReadings > 0) addStep('left out', badReadings, 'impossible readings of connection counters');
  if (connectionTimeMs !== undefined)
    addStep(
      'residence',
      connectionTimeMs / 1000,
      `seconds a connection stays; typical is ${seconds(typicalConnectionTimeMs)}`,
    );
}

function explainShares({ weightTrace }: PoolMember, addStep: AddStep): void {
  if (weightTrace.fade > 0)
    addStep('fade', weightTrace.fade, 'how far it has returned to the start share; 1 is completely');
  if (weightTrace.failing > 0)
    addStep('failing', weightTrace.failing, 'part of its requests or health checks that fail');
  if (weightTrace.usable < 0.9)
    addStep(
      'usable',
      weightTrace.usable,
      'part of its CPU limit that counts, because large servers were slower',
    );
  if (weightTrace.trust < 0.9)
    addStep('trust', weightTrace.trust, 'part of the estimate that counts; the rest is the start share');
  addStep('relative', weightTrace.relative, 'share that follows from this');
  if (weightTrace.factor !== 1)
    addStep('factor', weightTrace.factor, 'factor of the configured weight, because base is Policy');
  addStep('backoff', weightTrace.backoff, 'factor after a backlog');
  addStep('drain', weightTrace.drain, 'factor while there is a backlog');
  addStep('confirmed', weightTrace.confirmed, 'factor for how fast it responds, compared with the others');
  addStep(
    'wanted',
    weightTrace.wanted,
    `within ${format(weightTrace.lowerLimit)} and ${format(weightTrace.upperLimit)}`,
  );
  if (weightTrace.ramp < 1) addStep('ramp', weightTrace.ramp, 'factor for a new or recovered server');
  addStep('level', weightTrace.level, 'after the limit for one step');
}

function explainFormula({ weightTrace }: PoolMember, addStep: AddStep): void {
  for (const [input, value, share] of weightTrace.loads)
    addStep(input, value, `input, with share ${format(share)}`);
  addStep('aggregate load', weightTrace.aggregateLoad, 'sum of the inputs by their shares; 1 is full');
  addStep(
    'change',
    weightTrace.weightChange,
    'change in the last period: gain × cube root of (target - aggregate load)',
  );
  addStep(
    'limits',
    weightTrace.lowerLimit,
    `lowest weight; the highest is ${format(weightTrace.upperLimit)}`,
  );
}

function seconds(ms: number | undefined): string {
  return ms === undefined ? 'unknown' : format(ms / 1000);
}

function format(value: number): string {
  return Number.isFinite(value) ? String(Number(value.toPrecision(3))) : 'unlimited';
}

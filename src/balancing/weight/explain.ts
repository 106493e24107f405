import type { PoolMember } from './member/member.ts';
import { rejectionTexts } from './member/metric-intake.ts';
import type { WeightPolicy } from './policy.ts';
import type { ExplanationStep, WeightExplanation } from './types.ts';
import { weightReasons } from './shares/weight-reasons.ts';

/**
 * Explains a weight to users: its inputs and steps, in the order of the computation. The member's `trace` has the
 * numbers from the last computation, and a share is a weight relative to the mean of all servers.
 */
export function explainMember(member: PoolMember, type: WeightPolicy['type']): WeightExplanation {
  const { trace, advisedWeight, weightInGroup, server } = member;
  const steps: ExplanationStep[] = [];
  const addStep = (step: string, value: number | undefined, text: string): void => {
    steps.push({ step, value, text });
  };
  addStep(
    'configured',
    server.configuredWeight ?? 100,
    `configured weight, ${format(trace.configured)} times the mean of all servers`,
  );
  if (type === 'CPULimit') {
    addStep('start', trace.start, 'CPU limit, relative to a typical one');
    addStep('exact', trace.exactWeight, 'the product as a weight for the scheduler');
  } else if (type !== 'Static') {
    addStep('start', trace.start, 'start share, relative to the mean of all servers');
    if (type !== 'InFlight') explainMetrics(member, addStep);
    explainConnections(member, addStep);
    if (type === 'LVSDynamicFeedback') explainFormula(member, addStep);
    else {
      if (type === 'CapacityEstimate')
        addStep(
          'estimate',
          trace.estimate,
          'connections completed per CPU, relative to the mean of all servers',
        );
      explainShares(member, addStep);
    }
    addStep('exact', trace.exactWeight, 'the same as a weight for the scheduler');
  }
  addStep('weight', advisedWeight, 'rounded; written if it differs enough from the current weight');
  if (weightInGroup !== undefined)
    addStep('group', weightInGroup, 'scaled so that each RealServer keeps its configured share');
  return {
    realServer: server.name,
    weight: weightInGroup ?? advisedWeight,
    reason: weightReasons[trace.reason],
    steps,
  };
}

/** Explains why a server gets no advised weight. */
export function explainAbsent(realServer: string, state: string): WeightExplanation {
  return { realServer, weight: undefined, reason: `not computed: ${state}`, steps: [] };
}

type AddStep = (step: string, value: number | undefined, text: string) => void;

function explainMetrics(
  { trace, lastSample, lastUtilisation, lastRejection }: PoolMember,
  addStep: AddStep,
): void {
  const { metricAgeMs } = trace;
  const age = metricAgeMs === undefined ? undefined : metricAgeMs / 1000;
  addStep('metric age', age, `seconds since the end of its window; ${trace.isFresh ? 'fresh' : 'not fresh'}`);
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

function explainConnections({ trace, badReadings }: PoolMember, addStep: AddStep): void {
  const { connectionTimeMs, typicalConnectionTimeMs } = trace;
  addStep('arrivals', trace.arrivalsPerSecond, 'new connections per second, over all directors');
  addStep('active', trace.active, 'open connections, over all directors');
  if (badReadings > 0) addStep('left out', badReadings, 'impossible readings of connection counters');
  if (connectionTimeMs !== undefined)
    addStep(
      'residence',
      connectionTimeMs / 1000,
      `seconds a connection stays; typical is ${seconds(typicalConnectionTimeMs)}`,
    );
}

function explainShares({ trace }: PoolMember, addStep: AddStep): void {
  if (trace.fade > 0)
    addStep('fade', trace.fade, 'how far it has returned to the start share; 1 is completely');
  if (trace.failing > 0) addStep('failing', trace.failing, 'part of its requests or health checks that fail');
  if (trace.usable < 0.9)
    addStep('usable', trace.usable, 'part of its CPU limit that counts, because large servers were slower');
  if (trace.trust < 0.9)
    addStep('trust', trace.trust, 'part of the estimate that counts; the rest is the start share');
  addStep('relative', trace.relative, 'share that follows from this');
  if (trace.factor !== 1)
    addStep('factor', trace.factor, 'factor of the configured weight, because base is Policy');
  addStep('backoff', trace.backoff, 'factor after a backlog');
  addStep('drain', trace.drain, 'factor while there is a backlog');
  addStep('confirmed', trace.confirmed, 'factor for how fast it responds, compared with the others');
  addStep('wanted', trace.wanted, `within ${format(trace.lowerLimit)} and ${format(trace.upperLimit)}`);
  if (trace.ramp < 1) addStep('ramp', trace.ramp, 'factor for a new or recovered server');
  addStep('level', trace.level, 'after the limit for one step');
}

function explainFormula({ trace }: PoolMember, addStep: AddStep): void {
  for (const [input, value, share] of trace.loads)
    addStep(input, value, `input, with share ${format(share)}`);
  addStep('aggregate load', trace.aggregateLoad, 'sum of the inputs by their shares; 1 is full');
  addStep(
    'change',
    trace.weightChange,
    'change in the last period: gain × cube root of (target - aggregate load)',
  );
  addStep('limits', trace.lowerLimit, `lowest weight; the highest is ${format(trace.upperLimit)}`);
}

function seconds(ms: number | undefined): string {
  return ms === undefined ? 'unknown' : format(ms / 1000);
}

function format(value: number): string {
  return Number.isFinite(value) ? String(Number(value.toPrecision(3))) : 'unlimited';
}

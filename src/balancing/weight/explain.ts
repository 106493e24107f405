import type { Member } from './member/member.ts';
import { rejectionTexts } from './member/metric-intake.ts';
import type { WeightPolicy } from './policy.ts';
import type { ExplanationStep, WeightExplanation } from './types.ts';
import { weightReasons } from './shares/verdict.ts';

/** Explains a weight to users: its inputs and steps, in the order of the computation. */
export function explainMember(member: Member, type: WeightPolicy['type']): WeightExplanation {
  const { trace, advised, inGroup, server } = member;
  const steps: ExplanationStep[] = [];
  const say = (step: string, value: number | undefined, text: string): void => {
    steps.push({ step, value, text });
  };
  say(
    'configured',
    server.configuredWeight ?? 100,
    `configured weight, ${format(trace.configured)} times the mean of all servers`,
  );
  if (type === 'CPULimit') {
    say('start', trace.start, 'CPU limit, relative to a typical one');
    say('exact', trace.exactWeight, 'the product as a weight for the scheduler');
  } else if (type !== 'Static') {
    say('start', trace.start, 'start share, relative to the mean of all servers');
    if (type !== 'InFlight') explainMetrics(member, say);
    explainConnections(member, say);
    if (type === 'LVSDynamicFeedback') explainFormula(member, say);
    else {
      if (type === 'CapacityEstimate')
        say('estimate', trace.estimate, 'connections completed per CPU, relative to the mean of all servers');
      explainShares(member, say);
    }
    say('exact', trace.exactWeight, 'the same as a weight for the scheduler');
  }
  say('weight', advised, 'rounded; written if it differs enough from the current weight');
  if (inGroup !== undefined)
    say('group', inGroup, 'scaled so that each RealServer keeps its configured share');
  return { realServer: server.name, weight: inGroup ?? advised, reason: weightReasons[trace.reason], steps };
}

/** Explains why a server gets no advised weight. */
export function explainAbsent(realServer: string, state: string): WeightExplanation {
  return { realServer, weight: undefined, reason: `not computed: ${state}`, steps: [] };
}

type Say = (step: string, value: number | undefined, text: string) => void;

function explainMetrics({ trace, lastSample, lastUtilisation, lastRejection }: Member, say: Say): void {
  const { metricAgeMs } = trace;
  const age = metricAgeMs === undefined ? undefined : metricAgeMs / 1000;
  say('metric age', age, `seconds since the end of its window; ${trace.isFresh ? 'fresh' : 'not fresh'}`);
  if (lastSample !== undefined)
    say('metric window', lastSample.windowMs / 1000, 'seconds over which the last usable sample is averaged');
  if (lastSample?.cpuCores !== undefined) say('cores', lastSample.cpuCores, 'CPU used in that window');
  say('utilisation', lastUtilisation, 'used share of its CPU in that window');
  if (lastRejection !== undefined)
    say('left out', undefined, `the last sample: ${rejectionTexts[lastRejection]}`);
}

function explainConnections({ trace, badReadings }: Member, say: Say): void {
  const { residenceMs, typicalResidenceMs } = trace;
  say('arrivals', trace.arrivalsPerSecond, 'new connections per second, over all directors');
  say('active', trace.active, 'open connections, over all directors');
  if (badReadings > 0) say('left out', badReadings, 'impossible readings of connection counters');
  if (residenceMs !== undefined)
    say(
      'residence',
      residenceMs / 1000,
      `seconds a connection stays; typical is ${seconds(typicalResidenceMs)}`,
    );
}

function explainShares({ trace }: Member, say: Say): void {
  if (trace.fade > 0) say('fade', trace.fade, 'how far it has returned to the start share; 1 is completely');
  if (trace.failing > 0) say('failing', trace.failing, 'part of its requests or health checks that fail');
  if (trace.usable < 0.9)
    say('usable', trace.usable, 'part of its CPU limit that counts, because large servers were slower');
  if (trace.trust < 0.9)
    say('trust', trace.trust, 'part of the estimate that counts; the rest is the start share');
  say('relative', trace.relative, 'share that follows from this');
  if (trace.factor !== 1)
    say('factor', trace.factor, 'factor of the configured weight, because base is Policy');
  say('backoff', trace.backoff, 'factor after a backlog');
  say('drain', trace.drain, 'factor while there is a backlog');
  say('confirmed', trace.confirmed, 'factor for how fast it responds, compared with the others');
  say('wanted', trace.wanted, `within ${format(trace.lower)} and ${format(trace.upper)}`);
  if (trace.ramp < 1) say('ramp', trace.ramp, 'factor for a new or recovered server');
  say('level', trace.level, 'after the limit for one step');
}

function explainFormula({ trace }: Member, say: Say): void {
  for (const [input, value, share] of trace.loads) say(input, value, `input, with share ${format(share)}`);
  say('aggregate load', trace.aggregateLoad, 'sum of the inputs by their shares; 1 is full');
  say('change', trace.moved, 'change in the last period: gain × cube root of (target - aggregate load)');
  say('limits', trace.lower, `lowest weight; the highest is ${format(trace.upper)}`);
}

function seconds(ms: number | undefined): string {
  return ms === undefined ? 'unknown' : format(ms / 1000);
}

function format(value: number): string {
  return Number.isFinite(value) ? String(Number(value.toPrecision(3))) : 'unlimited';
}

import { controlled, fixedWeights, oracle } from './contenders.ts';
import { schedulers } from './grid.ts';
import { simulate } from './simulate.ts';
import { formatTable } from './table.ts';
import { scenarioOf, troubles } from './troubles.ts';

/** One ordinary situation under one scheduler: p99 in seconds, with the same random numbers for all. */
export interface TroubleResult {
  readonly name: string;
  readonly scheduler: string;
  readonly seed: number;
  readonly equal: number;
  /** Undefined: the pods have no limits. */
  readonly byLimit: number | undefined;
  readonly computed: number;
  readonly inFlight: number;
  readonly oracle: number;
  readonly writesPerMinute: number;
}

export function runTroubles(seeds: readonly number[], progress: (line: string) => void): TroubleResult[] {
  return troubles.flatMap((trouble) => {
    progress(trouble.name);
    return schedulers.flatMap((scheduler) =>
      seeds.map((seed): TroubleResult => {
        const scenario = scenarioOf(trouble, scheduler, seed);
        const { knowledge = 'CpuLimits' } = trouble;
        const follow = (type: 'CapacityEstimate' | 'InFlight') =>
          simulate(scenario, controlled(type, scheduler, { ...trouble, policy: { type } }));
        const computed = follow('CapacityEstimate');
        return {
          name: trouble.name,
          scheduler,
          seed,
          equal: simulate(scenario, fixedWeights('Nothing')).p99,
          byLimit: knowledge === 'CpuLimits' ? simulate(scenario, fixedWeights('CpuLimits')).p99 : undefined,
          computed: computed.p99,
          inFlight: follow('InFlight').p99,
          oracle: simulate(scenario, oracle(scheduler)).p99,
          writesPerMinute: computed.writesPerMinute,
        };
      }),
    );
  });
}

export function formatTroubles(results: readonly TroubleResult[]): string {
  const ms = (seconds: number): string => String(Math.round(seconds * 1000));
  const rows = results.map((one) => {
    const free = Math.min(one.equal, one.byLimit ?? Infinity);
    return [
      one.name,
      one.scheduler,
      String(one.seed),
      ms(one.equal),
      one.byLimit === undefined ? '' : ms(one.byLimit),
      ms(one.computed),
      ms(one.inFlight),
      ms(one.oracle),
      (one.computed / free).toFixed(2),
      one.writesPerMinute.toFixed(1),
    ];
  });
  const policies = ['equal', 'CPULimit', 'CapacityEstimate', 'InFlight', 'oracle'];
  return formatTable(
    ['p99 in ms', 'scheduler', 'seed', ...policies, 'to the best free choice', 'writes/min'],
    rows,
  );
}

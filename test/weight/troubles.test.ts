import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { controlled, fixedWeights, oracle } from '../../bench/weights/contenders.ts';
import type { ModelledScheduler } from '../../bench/weights/scheduler-model.ts';
import { simulate } from '../../bench/weights/simulate.ts';
import { scenarioOf, troubles } from '../../bench/weights/troubles.ts';

/** 1.2 is not reached here, as docs/weights.md says. These limits keep it from getting worse. */
const missed = new Map<string, Partial<Record<ModelledScheduler, number>>>([
  // No answer can contradict the metric.
  ['connections kept open, a backup, and no health check', { wrr: 1.5, wlc: 1.65, sed: 1.35 }],
  // No answer shows that the pod is full, and its weight of 2.5 is rounded to 3.
  ['connections kept open, a small pod that slows down, and TCP checks', { wrr: 1.6 }],
  // A CPU can be half as fast, so answers refute that only slowly.
  ['half of the metrics count the CPU twice', { wrr: 1.35 }],
]);
/** Larger pools take minutes. */
const mostServers = 100;

/**
 * Ordinary situations in which weights that follow the load did harm, or could. They must never be clearly worse than
 * weights that cost nothing: equal ones, or those by CPU limit where there are limits.
 */
describe('weights that follow the load do no harm', () => {
  // Each scheduler has other random numbers. `npm run bench -- weights` has more of them.
  const seeds: readonly [ModelledScheduler, number][] = [
    ['wrr', 1],
    ['wlc', 2],
    ['sed', 3],
  ];
  for (const trouble of troubles) {
    if (trouble.scenario.pool.length > mostServers) continue;
    it(trouble.name, () => {
      for (const [scheduler, seed] of seeds) {
        const { knowledge = 'CpuLimits' } = trouble;
        const whole = scenarioOf(trouble, scheduler, seed);
        const scenario = { ...whole, seconds: Math.min(600, whole.seconds) };
        const isAlike = new Set(scenario.pool.map(({ cores }) => cores)).size === 1;
        const free = [simulate(scenario, fixedWeights('Nothing'))];
        if (knowledge === 'CpuLimits' && !isAlike) free.push(simulate(scenario, fixedWeights('CpuLimits')));
        const policy = { type: 'CapacityEstimate' } as const;
        const ours = simulate(scenario, controlled('ours', scheduler, { ...trouble, policy }));
        const ratio = ours.p99 / Math.min(...free.map(({ p99 }) => p99));
        assert.ok(
          ratio <= (missed.get(trouble.name)?.[scheduler] ?? 1.2),
          `${scheduler}: p99 is ${ratio.toFixed(2)} times that of the best free choice`,
        );
        const failed = free[0]?.failed ?? 0;
        assert.ok(ours.failed <= 1.2 * failed, `${ours.failed} failed, ${failed} with equal weights`);
        const writes = ours.writesPerMinute / scenario.pool.length;
        assert.ok(writes <= 5, `${writes} writes a minute for each server`);
      }
    });
  }
});

it('weights learn nothing wrong in a quiet night: the next morning is as good as with an oracle', () => {
  const mornings = troubles.filter(({ name }) => name === 'the morning after a quiet night');
  assert.equal(mornings.length, 1);
  for (const trouble of mornings)
    for (const seed of [1, 2, 3]) {
      const scenario = { ...scenarioOf(trouble, 'wrr', seed), seconds: 600 };
      const policy = { type: 'CapacityEstimate' } as const;
      const ours = simulate(scenario, controlled('ours', 'wrr', { ...trouble, policy })).p99;
      const ratio = ours / simulate(scenario, oracle('wrr')).p99;
      assert.ok(ratio <= 1.15, `${ratio.toFixed(2)} times the p99 of an oracle`);
    }
});

describe('InFlight does no harm', () => {
  for (const [name, scheduler] of [
    ['one thread, and limits of 1 to 4 cores', 'sed'],
    ['a server far from the database that all wait for', 'wrr'],
    ['pods that hang for half a minute', 'sed'],
  ] as const)
    it(name, () => {
      const trouble = troubles.find((one) => one.name === name);
      assert.ok(trouble !== undefined);
      const scenario = { ...scenarioOf(trouble, scheduler, scheduler === 'sed' ? 3 : 1), seconds: 600 };
      const ours = simulate(scenario, controlled('ours', scheduler, { policy: { type: 'InFlight' } }));
      const ratio = ours.p99 / simulate(scenario, fixedWeights('Nothing')).p99;
      assert.ok(ratio <= 1.2, `${ratio.toFixed(2)} times the p99 of equal weights`);
    });
});

it('a server in another zone is not taken for a slow one, with and without metrics', () => {
  const [trouble] = troubles.filter(({ name }) => name.startsWith('requests of 2 ms'));
  assert.ok(trouble !== undefined);
  const scenario = { ...scenarioOf(trouble, 'wlc', 1), seconds: 200 };
  const equal = simulate(scenario, fixedWeights('Nothing')).p99;
  for (const type of ['CapacityEstimate', 'InFlight'] as const) {
    const ours: number = simulate(scenario, controlled(type, 'wlc', { ...trouble, policy: { type } })).p99;
    assert.ok(ours <= 1.1 * equal, `${type}: ${(ours / equal).toFixed(2)} times the p99 of equal weights`);
  }
});

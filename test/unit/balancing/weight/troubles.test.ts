import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { controlled, fixedWeights, oracle } from '../../../../bench/weights/contenders.ts';
import { createScenario } from '../../../../bench/weights/pools.ts';
import type { ModelledScheduler } from '../../../../bench/weights/scheduler-model.ts';
import { simulate } from '../../../../bench/weights/simulate.ts';
import { scenarioOf, troubles } from '../../../../bench/weights/troubles.ts';

/** 1.2 is not reached here, as docs/reference/weights.md says. These limits keep it from getting worse. */
const missed = new Map<string, Partial<Record<ModelledScheduler, number>>>([
  // No answer shows that the pod is full, and its weight of 2.5 is rounded to 3.
  ['connections kept open, a small pod that slows down, and TCP checks', { wrr: 1.6 }],
  // Nothing shows that the limits say little, and they are the start weights.
  ['connections kept open, one thread, and no health check', { wrr: 4, wlc: 4, sed: 4 }],
  // Its slow answers look like cores that it cannot use.
  ['the only large server is far away', { wlc: 1.3, sed: 1.3 }],
  // The new pods look like pods that fail.
  ['a rollout of a version that is eight times faster', { sed: 1.35 }],
]);
/** The same for failed requests. Pods with few requests, or that serve some, look like fast ones. */
const moreFailed = new Map([
  ['a rollout of a version that fails fast', 1.6],
  ['a pod that fails every second request', 1.3],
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
        const most = moreFailed.get(trouble.name) ?? 1.2;
        assert.ok(ours.failed <= most * failed, `${ours.failed} failed, ${failed} with equal weights`);
        const writes = ours.writesPerMinute / scenario.pool.length;
        assert.ok(writes <= 5.2, `${writes} writes a minute for each server`);
      }
    });
  }
});

it('weights learn nothing wrong in a quiet night: the next morning is as good as with an oracle', () => {
  const trouble = troubles.find(({ name }) => name === 'the morning after a quiet night');
  // The ratio of a single morning is between 0.5 and 1.4 by chance.
  const ratios = Array.from({ length: 20 }, (_, index) => {
    const scenario = { ...scenarioOf(trouble, 'wrr', index + 1), seconds: 600 };
    const ours = controlled('ours', 'wrr', { ...trouble, policy: { type: 'CapacityEstimate' } });
    return simulate(scenario, ours).p99 / simulate(scenario, oracle('wrr')).p99;
  });
  assert.ok(ratios.reduce((sum, ratio) => sum + ratio) / ratios.length <= 1.1, ratios.join());
  assert.ok(Math.max(...ratios) <= 1.5, ratios.join());
});

it('a backlog on most servers is not taken for idle connections', () => {
  const trouble = troubles.find(({ name }) => name === 'a rollout of a version that is eight times faster');
  for (let seed = 1; seed <= 20; seed++) {
    const ours = controlled('ours', 'wrr', { ...trouble, policy: { type: 'InFlight' } });
    const { p99 } = simulate({ ...scenarioOf(trouble, 'wrr', seed), seconds: 600 }, ours);
    assert.ok(p99 < 5, `${p99} s with seed ${seed}`);
  }
});

it('the short backlog of a small server under wlc is not taken for idle connections', () => {
  const scenario = createScenario({ scheduler: 'wlc', load: 0.85, mix: 1, distribution: 'exponential' });
  const ours = controlled('ours', 'wlc', { policy: { type: 'InFlight' }, knowledge: 'CpuLimits' });
  const ratio = simulate(scenario, ours).p99 / simulate(scenario, oracle('wlc')).p99;
  assert.ok(ratio <= 1.25, `${ratio.toFixed(2)} times the p99 of an oracle`);
});

describe('InFlight does no harm', () => {
  for (const [name, scheduler] of [
    ['one thread, and limits of 1 to 4 cores', 'sed'],
    ['a server far from the database that all wait for', 'wrr'],
    ['pods that hang for half a minute', 'sed'],
    ['one thread, and one limit of 16 cores', 'sed'],
    ['one thread, and a rollout with larger limits', 'wlc'],
    ['connections kept open for 5 s, and one thread', 'wrr'],
    ['half of the pods fail fast', 'wlc'],
    ['a nearly full pool', 'wrr'],
  ] as const)
    it(name, () => {
      const trouble = troubles.find((one) => one.name === name);
      assert.ok(trouble !== undefined);
      const scenario = { ...scenarioOf(trouble, scheduler, scheduler === 'sed' ? 3 : 1), seconds: 600 };
      const ours = simulate(scenario, controlled('ours', scheduler, { policy: { type: 'InFlight' } }));
      const equal = simulate(scenario, fixedWeights('Nothing'));
      const ratio = ours.p99 / equal.p99;
      assert.ok(
        ours.failed <= 1.2 * equal.failed,
        `${ours.failed} failed, ${equal.failed} with equal weights`,
      );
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

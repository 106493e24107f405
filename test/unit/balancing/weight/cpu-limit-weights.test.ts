import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { SchedulerName } from '#api';
import { createWeightController, type WeightAdvice, type WeightedRealServer } from '#weight';

function advise(
  limits: readonly (number | undefined)[],
  more: { readonly scheduler?: SchedulerName; readonly server?: Partial<WeightedRealServer> } = {},
): WeightAdvice {
  const { scheduler = 'sed', server = {} } = more;
  const controller = createWeightController({ scheduler, policy: { type: 'CPULimit' } });
  controller.observeRealServers(
    limits.map((limit, index) => ({
      name: String(index),
      ...(limit === undefined ? {} : { cpuLimitCores: limit }),
      ...server,
    })),
  );
  return controller.tick(1000);
}

const weightsOf = ({ weights }: WeightAdvice) => [...weights.values()].map((one) => one.effectiveWeight);

describe('weights by CPU limit', () => {
  it('have exactly the ratios of the limits, with a mean near 100, or 10 under wrr', () => {
    assert.deepEqual(weightsOf(advise([2, 2, 2])), [100, 100, 100]);
    assert.deepEqual(weightsOf(advise([1, 3])), [50, 150]);
    assert.deepEqual(weightsOf(advise([0.25, 0.5, 1])), [42, 84, 168]);
    assert.deepEqual(weightsOf(advise([0.25, 0.5, 1], { scheduler: 'wrr' })), [4, 8, 16]);
  });

  it('are rounded if only large numbers had the ratios: rounds of wrr would be long', () => {
    assert.deepEqual(weightsOf(advise([1, 1.003], { scheduler: 'wrr' })), [10, 10]);
    assert.deepEqual(weightsOf(advise([1e-9, 64], { scheduler: 'wrr' })), [1, 20]);
  });

  it('are computed without any reading, and say so', () => {
    const { basis, weights } = advise([1, 3]);
    assert.deepEqual(basis, {
      isFromLoad: true,
      reason: 'CPULimit',
      message: 'Weights: in proportion to the CPU limit.',
    });
    assert.deepEqual(
      [...weights.values()].map(({ reason }) => reason),
      ['CPULimit', 'CPULimit'],
    );
  });

  it('take a pod without a limit for a typical one', () => {
    const advice = advise([1, 1, undefined, 2]);
    assert.deepEqual(weightsOf(advice), [80, 80, 80, 160]);
    assert.equal(advice.weights.get('2')?.reason, 'NoCPULimit');
    assert.match(advice.basis.message, /1 of 4 servers have none\.$/);
  });

  it('follow the requests if no pod has a limit, and else the configured weights alone', () => {
    const controller = createWeightController({ scheduler: 'wlc', policy: { type: 'CPULimit' } });
    controller.observeRealServers([
      { name: 'a', cpuRequestCores: 0.1 },
      { name: 'b', cpuRequestCores: 0.3 },
    ]);
    assert.deepEqual(weightsOf(controller.tick(1000)), [50, 150]);
    const none = advise([undefined, undefined]);
    assert.deepEqual(weightsOf(none), [100, 100]);
    assert.equal(none.basis.isFromLoad, false);
  });

  it('keep the configured weight as a factor: a canary stays one', () => {
    const controller = createWeightController({ scheduler: 'wlc', policy: { type: 'CPULimit' } });
    controller.observeRealServers([
      { name: 'a', cpuLimitCores: 2 },
      { name: 'canary', cpuLimitCores: 2, configuredWeight: 10 },
      { name: 'off', cpuLimitCores: 2, configuredWeight: 0 },
    ]);
    const { weights } = controller.tick(1000);
    assert.equal(
      (weights.get('a')?.effectiveWeight ?? 0) / (weights.get('canary')?.effectiveWeight ?? 1),
      10,
    );
    assert.equal(weights.has('off'), false);
  });
});

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { LabLoad } from '../lab/load.ts';
import { until } from '../support/until.ts';
import { WeightsRig } from './weights-rig.ts';

/**
 * A server that answers each request at once with an error needs hardly any CPU. Weights that follow the CPU send it more
 * and more clients; that is the control.
 */
describe('a server that fails fast, among three', () => {
  let rig: WeightsRig;
  let load: LabLoad;

  before(async () => {
    rig = await WeightsRig.start([1, 25, 25]);
    await rig.applyWeb('wlc');
    load = await rig.startLoad(40);
  });
  after(() => rig.close());

  /** The part of the next requests that it gets. */
  const share = async (): Promise<number> => {
    await load.take();
    let all = 0;
    let failing = 0;
    await until('enough requests', async () => {
      const { answered, byServer } = await load.take();
      all += answered;
      failing += byServer['server1'] ?? 0;
      return all >= 300;
    });
    console.log(
      `measured: weights ${rig.weights().join(' ')}; it gets ${((100 * failing) / all).toFixed(0)} %`,
    );
    return failing / all;
  };

  it('draws the clients if weights follow the CPU alone: the control', async () => {
    await rig.setPolicy({
      type: 'LVSDynamicFeedback',
      dynamicFeedback: {
        shares: { input: 0, cpu: 1, disk: 0, memory: 0, processes: 0, response: 0 },
        gain: 50,
        target: 0.15,
        scale: 3,
        floor: 0.3,
        periodSeconds: 5,
      },
    });
    await until(
      'it has the highest weight',
      () => {
        const [failing = 0, ...others] = rig.weights();
        return others.every((weight = 0) => failing > 1.5 * weight);
      },
      { timeoutMs: 600_000 },
    );
    assert.ok((await share()) > 0.5);
  });

  it('gets hardly more than the others with CapacityEstimate', async () => {
    await rig.setPolicy({ type: 'Static' });
    await until('weights are as written', () => rig.weights().join() === '100,100,100');
    await rig.setPolicy({ type: 'CapacityEstimate' });
    await until(
      'weights are computed',
      async () => (await rig.condition('WeightsFromLoad')) === 'True FromLoad',
    );
    // Each round is some seconds of real traffic, and weights have time to change between them.
    for (let round = 0; round < 4; round++) assert.ok((await share()) < 0.5);
  });
});

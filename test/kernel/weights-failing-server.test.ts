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

  /**
   * The part of the next requests that it gets. wlc also counts closed connections, so after a change of weights a
   * server may get all or nothing for some seconds.
   */
  const share = async (): Promise<number> => {
    await load.take();
    let all = 0;
    let failing = 0;
    await until('enough requests', async () => {
      const { answered, byServer } = await load.take();
      all += answered;
      failing += byServer['server1'] ?? 0;
      return all >= 1200;
    });
    console.log(
      `measured: weights ${rig.weights().join(' ')}; it gets ${((100 * failing) / all).toFixed(0)} %`,
    );
    return failing / all;
  };

  // This comes first, because the closed connections of the control would keep clients away from it.
  it('gets hardly more than the others with CapacityEstimate', async () => {
    await rig.setPolicy({ type: 'CapacityEstimate' });
    await until(
      'weights are computed',
      async () => (await rig.condition('WeightsFromLoad')) === 'True FromLoad',
    );
    assert.ok((await share()) < 0.5);
  });

  it('draws the clients if weights follow the CPU alone: the control', async () => {
    await rig.setPolicy({
      type: 'LVSDynamicFeedback',
      dynamicFeedback: {
        shares: { input: 0, cpu: 1, disk: 0, memory: 0, processes: 0, response: 0 },
        gain: 50,
        target: 0.08,
        scale: 3,
        floor: 0.3,
        periodSeconds: 5,
      },
    });
    await until('it gets most requests', async () => (await share()) > 0.5);
  });
});

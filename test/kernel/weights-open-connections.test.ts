import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { virtualServiceType } from '#cluster';
import type { LabLoad } from '../lab/load.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { WeightsRig } from './weights-rig.ts';

/**
 * Browsers keep their connections open, and wlc compares open connections. So a server whose weight jumps gets every new
 * connection until it has its share of the open ones: the control. Computed weights move slowly enough.
 */
describe('browsers that keep connections open, and three equal servers under wlc', () => {
  let rig: WeightsRig;
  let load: LabLoad;

  before(async () => {
    rig = await WeightsRig.start([20, 20, 20]);
    await rig.applyWeb('wlc');
    await rig.checkByHttp();
    await rig.separateFirst();
    load = await rig.startLoad(12, { requests: 4, pauseMs: 500, idleMs: 25_000 });
    // As many connections end as begin.
    await sleep(35_000);
  });
  after(() => rig.close());

  /** The largest part of the new connections that one server gets in some seconds. */
  const largestShare = async (what: string): Promise<number> => {
    await load.take();
    await sleep(6000);
    const { opened, failed, p99Ms } = await load.take();
    const counts = rig.network.realServers.map(({ name }) => opened[name] ?? 0);
    console.log(
      `measured: ${what}: weights ${rig.weights().join(' ')}, new connections ${counts.join(' ')}, p99 ${p99Ms} ms`,
    );
    assert.equal(failed, 0);
    return Math.max(...counts) / counts.reduce((sum, count) => sum + count, 0);
  };

  it('spreads them with CapacityEstimate all the time', async () => {
    await rig.setPolicy({ type: 'CapacityEstimate' });
    await until(
      'weights are computed',
      async () => (await rig.condition('WeightsFromLoad')) === 'True FromLoad',
      { timeoutMs: 90_000 },
    );
    for (let round = 0; round < 10; round++)
      assert.ok((await largestShare('CapacityEstimate')) < 0.55, 'one server gets most of them');
  });

  it('gives most new connections to a server whose weight doubles without a ramp: the control', async () => {
    await rig.setPolicy({ type: 'Static' });
    await rig.cluster.objects.patch(virtualServiceType, 'web', {
      spec: { slowStart: { durationSeconds: 0 } },
    });
    await until('weights are as written', () => rig.weights().join() === '100,100,100');
    // A server that had a lower weight draws new connections too, until it has as many as the others.
    await sleep(30_000);
    // It then lacks 53 of 318 open connections, which is most of the next 72 even if none of its own end meanwhile.
    await rig.setWeightOfFirst(200);
    assert.ok((await largestShare('one weight has doubled')) > 0.65);
  });
});

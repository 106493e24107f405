// It waits much, so it runs alone in its process.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { nodeType, realServerSliceType, realServerType } from '#cluster';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { PodMetrics } from '../../../apiserver/pod-metrics.ts';
import { sleep, time } from '../../lib/kube/own-time.ts';
import { ClusterRig } from '../cluster-rig.ts';
import { CountingDirector } from '../directors/counting-director.ts';

interface SliceView {
  readonly metadata: { readonly name: string; readonly generation: number };
  readonly spec: {
    readonly realServerName: string;
    readonly endpoints: readonly { advisedWeight?: number }[];
  };
}

const podMetrics = new PodMetrics();

onEveryServer(
  'weights that follow the load',
  (environment) => {
    let rig: ClusterRig;
    let director: CountingDirector;
    const inFlight = { scheduler: 'wlc', weightPolicy: { type: 'InFlight' } };

    before(async () => {
      rig = new ClusterRig(environment);
      director = new CountingDirector('a');
      director.monotonicMs = () => time.monotonicMs();
      const endpoint = { port: await director.listen(), certificateSHA256: director.certificateSHA256 };
      await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.12'], default: true });
      await rig.director('a', { endpoint });
      const addresses = [{ type: 'InternalIP', address: '127.0.0.1' }];
      const name = environment.clusterName('a');
      await rig.client.mergePatch(nodeType, { name }, { status: { addresses } }, { subresource: 'status' });
      await rig.pod('web-1', '10.8.0.1', { app: 'web' });
      await rig.pod('web-2', '10.8.0.2', { app: 'web' });
      await rig.start();
    });
    after(async () => {
      await rig.close();
      await director.close();
    });

    const slices = async (realServer = 'web'): Promise<readonly SliceView[]> => {
      const { items } = await rig.client.listPage(realServerSliceType, { namespace: rig.namespace }, {});
      return (items as SliceView[]).filter(({ spec }) => spec.realServerName === realServer);
    };
    const weights = async (realServer?: string): Promise<readonly (number | undefined)[]> =>
      (await slices(realServer)).flatMap(({ spec }) =>
        spec.endpoints.map(({ advisedWeight }) => advisedWeight),
      );
    const untilWeights = (wanted: readonly (number | undefined)[]): Promise<void> =>
      time.until(`weights are ${wanted.join()}`, async () => (await weights()).join() === wanted.join());

    it('by CPU limit: need neither metrics nor directors, and allow a slow start', async () => {
      const policy = { weightPolicy: { type: 'CPULimit' }, slowStart: { durationSeconds: 30 } };
      for (const [number, cpu] of ['500m', '1500m'].entries())
        await rig.pod(`sized-${number}`, `10.8.1.${number}`, { app: 'sized' }, { limits: { cpu } });
      await rig.virtualService('sized', { scheduler: 'sed', ...policy });
      await rig.realServer('sized', 'sized');
      await time.until('weights follow the limits', async () => (await weights('sized')).join() === '50,150');
      await rig.waitFor('sized', 'WeightsFromLoad', 'True CPULimit');
      await rig.settled(1500);
      assert.deepEqual(director.authorizations, []);
    });

    it('stand in the slice from its first version, and nobody is asked before somebody wants them', async () => {
      assert.deepEqual(director.authorizations, []);
      await rig.virtualService('web', inFlight);
      await rig.realServer('web', 'web', { weight: 50 });
      await untilWeights([100, 100]);
      const [slice] = await slices();
      assert.equal(slice?.metadata.generation, 1);
    });

    it('are explained by the condition and by the status of the RealServer', async () => {
      for (const address of ['10.8.0.1', '10.8.0.2'])
        director.count(`${rig.namespace}/web`, address).active = 1;
      await rig.waitFor('web', 'WeightsFromLoad', 'True InFlight');
      await time.until('the status tells weights', async () => {
        const { endpoints } = (await rig.status('web', realServerType)) as unknown as {
          endpoints?: readonly Record<string, unknown>[];
        };
        return (
          endpoints?.every(
            ({ configuredWeight, advisedWeight, effectiveWeight, weightReason }) =>
              configuredWeight === 50 &&
              advisedWeight === 100 &&
              effectiveWeight === 100 &&
              weightReason === 'InFlight',
          ) === true
        );
      });
    });

    it('are written no more at rest', async () => {
      await rig.settled(1500);
      const versions = await rig.versions();
      await sleep(1500);
      assert.deepEqual(await rig.versions(), versions);
    });

    it('live in the slices: another leader goes on from what it finds', async () => {
      await rig.close();
      const [slice] = await slices();
      assert.ok(slice);
      const endpoints = slice.spec.endpoints.map((endpoint, index) => ({
        ...endpoint,
        advisedWeight: [140, 60][index],
      }));
      const name = { name: slice.metadata.name, namespace: rig.namespace };
      await rig.client.mergePatch(realServerSliceType, name, { spec: { endpoints } });
      await rig.start();
      await rig.waitFor('web', 'WeightsFromLoad', 'True InFlight');
      await rig.settled(1500);
      assert.deepEqual(await weights(), [140, 60]);
    });

    it('leave the slices when they are to be as written', async () => {
      await rig.virtualService('web', { scheduler: 'wlc' });
      await untilWeights([undefined, undefined]);
      await rig.waitFor('web', 'WeightsFromLoad', undefined);
      await rig.virtualService('web', inFlight);
      await untilWeights([100, 100]);
      await rig.waitFor('web', 'WeightsFromLoad', 'True InFlight');
    });
  },
  { podMetrics },
);

import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { nodeType } from '#cluster';
import { layOutPair } from '../kernel/director-pair.ts';
import { addMasqueradeBit, allLost, MovingPair, noneLost } from '../kernel/planned-move.ts';
import { LabCluster } from '../lab/cluster.ts';
import type { LabNetwork } from '../lab/network.ts';
import { RealKubeProxy, realKubeProxyPath } from '../lab/real-kube-proxy.ts';
import { until } from '../support/until.ts';

suite('beside a real kube-proxy', () => {
  let network: LabNetwork;
  let cluster: LabCluster;
  let pair: MovingPair;
  before(async () => {
    assert.ok(realKubeProxyPath, 'LVS_KUBE_PROXY has to name kube-proxy. Run: npm run test:apiserver');
    network = await layOutPair();
    cluster = await LabCluster.start(network.directors);
    for (const [index, host] of network.directors.entries()) {
      const name = `n${index + 1}`;
      await cluster.objects.createNode(name);
      const addresses = [{ type: 'InternalIP', address: host.uplink.ip4 }];
      await cluster.objects.patch(nodeType, name, { status: { addresses } }, 'status');
      const proxy = await RealKubeProxy.start({ name, host }, cluster.kubeconfig);
      await until('kube-proxy has written its rules', async () => {
        assert.ok(!proxy.isOver, proxy.log);
        return /-A KUBE-POSTROUTING .*MASQUERADE/.test(await host.check(['iptables-save']));
      });
    }
    pair = await MovingPair.start(network);
  });
  after(async () => {
    pair?.close();
    await cluster?.close();
    await network?.remove();
  });

  test('connections with sourceNAT survive a planned move', async () => {
    assert.deepEqual(await pair.countLostDuring(() => pair.move()), noneLost);
  });

  test('they are lost if our mark has the bit of kube-proxy: the control', async () => {
    await addMasqueradeBit(network);
    assert.deepEqual(await pair.countLostDuring(() => pair.move()), allLost);
  });
});

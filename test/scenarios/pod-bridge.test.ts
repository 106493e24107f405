import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeType, serviceType } from '#cluster';
import { configFlags } from '../kernel/director-eyes.ts';
import { NodeRig } from '../kernel/node-rig.ts';
import { LabDirector } from '../lab/director-process.ts';
import { until } from '../support/until.ts';

test('a Local Service has advice while the pods on the bridge of the master miss it, and both remedies work', async (context) => {
  const rig = await NodeRig.start([1], [1]);
  context.after(() => rig.close());
  const { cluster, director } = rig.operator;
  const [worker, master] = rig.nodes;
  const [[server], [client]] = [worker.pods, master.pods];
  await master.host.ip([
    `route del ${client.ip4}/32`,
    'link add cni0 address ee:ee:ee:ee:ee:ee up type bridge',
    `link set veth-${client.name} master cni0`,
    'address add 10.244.8.1/24 dev cni0',
  ]);
  await worker.host.ip([`route add 10.244.8.0/24 via ${master.host.uplink.ip4}`]);
  await rig.createService();
  await rig.startPods(server);
  await rig.untilServing(server);
  const expect = async (isServed: boolean) => {
    const readStatus = async () => JSON.stringify((await cluster.objects.get(serviceType, 'web')).status);
    await until(
      'the advice is right',
      async () => /cni0.* for uplinks/.test(await readStatus()) !== isServed,
      {
        seen: readStatus,
      },
    );
    await sleep(5000);
    assert.equal(
      (await rig.sockets.ask(client, rig.vip, 80, { timeoutMs: 3000 })).server !== undefined,
      isServed,
    );
    assert.doesNotMatch(await readStatus(), /Degraded/);
  };
  await expect(false);

  await director.stop();
  const uplinks = configFlags({ uplinks: [{ interface: 'eth0' }, { interface: 'eth1' }] });
  const [, nodeName, , kubeconfig] = director.objectSourceFlags;
  const configured = LabDirector.ofCluster(master.host, { nodeName, kubeconfig }, uplinks);
  await configured.start();
  await expect(true);
  await configured.stop();
  await director.start();
  await expect(false);

  await cluster.objects.patch(nodeType, master.name, { spec: { podCIDRs: ['10.244.8.0/24'] } });
  await expect(true);
});

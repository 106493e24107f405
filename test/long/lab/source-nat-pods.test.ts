import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from '../../kernel/director-objects.ts';
import { addPods } from '../../lab/kube-proxy.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { query } from '../../histories/edits/clients.ts';
import { Site } from '../../site/site.ts';
import { until } from '../../support/until.ts';

it('with synchronizeSourceNAT, connections to pods on the directors survive a drain and a power cut', async (test) => {
  const [site, sockets] = [await Site.layOut(), new LabSockets()];
  test.after(() => (sockets.close(), site.remove()));
  const { directors: nodes, client } = site.network;
  const rips: string[] = [];
  for (const [index, node] of nodes.entries()) {
    const [pod] = await addPods(node, 1, index + 1);
    rips.push(pod.ip4);
    await sockets.serve(pod, 'TCP', 80, {
      onConnection: (socket) => socket.on('data', () => socket.write(node.name)),
    });
    await nodes[1 - index].ip([`route add ${pod.ip4} via ${node.uplink.ip4}`]);
    await node.check(['iptables', ...`-t nat -A POSTROUTING -s ${pod.ip4} -j MASQUERADE`.split(' ')]);
  }
  const vip = site.network.vip4(0);
  const pool = objectText('AddressPool', 'lab', { ...clusterPool, realServerCIDRs: ['10.244.0.0/16'] });
  await site.start(
    file(pool, virtualService('web', vip, { forwarding: { sourceNAT: true } }), realServer('web', rips)),
    { synchronizeSourceNAT: true },
  );
  await until('the service responds', async () => {
    const { outcome } = await sockets.ask(client, vip, 80, { text: '?', timeoutMs: 1000 });
    return nodes.some(({ name }) => name === outcome);
  });
  const open = Array.from({ length: 6 }, () => sockets.connect(client, vip, 80));
  const ask = async (some = open) =>
    (await Promise.all(some.map((socket) => query(socket, 20_000)))).map(({ server }) => server);
  const first = await ask();
  assert.deepEqual(new Set(first), new Set(nodes.map(({ name }) => name)));
  await sleep(5000);
  assert.deepEqual(await ask(), first, 'once the backup has the replicas');
  const [master, backup] = await site.roles();
  for (const command of ['drain', 'undrain'] as const) {
    await site.drain(master, command);
    await sleep(8000);
    assert.deepEqual(await ask(), first, `after the ${command}`);
  }
  await site.cutPower(backup);
  const { name } = master.host;
  assert.deepEqual(await ask(open.filter((_, index) => first[index] === name)), [name, name, name]);
});

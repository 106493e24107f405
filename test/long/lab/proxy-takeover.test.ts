/** kube-proxy serves a VIP, as it does under MetalLB, and then directors take it over. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { layOutPair } from '../../kernel/director-pair.ts';
import { NodeRig } from '../../kernel/node-rig.ts';
import { iptables, MovingPair } from '../../kernel/planned-move.ts';
import { runKubeProxy } from '../../lab/kube-proxy.ts';
import { holdConnections, startServers } from '../../lab/traffic.ts';
import { until } from '../../support/until.ts';

it('the connections that kube-proxy has translated survive, whichever director has the VIP', async (context) => {
  const network = await layOutPair();
  const { client, directors, realServers } = network;
  const [node] = directors;
  const [separate, together] = [network.vip4(0), network.vip4(1)];
  await startServers(realServers, { echo: [8] });
  for (const host of directors) await runKubeProxy(host, []);
  await node.sysctl({ 'net/ipv4/ip_forward': 1 });
  const translation = `PREROUTING -t nat -d ${separate},${together} -p tcp -j DNAT --to ${realServers[0].rip4}:8`;
  await iptables(node, `-A ${translation}`);
  await iptables(node, '-t nat -A POSTROUTING -p tcp --dport 8 -j MASQUERADE');
  const [{ address }] = JSON.parse(await node.check(['ip', '-json', 'link', 'show', 'eth0']));
  await client.sysctl({ 'net/ipv4/neigh/eth0/base_reachable_time_ms': 600_000 });
  await client.ip(
    [separate, together].map((vip) => `neigh replace ${vip} lladdr ${address} dev eth0 nud reachable`),
  );
  const [control, ...held] = await Promise.all(
    [separate, separate, together].map((host) =>
      holdConnections(client, { host, port: 7, connections: 4, everyMs: 200 }),
    ),
  );
  await sleep(2000);

  const pair = await MovingPair.start(network);
  context.after(async () => {
    pair.close();
    await network.remove();
  });
  await pair.roles();
  await iptables(node, `-D ${translation}`);
  await sleep(15_000);
  await pair.move();
  await sleep(15_000);
  const survives = async (connections: typeof control) => {
    const { opened, broken, longestGapMs } = await connections.stop();
    assert.equal(opened, 4);
    return broken === 0 && longestGapMs < 10_000;
  };
  assert.deepEqual(await Promise.all(held.map(survives)), [true, true]);

  // The control: they get the mark of the director's own connections.
  await iptables(node, '-t mangle -I PREROUTING -m conntrack --ctstate DNAT -j MARK --set-mark 0x60000002');
  await sleep(15_000);
  assert.equal(await survives(control), false);
});

it('a director takes the VIP of a running Local Service only when it has servers for it', async (context) => {
  const rig = await NodeRig.start([1]);
  context.after(() => rig.close());
  const { director, network } = rig.operator;
  await director.stop();
  await rig.createService();
  await rig.startPods(...rig.nodes[0].pods);
  await until('the node serves', async () =>
    (await rig.nodes[0].host.check(['iptables-save'])).includes(rig.vip),
  );
  await director.start();
  await until('the VIP is bound', async () =>
    (await network.director.check(['ip', 'address'])).includes(`${rig.vip}/`),
  );
  assert.deepEqual(await rig.ask(3), { [rig.nodes[0].pods[0].name]: 3 });
});

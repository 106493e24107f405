/** A Service changes from Cluster to Local, and the director's own node opens its health port before the other does. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { NodeRig } from '../kernel/node-rig.ts';
import { iptables } from '../kernel/planned-move.ts';
import { until } from '../support/until.ts';

for (const [name, follows] of [
  ['open connections survive if the other node follows', true],
  ['they are cut if it never does: the control', false],
] as const)
  it(name, async (context) => {
    const rig = await NodeRig.start([1], [1]);
    context.after(() => rig.close());
    const { director, eyes, network } = rig.operator;
    const [other, own] = rig.nodes;
    await rig.createService({ externalTrafficPolicy: 'Cluster', healthCheckNodePort: undefined });
    await rig.startPods(...other.pods, ...own.pods);
    await until('both pods serve', async () => {
      const answers = Object.keys(await rig.ask(8));
      return rig.nodes.every(({ pods }) => answers.some((answer) => answer.startsWith(pods[0].name)));
    });
    const { socket } = await rig.sockets.hold(network.client, rig.vip, 80);
    const closed = `INPUT -p tcp --dport ${rig.healthPort} -j REJECT --reject-with tcp-reset`;
    await iptables(other.host, `-I ${closed}`);
    await rig.change({ externalTrafficPolicy: 'Local', healthCheckNodePort: rig.healthPort });
    await until('its own node is up', () => /real server is up .*realServer=169\.254\./.test(director.log));
    if (follows) await iptables(other.host, `-D ${closed}`);
    await until('no NAT server gets clients', () => !/"NAT","weight":[1-9]/.test(eyes.tableLines().join()));
    const [pod] = (follows ? other : own).pods;
    await until('a pod sees the client', async () => (await rig.ask(4))[pod.name] === 4);
    assert.equal(await rig.answers(socket), follows, director.log.slice(-3000));
  });

/** With `externalTrafficPolicy: Local`, a terminating pod serves because the node of the other pod fails its check. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { NodeRig } from '../../kernel/node-rig.ts';
import { iptables } from '../../kernel/planned-move.ts';
import { until } from '../../support/until.ts';

test('a terminating pod that is the last resort serves through a restart of the director', async (context) => {
  const rig = await NodeRig.start([1, 1]);
  context.after(() => rig.close());
  const [ending, ready] = rig.nodes.flatMap(({ pods }) => pods);
  await rig.createService({});
  await rig.startPods(ending, ready);
  await rig.untilServing(ending, ready);
  await iptables(rig.nodes[1].host, `-I INPUT -p tcp --dport ${rig.healthPort} -j DROP`);
  await until('the other node is out', async () => (await rig.ask(4))[ending.name] === 4);
  await rig.setPods('Ending', ending);
  await sleep(2000);
  assert.deepEqual(await rig.ask(4), { [ending.name]: 4 });
  await rig.operator.director.stop();
  await rig.operator.director.start();
  assert.deepEqual(await rig.ask(4), { [ending.name]: 4 });
});

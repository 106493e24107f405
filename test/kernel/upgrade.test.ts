/**
 * What `helm upgrade` does to a cluster under traffic: the controller and then the director are replaced, and each goes on from
 * the state that its predecessor left.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { virtualServiceType } from '#cluster';
import { holdConnections, startRequests, startServer } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { OperatorRig } from './operator-rig.ts';

const connections = 60;
let rig: OperatorRig;

before(async () => {
  rig = await OperatorRig.start(5);
  for (const server of [1, 2, 3, 4]) await startPod(server);
  await rig.applyWeb({ settleSeconds: 1 });
  await edit({
    ports: [
      { name: 'http', port: 80 },
      { name: 'echo', port: 7 },
    ],
  });
  await rig.untilServing(1, 2, 3, 4);
  await until(
    'the new port is served',
    async () => rig.eyes.table().has(`TCP ${rig.vip}:7`) && rig.isReady(),
  );
});

after(() => rig.close());

async function startPod(server: number): Promise<void> {
  await rig.startPod(server);
  const host = rig.network.realServers[server - 1];
  if (host !== undefined) await startServer(host, { echo: [7] });
}

const edit = (spec: Readonly<Record<string, unknown>>) =>
  rig.cluster.objects.patch(virtualServiceType, 'web', { spec });

const scheduler = () => rig.eyes.table().get(`TCP ${rig.vip}:80`)?.config.scheduler;

/** Changes of people and of pods reach the kernel. */
async function assertFollows(who: string): Promise<void> {
  const say = (what: string): void => console.log(`${new Date().toISOString()} ${who}: ${what}`);
  say('a pod starts');
  await rig.startPod(5);
  await rig.untilServing(1, 2, 3, 4, 5);
  say('the scheduler changes');
  await edit({ scheduler: 'wlc' });
  await until('the scheduler follows', () => scheduler() === 'wlc');
  await edit({ scheduler: 'rr' });
  await until('and back', () => scheduler() === 'rr');
  await until('the VirtualService is ready', () => rig.isReady());
  say('the pod ends');
  await rig.endPodGracefully(5);
  say('it has ended');
  await rig.untilServing(1, 2, 3, 4);
}

describe('an upgrade', () => {
  it('replaces controller and director without a failed request or a broken connection', async () => {
    const target = { host: rig.vip, port: 7, connections, everyMs: 500, openEveryMs: 5 };
    const held = await holdConnections(rig.network.client, target);
    const requests = await startRequests(rig.network.client, { host: rig.vip, port: 80, perSecond: 20 });
    await rig.controller.stop();
    rig.controller.start();
    await assertFollows('the new controller');
    await rig.director.stop();
    await rig.director.start();
    await assertFollows('the new director');
    const [sent, kept] = [await requests.stop(), await held.stop()];
    console.log(
      `${sent.sent} requests; ${kept.opened} connections, longest gap ${kept.longestGapMs} ms`,
      sent,
    );
    assert.deepEqual([sent.failed, sent.failures], [0, {}]);
    assert.deepEqual([kept.opened, kept.broken, kept.failures], [connections, 0, {}]);
  });
});

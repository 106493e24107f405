import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import {
  accountUser,
  controllerAccount,
  directorAccount,
  grantedRights,
  readAccess,
} from '../chart/deployment.ts';
import { drainAnnotation, nodeType, virtualServiceType } from '#cluster';
import { runCommand } from '../unit/cli/run-command.ts';
import {
  holdConnections,
  sendRequests,
  startRequests,
  startServers,
  type RequestCounts,
} from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { OperatorRig } from './operator-rig.ts';

/** Controller, director, kernel and traffic together: what people apply is what clients get. */

let rig: OperatorRig;

before(async () => {
  rig = await OperatorRig.start(6);
  for (const server of [1, 2, 3]) await rig.startPod(server);
});

after(() => rig.close());

/** Requests while something happens; what became of them. */
async function underTraffic(happening: () => Promise<void>): Promise<RequestCounts> {
  const traffic = await startRequests(rig.network.client, { host: rig.vip, port: 80, perSecond: 40 });
  await happening();
  await sleep(500);
  return traffic.stop();
}

describe('the operator', () => {
  it('serves what was applied, and its status says so', async () => {
    await rig.applyWeb({ settleSeconds: 1 });
    const tookMs = await rig.untilServing(1, 2, 3);
    const counts = await sendRequests(rig.network.client, { host: rig.vip, port: 80, count: 60 });
    assert.deepEqual([counts.failed, Object.keys(counts.byServer).length], [0, 3]);
    await until('the VirtualService is ready', () => rig.isReady());
    const status = await rig.status();
    console.log(`from apply to the kernel, seen from outside: ${tookMs} ms`);
    assert.deepEqual(
      status.addresses.map(({ ip }) => ip),
      [rig.vip],
    );
    assert.deepEqual(
      [status.counts?.serving, status.counts?.directors, status.counts?.programmed],
      [3, 1, 1],
    );
  });

  it('scales from 3 to 6 to 2 pods without a failed request', async () => {
    const counts = await underTraffic(async () => {
      for (const server of [4, 5, 6]) await rig.startPod(server);
      await rig.untilServing(1, 2, 3, 4, 5, 6);
      await Promise.all([1, 2, 3, 4].map((server) => rig.endPodGracefully(server)));
      await rig.untilServing(5, 6);
    });
    console.log(counts);
    assert.equal(counts.failed, 0, JSON.stringify(counts.failures));
    assert.equal(Object.keys(counts.byServer).length, 6);
    await until('the status has followed', async () => (await rig.status()).counts?.serving === 2);
  });

  it('replaces every pod in turn without a failed request', async () => {
    const counts = await underTraffic(async () => {
      for (const [fresh, old] of [
        [1, 5],
        [2, 6],
      ] as const) {
        await rig.startPod(fresh);
        await until('the new one serves', () => rig.serving().includes(fresh));
        await rig.endPodGracefully(old);
      }
      await rig.untilServing(1, 2);
    });
    console.log(counts);
    assert.equal(counts.failed, 0, JSON.stringify(counts.failures));
  });

  it('loses requests to a pod that dies without warning: the control of the tests above', async () => {
    // By default, its clients would get another pod.
    const ignore = (ignoredClientFaults: readonly string[]) =>
      rig.cluster.objects.patch(virtualServiceType, 'web', { spec: { ignoredClientFaults } });
    await ignore(['ConnectionsRefused']);
    await rig.startPod(3);
    await rig.untilServing(1, 2, 3);
    const counts = await underTraffic(async () => {
      await rig.endPodWithoutWarning(3);
      await rig.untilServing(1, 2);
    });
    await ignore([]);
    assert.ok(counts.failed > 0, JSON.stringify(counts));
  });

  it('makes "drain pod --wait" return only when the connections of the pod have ended', async () => {
    const { objects, ownKubeconfig } = rig.cluster;
    const pod = ['pod/web-1', '--kubeconfig', ownKubeconfig];
    await startServers(rig.network.realServers.slice(0, 2), { echo: [7] });
    const ports = [
      { name: 'http', port: 80 },
      { name: 'echo', port: 7 },
    ];
    await objects.patch(virtualServiceType, 'web', { spec: { ports } });
    await until('both echo', () =>
      [1, 2].every((one) => rig.eyes.weight(`TCP ${rig.vip}:7`, `${rig.rip(one)}:7`)),
    );
    const held = await holdConnections(rig.network.client, {
      host: rig.vip,
      port: 7,
      connections: 2,
      everyMs: 200,
    });
    let told = '';
    const running = runCommand(['drain', ...pod, '--wait'], {}, (text) => (told += text));
    await until('it waits for the connection', () => told.includes('1 open connection'), {
      seen: () => told,
    });
    assert.deepEqual(rig.serving(), [2]);
    assert.doesNotMatch(told, /has ended/);
    assert.equal((await held.stop()).broken, 0);
    const { code, stderr } = await running;
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(told, /The drain has ended/);
    await runCommand(['undrain', ...pod]);
    await rig.untilServing(1, 2);
  });

  it('sends clients to pods that are ending while no other is left, and never to those of a drained node', async () => {
    for (const server of [1, 2]) await rig.cluster.objects.terminatePod(`web-${server}`, 30);
    const counts = await underTraffic(() => sleep(3000));
    assert.deepEqual([counts.failed, Object.keys(counts.byServer).length], [0, 2], JSON.stringify(counts));
    await rig.cluster.objects.createNode('worker');
    await rig.cluster.objects.patch(nodeType, 'worker', {
      metadata: { annotations: { [drainAnnotation]: 'new disks' } },
    });
    await rig.untilServing();
    const refused = await sendRequests(rig.network.client, { host: rig.vip, port: 80, count: 10 });
    assert.equal(refused.failed, 10, JSON.stringify(refused));
  });
});

describe('the rights that deploy/ grants', () => {
  it('were all that controller and director needed above', () => {
    const refused = rig.cluster.server.requests.filter(({ status }) => status === 403);
    assert.deepEqual(refused, []);
    const { used: usedRights } = rig.cluster.rights;
    for (const account of [controllerAccount, directorAccount]) {
      const user = accountUser(account);
      assert.ok(
        [...usedRights].some((right) => right.startsWith(`${user}: `)),
        user,
      );
    }
    assert.ok(usedRights.size > 25);
    const unused = [...grantedRights(readAccess())].filter((right) => !usedRights.has(right));
    console.log(`never needed here:\n  ${unused.join('\n  ')}`);
  });
});

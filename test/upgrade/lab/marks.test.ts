import assert from 'node:assert/strict';
import { suite, test, type TestContext } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { layOutPair } from '../../kernel/director-pair.ts';
import { allLost, iptables, MovingPair, noneLost } from '../../kernel/planned-move.ts';
import { LabDirector, productFile } from '../../lab/director-process.ts';
import { runKubeProxy } from '../../lab/kube-proxy.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { holdConnections, sendRequests, startServers } from '../../lab/traffic.ts';
import { until } from '../../support/until.ts';
import { locateRelease, type Release } from '../releases.ts';
import { firstWithFailover } from '../tested-releases.ts';

/** Version 0.1.0 had other packet marks. */
const releases: readonly Release[] = ['d7cb47d', firstWithFailover];

async function upgrade(director: LabDirector): Promise<void> {
  await director.stop();
  director.program = productFile;
  await director.start();
}

async function showRules({ host }: LabDirector): Promise<string> {
  return host.check(['sh', '-c', 'iptables-save; ip -4 rule; ip -6 rule']);
}

async function upgradeMarks(t: TestContext, release: Release): Promise<void> {
  const network = await layOutNetwork({ realServers: 2 });
  t.after(() => network.remove());
  await startServers(network.realServers, { http: [80] });
  const services = { busy: {}, idle: {}, persistent: { persistence: {} } };
  const objects = Object.entries(services).flatMap(([name, spec], index) => [
    virtualService(name, network.vip4(index), {
      portGrouping: 'Together',
      drain: { timeoutSeconds: 5 },
      ...spec,
    }),
    realServer(
      name,
      network.realServers.map(({ rip4 }) => rip4),
    ),
  ]);
  const director = new LabDirector(network.director, { 'all.yaml': file(labPool, ...objects) });
  director.program = locateRelease(release).program;
  await director.start();
  const marks = async () =>
    (await director.table()).flatMap((line) => /^-A -f (\d+)/.exec(line)?.[1] ?? []).map(Number);
  await until('it has all services', async () => (await showRules(director)).includes('0x4c560003'));
  await sendRequests(network.client, { host: network.vip4(2), port: 80, count: 1 });
  const job = { host: network.vip4(0), port: 80, http: true, connections: 5, everyMs: 200 };
  const held = await holdConnections(network.client, job);
  await upgrade(director);
  await sleep(15_000);
  assert.deepEqual(await marks(), [0x40000001, 0x4c560001, 0x4c560003]);
  const { opened, broken } = await held.stop();
  assert.deepEqual([opened, broken], [5, 0]);
  for (const index of [0, 1, 2]) {
    const { answered } = await sendRequests(network.client, {
      host: network.vip4(index),
      port: 80,
      count: 4,
    });
    assert.equal(answered, 4);
  }
}

for (const release of releases)
  test(`an upgrade from ${release} replaces the mark of an idle service, and a busy one keeps its connections`, (t) =>
    upgradeMarks(t, release));

async function startOldPair(t: TestContext): Promise<MovingPair> {
  const network = await layOutPair();
  let pair: MovingPair | undefined;
  t.after(async () => {
    pair?.close();
    await network.remove();
  });
  for (const host of network.directors) await runKubeProxy(host, []);
  pair = await MovingPair.start(network, locateRelease(firstWithFailover).program);
  return pair;
}

/** As the replacement of its pod does. */
async function replaceOwner(pair: MovingPair): Promise<void> {
  const [owner] = await pair.roles();
  await pair.move();
  await upgrade(owner);
  await sleep(5000);
}

suite('two directors beside kube-proxy, in the orders of docs/upgrade.md', () => {
  test('the standby first: no connection is lost, and no old passing mark stays', async (t) => {
    const pair = await startOldPair(t);
    const lost = await pair.countLostDuring(async () => {
      await upgrade((await pair.roles())[1]);
      await replaceOwner(pair);
    });
    assert.deepEqual(lost, noneLost);
    for (const director of pair.directors)
      await until('the old marks are gone', async () => !/0x4c56fff/.test(await showRules(director)));
  });

  test('the owner first: connections are lost, and cleanup removes the old rules', async (t) => {
    const pair = await startOldPair(t);
    assert.deepEqual(await pair.countLostDuring(() => replaceOwner(pair)), allLost);
    const [old] = await pair.roles();
    await old.stop();
    assert.match(await showRules(old), /fwmark 0x4c56fffd/);
    old.program = productFile;
    const { code, stdout } = await old.command(['cleanup', '--state-dir', old.stateDirectory]);
    assert.equal(code, 0, stdout);
    assert.doesNotMatch(await showRules(old), /4c56|LVS-/);
  });

  test('the owner first, with the rule that exempts the old mark: no connection is lost', async (t) => {
    const pair = await startOldPair(t);
    for (const { host } of pair.directors)
      await iptables(host, '-t nat -I POSTROUTING -m mark --mark 0x4c56fffd -j ACCEPT');
    const lost = await pair.countLostDuring(async () => {
      await replaceOwner(pair);
      await replaceOwner(pair);
    });
    assert.deepEqual(lost, noneLost);
  });
});

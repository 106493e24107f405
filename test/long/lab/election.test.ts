/** Directors come and go under traffic, and real servers fail for all of them. None of it may disturb the master. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { layOutElection, secondVip, vip } from '../../kernel/election-rig.ts';
import { until } from '../../support/until.ts';

const checked = { healthCheck: { tcp: {} } };

for (const [what, spec, deafMs] of [
  ['5 seconds', {}, 5000],
  ['90 seconds, with health checks', checked, 90_000],
] as const)
  test(`the master keeps its connections when a director with a higher address hears nobody for ${what}`, async (t) => {
    const rig = await layOutElection(t, 2, spec);
    const [first, second] = rig.directors;
    await rig.forward(second, false);
    await rig.start(first);
    await rig.untilServed(first);
    const countBroken = await rig.hold();
    await rig.start(second);
    await until('both are master: the control', () => rig.watch.owners(vip).length === 2);
    await sleep(deafMs);
    await rig.forward(second, true);
    await rig.untilSays(second, 'Owner', 'False Standby');
    assert.equal(await countBroken(), 0);
    await rig.untilServed(first);
  });

test('a third director is added before the others list it, and removed after they have dropped it', async (t) => {
  const rig = await layOutElection(t, 3, checked);
  const [first, second, third] = rig.directors;
  const pair = [first, second];
  await rig.start(first, pair);
  await rig.untilServed(first);
  await rig.start(second, pair);
  const countBroken = await rig.hold();
  const owners = await rig.watch.ownersDuring(vip, async () => {
    await rig.start(third);
    await rig.untilSays(third, 'Owner', 'False NoAdverts');
    for (const listed of [rig.directors, pair]) {
      for (const director of [second, first]) {
        await rig.start(director, listed);
        await sleep(5000);
      }
      await rig.untilSays(third, 'Owner', 'False Standby');
    }
  });
  assert.deepEqual(owners, [first.host.name], rig.readLogs());
  const later = await rig.watch.ownersDuring(vip, async () => {
    await third.stop();
    await third.command(['cleanup', '--state-dir', third.stateDirectory]);
    await sleep(2000);
  });
  assert.deepEqual(later, [first.host.name]);
  assert.equal(await countBroken(), 0);
});

test('the master is removed after the others have dropped it', async (t) => {
  const rig = await layOutElection(t, 3, checked);
  const [first, second, third] = rig.directors;
  await rig.start(third);
  await rig.untilServed(third);
  for (const director of [first, second]) await rig.start(director);
  const countBroken = await rig.hold();
  const owners = await rig.watch.ownersDuring(vip, async () => {
    for (const director of [first, second]) await rig.start(director, [first, second]);
    await sleep(10_000);
  });
  assert.deepEqual(owners, [third.host.name]);
  await third.command(['drain', 'director', '--wait', '--state-dir', third.stateDirectory]);
  await third.stop();
  await third.command(['cleanup', '--state-dir', third.stateDirectory]);
  assert.equal(await countBroken(), 0);
});

test('a director that waits for adverts takes over when the master is gone', async (t) => {
  const rig = await layOutElection(t, 3);
  const [first, second, third] = rig.directors;
  await rig.start(first, [first, second]);
  await rig.untilServed(first);
  await rig.start(third);
  await rig.untilSays(third, 'Owner', 'False NoAdverts');
  await rig.wire(...[0, 1, 2].map((index) => `set director-eth${index} down`));
  for (const ip of [vip, secondVip]) await rig.untilServed(third, ip);
});

test('nothing moves when a real server fails and recovers for all directors', async (t) => {
  const rig = await layOutElection(t, 2, checked);
  const [first, second] = rig.directors;
  const [, server] = rig.network.realServers;
  await rig.start(first);
  await rig.untilServed(first);
  await rig.start(second);
  await sleep(15_000);
  const owners = await rig.watch.ownersDuring(vip, async () => {
    await server.check(['iptables-legacy', '-I', 'INPUT', '-j', 'DROP']);
    await until('both notice', () => rig.directors.every((one) => readStatus(one).failing.length > 0));
    await sleep(10_000);
    // Also when the backup comes back with no memory of it.
    await rig.start(second);
    await sleep(15_000);
    await server.check(['iptables-legacy', '-D', 'INPUT', '-j', 'DROP']);
    await until('both notice', () => rig.directors.every((one) => readStatus(one).failing.length === 0));
    await sleep(10_000);
  });
  assert.deepEqual(owners, [first.host.name]);
});

const warningsOf = (director, reason) => readStatus(director).problems.filter((one) => one.reason === reason);

test('both directors warn when only the master rejects a service, and when their settings differ', async (t) => {
  const rig = await layOutElection(t, 2, checked);
  const [first, second] = rig.directors;
  const allWarn = (reason) => rig.directors.every((one) => warningsOf(one, reason).length > 0);
  first.edit('all.yaml', '"scheduler"', '"schedular"');
  await rig.start(first);
  await rig.start(second, rig.directors, { synchronizeConnections: false });
  await until('both warn', () => allWarn('ManifestsDiffer') && allWarn('SettingsDiffer'));
  assert.match(warningsOf(second, 'ManifestsDiffer')[0].message, /Compare VirtualService default\/web/);
  assert.match(
    warningsOf(first, 'SettingsDiffer')[0].message,
    /value of failover\.synchronizeConnections, so/,
  );
  await rig.start(second, [second, first]);
  await until('none warns', () =>
    rig.directors.every((one) => warningsOf(one, 'SettingsDiffer').length === 0),
  );
});

test('the virtual router ID is changed as the manual says, and the master keeps its connections', async (t) => {
  const rig = await layOutElection(t, 2, checked);
  const [first, second] = rig.directors;
  await rig.start(first);
  await rig.untilServed(first);
  await rig.start(second);
  const countBroken = await rig.hold();
  const owners = await rig.watch.ownersDuring(vip, async () => {
    await second.stop();
    assert.equal((await second.command(['cleanup', '--state-dir', second.stateDirectory])).code, 0);
    for (const director of rig.directors) {
      await rig.start(director, rig.directors, { virtualRouterId: 78 });
      await rig.untilServed(first);
    }
    await rig.untilSays(second, 'Owner', 'False Standby');
  });
  assert.ok(!owners.some((names) => names.includes(second.host.name)), owners.join());
  assert.equal(await countBroken(), 0);
});

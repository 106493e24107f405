/** Directors come and go under traffic, and real servers fail for all of them. None of it may disturb the master. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { hold, untilServed } from '../../site/harm.ts';
import { layOutTwoUplinks, secondVip, vip } from '../../site/set-ups.ts';
import { until } from '../../support/until.ts';

const checked = { healthCheck: { tcp: {} } };

for (const [what, spec, deafMs] of [
  ['5 seconds', {}, 5000],
  ['90 seconds, with health checks', checked, 90_000],
] as const)
  test(`the master keeps its connections when a director with a higher address hears nobody for ${what}`, async (t) => {
    const site = await layOutTwoUplinks(2, spec);
    t.after(() => site.remove());
    const [first, second] = site.directors;
    const bridges = ['clients', 'servers', 'second'];
    // Its links stay up.
    await site.wire(...bridges.map((_, n) => `set director2-eth${n} nomaster`));
    await site.startOne(first);
    await untilServed(site, first);
    const close = await hold(site);
    await site.startOne(second);
    await until('both are master: the control', () => site.watch.owners(vip).length === 2);
    await sleep(deafMs);
    await site.wire(...bridges.map((bridge, n) => `set director2-eth${n} master ${bridge}`));
    await site.untilSays(second, 'Owner', 'False Standby');
    assert.equal((await close()).broken, 0);
    await untilServed(site, first);
  });

test('a third director is added before the others list it, and removed after they have dropped it', async (t) => {
  const site = await layOutTwoUplinks(3, checked);
  t.after(() => site.remove());
  const [first, second, third] = site.directors;
  const pair = [first, second];
  await site.startOne(first, site.listing(pair));
  await untilServed(site, first);
  await site.startOne(second, site.listing(pair));
  const close = await hold(site);
  const owners = await site.watch.ownersDuring(vip, async () => {
    await site.startOne(third);
    await site.untilSays(third, 'Owner', 'False NoAdverts');
    for (const listed of [site.directors, pair]) {
      for (const director of [second, first]) {
        await site.startOne(director, site.listing(listed));
        await sleep(5000);
      }
      await site.untilSays(third, 'Owner', 'False Standby');
    }
  });
  assert.deepEqual(owners, [first.host.name], site.directors.map(({ log }) => log).join(''));
  const later = await site.watch.ownersDuring(vip, async () => {
    await third.stop();
    await third.command(['cleanup', '--state-dir', third.stateDirectory]);
    await sleep(2000);
  });
  assert.deepEqual(later, [first.host.name]);
  assert.equal((await close()).broken, 0);
});

test('the master is removed after the others have dropped it', async (t) => {
  const site = await layOutTwoUplinks(3, checked);
  t.after(() => site.remove());
  const [first, second, third] = site.directors;
  await site.startOne(third);
  await untilServed(site, third);
  for (const director of [first, second]) await site.startOne(director);
  const close = await hold(site);
  const owners = await site.watch.ownersDuring(vip, async () => {
    for (const director of [first, second]) await site.startOne(director, site.listing([first, second]));
    await sleep(10_000);
  });
  assert.deepEqual(owners, [third.host.name]);
  await third.command(['drain', 'director', '--wait', '--state-dir', third.stateDirectory]);
  await third.stop();
  await third.command(['cleanup', '--state-dir', third.stateDirectory]);
  assert.equal((await close()).broken, 0);
});

test('a director that waits for adverts takes over when the master is gone', async (t) => {
  const site = await layOutTwoUplinks(3);
  t.after(() => site.remove());
  const [first, second, third] = site.directors;
  await site.startOne(first, site.listing([first, second]));
  await untilServed(site, first);
  await site.startOne(third);
  await site.untilSays(third, 'Owner', 'False NoAdverts');
  await site.wire(...[0, 1, 2].map((index) => `set director-eth${index} down`));
  for (const ip of [vip, secondVip]) await untilServed(site, third, ip);
});

test('nothing moves when a real server fails and recovers for all directors', async (t) => {
  const site = await layOutTwoUplinks(2, checked);
  t.after(() => site.remove());
  const [first, second] = site.directors;
  const [, server] = site.network.realServers;
  await site.startOne(first);
  await untilServed(site, first);
  await site.startOne(second);
  await sleep(15_000);
  const owners = await site.watch.ownersDuring(vip, async () => {
    await server.check(['iptables', '-I', 'INPUT', '-j', 'DROP']);
    await until('both notice', () => site.directors.every((one) => readStatus(one).failing.length > 0));
    await sleep(10_000);
    // Also when the backup comes back with no memory of it.
    await site.startOne(second);
    await sleep(15_000);
    await server.check(['iptables', '-D', 'INPUT', '-j', 'DROP']);
    await until('both notice', () => site.directors.every((one) => readStatus(one).failing.length === 0));
    await sleep(10_000);
  });
  assert.deepEqual(owners, [first.host.name]);
});

const warningsOf = (director, reason) => readStatus(director).problems.filter((one) => one.reason === reason);

test('both directors warn when only the master rejects a service, and when their settings differ', async (t) => {
  const site = await layOutTwoUplinks(2, checked);
  t.after(() => site.remove());
  const [first, second] = site.directors;
  const allWarn = (reason) => site.directors.every((one) => warningsOf(one, reason).length > 0);
  first.edit('all.yaml', '"scheduler"', '"schedular"');
  await site.startOne(first);
  await site.startOne(second, { synchronizeConnections: false });
  await until('both warn', () => allWarn('ManifestsDiffer') && allWarn('SettingsDiffer'));
  assert.match(warningsOf(second, 'ManifestsDiffer')[0].message, /Compare VirtualService default\/web/);
  assert.match(
    warningsOf(first, 'SettingsDiffer')[0].message,
    /value of failover\.synchronizeConnections, so/,
  );
  await site.startOne(second, site.listing([second, first]));
  await until('none warns', () =>
    site.directors.every((one) => warningsOf(one, 'SettingsDiffer').length === 0),
  );
});

test('the virtual router ID is changed as the manual says, and the master keeps its connections', async (t) => {
  const site = await layOutTwoUplinks(2, checked);
  t.after(() => site.remove());
  const [first, second] = site.directors;
  await site.startOne(first);
  await untilServed(site, first);
  await site.startOne(second);
  const close = await hold(site);
  const owners = await site.watch.ownersDuring(vip, async () => {
    await second.stop();
    assert.equal((await second.command(['cleanup', '--state-dir', second.stateDirectory])).code, 0);
    for (const director of site.directors) {
      await site.startOne(director, { virtualRouterId: 78 });
      await untilServed(site, first);
    }
    await site.untilSays(second, 'Owner', 'False Standby');
  });
  assert.ok(!owners.some((names) => names.includes(second.host.name)), owners.join());
  assert.equal((await close()).broken, 0);
});

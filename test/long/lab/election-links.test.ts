/** Links other than the VRRP interface, on directors without health checks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { untilServed } from '../../site/harm.ts';
import { layOutTwoUplinks, secondVip, vip } from '../../site/set-ups.ts';
import { until } from '../../support/until.ts';

test('the addresses follow the link to the real servers, and outlast the director processes', async (t) => {
  const site = await layOutTwoUplinks(2);
  t.after(() => site.remove());
  const [first, second] = site.directors;
  await site.startOne(first);
  await untilServed(site, first);
  await site.startOne(second);
  await site.untilSays(second, 'Owner', 'False Standby');
  const owners = await site.watch.ownersDuring(vip, async () => {
    await site.wire('set director2-eth2 down', 'set director-eth2 down');
    await sleep(5000);
    await site.wire('set director-eth2 up', 'set director2-eth2 up');
    await untilServed(site, first, secondVip);
  });
  assert.deepEqual(owners, [first.host.name], 'a dead switch on the second uplink');

  await site.wire('set director-eth1 down');
  await untilServed(site, second);
  await until('the first says why', () =>
    readStatus(first).virtualServices.every(({ reason }) => reason === 'NoLink'),
  );
  await site.wire('set director-eth1 up');

  // The lifetimes are set after 15 seconds, and end a minute after the last renewal.
  await sleep(20_000);
  for (const director of site.directors) await director.kill();
  await sleep(75_000);
  for (const ip of [vip, secondVip]) assert.equal(site.watch.owners(ip).length, 1, ip);
});

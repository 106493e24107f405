/** Links other than the VRRP interface, on directors without health checks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { layOutElection, secondVip, vip } from '../../kernel/election-rig.ts';
import { until } from '../../support/until.ts';

test('the addresses follow the link to the real servers, and outlast the director processes', async (t) => {
  const rig = await layOutElection(t, 2);
  const [first, second] = rig.directors;
  await rig.start(first);
  await rig.untilServed(first);
  await rig.start(second);
  await rig.untilSays(second, 'Owner', 'False Standby');
  const owners = await rig.watch.ownersDuring(vip, async () => {
    await rig.wire('set director2-eth2 down', 'set director-eth2 down');
    await sleep(5000);
    await rig.wire('set director-eth2 up', 'set director2-eth2 up');
    await rig.untilServed(first, secondVip);
  });
  assert.deepEqual(owners, [first.host.name], 'a dead switch on the second uplink');

  await rig.wire('set director-eth1 down');
  await rig.untilServed(second);
  await until('the first says why', () =>
    readStatus(first).virtualServices.every(({ reason }) => reason === 'NoLink'),
  );
  await rig.wire('set director-eth1 up');

  // The lifetimes are set after 15 seconds, and end a minute after the last renewal.
  await sleep(20_000);
  for (const director of rig.directors) await director.kill();
  await sleep(75_000);
  for (const ip of [vip, secondVip]) assert.equal(rig.watch.owners(ip).length, 1, ip);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inBothFamilies } from '../lab/cache-site.ts';
import { imitateCalico } from '../lab/pod-networks.ts';
import { Moves } from '../site/moves.ts';
import { countLost } from '../site/streams.ts';
import { sleep } from './director-eyes.ts';

test('without nftables, the status names the setting of Calico with which a drain keeps connections', async (t) => {
  const moves = await Moves.layOut('SNAT', 2);
  const { site } = moves;
  t.after(() => site.remove());
  await site.start(undefined, { gatewayAddresses: [] });
  for (const { host } of site.directors) await imitateCalico(host);
  await sleep(10_000);
  const master = site.directors.find((one) => site.holds(one, moves.vips[0]));
  const advice = /iptablesMangleAllowAction:\s+Return/;
  assert.match((await master.status()).stdout, advice);

  for (const { host } of site.directors) await inBothFamilies(host, '-t mangle -F cali-PREROUTING');
  await sleep(5000);
  assert.doesNotMatch((await master.status()).stdout, advice);
  const streams = await moves.open(3);
  await site.drain(master);
  await sleep(5000);
  assert.ok(!site.holds(master, moves.vips[0]));
  assert.equal(await countLost(streams), 0);
});

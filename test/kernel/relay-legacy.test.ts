import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Moves } from '../site/moves.ts';
import { countLost } from '../site/streams.ts';
import { sleep } from './director-eyes.ts';

test('a kernel without nftables records routed connections in ipsets, and the status warns of them', async (t) => {
  const moves = await Moves.layOut('announcement=BGP SNAT', 2);
  const { site } = moves;
  t.after(() => site.remove());
  const [first, second] = site.directors;
  await site.start(undefined, { gatewayAddresses: [] });
  await moves.untilRing();
  await moves.leadTo(second);
  const streams = await moves.open(3);
  await moves.leadTo(first);
  assert.equal(await countLost(streams), 0);
  await sleep(3000);
  assert.match((await first.status()).stdout, /rules\s+name\s+ipsets/);
});

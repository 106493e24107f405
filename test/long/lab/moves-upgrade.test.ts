import assert from 'node:assert/strict';
import { test } from 'node:test';
import { productFile } from '../../lab/director-process.ts';
import { Moves } from '../../site/moves.ts';
import { countLost } from '../../site/streams.ts';
import { locateRelease } from '../../upgrade/releases.ts';

test('directors of 0.3.0 keep their routed connections through an upgrade, and then relay them', async (t) => {
  const moves = await Moves.layOut('announcement=BGP SNAT DR', 2);
  const { site } = moves;
  t.after(() => site.remove());
  const [first, second] = site.directors;
  for (const director of site.directors) director.program = locateRelease('084eba8').program;
  await site.start(undefined, { gatewayAddresses: [] });
  await moves.leadTo(first);
  const [busy, idle] = [await moves.open(2), await moves.open(2)];
  for (const director of site.directors) {
    director.program = productFile;
    await site.restart(director);
    assert.equal(await countLost(busy), 0);
  }
  await moves.untilRing();
  assert.equal(await countLost(idle), 0);
  await moves.leadTo(second);
  assert.equal(await countLost([...busy, ...idle]), 0);
});

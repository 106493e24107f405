import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { productFile } from '../../lab/director-process.ts';
import { Moves } from '../../site/moves.ts';
import { countLost } from '../../site/streams.ts';
import { locateRelease } from '../../upgrade/releases.ts';

test('directors of 0.3.0 keep their routed connections through an upgrade and a rollback', async (t) => {
  const moves = await Moves.layOut('announcement=BGP SNAT DR', 2);
  const { site } = moves;
  t.after(() => site.remove());
  const [first, second] = site.directors;
  const { program } = locateRelease('084eba8');
  for (const director of site.directors) director.program = program;
  await site.start(undefined, { gatewayAddresses: [] });
  await moves.leadTo(second);
  const [busy, idle] = [await moves.open(2), await moves.open(8)];
  for (const director of site.directors) {
    director.program = productFile;
    await site.restart(director);
    assert.equal(await countLost(busy), 0);
  }
  // One wakes up at each moment in which the directors may disagree about the ring.
  for (const stream of idle) await sleep(150).then(() => stream.send());
  assert.equal(await countLost(idle), 0);
  await moves.untilRing();
  await moves.leadTo(first);
  assert.equal(await countLost([...busy, ...idle]), 0);

  await moves.leadTo(second);
  for (const director of site.directors) {
    director.program = program;
    await site.restart(director);
    assert.equal(await countLost([...busy, ...idle, ...(await moves.open(1))]), 0);
    const rules = await director.host.check(['sh', '-c', 'iptables-save; ip6tables-save']);
    assert.doesNotMatch(rules, /lvs-open|0x60000008|LVS-PEERS-3/);
  }
});

for (const [version, release] of [
  ['0.4.0', '4448d51'],
  ['0.5.0', '553a870'],
])
  test(`a drain after a rollback to ${version} keeps the routed connections`, async (t) => {
    const moves = await Moves.layOut('announcement=BGP SNAT DR', 2);
    const { site } = moves;
    t.after(() => site.remove());
    const [first, second] = site.directors;
    await site.start(undefined, { gatewayAddresses: [] });
    await moves.untilRing();
    await moves.leadTo(second);
    const [busy, idle] = [await moves.open(2), await moves.open(2)];
    for (const director of site.directors) {
      director.program = locateRelease(release).program;
      await site.restart(director);
    }
    // 0.4.0 cannot read the record in nftables, and relays nothing until it has seen each connection.
    assert.equal(await countLost(busy), 0);
    if (version === '0.4.0') {
      await sleep(15_000);
      assert.match(JSON.stringify(readStatus(second).problems), /relays nothing yet/);
      assert.equal(await countLost(idle), 0);
    }
    await moves.untilRing();
    const young = await moves.open(2);
    await second.command(['drain', 'director', '--state-dir', second.stateDirectory]);
    await moves.leadTo(first);
    await sleep(5000);
    assert.deepEqual([await countLost(young), await countLost(busy), await countLost(idle)], [0, 0, 0]);
  });

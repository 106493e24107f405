import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { productFile } from '../../lab/director-process.ts';
import { Moves } from '../../site/moves.ts';
import { countLost } from '../../site/streams.ts';
import { locateRelease } from '../releases.ts';

test('the record of routed connections moves from the ipsets of 0.4.0 to nftables, and outlasts a flush', async (t) => {
  const moves = await Moves.layOut('announcement=BGP SNAT DR', 2);
  const { site } = moves;
  t.after(() => site.remove());
  const [first, second] = site.directors;
  const { program } = locateRelease('4448d51');
  for (const director of site.directors) director.program = program;
  await site.start(undefined, { gatewayAddresses: [] });
  await moves.untilRing();
  await moves.leadTo(second);
  const [busy, idle] = [await moves.open(2), await moves.open(3)];
  await moves.leadTo(first);
  const talking = setInterval(() => {
    for (const stream of busy) if (stream.isAnswered) stream.send();
  }, 100);
  t.after(() => clearInterval(talking));
  for (const director of [second, first]) {
    director.program = productFile;
    await site.restart(director);
    await director.waitUntil(
      'no rule names an ipset',
      async () =>
        !(await director.host.check(['sh', '-c', 'iptables-save; ip6tables-save'])).includes('-set lvs-'),
    );
  }
  clearInterval(talking);
  const all = [...busy, ...idle];
  assert.equal(await countLost(all), 0);

  for (const { host } of site.directors) await host.check(['nft', 'flush ruleset']);
  await sleep(5000);
  assert.equal(await countLost(all), 0, 'after the flush');
  for (const director of site.directors) assert.deepEqual(readStatus(director).problems, []);
  await second.host.check([
    'nft',
    'flush set ip lvs-operator-relay tcp-open; flush set ip6 lvs-operator-relay tcp-open',
  ]);
  assert.equal(await countLost(idle), idle.length, 'negative control');

  const own = await moves.open(2);
  first.program = program;
  await site.restart(first);
  assert.equal(await countLost([...own, ...(await moves.open(1))]), 0, 'after a rollback');
  assert.doesNotMatch(await first.host.check(['nft', 'list tables']), /lvs-operator$/m);
});

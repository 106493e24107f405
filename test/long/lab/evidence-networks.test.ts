import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { readStatus } from '../../kernel/director-eyes.ts';
import { interceptManifest, InterceptRig } from '../../kernel/intercept-rig.ts';
import { destination4 } from '../../lab/cache-site.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { layOutNetwork } from '../../lab/network.ts';

test('a cache that passes its check and takes no intercepted clients is named', async (t) => {
  const rig = await InterceptRig.start(await layOutNetwork());
  t.after(() => rig.remove());
  const director = new LabDirector(rig.site.director, {
    'cache.yaml': interceptManifest({ scheduler: 'rr' }),
  });
  await director.start();
  await rig.untilResponds('cache', director);
  await sleep(5000);
  await rig.site.caches[1].check('iptables -t nat -F PREROUTING'.split(' '));
  for (let count = 0; count < 60; count++) {
    void rig.sockets.ask(rig.site.client, destination4(count % 7), 80);
    await sleep(500);
  }
  assert.match(
    readStatus(director).virtualServices[0].message,
    /^Clients of 0\.0\.0\.0\/0 .* server 198\.51\.100\.12 .*REDIRECT/,
  );
  const { stdout } = await director.command([
    'connections',
    '--service',
    'cache',
    '--state-dir',
    director.stateDirectory,
  ]);
  assert.match(stdout, /default\/cache +198\.51\.100\.12:80 +SYN_RECV/);
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { untilServing } from '../../kernel/intercept-rig.ts';
import { destination4, destination6, layOutCacheSite } from '../../lab/cache-site.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { exampleManifest, fetchPage, startSquids } from '../../lab/squid.ts';
import { layOutNetwork } from '../../lab/network.ts';

it('examples/cache stores each page in one Squid, and survives the end of all', async (t) => {
  const site = await layOutCacheSite(await layOutNetwork({ realServers: 4 }));
  const sockets = new LabSockets();
  t.after(() => {
    sockets.close();
    return site.remove();
  });
  await startSquids(site, sockets);
  const director = new LabDirector(site.director, { 'cache.yaml': exampleManifest() });
  await director.start();
  await untilServing(director, 6);
  const fetchAll = async (): Promise<string[]> => {
    const results = [];
    for (const destination of [destination4, destination6])
      for (let n = 0; n < 7; n++) results.push(await fetchPage(site, sockets, destination(n), '/news'));
    return results;
  };

  const first = await fetchAll();
  assert.deepEqual(new Set(first), new Set(site.caches.map(({ name }) => `MISS from ${name}`)));
  assert.deepEqual(
    await fetchAll(),
    first.map((result) => result.replace('MISS', 'HIT')),
  );
  const { code, stdout } = await director.status();
  assert.equal(code, 0, stdout);
  assert.match(stdout, /no problems/i);

  site.caches[0]?.killAll();
  await untilServing(director, 4);
  assert.deepEqual(
    (await fetchAll()).map((result) => result.startsWith('MISS')),
    first.map((result) => result.endsWith('server1')),
  );

  for (const cache of site.caches) cache.killAll();
  await untilServing(director, 0);
  assert.deepEqual(new Set(await fetchAll()), new Set(['direct']));
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { untilServing } from '../../kernel/intercept-rig.ts';
import { destination4, destination6, layOutCacheSite } from '../../lab/cache-site.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { exampleManifest, fetchPage, startSquids } from '../../lab/squid.ts';
import { expectGuideOutput } from '../../lab/guide-output.ts';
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
  await expectGuideOutput(director, 'docs/guides/transparent-cache.md', 'Check the result');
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

  for (const cache of site.caches) {
    await cache.prepareForTunnel([]);
    await cache.ip([`addr add ${cache.rip4}/32 dev tunl0`, `addr add ${cache.rip6}/128 dev ip6tnl0 nodad`]);
  }
  director.edit('cache.yaml', 'method: DR', 'method: TUN');
  await director.waitForTable('TUN', (lines) => lines.filter((line) => line.includes(' -i ')).length === 6);
  assert.ok((await fetchAll()).every((result) => result.startsWith('HIT')));

  site.caches[0]?.killAll();
  await untilServing(director, 4);
  assert.deepEqual(
    (await fetchAll()).map((result) => result.startsWith('MISS')),
    first.map((result) => result.endsWith('server1')),
  );

  for (const cache of site.caches) cache.killAll();
  await untilServing(director, 0);
  assert.deepEqual(new Set(await fetchAll()), new Set(['direct']));

  await director.stop();
  assert.equal((await director.command(['cleanup', '--state-dir', director.stateDirectory])).code, 0);
  const traces = 'iptables-save; ip rule; ip -6 rule; ip route show table all; ip xfrm policy';
  assert.doesNotMatch(await director.host.check(['sh', '-ec', traces]), /LVS|0x6000008|19544/);
});

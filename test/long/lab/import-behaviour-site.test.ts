import assert from 'node:assert/strict';
import { it } from 'node:test';
import { chooseFeatures, makeScenario } from '../../unit/admin/import/behaviour/random-scenario.ts';
import { Site } from '../../unit/admin/import/behaviour/site.ts';

it('a site shows who has an address, however slowly its programs start', async (t) => {
  const site = await Site.open(makeScenario({ ...chooseFeatures(12), hasRoutes: true }));
  t.after(() => site.close());
  for (const [index, host] of site.network.directors.entries())
    await host.ip([`address add ${site.scenario.vips[index]}/32 dev eth0`]);
  const usual = await site.look();
  assert.match(usual, /150 on director, .*151 on director2, .* director has 0 route/);
  for (const host of site.network.directors) {
    const check = host.check.bind(host);
    t.mock.method(host, 'check', (argv: readonly string[]) => {
      // Node.js blocks until a child has executed its program.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
      return check(argv);
    });
  }
  assert.equal(await site.look(), usual);
});

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import type { LabDirector } from '../lab/director-process.ts';
import { sendRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { keepalivedPids } from './director-pair.ts';
import { hasRoutedVips, keeperMark, routedVips, startTwoSubnets, untilRouted } from '../site/set-ups.ts';
import type { Site } from '../site/site.ts';

/** keepalived can put routed addresses on a host by itself. It does not where they are not wanted any more. */

let site: Site;
let router: Awaited<ReturnType<typeof startTwoSubnets>>['router'];
before(async () => {
  ({ site, router } = await startTwoSubnets());
});
after(() => router.stop().then(() => site.remove()));

const listLocalRoutes = ({ host }: LabDirector): Promise<string> =>
  host.check(['ip', 'route', 'show', 'table', 'all', 'proto', '76', 'type', 'local']);

suite('routed addresses', () => {
  test('do not come back with keepalived after they were removed', async () => {
    const [keeper, other] = await site.roles(keeperMark);
    const [vip = ''] = routedVips;
    const isAnywhere = (): boolean => site.watch.owners(vip).length > 0;
    assert.ok(isAnywhere());
    const text = keeper.read('all.yaml');
    const itsService = /---\napiVersion: \S+\nkind: VirtualService\nmetadata: \{ name: web0 \}\n.*\n/;
    for (const director of site.directors) director.edit('all.yaml', itsService, '');
    await until('it is gone', () => !isAnywhere());
    for (const director of [other, keeper]) {
      for (const pid of keepalivedPids(director)) process.kill(pid, 'SIGTERM');
      await sleep(15_000);
      assert.ok(!isAnywhere());
      assert.ok(!(await listLocalRoutes(director)).includes(vip));
    }
    for (const director of site.directors) director.write('all.yaml', text);
    await untilRouted(site, site.directors);
  });

  test('that the kernel has removed are served while a router still leads clients there', async () => {
    const [keeper, other] = await site.roles(keeperMark);
    const countFailed = async (host: string): Promise<number> => {
      const job = { host, port: 80, count: 4, concurrency: 4 };
      return (await sendRequests(site.network.client, job)).failed;
    };
    await sleep(5000);
    router.staticRouteTo = other;
    await other.kill();
    await untilRouted(site, [keeper]);
    for (const vip of routedVips) assert.equal(await countFailed(vip), 0, vip);
    await other.host.ip(routedVips.map((vip) => `route del local ${vip} dev lo table local`));
    for (const vip of routedVips)
      assert.ok((await countFailed(vip)) > 0, `the control: ${vip} has no local route`);
    router.staticRouteTo = undefined;
    await other.start();
    await untilRouted(site, site.directors);
  });

  test('stay without a break when a director is started without failover', async () => {
    const [, other] = await site.roles(keeperMark);
    const before = readFileSync(other.configurationFile, 'utf8');
    await other.stop();
    writeFileSync(other.configurationFile, before.replace(/"failover":\{[^}]*\}/, '"driftCheckSeconds":1'));
    await other.start();
    // Longer than the lifetime that they had.
    for (let look = 0; look < 400; look++) {
      assert.ok(hasRoutedVips(site, other));
      await sleep(200);
    }
    await other.stop();
    writeFileSync(other.configurationFile, before);
    await other.start();
  });

  test('are gone after a clean-up', async () => {
    const [keeper] = await site.roles(keeperMark);
    await keeper.stop();
    const flags = ['--state-dir', keeper.stateDirectory, '--config', keeper.configurationFile];
    const { code, stderr } = await keeper.command(['cleanup', ...flags]);
    assert.equal(code, 0, stderr);
    await sleep(5000);
    assert.doesNotMatch(await keeper.host.check(['ip', '-o', 'link']), /lvs0/);
    assert.equal(await listLocalRoutes(keeper), '');
  });
});

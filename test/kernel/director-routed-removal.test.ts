import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import type { LabDirector } from '../lab/director-process.ts';
import { sendRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { keepalivedPids } from './director-pair.ts';
import { RoutedPair } from './routed-pair.ts';

/** keepalived can put routed addresses on a host by itself. It does not where they are not wanted any more. */

let pair: RoutedPair;
before(async () => {
  pair = await RoutedPair.start();
});
after(() => pair.remove());

const listLocalRoutes = ({ host }: LabDirector): Promise<string> =>
  host.check(['ip', 'route', 'show', 'table', 'all', 'proto', '76', 'type', 'local']);

suite('routed addresses', () => {
  test('do not come back with keepalived after they were removed', async () => {
    const [keeper, other] = await pair.untilElected();
    const [vip = ''] = pair.vips;
    const isAnywhere = (): boolean =>
      pair.directors.some((one) => pair.addressesOf(one).some((line) => line.startsWith(`${vip}/`)));
    assert.ok(isAnywhere());
    const text = keeper.read('web.yaml');
    const itsService = /---\napiVersion: \S+\nkind: VirtualService\nmetadata: \{ name: web0 \}\n.*\n/;
    for (const director of pair.directors) director.edit('web.yaml', itsService, '');
    await until('it is gone', () => !isAnywhere());
    for (const director of [other, keeper]) {
      for (const pid of keepalivedPids(director)) process.kill(pid, 'SIGTERM');
      await sleep(15_000);
      assert.ok(!isAnywhere());
      assert.ok(!(await listLocalRoutes(director)).includes(vip));
    }
    for (const director of pair.directors) director.write('web.yaml', text);
    await pair.untilOn(pair.directors);
  });

  test('that the kernel has removed are served while a router still leads clients there', async () => {
    const [keeper, other] = await pair.untilElected();
    const countFailed = async (host: string): Promise<number> => {
      const job = { host, port: 80, count: 4, concurrency: 4 };
      return (await sendRequests(pair.network.client, job)).failed;
    };
    await sleep(5000);
    pair.staticRouteTo = other;
    await other.kill();
    await pair.untilOn([keeper]);
    for (const vip of pair.vips) assert.equal(await countFailed(vip), 0, vip);
    await other.host.ip(pair.vips.map((vip) => `route del local ${vip} dev lo table local`));
    for (const vip of pair.vips)
      assert.ok((await countFailed(vip)) > 0, `the control: ${vip} has no local route`);
    pair.staticRouteTo = undefined;
    await other.start();
    await pair.untilOn(pair.directors);
  });

  test('stay without a break when a director is started without failover', async () => {
    const [, other] = await pair.untilElected();
    const before = readFileSync(pair.configurationFile, 'utf8');
    await other.stop();
    writeFileSync(pair.configurationFile, before.replace(/"failover":\{[^}]*\}/, '"driftCheckSeconds":1'));
    await other.start();
    // Longer than the lifetime that they had.
    for (let look = 0; look < 400; look++) {
      assert.ok(pair.hasAddresses(other));
      await sleep(200);
    }
    await other.stop();
    writeFileSync(pair.configurationFile, before);
    await other.start();
  });

  test('are gone after a clean-up', async () => {
    const [keeper] = await pair.untilElected();
    await keeper.stop();
    const flags = ['--state-dir', keeper.stateDirectory, '--config', pair.configurationFile];
    const { code, stderr } = await keeper.command(['cleanup', ...flags]);
    assert.equal(code, 0, stderr);
    await sleep(5000);
    assert.doesNotMatch(await keeper.host.check(['ip', '-o', 'link']), /lvs0/);
    assert.equal(await listLocalRoutes(keeper), '');
  });
});

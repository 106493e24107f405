import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { LabDirector } from '../lab/director-process.ts';
import { holdConnections, startRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { keepalivedPids } from './director-pair.ts';
import { hasRoutedVips, keeperMark, routedVips, startTwoSubnets, untilRouted } from '../site/set-ups.ts';
import type { Site } from '../site/site.ts';

/** Which directors have routed addresses when processes, hosts and networks fail. Each director is in a network of its own. */

/** Of addresses that no process renews, and a moment more. */
const lifetimeMs = 75_000;

let site: Site;
let router: Awaited<ReturnType<typeof startTwoSubnets>>['router'];
before(async () => {
  ({ site, router } = await startTwoSubnets());
});
after(() => router.stop().then(() => site.remove()));

function signal(directors: readonly LabDirector[], name: NodeJS.Signals): void {
  for (const { pid } of directors) process.kill(pid ?? assert.fail(), name);
}

/** Open connections and new requests, in both families. */
async function unnoticed(happening: () => Promise<void>): Promise<void> {
  const { client } = site.network;
  const held = await Promise.all(
    routedVips.map((host) => holdConnections(client, { host, port: 7, connections: 5, everyMs: 2000 })),
  );
  const requests = await Promise.all(
    routedVips.map((host) => startRequests(client, { host, port: 80, perSecond: 1 })),
  );
  await sleep(2000);
  await happening();
  await sleep(2000);
  const asked = await Promise.all(requests.map((one) => one.stop()));
  const counts = await Promise.all(held.map((one) => one.stop()));
  const lost = [...asked.map(({ failed }) => failed), ...counts.map(({ broken }) => broken)];
  assert.deepEqual(lost, [0, 0, 0, 0], JSON.stringify({ asked, counts }));
  for (const { opened } of counts) assert.equal(opened, 5);
}

suite('routed addresses', () => {
  for (const [name, count] of [
    ['leave a director that stands still, also the one that was to keep them', 1],
    ['stay on one when both directors stand still', 2],
  ] as const)
    test(name, async () => {
      const frozen = (await site.roles(keeperMark)).slice(0, count);
      await unnoticed(async () => {
        signal(frozen, 'SIGSTOP');
        await sleep(lifetimeMs + 20_000);
        assert.equal(site.directors.filter((one) => hasRoutedVips(site, one)).length, 1);
        signal(frozen, 'SIGCONT');
        await untilRouted(site, site.directors);
      });
    });

  test('come to a host without a director when the one that kept them has lost its power, and are its own', async () => {
    const [keeper, other] = await site.roles(keeperMark);
    await other.kill();
    await sleep(lifetimeMs);
    await untilRouted(site, [keeper]);
    await keeper.kill();
    await sleep(20_000);
    router.staticRouteTo = other;
    await site.network.unplug(keeper.host);
    await until('the other host has them', () => hasRoutedVips(site, other));
    await unnoticed(async () => {
      await other.start();
      await site.network.plugIn(keeper.host);
      router.staticRouteTo = undefined;
      await keeper.start();
      await sleep(lifetimeMs);
      await untilRouted(site, site.directors);
    });
  });

  test('have the same keeper when the clock is set forward', async () => {
    // Each director has told keepalived that it has its real servers.
    await sleep(5000);
    const [keeper] = await site.roles(keeperMark);
    for (const hours of ['+1', '+1', '+1', '+1', '-4']) {
      await keeper.host.check(['date', '-s', `${hours} hours`]);
      for (let look = 0; look < 16; look++) {
        await sleep(200);
        assert.ok(site.holds(keeper, keeperMark));
      }
    }
  });

  test('stay on both when the directors do not hear each other', async () => {
    const [{ host }] = await site.roles(keeperMark);
    const change = (how: string) =>
      host.check(['sh', '-c', `for c in INPUT OUTPUT; do iptables ${how} $c -p 112 -j DROP; done`]);
    await unnoticed(async () => {
      await change('-I');
      await until('both keep them', () => site.directors.every((one) => site.holds(one, keeperMark)));
      await sleep(lifetimeMs);
      assert.ok(site.directors.every((one) => hasRoutedVips(site, one)));
      await change('-D');
      await site.roles(keeperMark);
      await sleep(lifetimeMs);
      assert.ok(site.directors.every((one) => hasRoutedVips(site, one)));
    });
  });

  test('leave a director that has ended with keepalived, also the one that was to keep them', async () => {
    const [keeper, other] = await site.roles(keeperMark);
    await unnoticed(async () => {
      for (const pid of keepalivedPids(keeper)) process.kill(pid, 'SIGTERM');
      await keeper.stop();
      await sleep(lifetimeMs);
      await untilRouted(site, [other]);
      await keeper.start();
      await untilRouted(site, site.directors);
    });
  });
});

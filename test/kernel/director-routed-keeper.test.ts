import assert from 'node:assert/strict';
import { after, before, suite, test, type TestContext } from 'node:test';
import type { LabDirector } from '../lab/director-process.ts';
import { holdConnections, startRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { keepalivedPids } from './director-pair.ts';
import { RoutedPair } from './routed-pair.ts';

/** Which directors have routed addresses when processes, hosts and networks fail. Each director is in a network of its own. */

/** Of addresses that no process renews, and a moment more. */
const lifetimeMs = 75_000;

let pair: RoutedPair;
before(async () => {
  pair = await RoutedPair.start();
});
after(() => pair.remove());

function signal(directors: readonly LabDirector[], name: NodeJS.Signals): void {
  for (const { pid } of directors) process.kill(pid ?? assert.fail(), name);
}

/** Open connections and new requests, in both families. */
async function unnoticed(t: TestContext, happening: () => Promise<void>): Promise<void> {
  const { client } = pair.network;
  const held = await Promise.all(
    pair.vips.map((host) => holdConnections(client, { host, port: 7, connections: 5, everyMs: 2000 })),
  );
  const requests = await Promise.all(
    pair.vips.map((host) => startRequests(client, { host, port: 80, perSecond: 1 })),
  );
  await sleep(2000);
  await happening();
  await sleep(2000);
  const failed = (await Promise.all(requests.map((one) => one.stop()))).map((one) => one.failed);
  const counts = await Promise.all(held.map((one) => one.stop()));
  t.diagnostic(JSON.stringify({ failed, counts }));
  assert.deepEqual([...failed, ...counts.map(({ broken }) => broken)], [0, 0, 0, 0]);
  for (const { opened } of counts) assert.equal(opened, 5);
}

suite('routed addresses', () => {
  for (const [name, count] of [
    ['leave a director that stands still, also the one that was to keep them', 1],
    ['stay on one when both directors stand still', 2],
  ] as const)
    test(name, async (t) => {
      const frozen = (await pair.untilElected()).slice(0, count);
      await unnoticed(t, async () => {
        signal(frozen, 'SIGSTOP');
        await sleep(lifetimeMs + 20_000);
        assert.equal(pair.directors.filter((one) => pair.hasAddresses(one)).length, 1);
        signal(frozen, 'SIGCONT');
        await pair.untilOn(pair.directors);
      });
    });

  test('come to a host without a director when the one that kept them has lost its power, and are its own', async (t) => {
    const [keeper, other] = await pair.untilElected();
    await other.kill();
    await sleep(lifetimeMs);
    await pair.untilOn([keeper]);
    await keeper.kill();
    await sleep(20_000);
    await pair.unplug(keeper);
    await until('the other host has them', () => pair.hasAddresses(other));
    await unnoticed(t, async () => {
      await other.start();
      await pair.plugIn(keeper);
      await keeper.start();
      await sleep(lifetimeMs);
      await pair.untilOn(pair.directors);
    });
  });

  test('have the same keeper when the clock is set forward', async () => {
    // Each director has told keepalived that it has its real servers.
    await sleep(5000);
    const [keeper] = await pair.untilElected();
    for (const hours of ['+1', '+1', '+1', '+1', '-4']) {
      await keeper.host.check(['date', '-s', `${hours} hours`]);
      for (let look = 0; look < 16; look++) {
        await sleep(200);
        assert.ok(pair.isRoutedMaster(keeper));
      }
    }
  });

  test('stay on both when the directors do not hear each other', async (t) => {
    const [{ host }] = await pair.untilElected();
    const change = (how: string) =>
      host.check(['sh', '-c', `for c in INPUT OUTPUT; do iptables-legacy ${how} $c -p 112 -j DROP; done`]);
    await unnoticed(t, async () => {
      await change('-I');
      await until('both keep them', () => pair.directors.every((one) => pair.isRoutedMaster(one)));
      await sleep(lifetimeMs);
      assert.ok(pair.directors.every((one) => pair.hasAddresses(one)));
      await change('-D');
      await pair.untilElected();
      await sleep(lifetimeMs);
      assert.ok(pair.directors.every((one) => pair.hasAddresses(one)));
    });
  });

  test('leave a director that has ended with keepalived, also the one that was to keep them', async (t) => {
    const [keeper, other] = await pair.untilElected();
    await unnoticed(t, async () => {
      for (const pid of keepalivedPids(keeper)) process.kill(pid, 'SIGTERM');
      await keeper.stop();
      await sleep(lifetimeMs);
      await pair.untilOn([other]);
      await keeper.start();
      await pair.untilOn(pair.directors);
    });
  });
});

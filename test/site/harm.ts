import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { sleep } from '../kernel/director-eyes.ts';
import { holdConnections, sendRequests, startRequests } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import type { Site, SiteDirector } from './site.ts';

const perSecond = 10;
const everyMs = 500;
/** Connections that open while the addresses move. */
const lostAtChange = 2;

/** What clients have noticed: new requests that failed, and connections older than 5 seconds that broke. */
type Harm = Readonly<Record<'failed' | 'broken' | 'pauseMs', number>>;

/** Opens busy connections, and waits until they are synchronized. @returns a function that closes them */
export async function hold({ client, network }: Site, vips = [network.vip4(0)], connections = 5) {
  const held = await Promise.all(
    vips.map((host) => holdConnections(client, { host, port: 7, connections, everyMs })),
  );
  await sleep(6000);
  return async (): Promise<Omit<Harm, 'failed'>> => {
    await sleep(5000);
    const counts = await Promise.all(held.map((one) => one.stop()));
    for (const { opened } of counts) assert.equal(opened, connections);
    return {
      broken: counts.reduce((sum, { broken }) => sum + broken, 0),
      pauseMs: Math.max(...counts.map(({ longestGapMs }) => longestGapMs)) - everyMs,
    };
  };
}

/** What clients of `startEveryMethod` notice while this happens and for 5 seconds after it. */
export async function harmOf(site: Site, t: TestContext, happening: () => Promise<void>): Promise<Harm> {
  const { vip4, vip6 } = site.network;
  const close = await hold(
    site,
    [1, 2, 3].flatMap((n) => [vip4(n), vip6(n)]),
    2,
  );
  const requests = await startRequests(site.client, { host: vip4(0), port: 80, perSecond });
  await happening();
  const ofConnections = await close();
  const { failed, failures } = await requests.stop();
  console.log(`measured: ${t.name}: ${JSON.stringify({ failed, ...ofConnections, failures })}`);
  return { failed, ...ofConnections };
}

/** Only requests of the time between two owners have failed. `npm run bench -- failover` measures that time. */
export function assertMoved({ failed, broken, pauseMs }: Harm): void {
  assert.ok(failed <= lostAtChange + (perSecond * pauseMs) / 1000, `${failed} failed in ${pauseMs} ms`);
  assert.equal(broken, 0);
}

export function assertUnnoticed({ failed, broken }: Harm): void {
  assert.deepEqual([failed, broken], [0, 0]);
}

export async function untilServed(site: Site, by: SiteDirector, ip = site.network.vip4(0)): Promise<void> {
  await site.watch.untilOwned(ip, by.host);
  const job = { host: ip, port: 80, count: 3, timeoutMs: 1000 };
  await until(`${ip} is served`, async () => (await sendRequests(site.client, job)).failed === 0);
}

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { serveEcho } from './echo-rig.ts';

/** Somebody sets the clock of the host, or a time server corrects it by hours. */

const rig = serveEcho({ drain: { timeoutSeconds: 120 } });

describe('a clock that is set', () => {
  it('neither ends a drain nor prolongs it', async () => {
    const { network, director, eyes, service, hold } = rig();
    const held = await hold(10, 100);
    director.remove('echo-12.yaml');
    await until('the drain begins', () => eyes.weight(service, '198.51.100.12:7') === 0);
    const beganMs = performance.now();
    for (const hours of ['+5', '-9']) {
      const from = director.log.length;
      await network.director.check(['date', '-s', `${hours} hours`]);
      await director.waitForLog(/the clock of this host was set/, { from });
      await sleep(5000);
      assert.equal(eyes.weight(service, '198.51.100.12:7'), 0, 'it still drains');
    }
    await until('the drain ends', () => eyes.weight(service, '198.51.100.12:7') === undefined, {
      timeoutMs: 600_000,
    });
    const tookMs = performance.now() - beganMs;
    assert.ok(tookMs > 110_000, `${tookMs} ms`);
    await sleep(2000);
    assert.deepEqual((await held.stop()).brokenByServer, { server2: 5 });
  });
});

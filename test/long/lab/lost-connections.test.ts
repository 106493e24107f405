import assert from 'node:assert/strict';
import { it } from 'node:test';
import { QuickStartSite } from '../../site/quick-start-site.ts';

/** On the lab's clock. It allows for one more retransmission than the target, which `bench -- failover` measures. */
for (const directors of [2, 3])
  it(`with ${directors} directors, a busy client learns at once that its SNAT connection has died with the master`, async (test) => {
    const site = new QuickStartSite();
    await site.start(directors);
    test.after(() => site.remove());
    for (let cut = 0; cut < directors; cut++) {
      const { openMs } = await site.cutPower();
      assert.ok(openMs < 4000, `${openMs} ms`);
    }
  });

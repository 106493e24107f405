import assert from 'node:assert/strict';
import { it } from 'node:test';
import { watchSilence } from '../lab/silence.ts';

for (const [share, seconds] of [
  [1, 10],
  [0.25, 40],
])
  it(`with ${share} of a core, a silence of 10 s takes ${seconds} s since the last output`, (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const onSilent = t.mock.fn();
    const watch = watchSilence(10_000, onSilent, () => share);
    t.mock.timers.tick(9000);
    watch.refresh();
    t.mock.timers.tick((seconds - 1) * 1000);
    assert.equal(onSilent.mock.callCount(), 0);
    t.mock.timers.tick(1000);
    assert.equal(onSilent.mock.callCount(), 1);
  });

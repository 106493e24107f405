import assert from 'node:assert/strict';
import { it } from 'node:test';
import { DecisionTimer } from '../../../src/controller/decision-timer.ts';
import { FakeTime } from '../lib/kube/fake-time.ts';

it('no kept address is free too early because the clock of the controller is set', () => {
  const time = { monotonicMs: 5000, wallMs: Date.UTC(2026, 0, 1) };
  const clock = { monotonicMs: () => time.monotonicMs, wallMs: () => time.wallMs };
  const timer = new DecisionTimer({ clock, timers: { after: () => () => {} }, decide: () => {} });
  time.monotonicMs += 1000;
  time.wallMs += 365 * 86_400_000;
  assert.equal(timer.wallMs(), Date.UTC(2026, 0, 1, 0, 0, 1));
});

it('decides at once about a single change, and less often the longer a burst lasts', () => {
  const time = new FakeTime();
  let decisions = 0;
  const timer = new DecisionTimer({ clock: time, timers: time, decide: () => decisions++ });
  const decisionsIn = (burstMs: number): number => {
    const before = decisions;
    for (let ms = 0; ms < burstMs; ms += 5) {
      timer.onChange('soon');
      time.advance(5);
    }
    return decisions - before;
  };
  assert.equal(decisionsIn(15), 1);
  assert.equal(decisionsIn(200), 4);
  decisionsIn(2000);
  assert.equal(decisionsIn(4000), 10);
  time.advance(1000);
  assert.equal(decisionsIn(15), 1);
  assert.equal(decisionsIn(50), 1);
});

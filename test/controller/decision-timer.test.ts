import assert from 'node:assert/strict';
import { it } from 'node:test';
import { DecisionTimer } from '../../src/controller/decision-timer.ts';
import { FakeTime } from '../kube/fake-time.ts';

it('no kept address is free too early because the clock of the controller is set', () => {
  const time = { monotonicMs: 5000, wallMs: Date.UTC(2026, 0, 1) };
  const clock = { monotonicMs: () => time.monotonicMs, wallMs: () => time.wallMs };
  const timer = new DecisionTimer({ clock, timers: { after: () => () => {} }, decide: () => {} });
  time.monotonicMs += 1000;
  time.wallMs += 365 * 86_400_000;
  assert.equal(timer.wallMs(), Date.UTC(2026, 0, 1, 0, 0, 1));
});

it('decides at once about a single change, and ten times a second in a burst', () => {
  const time = new FakeTime();
  let decisions = 0;
  const timer = new DecisionTimer({ clock: time, timers: time, decide: () => void decisions++ });
  timer.onChange('soon');
  time.advance(15);
  assert.equal(decisions, 1);
  for (let change = 0; change < 200; change++) {
    timer.onChange('soon');
    time.advance(5);
  }
  assert.equal(decisions, 11);
});

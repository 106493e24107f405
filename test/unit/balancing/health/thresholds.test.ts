import assert from 'node:assert/strict';
import { it } from 'node:test';
import { dampCheckState, detectIsolation, newFlapHistory } from '#health/pure';

it('flap damping forgets a failure after ten minutes', () => {
  for (const [minutes, isUp] of [
    [9, false],
    [11, true],
  ]) {
    let history = newFlapHistory(true);
    for (const atMs of [0, minutes * 60_000])
      history = dampCheckState(dampCheckState(history, false, atMs).history, true, atMs + 5000).history;
    assert.equal(history.isUp, isUp);
  }
});

it('the loss of one of two racks is no isolation', () => {
  const detect = (failing: number) =>
    detectIsolation({
      services: [1, 2].map(() => ({ tenant: 'a', serving: 6, failing })),
      failingHosts: 2 * failing,
      isUplinkDown: false,
      wasIsolated: false,
    });
  assert.deepEqual([detect(3), detect(4)], [undefined, 'MostServersFail']);
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { RoutedTraffic } from '../../../../src/director/host/routed-traffic.ts';

/** Looks once a second at one service with these counts of packets. */
function lookAt(counts: readonly bigint[]): {
  readonly isQuiet: boolean;
  readonly isStillRoutedHere: boolean;
} {
  const traffic = new RoutedTraffic();
  let last = traffic.check([], new Map(), 0);
  for (const [second, packetsIn] of counts.entries())
    last = traffic.check(['web'], new Map([['web', { packetsIn }]]), second * 1000);
  return { isQuiet: last.quiet.has('web'), isStillRoutedHere: last.isStillRoutedHere };
}

const seconds = (length: number, count: (second: number) => number): bigint[] =>
  Array.from({ length }, (_, second) => BigInt(count(second)));

describe('routers', () => {
  it('have the time to lead clients elsewhere', () => {
    assert.deepEqual(lookAt(seconds(10, () => 5)), { isQuiet: false, isStillRoutedHere: false });
    assert.deepEqual(lookAt(seconds(5, (second) => second)), { isQuiet: false, isStillRoutedHere: false });
  });

  it('lead nobody here any more when packets have stopped', () => {
    assert.deepEqual(lookAt(seconds(13, (second) => Math.min(second, 2))), {
      isQuiet: true,
      isStillRoutedHere: false,
    });
  });

  it('still lead clients here when packets do not stop', () => {
    assert.deepEqual(lookAt(seconds(12, (second) => second)), { isQuiet: false, isStillRoutedHere: true });
  });
});

it('new clients show that routers still lead here, once they have had time to converge', () => {
  const traffic = new RoutedTraffic();
  const found = [0, 2, 2, 3, 3, 0].map((count, step) => traffic.hasNewClients(count, 5000 * step));
  assert.deepEqual(found, [false, false, false, true, true, false]);
});

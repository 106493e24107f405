import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { StartupHold } from '../../../../src/controller/endpoints/startup-hold.ts';

/** @param lists the addresses that each list lacks of the two known ones, or an error. @returns what happens when */
async function play(...lists): Promise<readonly string[]> {
  const [events, timers] = [[], []];
  let nowMs = 1000;
  const hold = new StartupHold({
    countRemovals: () => ({ existing: 2, removed: new Set(lists.shift().map((ip) => `shop/web ${ip}`)) }),
    relist: () => {
      events.push(`list at ${nowMs}`);
      return lists[0] instanceof Error ? Promise.reject(lists.shift()) : Promise.resolve();
    },
    onEnd: (realServer) =>
      events.push(`${realServer} ${hold.isRemovalHeld(realServer, 'a') ? 'held' : 'free'}`),
    clock: { monotonicMs: () => nowMs },
    timers: { after: (delayMs, run) => (timers.push([delayMs, run]), () => {}) },
    logger: { info() {}, warn() {}, error() {} },
  });
  hold.begin(new AbortController().signal);
  events.push(['a', 'c'].filter((ip) => hold.isRemovalHeld('shop/web', ip)).join() || 'none');
  for (await setImmediate(); timers.length > 0 && events.length < 9; await setImmediate()) {
    const [delayMs, run] = timers.shift();
    nowMs += Math.max(0, delayMs);
    run();
  }
  return [...new Set(events)];
}

describe('a controller that starts', () => {
  const all = ['a', 'b'];

  for (const [what, lists, expected] of [
    ['removes a few endpoints at once', [['a']], ['none']],
    [
      'removes all only after a second list, five seconds later',
      [all, all],
      ['a', 'list at 6000', 'shop/web free'],
    ],
    [
      'keeps them while it cannot list',
      [all, new Error('down'), all],
      ['a', 'list at 6000', 'list at 11000', 'shop/web free'],
    ],
    [
      'waits anew if the lists disagree',
      [all, ['a', 'c'], ['a', 'c']],
      ['a', 'list at 6000', 'list at 11000', 'shop/web free'],
    ],
  ] as const)
    it(what, async () => assert.deepEqual(await play(...lists), expected));
});

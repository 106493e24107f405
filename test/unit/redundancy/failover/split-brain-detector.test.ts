import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseIpAddress } from '#base';
import { SplitBrainDetector } from '../../../../src/redundancy/failover/election/split-brain-detector.ts';
import type { VipBinding } from '#host-network';

const vip = parseIpAddress('192.0.2.10');
const own = {
  ownBindings: [{ vip, device: 'eth0', announce: true }] as readonly VipBinding[],
  canRecognizeDirectors: true,
};
const byDirector = { vip, hardwareAddress: '02:00:00:00:00:02', isDirector: true };
const byOther = { ...byDirector, isDirector: false };

it('another director has an address too as long as it answers, and clients hear when it does not any more', () => {
  let hasSplitBrain = true;
  let nowMs = 0;
  const announcedMs: number[] = [];
  const replies = [byDirector];
  const watch: SplitBrainDetector = new SplitBrainDetector({
    probeDuplicates: () => {
      if (hasSplitBrain) replies.push(byDirector);
    },
    announceVips: () => {
      announcedMs.push(nowMs);
      return new Map();
    },
  });
  const found: string[] = [];
  for (; nowMs <= 40_000; nowMs += 1000) {
    watch.receive(replies.splice(0), true, nowMs);
    if (nowMs === 20_000) hasSplitBrain = false;
    found.push(watch.hasSplitBrain(own, nowMs) ? '2' : '1');
  }
  assert.match(found.join(''), /^1{5,9}2{12,24}1+$/);
  assert.deepEqual(announcedMs, [21_000]);
});

it('an announcement of a host that lacks the address is corrected once its reply is overdue', () => {
  const announcedMs: number[] = [];
  let nowMs = 0;
  const watch = new SplitBrainDetector({
    probeDuplicates: () => {},
    announceVips: () => {
      announcedMs.push(nowMs);
      return new Map();
    },
  });
  for (; nowMs <= 10_000; nowMs += 250) {
    if (nowMs % 1000 === 0) watch.receive(nowMs === 0 ? [byOther] : [], true, nowMs);
    assert.equal(watch.hasSplitBrain(own, nowMs), false);
  }
  assert.deepEqual(announcedMs, [1000]);
});

it('an address that has moved is no reason to complain or to announce it', () => {
  const watch = new SplitBrainDetector({
    probeDuplicates: () => assert.fail(),
    announceVips: () => assert.fail(),
  });
  for (const nowMs of [0, 10_000]) {
    watch.receive([byDirector], true, nowMs);
    assert.equal(watch.hasSplitBrain({ ...own, ownBindings: [] }, nowMs), false);
  }
});

it('a host that goes on claiming an address where directors are not known is a stranger, unless a director claims one, too', () => {
  const watch = new SplitBrainDetector({ probeDuplicates: () => {}, announceVips: () => new Map() });
  const other = { ...byDirector, vip: parseIpAddress('192.0.2.11') };
  assert.deepEqual(watch.receive([byOther], true, 0), [], 'the address may just have moved');
  assert.deepEqual(watch.receive([byOther], true, 5000), [byOther]);
  assert.equal(watch.hasSplitBrain(own, 5000), false);
  assert.deepEqual(watch.receive([byOther], false, 5000), [], 'no director would be known here');
  assert.equal(watch.hasSplitBrain({ ...own, canRecognizeDirectors: false }, 5000), true);
  assert.deepEqual(watch.receive([byOther, other], true, 6000), []);
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseIpAddress, type IpAddress } from '#base';
import { HolderMonitor } from '../../../../src/redundancy/failover/election/holder-monitor.ts';
import type { VipBinding } from '#host-network';

/** A backup with this many VIPs, all of which the master holds at first. */
function watchVips(count: number, { dropsProbes = false } = {}) {
  const bindings = Array.from({ length: count }, (_, n) => ({
    vip: parseIpAddress(`10.0.${n >> 8}.${n & 255}`),
    device: 'eth0',
    announce: true,
  }));
  const held = new Set(bindings.map(({ vip }) => vip));
  const replies: IpAddress[] = [];
  const sent = { probes: 0, resolutions: 0 };
  const answering = (asked: readonly VipBinding[]) => asked.filter(({ vip }) => held.has(vip));
  const watch = new HolderMonitor({
    probeDuplicates: (asked) => {
      sent.probes += asked.length;
      if (!dropsProbes) replies.push(...answering(asked).map(({ vip }) => vip));
    },
    probeForVips: (asked) => (sent.resolutions += asked.length),
    listProbeReplies: (asked) => new Map(answering(asked).map((one) => [one, '02:00:00:00:00:01'])),
  });
  let nowMs = 0;
  /** @returns every VIP that was reported meanwhile */
  const run = (seconds: number): readonly IpAddress[] => {
    const reported = new Set<IpAddress>();
    for (let n = 0; n < seconds; n++) {
      watch.watch(bindings);
      watch.runProbeRound(replies.splice(0), (nowMs += 1000));
      for (const { vip } of watch.unheld) reported.add(vip);
    }
    return [...reported];
  };
  return { watch, held, sent, run };
}

it('a VIP among 1,000 that the master loses is reported within 30 s, until it is back', () => {
  const { watch, held, sent, run } = watchVips(1000);
  assert.deepEqual(run(60), []);
  assert.equal(sent.resolutions, 0, 'the neighbour table stays empty');
  const lost = parseIpAddress('10.0.3.7');
  held.delete(lost);
  assert.deepEqual(run(30), [lost]);
  held.add(lost);
  run(7);
  assert.deepEqual(watch.unheld, []);
});

it('a gap of three seconds is not reported', () => {
  const { held, run } = watchVips(1);
  const vips = [...held];
  held.clear();
  assert.deepEqual(run(3), []);
  for (const vip of vips) held.add(vip);
  assert.deepEqual(run(60), []);
});

it('a switch that drops probes without a sender causes no alarm', () => {
  assert.deepEqual(watchVips(200, { dropsProbes: true }).run(120), []);
});

it('the probes are bounded while no VIP is held, and all are found', () => {
  const { held, sent, run } = watchVips(500);
  held.clear();
  assert.equal(run(60).length, 500);
  assert.ok(sent.probes + sent.resolutions <= 60 * 64);
});

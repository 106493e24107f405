import assert from 'node:assert/strict';
import { it } from 'node:test';
import { PacketLoad } from '../../../../src/director/host/packet-load.ts';

it('a host is saturated only while it sends many packets and one CPU is half used by them', () => {
  let [packets, ticks] = [0, 0];
  const load = new PacketLoad((path) =>
    path === '/proc/stat'
      ? `cpu0 1 2 3 4 5 6 7 8\ncpu1 1 2 3 4 5 6 ${ticks} 8\n`
      : `  eth0: 1 2 3  4 5 6 7 8 9  ${packets} 0\n`,
  );
  const levels = [
    [9000, 90],
    [9000, 20],
    [9000, 20],
    [9000, 60],
    [100, 60],
  ].map(([sent, used], second) => {
    packets += sent;
    ticks += used;
    return load.read(1000 * second);
  });
  assert.deepEqual(levels, ['quiet', 'busy', 'busy', 'saturated', 'quiet']);
});

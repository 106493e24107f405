import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseIpAddress } from '#base';
import { PeerRoles } from '../../../../src/director/status/peer-roles.ts';
import { FakeTime } from '../../lib/kube/fake-time.ts';

const [own, other] = [parseIpAddress('192.0.2.1'), parseIpAddress('192.0.2.2')];
const report = { name: 'a', version: '1', state: 'Ready', reason: 'Serving', role: 'Master' } as const;

/** The other director repeats what this one sends, or else says `heard`. */
function open(addresses: readonly string[] = ['192.0.2.10']) {
  const time = new FakeTime();
  const world = { heard: undefined as Buffer | undefined, echoes: true, changes: 0 };
  const roles = new PeerRoles({
    directors: [own, other],
    peers: {
      send: (bytes) => {
        if (world.echoes) world.heard = bytes;
      },
      lastMessagesOf: () => new Map(world.heard === undefined ? [] : [[other, world.heard]]),
    },
    clock: time,
    timers: time,
    describeSelf: () => ({ ...report, addresses }),
    findOwnAddress: () => own,
    onChange: () => world.changes++,
  });
  return { time, world, peer: () => roles.current.peers?.[0] };
}

it('a director keeps what another says, and changes its status only when that changes', () => {
  const { time, world, peer } = open();
  time.advance(60_000);
  assert.deepEqual(peer()?.report, { ...report, addresses: ['192.0.2.10'] });
  Object.assign(world, { echoes: false, heard: undefined });
  time.advance(60_000);
  assert.deepEqual([peer()?.isResponding, peer()?.report?.name, world.changes], [false, 'a', 2]);
  assert.match(peer()?.silentSince ?? '', /^2026-01-01T00:00:5/);
});

it('another director is not called silent before it has had time to speak', () => {
  const { time, world, peer } = open();
  world.echoes = false;
  time.advance(6000);
  assert.deepEqual([peer()?.isResponding, peer()?.silentSince], [false, undefined]);
  time.advance(2000);
  assert.notEqual(peer()?.silentSince, undefined);
});

it('the state of a director with many VIPs fits into one packet', () => {
  const { time, world, peer } = open(Array.from({ length: 500 }, (_, index) => `2001:db8::${index}`));
  time.advance(0);
  assert.ok(Number(world.heard?.length) < 1200);
  assert.equal(peer()?.report?.role, 'Master');
});

it('a malformed state is unknown', () => {
  for (const text of ['LD', 'LDnull', 'LD{"name":1}']) {
    const { time, world, peer } = open();
    Object.assign(world, { echoes: false, heard: Buffer.from(text) });
    time.advance(0);
    assert.deepEqual(peer(), { address: other, isResponding: true, report: undefined });
  }
});

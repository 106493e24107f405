import assert from 'node:assert/strict';
import { it } from 'node:test';
import { formatTime } from '#base';
import { ServerClock } from '#kube';

it('the time of day is that of the API server, whatever happens to the clock of the host', () => {
  const host = { nowMs: 1000, wallMs: Date.UTC(2026, 0, 1) };
  const clock = new ServerClock({ monotonicMs: () => host.nowMs, wallMs: () => host.wallMs });
  const now = () => formatTime(clock.wallMs());
  clock.observeDate(undefined);
  clock.observeDate('nonsense');
  assert.equal(now(), '2026-01-01T00:00:00Z');
  clock.observeDate('Thu, 01 Jan 2026 00:00:02 GMT');
  assert.equal(now(), '2026-01-01T00:00:00Z', 'an answer takes a moment');
  clock.observeDate('Thu, 01 Jan 2026 05:00:00 GMT');
  assert.equal(now(), '2026-01-01T05:00:00Z');
  host.wallMs -= 86_400_000;
  host.nowMs += 60_000;
  assert.equal(now(), '2026-01-01T05:01:00Z');
});

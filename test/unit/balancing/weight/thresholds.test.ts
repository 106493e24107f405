/** Conditions that the simulations seldom reach. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { measureFreshness } from '../../../../src/balancing/weight/member/freshness.ts';
import { PoolMember } from '../../../../src/balancing/weight/member/member.ts';
import { confirmShares } from '../../../../src/balancing/weight/shares/confirm-shares.ts';
import { FastFailureDetector } from '../../../../src/balancing/weight/shares/failing-fast.ts';
import { IdleConnections } from '../../../../src/balancing/weight/shares/idle-connections.ts';

const createMembers = (length: number) =>
  Array.from({ length }, (_, index) => new PoolMember({ name: `s${index}` }, 0, false));

it('a sample is fresh for 45 s beyond its window', () => {
  const [member] = createMembers(1);
  Object.assign(member, { lastSample: { windowMs: 60_000 }, lastSampleEndMs: 0 });
  for (const [nowMs, isFresh] of [
    [100_000, true],
    [110_000, false],
  ]) {
    measureFreshness([member], nowMs, 0);
    assert.equal(member.weightTrace.isFresh, isFresh);
  }
});

it('a share recovers only with fresh metrics', () => {
  for (const isFresh of [true, false]) {
    const members = createMembers(3);
    Object.assign(members[0], { confirmedFraction: 0.5, lastSample: {} }).weightTrace.isFresh = isFresh;
    const times = members.map(() => ({ ms: 20, sampleCount: 100, completions: 5000, active: 1 }));
    confirmShares(
      members,
      { connections: times, probes: times, areLong: false },
      { steps: 1, ageMs: 600_000, countsConnections: true },
    );
    assert.equal(members[0].confirmedFraction > 0.5, isFresh);
  }
});

it('a server counts as failing fast only after enough connections', () => {
  for (const [rate, isFailing] of [
    [1, false],
    [100, true],
  ]) {
    const members = createMembers(5);
    const residences = members.map((_, index) => ({
      connectionTimeMs: index === 0 ? 0 : 50,
      completionsPerSecond: rate,
      arrivalsPerSecond: rate,
      active: 0,
    }));
    new FastFailureDetector().evaluate(members, residences, 1);
    assert.equal(members[0].isFailingFast, isFailing);
  }
});

it('a slow server keeps a tenth of its start share, however much its metric claims', () => {
  const members = createMembers(3);
  members[0].weightTrace.relative = 4;
  const times = [2000, 20, 20].map((ms) => ({ ms, sampleCount: 100, completions: 5000, active: 1 }));
  for (let step = 0; step < 100; step++)
    confirmShares(
      members,
      { connections: times, probes: times, areLong: false },
      { steps: 1, ageMs: 600_000, countsConnections: true },
    );
  assert.equal(4 * members[0].confirmedFraction, 0.1);
});

it('idle connections are no slow responses, even if many of them leave at once', () => {
  for (const earlier of [30, 130]) {
    // The newest count comes first.
    const counts = Array.from({ length: 20 }, (_, age) => (age < 10 ? 30 : earlier) + (age % 2));
    const members = [1, 2, 3].map(() => ({ connections: { recentActive: () => counts } }));
    const measured = members.map(() => ({
      connectionTimeMs: 1500,
      completionsPerSecond: 20,
      arrivalsPerSecond: 20,
      active: 30,
    }));
    const [{ connectionTimeMs }] = new IdleConnections().subtract(members, measured, [], 0);
    assert.ok(connectionTimeMs < 150, `${connectionTimeMs} ms`);
  }
});

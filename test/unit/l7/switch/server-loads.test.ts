import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { BackendAllocation } from '../../../../src/l7/switch/desired/backend-allocations.ts';
import type { WeightedPool } from '../../../../src/l7/switch/desired/weighted-pools.ts';
import { ServerLoads } from '../../../../src/l7/switch/server-loads.ts';

const fast = '10.8.0.1:80';
const slow = '10.8.0.2:80';

function poolOf(
  policy: WeightedPool['policy'],
  cpuLimits: Readonly<Record<string, number>> = {},
): WeightedPool {
  const others = { cpuRequest: undefined, memoryLimit: undefined };
  const limits = { [fast]: undefined, [slow]: undefined, ...cpuLimits };
  const servers = new Map(
    Object.entries(limits).map(([server, cpuLimit]) => [server, { ...others, cpuLimit }]),
  );
  return { key: 'web', scheduler: 'wlc', policy, servers };
}

const allocations: readonly BackendAllocation[] = [
  { key: undefined, name: undefined, lines: [], slots: [] },
  { key: 'web\nsome line', pool: 'web', name: 'web', lines: [], slots: [undefined, fast, slow] },
];
const weightsOf = (loads: ServerLoads) => [fast, slow].map((server) => loads.weightOf('web', server));

/** Two minutes of 100 requests a second for each server, which take this long. */
function serve(loads: ServerLoads, answerMs: readonly number[]): void {
  for (let second = 1; second <= 120; second++) {
    const servers = answerMs.map((ms, index) => ({
      slot: index + 2,
      requests: second * 100,
      openRequests: ms / 10,
      responseMs: ms,
    }));
    loads.update(new Map([[2, servers]]), second * 1000);
  }
}

describe('weights of servers behind a switch', () => {
  it('follow the requests: a server that answers slowly gets fewer', () => {
    const loads = new ServerLoads([]);
    loads.setPools({ weightedPools: [poolOf({ type: 'InFlight' })], allocations });
    assert.deepEqual(loads.backendsToCount, [2]);
    serve(loads, [20, 20]);
    assert.deepEqual(weightsOf(loads), [64, 64]);
    const other = new ServerLoads([]);
    other.setPools({ weightedPools: [poolOf({ type: 'InFlight' })], allocations });
    serve(other, [20, 200]);
    const [first = 0, second = 0] = weightsOf(other);
    assert.ok(second < first / 2, `${first} and ${second}`);
    assert.ok(other.version > 0);
    // The next process goes on with them.
    const weights = { [fast]: first, [slow]: second };
    const next = new ServerLoads(allocations.map((allocation) => ({ ...allocation, weights })));
    next.setPools({ weightedPools: [poolOf({ type: 'InFlight' })], allocations });
    next.update(new Map(), 1000);
    assert.deepEqual(weightsOf(next), [first, second]);
  });

  it('follow CPU limits without any count, and never exceed what HAProxy takes', () => {
    const loads = new ServerLoads([]);
    loads.setPools({ weightedPools: [poolOf({ type: 'CPULimit' }, { [fast]: 1, [slow]: 3 })], allocations });
    assert.deepEqual(loads.backendsToCount, []);
    loads.update(new Map(), 1000);
    const [one = 0, three = 0] = weightsOf(loads);
    assert.ok(Math.abs(three / one - 3) < 0.1, `${one} and ${three}`);
    const many = Object.fromEntries(Array.from({ length: 9 }, (_, index) => [`10.8.1.${index}:80`, 1]));
    loads.setPools({
      weightedPools: [poolOf({ type: 'CPULimit' }, { ...many, [fast]: 1, [slow]: 64 })],
      allocations,
    });
    loads.update(new Map(), 7000);
    assert.deepEqual(weightsOf(loads), [4, 256]);
    loads.setPools({ weightedPools: [], allocations });
    assert.deepEqual(weightsOf(loads), [undefined, undefined]);
  });
});

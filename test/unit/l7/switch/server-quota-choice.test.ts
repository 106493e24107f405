import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Backend } from '../../../../src/l7/switch/desired/backends.ts';
import { ServerQuota } from '../../../../src/l7/switch/desired/server-quota.ts';

const servers = Array.from({ length: 40 }, (_, index) => `10.8.0.1:${1000 + index}`);
const weigh = (some: readonly string[], weight: number) =>
  Object.fromEntries(some.map((server) => [server, weight]));

/** Returns the servers that each of so many backends keeps. By default, that is 32 at most. */
function choose(more: Partial<Backend>, count = 600) {
  const quota = new ServerQuota();
  const backends = Array.from({ length: count }, (_, index) => ({
    key: `web ${index}`,
    name: 'web',
    lines: [],
    servers,
    ...more,
  }));
  for (const backend of backends)
    quota.count(backend, { kind: 'HTTPRoute', namespace: 'shop', name: 'web' }, 1);
  quota.commit();
  const chosen = backends.map((backend) => quota.apply(backend).servers);
  for (const list of chosen) assert.deepEqual(list, [...new Set(list)].toSorted());
  return {
    counts: [...new Set(chosen.map(({ length }) => length))],
    used: [...new Set(chosen.flat())].toSorted(),
  };
}

describe('backends over the quota', () => {
  it('spend no slot on a server of weight 0', () => {
    const weights = { ...weigh(servers.slice(0, 5), 0), ...weigh(servers.slice(5, 10), 1) };
    assert.deepEqual(choose({ weights }), { counts: [32], used: servers.slice(5) });
  });

  it('all keep the only server that serves', () => {
    assert.deepEqual(choose({ weights: weigh(servers.slice(1), 0) }), { counts: [1], used: [servers[0]] });
  });

  it('keep servers of weight 0 if they have no others', () => {
    assert.deepEqual(choose({ weights: weigh(servers, 0) }), { counts: [32], used: servers });
  });

  it('get half as many servers if they hash', () => {
    assert.deepEqual(choose({ isHashed: true }).counts, [16]);
  });
});

it('the quota can be used to its last slot, and never takes the first eight servers', () => {
  const nine = { servers: servers.slice(0, 9) };
  assert.deepEqual([choose(nine, 4096).counts, choose(nine, 4097).counts], [[9], [8]]);
});

it('a backend that just fits keeps its servers of weight 0, in a namespace over the quota', () => {
  const quota = new ServerQuota();
  const rule = { kind: 'HTTPRoute', namespace: 'shop', name: 'web' };
  const small = {
    key: 'small',
    name: 'web',
    lines: [],
    servers: servers.slice(0, 32),
    weights: weigh(servers.slice(0, 5), 0),
  };
  quota.count(small, rule, 1);
  for (let index = 0; index < 600; index++) quota.count({ ...small, key: `${index}`, servers }, rule, 1);
  quota.commit();
  assert.deepEqual([...quota.capsByNamespace], [['shop', 32]]);
  assert.deepEqual(quota.apply(small), small);
});

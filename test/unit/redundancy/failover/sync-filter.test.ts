import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SyncFilter } from '../../../../src/redundancy/failover/connections/sync-filter.ts';
import { emptyPacketRules } from '#host-network';

const others = { ...emptyPacketRules, vips: ['192.0.2.10'] };
const filtered = { ...others, syncSources: ['192.0.2.2'] };

function setUp(rules: object) {
  const host = { rules, writes: 0 };
  const filter = new SyncFilter({
    observePacketRules: () => host.rules,
    writePacketRules: (next) => void Object.assign(host, { rules: next, writes: host.writes + 1 }),
  });
  return { host, filter };
}

it('the filter of an earlier process stays, and the plan does not see it', async () => {
  const { host, filter } = setUp(filtered);
  assert.deepEqual(filter.observePacketRules(), others);
  assert.equal(filter.observePacketRules(), filter.observePacketRules());
  filter.ensureFilter(['192.0.2.2']);
  await setImmediate();
  assert.equal(host.writes, 0);
  await filter.writePacketRules({ ...others, vips: ['192.0.2.11'] });
  assert.deepEqual(host.rules, { ...filtered, vips: ['192.0.2.11'] });
});

it('the filter is written once, repaired, and removed', async () => {
  const { host, filter } = setUp(others);
  for (const writes of [1, 2]) {
    host.rules = { ...others };
    for (let round = 0; round < 3; round++) {
      filter.observePacketRules();
      filter.ensureFilter(['192.0.2.2']);
      await setImmediate();
    }
    assert.deepEqual(host, { rules: filtered, writes });
  }
  filter.ensureFilter(undefined);
  assert.deepEqual(host.rules, others);
});

it('a new sender does not undo a write that is under way', async () => {
  const { host, filter } = setUp(others);
  filter.observePacketRules();
  const written = filter.writePacketRules({ ...others, vips: ['192.0.2.11'] });
  filter.ensureFilter(['192.0.2.2']);
  await written;
  filter.ensureFilter(['192.0.2.2']);
  assert.deepEqual(host, { rules: { ...filtered, vips: ['192.0.2.11'] }, writes: 2 });
});

it('the filter writes nothing on a host whose rules the director does not manage', async () => {
  const { host, filter } = setUp(others);
  filter.ensureFilter(['192.0.2.2']);
  await setImmediate();
  assert.equal(host.writes, 0);
});

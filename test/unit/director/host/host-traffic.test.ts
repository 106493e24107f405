import assert from 'node:assert/strict';
import { it } from 'node:test';
import { HostTraffic } from '../../../../src/director/host/host-traffic.ts';
import { procServiceName } from '#ipvs';
import { service } from '../../contract/ipvs-entries.ts';

function openTraffic({ isLarge }) {
  const [listed, skipped] = [80, 443].map((port) => service('TCP', '192.0.2.10', port));
  const table = new Map(Object.entries({ listed: { key: listed }, skipped: { key: skipped } }));
  const realServers = new Map([['server', { connections: { active: 30, inactive: 40 } }]]);
  return new HostTraffic(
    {
      readConnections: () => new Map([[procServiceName(listed), { active: 1, inactive: 2 }]]),
      client: { observeRealServers: () => realServers },
    },
    { table, isLarge },
  );
}

it('counts the connections of a service that /proc/net/ip_vs has skipped', () => {
  const traffic = openTraffic({ isLarge: false });
  assert.deepEqual(traffic.countConnections(['listed', 'skipped']), { active: 31, inactive: 42 });
  assert.deepEqual(traffic.countEach([['skipped'], [], ['listed']]), [
    { active: 30, inactive: 40 },
    { active: 0, inactive: 0 },
    { active: 1, inactive: 2 },
  ]);
});

it('asks for the missing services of a large table only when the count must be current', () => {
  const traffic = openTraffic({ isLarge: true });
  assert.deepEqual(traffic.countConnections(['listed', 'skipped'], 'Recent'), { active: 1, inactive: 2 });
  assert.deepEqual(traffic.countConnections(['listed', 'skipped'], 'Current'), { active: 31, inactive: 42 });
});

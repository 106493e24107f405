import assert from 'node:assert/strict';
import { it } from 'node:test';
import { HostTraffic } from '../../../src/director/host/host-traffic.ts';
import { procServiceName } from '../../../src/ipvs/index.ts';
import { service } from '../../contract/ipvs-entries.ts';

it('counts the connections of a service that /proc/net/ip_vs has skipped', () => {
  const [listed, skipped] = [80, 443].map((port) => service('TCP', '192.0.2.10', port));
  const table = new Map(Object.entries({ listed: { key: listed }, skipped: { key: skipped } }));
  const realServers = new Map([['server', { connections: { active: 30, inactive: 40 } }]]);
  const traffic = new HostTraffic(
    { readConnections: () => new Map([[procServiceName(listed), { active: 1, inactive: 2 }]]) },
    { table, refreshRealServers: ([name]) => table.set(name, { ...table.get(name), realServers }) },
  );
  assert.deepEqual(traffic.countConnections(['listed', 'skipped']), { active: 31, inactive: 42 });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { extendUplinkHistory, emptyUplinkHistory } from '../../../../src/director/host/uplink-history.ts';

test('a new process tells an unplugged interface from an unused one and from an empty bridge', () => {
  const links = [
    { name: 'unplugged', hadCarrier: true },
    { name: 'unused', hadCarrier: false },
    { name: 'docker0', hadCarrier: true, kind: 'bridge' },
  ].map((link) => ({ ...link, isUp: true, hasCarrier: false }));
  const uplinks = links.map(({ name }) => ({ interface: name }));
  const history = extendUplinkHistory(
    emptyUplinkHistory,
    { links, addresses: [], defaultRoutes: [] },
    { uplinks },
  );
  assert.deepEqual(history.uplinksThatWorked, ['unplugged']);
});

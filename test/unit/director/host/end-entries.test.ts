// This file waits, so it runs alone in its process.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { endEntries } from '../../../../src/director/host/end-entries.ts';

it('a change to DR cuts only the connections of the service whose new clients fail, and only once', async () => {
  const edits = ['192.0.2.10', '192.0.2.11'].map((vip) => ({
    type: 'ipvs',
    endsEntries: true,
    operation: {
      type: 'editRealServer',
      service: { kind: 'address', protocol: 'TCP', vip, port: 80 },
      realServer: { rip: '198.51.100.1', port: 80 },
    },
  }));
  const applied = [];
  await endEntries(edits, {
    apply: async (operations) =>
      applied.push(...operations.map(({ type, service }) => `${type} ${service.vip}`)),
    listUnresolvedVips: () => ['192.0.2.11', '192.0.2.12'],
  });
  assert.deepEqual(applied, ['deleteRealServer 192.0.2.11', 'addRealServer 192.0.2.11']);
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { rejectMixedListeners } from '../../../../src/controller/gateways/gateway-objects.ts';

const toNodes = { 'networking.lvs-operator.io/forwarding': 'DR' };
const listeners = [{ listener: { protocol: 'HTTP' } }, { listener: { protocol: 'TCP', origin: {} } }];

for (const [setting, annotations, fields, reason] of [
  ['default settings', {}, {}, undefined],
  ['forwarding to nodes', toNodes, {}, 'UnsupportedProtocol'],
  ['a quorum', {}, { quorum: {} }, 'UnsupportedProtocol'],
] as const)
  it(`an HTTP Gateway with ${setting} ${reason ? 'rejects' : 'accepts'} the TCP listener of a ListenerSet`, () => {
    const checked = rejectMixedListeners({ namespace: 'shop', name: 'web', annotations }, listeners, {
      fields,
    });
    assert.deepEqual(
      checked.map(({ problem }) => problem?.reason),
      [undefined, reason],
    );
  });

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { encodeResponse } from '../../../../src/redundancy/peers/challenges.ts';
import { readMessageKind } from '../../../../src/redundancy/peers/message-kinds.ts';

it("the relay's message and the shortest response share a tag, and are told apart", () => {
  const response = encodeResponse({
    nonce: '01'.repeat(12),
    hasKey: true,
    from: '192.0.2.1',
    syncSources: [],
  });
  const relay = response.subarray(0, 4);
  assert.equal(relay.toString(), 'LR\u0001\u0001');
  assert.deepEqual([response, relay, Buffer.from('LZ')].map(readMessageKind), [
    'response',
    'relay',
    undefined,
  ]);
});

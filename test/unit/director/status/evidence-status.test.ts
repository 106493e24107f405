import assert from 'node:assert/strict';
import { it } from 'node:test';
import { withEvidence } from '../../../../src/director/status/evidence-status.ts';

it('the message of a service begins with its failing clients, and keeps its failing servers', () => {
  const object = { kind: 'VirtualService', namespace: 'shop', name: 'web' };
  const status = { object, ready: true, reason: 'Degraded', message: '2 of 3 real servers are up.' };
  const services = new Map([['VirtualService shop/web', { message: 'Clients get no response.' }]]);
  assert.equal(
    withEvidence(status, { evidence: { services, proofs: new Map() } }).message,
    'Clients get no response. 2 of 3 real servers are up.',
  );
});

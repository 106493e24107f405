import assert from 'node:assert/strict';
import { it } from 'node:test';
import { warnOfUnfitPeers } from '../../../../src/director/status/successors.ts';

it('a drain warns only of what a peer cannot serve and this director can', () => {
  const rejections = [
    { severity: 'error', object: { kind: 'VirtualService', namespace: 'shop', name: 'mail' } },
  ];
  const pass = { health: { memory: { services: new Map() } }, desired: { rejections } };
  const report = { unserved: ['VirtualService shop/mail', 'VirtualService shop/web'] };
  const peers = [true, false].map((isResponding, at) => ({
    address: `192.0.2.${at + 2}`,
    isResponding,
    report,
  }));
  assert.deepEqual(warnOfUnfitPeers(peers, pass), [
    'The director 192.0.2.2 cannot serve VirtualService shop/web, so its clients may fail.',
  ]);
});

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { clientFaults } from '#api';
import { describeCauses } from '../../../../src/director/evidence/causes.ts';

it('without an observation, failing clients get only a list of things to check', () => {
  for (const reason of clientFaults)
    for (const method of ['NAT', 'SNAT', 'DR', 'TUN'])
      assert.match(describeCauses({ reason, method, family: 'IPv4' }), /^Check [^.]+\.$/);
});

for (const [facts, expected] of [
  [{ isUnresolved: true }, /^The server does not reply to ARP\./],
  [{ isUnresolved: true, family: 'IPv6' }, /^The server does not reply to neighbour discovery\./],
  [{ areRepliesStuck: true }, /^The responses reach this director and do not leave it\./],
  [{ reason: 'ConnectionsRefused', isFiltered: true }, /^The refusals are ICMP errors/],
  [
    { reason: 'ConnectionsRefused', portProbe: 'closed' },
    /^The director's own connection to that port is refused\. Check /,
  ],
] as const)
  it(`says what was observed with ${JSON.stringify(facts)}`, () => {
    assert.match(describeCauses({ reason: 'NoResponse', method: 'NAT', family: 'IPv4', ...facts }), expected);
  });

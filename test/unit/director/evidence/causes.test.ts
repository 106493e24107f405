import assert from 'node:assert/strict';
import { it } from 'node:test';
import fc from 'fast-check';
import { clientFaults } from '#api';
import { describeCauses, type Facts } from '../../../../src/director/evidence/causes.ts';

const rarely = fc.constantFrom(false, false, false, true);
const anyFacts = fc.record<Facts>({
  reason: fc.constantFrom(...clientFaults),
  method: fc.constantFrom('NAT', 'SNAT', 'DR', 'TUN'),
  family: fc.constantFrom('IPv4', 'IPv6'),
  protocol: fc.constantFrom('TCP', 'UDP'),
  failing: fc.constantFrom('all', 'certain', 'some'),
  port: fc.constantFrom('open', 'closed', 'silent', undefined),
  isForNetworks: rarely,
  isOnePacket: rarely,
  isUnresolved: fc.constant(false),
  isHeldHere: rarely,
  isFiltered: rarely,
  isUp: fc.boolean(),
  hasVip: fc.boolean(),
  isRefused: fc.boolean(),
  returnsPackets: fc.boolean(),
  doOthersServe: fc.boolean(),
});

it('there is always a cause of failing clients, and none contradicts a fact', () => {
  fc.assert(
    fc.property(anyFacts, (facts) => {
      const text = describeCauses(facts);
      assert.match(text, /^Most likely (?!undefined)/);
      if (facts.port === 'open') assert.doesNotMatch(text, /nothing listens|is down/);
      if (facts.reason === 'ConnectionsRefused' && facts.isFiltered)
        assert.doesNotMatch(text, /nothing listens/);
      if (facts.isUp) assert.doesNotMatch(text, /is down/);
      if (facts.family === 'IPv6') assert.doesNotMatch(text, /ARP|arp_|rp_filter/);
      if (facts.hasVip || facts.isForNetworks) assert.doesNotMatch(text, /lacks the VIP|listen on the VIP/);
      if (facts.method !== 'NAT') assert.doesNotMatch(text, /gateway/);
      if (facts.protocol === 'UDP' && facts.port === undefined) assert.doesNotMatch(text, /accept queue/);
      if (facts.doOthersServe) assert.doesNotMatch(text, /nat table/);
    }),
    { numRuns: 2000 },
  );
});

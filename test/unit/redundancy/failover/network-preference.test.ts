import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCidr } from '#base';
import { NetworkPreference } from '../../../../src/redundancy/failover/election/network-preference.ts';

const [inside, outside, third] = ['192.0.2.0/24', '198.51.100.0/24', '203.0.113.0/24'];
const addresses = ['192.0.2.9', '198.51.100.9', '203.0.113.9'].map((ip) => ({ ip, device: 'eth0' }));
const usual = { health: 0, configuredPriority: 0 };

/** @returns for each director, whether it yields, and the VIPs whose network only others have */
function elect(
  ...directors: { subnets: string[]; linked?: string[]; rank?: object | null; virtualRouterId?: number }[]
) {
  const reports = new Map();
  const all = directors.map(({ subnets, linked = subnets, rank = usual, virtualRouterId = 77 }, own) => {
    const preference = new NetworkPreference({
      publish: (report) => reports.set(own, report),
      read: () => new Map([...reports].filter(([from]) => from !== own)),
    });
    const entrant = { virtualRouterId, addresses, rank: rank ?? undefined };
    preference.publish([entrant], subnets.map(parseCidr), linked.map(parseCidr));
    return { preference, entrant };
  });
  return all.map(({ preference, entrant }) =>
    [preference.hasBetterConnectedPeer(entrant), ...preference.listVipsOutsideSubnets(entrant)].join(),
  );
}

const edge = { subnets: [inside, outside] };

test('a director yields to one with more of the networks', () => {
  assert.deepEqual(elect(edge, { subnets: [inside] }), ['false', 'true,198.51.100.9']);
});

test('nobody yields for a subnet that all lack, or that another instance has', () => {
  assert.deepEqual(elect(edge, edge), ['false', 'false']);
  assert.deepEqual(elect({ ...edge, virtualRouterId: 5 }, { subnets: [inside] }), ['false', 'false']);
});

test('a subnet without a link makes neither its director nor another one yield', () => {
  const unplugged = { ...edge, linked: [inside] };
  assert.deepEqual(elect(unplugged, edge), ['false', 'false']);
  assert.deepEqual(elect(unplugged, { subnets: [inside] }), ['false', 'false']);
});

test('nobody gives one network up for another', () => {
  assert.deepEqual(elect(edge, { subnets: [inside, third] }), ['false,203.0.113.9', 'false,198.51.100.9']);
});

test('health and written preferences rank higher, and the advice stays', () => {
  for (const rank of [{ health: -7, configuredPriority: 0 }, { health: 0, configuredPriority: -1 }, null])
    assert.deepEqual(elect({ ...edge, rank }, { subnets: [inside] }), ['false', 'false,198.51.100.9']);
});

test('an address of failover.interfaces counts as its network', () => {
  assert.deepEqual(elect(edge, { subnets: [inside, '198.51.100.9/32'] }), ['false', 'false']);
});

test('a director learns which others lack its subnets, but not from a link that is down', () => {
  const reports = new Map();
  const entrant = { virtualRouterId: 77, addresses, rank: usual };
  const all = [edge, { subnets: [inside] }, { ...edge, linked: [inside] }].map((director, own) => {
    const preference = new NetworkPreference({
      publish: (report) => reports.set(`director${own}`, report),
      read: () => new Map([...reports].filter(([from]) => from !== `director${own}`)),
    });
    const { subnets, linked = subnets } = director;
    preference.publish([entrant], subnets.map(parseCidr), linked.map(parseCidr));
    return preference;
  });
  const lacking = [{ director: 'director1', vips: ['198.51.100.9'] }];
  assert.deepEqual(
    all.map((preference) => preference.listPeersWithoutSubnet(entrant)),
    [lacking, [], lacking],
  );
});

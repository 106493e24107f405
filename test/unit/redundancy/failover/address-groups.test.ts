import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  formatVips,
  groupAddresses,
  type Peer,
} from '../../../../src/redundancy/failover/keepalived/address-groups.ts';
import { parseIpAddress, type IpAddress } from '#base';
import { addressPool } from '../../balancing/plan/world.ts';

const ip = parseIpAddress;
const peer = (text: string, labels: Peer['labels'] = {}): Peer => ({ ip: ip(text), labels });
const directors = [peer('192.0.2.2'), peer('192.0.2.3', { rack: 'a' }), peer('192.0.2.4', { rack: 'a' })];
const pool = (name: string, network: string, l2: unknown) =>
  addressPool(name, { addresses: [network], announce: { l2 } });
const settings = { virtualRouterId: 77, gatewayAddresses: [] };
const vips = Array.from({ length: 6 }, (_, index) => ip(`192.0.2.${10 + index}`));

/** How many of the addresses each director is home to; those that stay where they are count for none. */
function countHomes(l2: unknown, of: readonly Peer[] = directors): Record<string, number> {
  const groupOf = groupAddresses([pool('p', '192.0.2.0/24', l2)], of, settings);
  const counts: Record<string, number> = {};
  for (const vip of vips) {
    const homes = groupOf(vip).preferredDirectors.join() || 'none';
    counts[homes] = (counts[homes] ?? 0) + 1;
  }
  return counts;
}

describe('shared addresses', () => {
  it('move together and have no home', () => {
    assert.deepEqual(countHomes({}), { none: 6 });
  });

  it('are spread evenly', () => {
    assert.deepEqual(countHomes({ spread: true }), { '192.0.2.2': 2, '192.0.2.3': 2, '192.0.2.4': 2 });
  });

  it('prefer the nodes with a label, together or spread', () => {
    const preferredNodes = { matchLabels: { rack: 'a' } };
    assert.deepEqual(countHomes({ preferredNodes }), { '192.0.2.3,192.0.2.4': 6 });
    assert.deepEqual(countHomes({ preferredNodes, spread: true }), { '192.0.2.3': 3, '192.0.2.4': 3 });
  });

  it('can be kept from directors without a label, which is a group of its own', () => {
    const allowedNodes = { matchLabels: { rack: 'a' } };
    const groupOf = groupAddresses([pool('p', '192.0.2.0/24', { allowedNodes })], directors, settings);
    const { preferredDirectors, allowedDirectors, virtualRouterId } = groupOf(vips[0] ?? assert.fail());
    assert.deepEqual([preferredDirectors, allowedDirectors], [[], ['192.0.2.3', '192.0.2.4']]);
    assert.notEqual(virtualRouterId, 77);
    assert.deepEqual(countHomes({ allowedNodes, spread: true }), { '192.0.2.3': 3, '192.0.2.4': 3 });
    const nobody = { matchLabels: { rack: 'b' } };
    const [vip = assert.fail()] = vips;
    const none = groupAddresses(
      [pool('p', '192.0.2.0/24', { allowedNodes: nobody, spread: true })],
      directors,
      settings,
    );
    assert.deepEqual(none(vip).allowedDirectors, []);
  });

  it('have no home if no node has the label', () => {
    const preferredNodes = { matchLabels: { rack: 'b' } };
    assert.deepEqual(countHomes({ preferredNodes }), { none: 6 });
    assert.deepEqual(countHomes({ preferredNodes, spread: true }), { none: 6 });
  });
});

describe('the number of a group', () => {
  const numbers = (of: readonly Peer[], pools = [pool('p', '192.0.2.0/24', { spread: true })]) =>
    new Map<IpAddress, number>(
      vips.map((vip) => {
        const { preferredDirectors, virtualRouterId } = groupAddresses(pools, of, settings)(vip);
        return [preferredDirectors[0] ?? vip, virtualRouterId];
      }),
    );

  it('is the same whatever the order of the directors, and different for each', () => {
    const found = numbers(directors);
    assert.deepEqual(numbers(directors.toReversed()), found);
    assert.equal(new Set([...found.values(), 77]).size, 4);
  });

  it('stays when another director or pool comes', () => {
    const found = numbers(directors.slice(0, 2));
    const more = numbers(directors, [
      pool('other', '203.0.113.0/24', { preferredNodes: { matchLabels: { rack: 'a' } } }),
      pool('p', '192.0.2.0/24', { spread: true }),
    ]);
    for (const [home, number] of found) assert.equal(more.get(home), number);
  });

  it('is that of the first group when there are no more', () => {
    const many = Array.from({ length: 400 }, (_, index) => peer(`10.0.${index >> 8}.${index & 255}`));
    const groupOf = groupAddresses([pool('p', '192.0.2.0/23', { spread: true })], many, settings);
    const found = Array.from({ length: 400 }, (_, index) =>
      groupOf(ip(`192.0.${2 + (index >> 8)}.${index & 255}`)),
    );
    assert.equal(
      new Set(found.map(({ virtualRouterId }) => virtualRouterId)).size,
      254,
      'one is for the keeper',
    );
  });
});

it('names the first addresses', () => {
  assert.equal(formatVips(vips.slice(0, 2)), '192.0.2.10, 192.0.2.11');
  assert.match(formatVips([...vips, ...vips]), /192\.0\.2\.11 and 4 more$/);
});

describe('configured instances', () => {
  const [first, second, placed, gateway] = ['192.0.2.10', '192.0.2.11', '192.0.2.200', '192.0.2.201'].map(ip);
  const pools = [pool('p', '192.0.2.128/25', { spread: true })];
  const groupsWith = (own: object, ofInstance: object = {}) => {
    const instances = [{ virtualRouterId: 205, addresses: [second, placed, gateway], ...ofInstance }];
    return groupAddresses(pools, directors, { ...settings, gatewayAddresses: [gateway], instances, ...own });
  };

  it('have no preference by default', () => {
    assert.deepEqual([first, second].map(groupsWith({})), [
      { preferredDirectors: [], virtualRouterId: 77 },
      { preferredDirectors: [], virtualRouterId: 205 },
    ]);
  });

  it('compare their priorities under IDs that no other instance has', () => {
    assert.deepEqual(
      [first, second]
        .map(groupsWith({ priority: 150, preempt: false }, { priority: 90 }))
        .map((one) => one.preference),
      [
        { virtualRouterId: 206, priority: 150, preempts: false },
        { virtualRouterId: 79, priority: 90, preempts: false },
      ],
    );
  });

  it('get the same IDs on a director that sets fewer priorities', () => {
    assert.equal(groupsWith({}, { priority: 90 })(second).preference?.virtualRouterId, 79);
  });

  it('yield to a pool that places its VIPs, but keep their gateway addresses', () => {
    assert.deepEqual(
      [groupsWith({})(placed).preferredDirectors.length, groupsWith({})(gateway).virtualRouterId],
      [1, 205],
    );
  });
});

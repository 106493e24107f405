import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LvsError, parseIpAddress } from '#base';
import { VrrpRelay } from '../../../../src/redundancy/failover/connections/vrrp-relay.ts';
import type { PacketRulesAccess } from '../../../../src/redundancy/failover/connections/sync-filter.ts';
import { emptyPacketRules, type PacketRules, type VrrpRelayRoute } from '#host-network';

const ip = parseIpAddress;
const vip = ip('192.0.2.10');
const rules: PacketRules = {
  ...emptyPacketRules,
  vips: [vip],
  sourceNat: [{ vip, protocol: 'TCP', port: 80, endPort: 80 }],
};
const others = ['192.0.2.1', '192.0.2.3'].map((text) => ({ vip: ip(text), device: 'eth0', announce: true }));
const place = { neighbours: others, ownIp: ip('192.0.2.2'), devices: ['eth0', 'eth1'] };

let host: PacketRules;
let route: VrrpRelayRoute | undefined;
/** Hardware addresses of the directors that answer. */
let answers: Record<string, string>;
/** The next writes fail with these. */
const errors: LvsError[] = [];
let passing: VrrpRelay;

function open(refuses = false, isDamaged = false): VrrpRelay {
  const link: ConstructorParameters<typeof VrrpRelay>[0] & PacketRulesAccess = {
    observePacketRules: () => (isDamaged ? undefined : host),
    observeVrrpRelay: () => host.passing,
    writePacketRules: (wanted) => {
      const error = errors.shift();
      if (error !== undefined) throw error;
      if (refuses && wanted.passing !== undefined)
        throw new LvsError('LVS_NETFILTER_UNAVAILABLE', 'The kernel has no xt_mac.');
      host = wanted;
    },
    keepVrrpRelayRoutes: (wanted) => {
      const { keepsNext, ...rest } = wanted ?? {};
      route = wanted && { ...rest, next: wanted.next ?? (keepsNext === true ? route?.next : undefined) };
    },
    probeNeighbours: () => {},
    listProbeReplies: (bindings) =>
      new Map(
        bindings.flatMap((one) => {
          const answer = answers[one.vip];
          return answer === undefined ? [] : [[one, answer] as const];
        }),
      ),
  };
  return new VrrpRelay(link, link);
}

beforeEach(() => {
  host = emptyPacketRules;
  route = undefined;
  answers = { '192.0.2.1': 'a', '192.0.2.3': 'c' };
  passing = open();
});

describe('connections that another director knows', () => {
  it('go to the next director, and the rest of the director sees its own rules only', async () => {
    await passing.writePacketRules(rules);
    passing.reconcile(place, false, 0);
    await setImmediate();
    assert.deepEqual(host.passing, { device: 'eth0', clientDevices: ['eth1'], directors: ['a', 'c'] });
    assert.deepEqual(route, { device: 'eth0', clientDevices: ['eth1'], next: 'c' });
    assert.deepEqual(passing.observePacketRules(undefined), rules);
    assert.equal(passing.observePacketRules(undefined), passing.observePacketRules(undefined));
  });

  it('pass by a director that is gone, which keeps its place in the rules', async () => {
    await passing.writePacketRules(rules);
    passing.reconcile(place, false, 0);
    await setImmediate();
    delete answers['192.0.2.3'];
    passing.reconcile(place, true, 1000);
    assert.deepEqual(route, { device: 'eth0', clientDevices: ['eth1'], next: 'c' }, 'it may answer yet');
    passing.reconcile(place, false, 5000);
    assert.deepEqual(route, { device: 'eth0', clientDevices: ['eth1'], next: 'a' });
    answers = {};
    passing.reconcile(place, false, 9000);
    assert.deepEqual(route, { device: 'eth0', clientDevices: ['eth1'], next: undefined });
    assert.deepEqual(host.passing?.directors, ['a', 'c']);
  });

  it('are passed on while a new process repairs rules that it does not recognize', async () => {
    host = { ...rules, passing: { device: 'eth0', directors: ['a', 'c'] } };
    route = { device: 'eth0', next: 'c' };
    passing = open(false, true);
    assert.equal(passing.observePacketRules(undefined), undefined);
    await passing.writePacketRules(rules);
    assert.deepEqual([host.passing?.directors, route.next], [['a', 'c'], 'c']);
  });

  it('are passed on while a new process has not heard of the other directors yet', async () => {
    host = { ...rules, passing: { device: 'eth0', directors: ['a', 'c'] } };
    route = { device: 'eth0', next: 'c' };
    answers = {};
    passing.observePacketRules(undefined);
    await passing.writePacketRules(rules);
    passing.reconcile(place, false, 0);
    await setImmediate();
    assert.deepEqual([host.passing?.directors, route.next], [['a', 'c'], 'c']);
    passing.reconcile(place, false, 4000);
    assert.deepEqual([host.passing?.directors, route.next], [['a', 'c'], undefined]);
  });

  it('end with a kernel that cannot tell directors apart, and all other rules are there', async () => {
    passing = open(true);
    await passing.writePacketRules(rules);
    passing.reconcile(place, false, 0);
    await setImmediate();
    assert.equal(host, rules);
    assert.match(passing.problem?.message ?? '', /xt_mac/);
  });

  it('are still passed on after another program has held the xtables lock', async () => {
    host = { ...rules, passing: { device: 'eth0', directors: ['a', 'c'] } };
    passing.observePacketRules(undefined);
    errors.push(new LvsError('LVS_NETFILTER_UNAVAILABLE', 'The lock is held.', { errno: 16 }));
    await assert.rejects(passing.writePacketRules(rules), /lock/);
    assert.deepEqual([host.passing?.directors, passing.isInUse], [['a', 'c'], true]);
  });

  it('are not passed on any more when no address is shared', async () => {
    await passing.writePacketRules(rules);
    passing.reconcile(place, false, 0);
    await setImmediate();
    passing.end();
    assert.deepEqual([host.passing, route], [undefined, undefined]);
  });
});

it('the rules name the VIPs that nobody holds yet, and forget them afterwards', async () => {
  await passing.writePacketRules(rules);
  for (const pendingVips of [[vip], []]) {
    passing.pendingVips = pendingVips;
    passing.reconcile(place, false, 0);
    await setImmediate();
    assert.deepEqual(host.passing.pendingVips ?? [], pendingVips);
  }
});

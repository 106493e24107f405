/** "Use a director as a real server" in docs/guides/virtual-services.md. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { breakForwardingLoops } from '../../../../../src/balancing/plan/host/forwarding-loops.ts';

const vips = ['192.0.2.10', '192.0.2.11'];
const master = { isMaster: true, heldVips: vips, loopbackVips: vips, livePeers: ['peer'] };
const backup = { ...master, isMaster: false, heldVips: [] };
const withoutLoopback = { ...master, loopbackVips: [vips[0]] };

/** This director is `own`, the other one is `peer`, and `far` is no director. All three are DR servers. */
function plan(vrrpRole, { servers = {}, isRouted = false, directors = ['own', 'peer'], ...rules } = {}) {
  const realServers = new Map(
    ['own', 'peer', 'far'].map((rip) => {
      const { weight = 1, forwarding = 'DR', ...more } = servers[rip] ?? {};
      return [rip, { key: { rip }, config: { weight, forwarding }, intent: 'Serving', ...more }];
    }),
  );
  const [service, warnings] = [{ realServers }, []];
  breakForwardingLoops(
    { services: [{ service, claims: vips.map((vip) => ({ vip })) }] },
    {
      vrrpRole,
      ownAddresses: new Set(['own']),
      otherDirectors: new Set(directors.slice(1)),
      failover: { directors },
      hasCluster: true,
      pools: { isRouted: () => isRouted, isAnnouncedByL2: () => !isRouted },
      ...rules,
    },
    { warn: ({ message }) => warnings.push(message) },
  );
  const used = [...realServers].flatMap(([name, { intent }]) => (intent === 'Serving' ? name : []));
  return { ...service, used: used.join(), warnings };
}

describe('the other director is a server', () => {
  const unready = { servers: { own: { weight: 0 } } };

  for (const [what, role, more, used] of [
    ['for the master', master, {}, 'own,peer,far'],
    ['not while its process is silent', { ...master, livePeers: [] }, {}, 'own,far'],
    ['not for a backup, which uses only its own', backup, {}, 'own'],
    ['not for one that holds only some of the VIPs', { ...master, heldVips: [vips[0]] }, {}, 'own'],
    ['not without VRRP', undefined, {}, 'own,far'],
    ['not without every VIP on lo', withoutLoopback, {}, 'own,far'],
    ['without that too, while the own pod is not ready', withoutLoopback, unready, 'own,peer,far'],
    ['but only in a cluster', withoutLoopback, { ...unready, hasCluster: false }, 'own,far'],
    ['but only for the master', { ...withoutLoopback, isMaster: false }, unready, 'own,far'],
    ['but not for routed VIPs', withoutLoopback, { ...unready, isRouted: true }, 'own,far'],
    ['always with NAT', undefined, { servers: { peer: { forwarding: 'NAT' } } }, 'own,peer,far'],
    ['always if this one has NAT', undefined, { servers: { own: { forwarding: 'NAT' } } }, 'own,peer,far'],
  ])
    it(what, () => assert.equal(plan(role, more).used, used));
});

it('a backup checks all servers for a takeover, and falls back only to those that are no directors', () => {
  const listResorts = (servers = {}) =>
    [...plan(backup, { servers }).realServers].flatMap(([name, { lastResort }]) => (lastResort ? name : []));
  assert.equal(plan(backup).realServers.size, 3);
  assert.deepEqual(
    [listResorts(), listResorts({ far: { weight: 0 } }), listResorts({ far: { isSorry: true } })],
    [['far'], [], []],
  );
});

it('the own server knows whether another director sends it clients', () =>
  assert.deepEqual(
    [
      plan(master),
      plan(backup),
      plan(undefined, { isRouted: true }),
      plan(undefined, { isRouted: true, directors: ['own', 'peer', 'third'] }),
    ].map(({ realServers }) => realServers.get('own').servesPeers),
    [undefined, 'Only', undefined, 'Also'],
  ));

it('a service remembers that a director which could serve was left out, unless VRRP decides', () =>
  assert.deepEqual(
    [
      plan(undefined),
      plan(undefined, { servers: { peer: { weight: 0 } } }),
      plan(undefined, { servers: { peer: { weight: 0, lastResort: {} } } }),
      plan({ ...master, livePeers: [] }),
    ].map(({ omitsPeers }) => omitsPeers),
    [true, undefined, true, undefined],
  ));

it('the user is warned of a director that is left out, and of loops among unknown ones', () => {
  const warningOf = (role, more) => plan(role, more).warnings.join();
  assert.match(warningOf(undefined), /sends no clients to them/);
  assert.match(warningOf(undefined, { otherDirectors: undefined }), /in a loop/);
  assert.match(warningOf(master, { otherDirectors: undefined }), /in a loop/);
  assert.deepEqual([warningOf(master), warningOf({ ...master, livePeers: [] })], ['', '']);
});

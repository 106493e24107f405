/** "When a director loses its network" in docs/reference/health-checks.md. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { compareText } from '#base';
import { listCheckIntervals, listIsolatedServices, listServiceReach } from '#plan';
import { realServer, virtualService } from '../world.ts';
import { HealthWorld, service } from './health-world.ts';

const healthCheck = { tcp: {} };
const addresses = (...servers: number[]) => servers.map((server) => `10.1.0.${server}`);
/** `successThreshold` + 1 intervals, and the timeout of the last probe. */
const graceMs = 7000;

/** The servers 1 and 2 of `web`, and 3 and 4 of `shop`, have just fallen silent. */
function isolate(more = [], spec = {}, others = []): HealthWorld {
  const world = new HealthWorld({
    virtualServices: [
      virtualService('web', { healthCheck, ...spec }),
      virtualService('shop', { healthCheck, addresses: [{ ip: '192.0.2.11' }] }),
      ...others,
    ],
    realServers: [
      realServer('web', 'web', addresses(1, 2)),
      realServer('shop', 'shop', addresses(3, 4)),
      ...more,
    ],
  });
  world.up().suspect(1, 2, 3, 4).down(1, 2, 3, 4);
  assert.equal(world.memory.isolation, 'MostServersFail');
  return world;
}

const fifth = (spec = {}) => [realServer('more', 'web', addresses(5), spec)];
const isInUse = (world: HealthWorld) => world.weights().includes('1: 100');

describe('an isolated director keeps its silent servers', () => {
  it('without a time limit, while no other passes', () => assert.ok(isInUse(isolate().after(3_600_000))));

  for (const [what, spec] of [
    ['has weight 0', { weight: 0 }],
    ['is drained', { state: 'Drained' }],
    ['has weight 0 and no check', { weight: 0, healthCheck: { none: {} } }],
  ] as const)
    it(`beside a server that passes but ${what}`, () =>
      assert.ok(isInUse(isolate(fifth(spec)).after(60_000))));

  it('beside a server that has failed its last probe too', () =>
    assert.ok(isInUse(isolate(fifth()).suspect(5).after(60_000))));

  for (const [what, spec] of [
    ['a server that passes', {}],
    ['a backup that passes', { backup: true }],
  ] as const)
    it(`for three intervals beside ${what}`, () => {
      const world = isolate(fifth(spec));
      assert.deepEqual([isInUse(world.after(graceMs - 1)), world.wakeAtMs - world.nowMs], [true, 1]);
      assert.equal(isInUse(world.after(1)), false);
      assert.equal(world.after(60_000).memory.isolation, 'MostServersFail', 'they still show the isolation');
    });

  it('no longer than that beside a backup without a check', () =>
    assert.equal(isInUse(isolate(fifth({ backup: true, healthCheck: { none: {} } })).after(graceMs)), false));

  it('not if they refuse the connection', () => {
    const world = isolate(fifth()).fail('ConnectionRefused', 5);
    assert.match(world.weights(), /1: 100.*5: out|5: out.*1: 100/);
  });

  it('for three intervals after the network is back', () => {
    const world = isolate().after(60_000).up(2, 3, 4);
    assert.equal(world.memory.isolation, undefined);
    assert.deepEqual([isInUse(world.after(graceMs - 1)), isInUse(world.after(1))], [true, false]);
  });

  it('while a third of the services is still silent', () => {
    const third = virtualService('mail', { healthCheck, addresses: [{ ip: '192.0.2.12' }] });
    const world = isolate([realServer('mail', 'mail', addresses(6))], {}, [third]);
    assert.ok(isInUse(world.up(3, 4).after(60_000)));
  });

  it('across a restart, if the kernel has them in use', () => {
    const world = isolate();
    const realServers = new Map(
      [1, 2].map((server) => [`10.1.0.${server}:80`, { config: { weight: 2 - server } }]),
    );
    world.table = new Map([[service, { realServers }]]);
    assert.equal(world.restart().weights(), '1: 100, 2: out');
    assert.equal(world.evaluate().memory.isolation, 'MostServersFail');
  });
});

it('without an uplink, a server that still passes takes no other out', () => {
  const world = isolate(fifth());
  world.isUplinkDown = true;
  assert.ok(isInUse(world.evaluate().after(60_000)));
});

it('the ports of one service count together, and as one service', () => {
  const ports = [80, 81].map((port) => ({ name: `p${port}`, port }));
  const world = new HealthWorld({
    virtualServices: [virtualService('web', { healthCheck, ports })],
    realServers: [realServer('web', 'web', addresses(1, 2, 3))],
  });
  assert.equal(world.up().suspect(1, 2, 3).memory.isolation, undefined);
  assert.equal(isolate([], { ports }).memory.isolation, 'MostServersFail');
});

it('an isolation puts all services in doubt, unless only one of several namespaces has checks', () => {
  const inDoubt = ({ memory, desired }) => listIsolatedServices(memory, desired);
  const unchecked = virtualService('other', { addresses: [{ ip: '192.0.2.12' }] }, { namespace: 'other' });
  assert.equal(inDoubt(isolate()), 'All');
  assert.deepEqual([...inDoubt(isolate([], {}, [unchecked])).keys()].toSorted(compareText), [
    service,
    'TCP 192.0.2.11:80',
  ]);
  const world = isolate([], {}, [unchecked]).up();
  assert.equal(inDoubt(world).size, 0);
  world.isUplinkDown = true;
  assert.equal(inDoubt(world.evaluate()), 'All');
});

describe('the reach of a service', () => {
  const sorryServer = { addresses: addresses(9) };
  const open = (spec = {}, server = {}) =>
    new HealthWorld({
      virtualServices: [virtualService('web', { healthCheck, ...spec })],
      realServers: [realServer('web', 'web', addresses(1, 2), server)],
    }).up();
  const reachOf = ({ desired, memory }, rules = {}) =>
    listServiceReach(desired, memory, { deadLinkTo: () => undefined, ...rules }).find(({ vips }) =>
      vips.includes('192.0.2.10'),
    );
  const linkTo = (...servers: number[]) => ({
    deadLinkTo: (rip: string) => (addresses(...servers).includes(rip) ? 'eth1' : undefined),
  });

  for (const [what, world, rules, isLost, hasFallback] of [
    ['one server passes', () => open().down(1), {}, false, false],
    ['all servers fail', () => open().down(), {}, true, false],
    [
      'all servers of a group of ports fail',
      () => open({ portGrouping: 'Together' }).down(),
      {},
      true,
      false,
    ],
    ['the link to one server is down', open, linkTo(1), false, false],
    ['the link to all servers is down', open, linkTo(1, 2), true, false],
    ['the sorry server waits', () => open({ sorryServer }), {}, false, false],
    ['only the sorry server passes', () => open({ sorryServer }).down(1, 2), {}, true, true],
    ['the sorry server fails too', () => open({ sorryServer }).down(), {}, true, false],
    ['the checks are ignored', () => open({ panicThresholdPercent: 50 }).down(), {}, true, true],
    [
      'only its own files drain the servers',
      () => open({}, { weight: 0 }),
      { mayPeersDiffer: true },
      true,
      false,
    ],
    ['all directors have weight 0 for the servers', () => open({}, { weight: 0 }), {}, undefined, undefined],
  ] as const)
    it(`if ${what}`, () => {
      const reach = reachOf(world(), rules);
      assert.deepEqual([reach?.hasNoWorkingServer, reach?.hasFallback], [isLost, hasFallback]);
    });

  it('has no fallback in a sorry server that only isolation keeps in use', () => {
    const world = open({ sorryServer }).fail('ConnectionRefused', 1, 2);
    world.isUplinkDown = true;
    world.evaluate().down(9);
    assert.deepEqual([world.health().isSorryServing, reachOf(world).hasFallback], [true, false]);
  });

  it('is lost without servers if other directors were left out, and is none for probes', () => {
    const reachWith = (more) => {
      const { desired, memory } = open({}, { weight: 0 });
      const services = new Map([[service, { ...desired.services.get(service), ...more }]]);
      return reachOf({ desired: { ...desired, services }, memory })?.hasNoWorkingServer;
    };
    assert.deepEqual(
      [reachWith({ omitsPeers: true }), reachWith({ omitsPeers: true, isForProbes: true })],
      [true, undefined],
    );
  });

  it('has the times of its check', () => {
    const world = open({ healthCheck: { ...healthCheck, intervalSeconds: 5 } });
    const { intervalMs, detectionMs } = reachOf(world);
    assert.deepEqual([intervalMs, detectionMs], [5000, 21_000]);
    assert.deepEqual([...listCheckIntervals(world.desired)], [['192.0.2.10', 5000]]);
  });
});

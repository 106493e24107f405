import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Caches } from '#base';
import { RefusingServers } from '../../../../src/director/health/refusing-servers.ts';

const vip = '192.0.2.1';
const name = `TCP ${vip}:80`;
const replies = {
  open: { kind: 'passed' },
  closed: { kind: 'failed', reason: 'ConnectionRefused' },
  silent: { kind: 'failed', reason: 'ConnectTimeout' },
};
const ripOf = (index: number) => `10.0.${index >> 8}.${index & 255}`;
const idle = () => new Promise((resolve) => setImmediate(resolve));

/** @param ports the state of each server's port, which the test may change */
function open(context: TestContext, ports: string[], holdsVip = true) {
  context.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const servers = ports.map((_, index) => [
    `${ripOf(index)}:80`,
    { key: { rip: ripOf(index), port: 80 }, config: { weight: 1, forwarding: 'NAT' } },
  ]);
  const service = {
    key: { kind: 'address', protocol: 'TCP', vip, port: 80 },
    config: { scheduler: 'wlc', flags: 0 },
    owner: { name: 'web' },
    realServers: new Map(servers),
  };
  const desired = { services: new Map([[name, service]]), ruleSources: { parts: new Map() } };
  const probed: string[] = [];
  const connections = { active: 0, inactive: 0 };
  const refusing = new RefusingServers({
    timers: { after: (ms, act) => clearTimeout.bind(undefined, setTimeout(act, ms)) },
    nowMs: () => Date.now(),
    host: {
      state: { addresses: holdsVip ? [{ ip: vip }] : [], packetRules: { vips: [] } },
      traffic: { observeRealServerStats: () => new Map([[`${ripOf(0)}:80`, { connections }]]) },
    },
    connect: ({ ip }, timeoutMs) => {
      probed.push(ip);
      const state = ports[ports.findIndex((_, index) => ripOf(index) === ip)];
      return new Promise((resolve) =>
        state === 'silent' ? setTimeout(resolve, timeoutMs, replies.silent) : resolve(replies[state]),
      );
    },
    onChange: () => {},
  });
  const apply = () => refusing.apply(desired, new Caches()).desired;
  apply();
  return {
    probed,
    apply,
    addStickyService: () => {
      desired.services.set('sticky', { ...service, config: { scheduler: 'mh', flags: 0 } });
      return connections;
    },
    refuse: async (index: number) =>
      (await Promise.all([refusing.canDropReset({ ip: ripOf(index), port: 80 }), idle()]))[0],
    weights: () => Array.from(apply().services.get(name).realServers.values(), ({ config }) => config.weight),
    pass: async (seconds: number) => {
      for (let step = 0; step < 10 * seconds; step++) await idle().then(() => context.mock.timers.tick(100));
      await idle();
    },
  };
}

for (const [ports, isHidden, weights] of [
  ['closed open', true, [0, 1]],
  ['closed closed open', true, [0, 0, 1]],
  ['closed silent open', true, [0, 1, 1]],
  ['open open', false, [1, 1]],
  ['closed closed', false, [1, 1]],
] as const)
  test(`a refusal of the first of the servers "${ports}"`, async (context) => {
    const director = open(context, ports.split(' '));
    assert.equal(await director.refuse(0), isHidden);
    assert.deepEqual(director.weights(), weights);
    assert.equal(director.apply().hasDroppedResets ?? false, isHidden);
  });

test('a server that has refused only the director returns within five seconds, and one that has refused a client does not', async (context) => {
  const director = open(context, ['closed', 'closed', 'closed', 'open']);
  await director.refuse(0);
  await director.pass(0.3);
  await director.refuse(1);
  await director.pass(3.7);
  assert.deepEqual(director.weights(), [0, 0, 0, 1], 'a client repeats its SYN for up to four seconds');
  await director.pass(0.9);
  assert.deepEqual(director.weights(), [0, 0, 1, 1]);
  await director.pass(60);
  assert.deepEqual(director.weights(), [0, 0, 1, 1]);
});

test('a crashed server that has returned unconfirmed refuses no client, and then stays out', async (context) => {
  const director = open(context, ['closed', 'closed', 'open']);
  await director.refuse(0);
  await director.pass(5);
  assert.equal(await director.refuse(1), true);
  await director.pass(60);
  assert.deepEqual(director.weights(), [0, 0, 1]);
});

test('the one working server of fifty is found', async (context) => {
  const director = open(context, [...Array.from({ length: 49 }, () => 'closed'), 'open']);
  assert.equal(await director.refuse(0), true);
  assert.equal(director.weights().indexOf(1), 49);
});

test('a director without the VIP takes the server out, and hides nothing', async (context) => {
  const director = open(context, ['closed', 'open'], false);
  assert.equal(await director.refuse(0), false);
  assert.deepEqual(director.weights(), [0, 1]);
});

test('a server stays out while it is silent, and the sysctl is raised for five seconds', async (context) => {
  const ports = ['closed', 'open'];
  const director = open(context, ports);
  await director.refuse(0);
  await director.pass(0.9);
  assert.equal(await director.refuse(0), false);
  ports[0] = 'silent';
  await director.pass(4.1);
  assert.deepEqual([director.weights(), director.apply().hasDroppedResets], [[0, 1], false]);
  ports[0] = 'open';
  await director.pass(2);
  assert.deepEqual(director.weights(), [1, 1]);
});

test('forged resets for many servers cause a bounded number of probes', async (context) => {
  const ports = Array.from({ length: 1000 }, () => 'open');
  const director = open(context, ports);
  for (let round = 0; round < 5; round++) {
    await Promise.all(ports.map((_, index) => director.refuse(index)));
    await director.pass(0.1);
  }
  assert.equal(director.probed.length, 200);
});

test('a server that has reopened returns as soon as the last other one closes', async (context) => {
  const ports = ['closed', 'open'];
  const director = open(context, ports);
  await director.refuse(0);
  await director.pass(0.5);
  ports.reverse();
  assert.equal(await director.refuse(1), true);
  assert.deepEqual(director.weights(), [1, 0]);
});

test('when the last server closes too, all get clients until one opens', async (context) => {
  const ports = ['closed', 'open'];
  const director = open(context, ports);
  await director.refuse(0);
  ports[1] = 'closed';
  await director.pass(2);
  assert.equal(await director.refuse(1), false);
  assert.deepEqual(director.weights(), [1, 1]);
  await director.pass(0.2);
  ports[1] = 'open';
  await director.pass(0.1);
  assert.equal(await director.refuse(0), true);
  assert.deepEqual(director.weights(), [0, 1]);
});

for (const count of ['active', 'inactive'])
  test(`resets pass again as soon as a service that cannot move its clients has an ${count} one on that server`, async (context) => {
    const director = open(context, ['closed', 'open']);
    const connections = director.addStickyService();
    assert.equal(await director.refuse(0), true);
    connections[count] = 1;
    assert.equal(await director.refuse(0), false);
  });

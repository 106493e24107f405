import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Caches } from '#base';
import { schedulerNames } from '#api';
import {
  survivesDirectorChange,
  quiesceDirector,
  tableWithoutMaintenance,
  withdrawRoutedVips,
  type DesiredState,
} from '#plan';
import {
  addressPool,
  busy,
  desire,
  draining,
  podServer,
  realServer,
  servingDirector,
  slice,
  summarizeTable,
  virtualService,
  webKey as key,
  serverA as a,
  serverB as b,
  ModelDirector,
} from '../world.ts';

const serves = (desired: DesiredState): DesiredState => desired;
const a80 = '10.0.0.5:80';
const b80 = '10.0.0.6:80';

const caches = new Caches();

describe('a director in maintenance', () => {
  for (const scheduler of schedulerNames) {
    it(`keeps services and real servers at weight 0 under ${scheduler}, and gives the weights back`, () => {
      const director = servingDirector({ scheduler });
      const before = director.host.weights(key);
      const { config } = director.host.table.get(key) ?? assert.fail();
      director.host.connect(key, a80, busy);
      director.evaluate = quiesceDirector;
      const plan = director.pass();
      assert.deepEqual(director.host.weights(key), { [a80]: 0, [b80]: 0 });
      assert.deepEqual(
        plan.changes.filter((change) => change.type !== 'ipvs'),
        [],
        'addresses, rules and sysctls stay',
      );
      assert.deepEqual(director.drains, [], 'nothing leaves');
      for (let minute = 0; minute < 20; minute++)
        assert.deepEqual(director.later(60_000).pass().changes, [], 'no deadline ends what is open');
      director.evaluate = serves;
      const verbs = new Set(summarizeTable(director.pass()).map((line) => line.split(' ')[0]));
      assert.deepEqual([...verbs], ['edit'], 'nothing is deleted to be made anew');
      assert.deepEqual(director.host.weights(key), before);
      assert.deepEqual(director.host.table.get(key)?.config, config);
    });
  }

  it('admits new servers and services at weight 0', () => {
    const director = servingDirector();
    director.evaluate = quiesceDirector;
    director.pass();
    const other = virtualService('other', { addresses: [{ ip: '192.0.2.11' }], scheduler: 'dh' });
    director.read({
      virtualServices: [...(director.input.virtualServices ?? []), other],
      realServers: [a, b, realServer('c', 'web', ['10.0.0.7']), realServer('d', 'other', ['10.0.0.8'])],
    });
    director.pass();
    assert.deepEqual(director.host.weights(key), { [a80]: 0, [b80]: 0, '10.0.0.7:80': 0 });
    assert.deepEqual(director.host.weights('TCP 192.0.2.11:80'), { '10.0.0.8:80': 0 });
  });

  it('goes on repairing, and lets go of what is to leave', () => {
    const director = servingDirector();
    director.evaluate = quiesceDirector;
    director.pass();
    director.host.setServer(key, b80, undefined);
    assert.deepEqual(summarizeTable(director.pass()), [`add ${b80}=0 Drift`]);
    const there = director.host.table.get(key)?.realServers.get(a80) ?? assert.fail();
    director.host.setServer(key, a80, { ...there, config: { ...there.config, weight: 7 } });
    assert.deepEqual(summarizeTable(director.pass()), [`edit ${a80}=0 Drift`]);
    director.read({ virtualServices: director.input.virtualServices ?? [], realServers: [b] });
    director.pass();
    assert.deepEqual(
      Object.keys(director.host.weights(key)),
      [a80, b80],
      'its connections are counted first',
    );
    director.pass();
    assert.deepEqual(Object.keys(director.host.weights(key)), [b80]);
  });

  it('leaves out under dh whom a person gave weight 0, as ever', () => {
    const director = new ModelDirector().read({
      virtualServices: [virtualService('web', { scheduler: 'dh' })],
      realServers: [a, realServer('b', 'web', ['10.0.0.6'], { weight: 0 })],
    });
    director.evaluate = quiesceDirector;
    director.pass();
    assert.deepEqual(director.host.weights(key), { [a80]: 0 });
  });

  it('keeps no ending pod as a last resort: clients find one on another director', () => {
    const pods = podServer('pods', 'web');
    const ending = desire({
      virtualServices: [virtualService('web')],
      realServers: [pods],
      realServerSlices: [slice(pods, [draining('10.0.0.5', 2_000_000)])],
    });
    const [server] = [...(ending.services.get(key)?.realServers.values() ?? [])];
    assert.equal(server?.config.weight, 100, 'without maintenance it serves');
    const [quiesced] = [...(quiesceDirector(ending).services.get(key)?.realServers.values() ?? [])];
    assert.deepEqual([quiesced?.intent, quiesced?.config.weight], ['LastResort', 0]);
  });

  it('takes addresses off the device that BGP speakers announce, serves what still comes, and puts them back', () => {
    const director = new ModelDirector().read({
      addressPools: [addressPool('routed', { addresses: ['203.0.113.0/24'] })],
      virtualServices: [virtualService('web', { addresses: [{ ip: '203.0.113.10' }] })],
      realServers: [a, b],
    });
    director.pass();
    const places = () => director.host.addresses.map(({ ip, device }) => `${ip} ${device}`);
    const settle = () => {
      const kinds: string[] = [];
      for (let pass = 0; pass < 3; pass++) kinds.push(...director.pass().changes.map(({ type }) => type));
      return kinds;
    };
    assert.ok(places().includes('203.0.113.10 lvs0'));
    director.evaluate = withdrawRoutedVips;
    assert.deepEqual(settle(), ['bindVip', 'releaseVip'], 'the host has it all the time');
    assert.ok(places().includes('203.0.113.10 lo') && !places().includes('203.0.113.10 lvs0'));
    director.evaluate = serves;
    settle();
    assert.ok(places().includes('203.0.113.10 lvs0') && !places().includes('203.0.113.10 lo'));
    const desired = director.desired ?? assert.fail();
    assert.equal(
      withdrawRoutedVips(desired, undefined, caches),
      withdrawRoutedVips(desired, undefined, caches),
    );
  });

  it('need not wait for connections that go on at any other director', () => {
    const isServed = (ip: string, spec: Readonly<Record<string, unknown>>) => {
      const desired = desire({
        addressPools: [addressPool('all', { addresses: ['192.0.2.0/24', '203.0.113.0/24'] })],
        virtualServices: [virtualService('web', { addresses: [{ ip }], ...spec })],
        realServers: [a, b],
      });
      const [service = assert.fail()] = [...desired.services.values()];
      return survivesDirectorChange(service, desired);
    };
    const direct = { scheduler: 'mh', forwarding: { method: 'DR' } };
    assert.equal(isServed('203.0.113.10', direct), true);
    assert.equal(isServed('192.0.2.10', direct), false, 'no router leads there');
    assert.equal(isServed('203.0.113.10', { ...direct, scheduler: 'rr' }), false, 'another server');
    assert.equal(isServed('203.0.113.10', { scheduler: 'mh' }), false, 'answers come back to this one');
    const sticky = { ...direct, persistence: { timeoutSeconds: 60 } };
    assert.equal(isServed('203.0.113.10', sticky), true);
    assert.equal(isServed('203.0.113.10', { ...direct, schedulerFlags: ['mh-port'] }), true);
    for (const more of [
      { schedulerFlags: ['mh-port'] },
      { persistence: { timeoutSeconds: 60, ipv4PrefixLength: 24 } },
    ])
      assert.equal(isServed('203.0.113.10', { ...sticky, ...more }), false, 'the first connection decides');
  });

  it('makes the same goal of the same goal, and of the same service', () => {
    const input = { virtualServices: [virtualService('web')], realServers: [a] };
    const desired = desire(input);
    assert.equal(quiesceDirector(desired, caches), quiesceDirector(desired, caches));
    const { services } = quiesceDirector({ ...desired }, caches);
    assert.equal(services.get(key), quiesceDirector(desired, caches).services.get(key));
  });
});

describe('what the table says of health during maintenance', () => {
  it('is the weight before, but for servers that were leaving', () => {
    const director = servingDirector();
    const wanted = director.desired ?? assert.fail();
    director.evaluate = quiesceDirector;
    director.pass();
    const table = tableWithoutMaintenance(director.host.table, wanted, (entry) => entry.endsWith(b80));
    const weights = [...(table.get(key)?.realServers.values() ?? [])].map(({ config }) => config.weight);
    assert.deepEqual(weights, [wanted.services.get(key)?.realServers.get(a80)?.config.weight, 0]);
  });
});

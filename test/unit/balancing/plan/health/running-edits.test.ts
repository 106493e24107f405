import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Caches } from '#base';
import { applyHealth, bridgeEdits, keyResources, noHealthMemory } from '#plan';
import { busy, ModelDirector, realServer, virtualService, webKey } from '../world.ts';

const [one, two] = ['10.0.0.5', '10.0.0.6'];
const markKey = 'mark 0x40000001 IPv4';
const healthCheck = { tcp: {}, port: 80 };
const named = (...names: string[]) => ({ ports: names.map((name, index) => ({ name, port: 80 + index })) });
const dead = { isUp: false, reason: 'ConnectTimeout' };

/** A director between the writes of a change. */
class Editing extends ModelDirector {
  /** The check states by address. Others pass. */
  readonly states = new Map<string, object>();
  readonly #caches = new Caches();
  #memory = noHealthMemory;

  override evaluate = (declared) => {
    const { nowMs } = this;
    const stateOf = (entry: string) => ({
      isUp: true,
      isProven: true,
      sinceMs: 0,
      ...[...this.states].find(([ip]) => entry.includes(ip))?.[1],
    });
    const desired = bridgeEdits(
      { declared, objects: keyResources(this.input, this.#caches), health: this.#memory, nowMs },
      this.#caches,
    );
    const result = applyHealth({
      desired,
      observations: { stateOf, kernelWeightOf: () => undefined },
      memory: this.#memory,
      nowMs,
    });
    this.#memory = result.memory;
    return result.desired;
  };

  apply(...objects) {
    const { VirtualService: virtualServices = [], RealServer: realServers = [] } = Object.groupBy(
      objects,
      ({ kind }) => kind,
    );
    this.read({ virtualServices, realServers }).pass();
    return this;
  }

  wait(seconds: number) {
    for (let second = 0; second < seconds; second++) this.later(1000).pass();
    return this;
  }

  list(key = webKey, leastWeight = 1) {
    const servers = [...(this.host.table.get(key)?.realServers.values() ?? [])];
    return servers.flatMap((server) => (server.config.weight >= leastWeight ? server.key.rip : []));
  }

  get expires() {
    return this.host.sysctls.get('net/ipv4/vs/expire_nodest_conn');
  }
}

describe('while the ports of two objects disagree', () => {
  const servers = realServer('a', 'web', [one, two], named('http'));
  const service = (name: string, more = {}) =>
    virtualService('web', { ...named(name), healthCheck, forwarding: { sourceNAT: true }, ...more });
  const start = () => new Editing().apply(service('http'), servers);

  it('the servers stay for five seconds', () => {
    const director = start().apply(service('web'), servers).wait(4);
    assert.deepEqual(director.list(), [one, two]);
    assert.deepEqual(director.wait(1).list(), []);
  });

  it('a failure, a drain and source ranges apply at once', () => {
    const restricted = service('web', { sourceRanges: ['198.51.100.0/24'] });
    const director = start().apply(restricted, servers);
    assert.equal(director.host.packetRules.claims[0].sourceRanges.length, 1);
    director.states.set(one, dead);
    assert.deepEqual(director.wait(1).list(), [two]);
    assert.deepEqual(
      director
        .apply(restricted, realServer('a', 'web', [one, two], { ...named('http'), state: 'Drained' }))
        .list(),
      [],
    );
  });

  it('the control: a deletion applies at once', () => {
    assert.deepEqual(start().apply(service('http')).list(), []);
    assert.deepEqual(
      start()
        .apply(service('http'), realServer('z', 'missing', [one]))
        .list(),
      [],
    );
    assert.deepEqual(start().apply(servers).list(), []);
  });
});

it('old servers stay until the new ones have had their first probe, whatever its result', () => {
  for (const [state, served] of [
    [{}, [two]],
    [dead, []],
  ]) {
    const service = virtualService('web', { healthCheck });
    const director = new Editing().apply(service, realServer('a', 'web', [one]));
    director.states.set(two, { isUp: false, isProven: false });
    assert.deepEqual(director.apply(service, realServer('a', 'web', [two])).list(), [one]);
    director.states.set(two, state);
    assert.deepEqual(director.wait(1).list(), served);
  }
});

it('servers that await their first probe cause neither a lost quorum nor panic', () => {
  for (const spec of [
    { quorum: { minimumPercent: 60 }, sorryServer: { addresses: ['10.0.0.9'] } },
    { panicThresholdPercent: 60 },
  ]) {
    const service = virtualService('web', { healthCheck, ...spec });
    const director = new Editing().apply(service, realServer('a', 'web', [one]));
    director.states.set(two, { isUp: false, isProven: false, sinceMs: director.nowMs });
    assert.deepEqual(director.apply(service, realServer('a', 'web', [one, two])).list(), [one]);
    assert.notDeepEqual(director.wait(5).list(), [one]);
  }
});

it('a renamed service keeps its servers and its mark', () => {
  const [old, next] = ['old', 'next'].map((name) => [
    virtualService(name, { portGrouping: 'Together' }),
    realServer(name, name, [one]),
  ]);
  const director = new Editing()
    .apply(...old)
    .apply(...old, ...next)
    .wait(10);
  assert.deepEqual(director.apply(old[0], ...next).list(markKey), [one]);
  assert.deepEqual(
    director
      .apply(...next)
      .wait(10)
      .list(markKey),
    [one],
  );
});

for (const name of ['admin', 'tools'])
  for (const [what, stays] of [
    ['stays', 'shop'],
    ['is renamed', 'store'],
  ])
    it(`a service that ${what} keeps its mark when one of its ports goes to the new service "${name}"`, () => {
      const together = (owner: string, server: string, ...ports: number[]) => [
        virtualService(owner, {
          portGrouping: 'Together',
          ports: ports.map((port) => ({ name: `p${port}`, port })),
        }),
        realServer(owner, owner, [server]),
      ];
      const director = new Editing().apply(...together('shop', one, 80, 443, 8080));
      director.host.connect(markKey, `${one}:0`, busy);
      director.apply(...together(stays, one, 80, 443), ...together(name, two, 8080, 8443)).wait(600);
      assert.deepEqual(director.list(markKey), [one]);
    });

it('connections outlive a change of portGrouping, but not a later drain', () => {
  const [separate, together] = ['Separate', 'Together'].map((portGrouping) =>
    virtualService('web', { portGrouping, drain: { timeoutSeconds: 0 } }),
  );
  const director = new Editing().apply(separate, realServer('a', 'web', [one]));
  director.host.connect(webKey, `${one}:80`, busy);
  assert.deepEqual(
    director
      .apply(together, realServer('a', 'web', [one]))
      .wait(5)
      .list(webKey, 0),
    [one],
  );
  assert.deepEqual(
    director.apply(together, realServer('a', 'web', [one], { state: 'Drained' })).list(webKey, 0),
    [],
  );
});

it('UDP flows outlive a change of portGrouping, but not their server', () => {
  const [key, ports] = ['UDP 192.0.2.10:80', [{ port: 80, protocol: 'UDP' }]];
  const objects = (portGrouping: string) => [
    virtualService('web', { ports, healthCheck, portGrouping }),
    realServer('a', 'web', [one, two]),
  ];
  const director = new Editing().apply(...objects('Separate'));
  director.host.connect(key, `${one}:80`, { inactive: 1 });
  assert.deepEqual(
    director
      .apply(...objects('Together'))
      .wait(130)
      .list(key, 0),
    [one],
  );
  director.states.set(one, dead);
  assert.deepEqual(director.wait(1).list(key, 0), []);
});

describe('a RealServer with a nameless target port', () => {
  const stable = realServer('stable', 'web', [one], { ports: [{ port: 8080 }] });
  const service = virtualService('web', { ports: named('http', 'rpc').ports.toReversed() });
  const canary = (port: number) =>
    realServer('canary', 'web', [two], {
      ports: [
        { name: 'http', port },
        { name: 'rpc', port: 9090 },
      ],
    });
  const listPorts = (director: Editing) => [director.list(), director.list('TCP 192.0.2.10:81')];

  it('keeps its port beside a canary that brings another', () => {
    const director = new Editing().apply(virtualService('web'), stable).apply(service, stable, canary(8081));
    assert.deepEqual(listPorts(director.wait(6)), [[one, two], [two]]);
  });

  it('warns if a new director would plan differently', () => {
    const warnsAfter = (port: number) => {
      const director = new Editing()
        .apply(virtualService('web'), stable)
        .apply(service, stable, canary(port));
      return director.previous.rejections.some(({ message }) => message.includes('after a reinstall'));
    };
    assert.deepEqual([warnsAfter(8081), warnsAfter(8080)], [true, false]);
  });

  it('finds it on a new host by the target port', () => {
    assert.deepEqual(listPorts(new Editing().apply(service, stable, canary(8080))), [[one, two], [two]]);
  });
});

describe('clients that keep their port', () => {
  const udp = { name: 'log', port: 80, protocol: 'UDP' };

  for (const [what, spec, state, expires] of [
    ['has failed', {}, dead, '1'],
    ['has weight 0, and dies', { weight: 0 }, dead, '1'],
    ['a user drains', { state: 'Drained' }, {}, '0'],
  ] as const)
    it(`need expire_nodest_conn=${expires} while a server that ${what} has entries`, () => {
      const service = virtualService('web', { healthCheck });
      const director = new Editing().apply(service, realServer('a', 'web', [one]));
      director.host.connect(webKey, `${one}:80`, busy);
      director.states.set(one, state);
      assert.equal(director.apply(service, realServer('a', 'web', [one], spec)).wait(2).expires, expires);
      assert.deepEqual(director.list(webKey, 0), [one]);
    });

  it('do not take a dead server of weight 0 out of the table if it has none', () => {
    const director = new Editing();
    director.states.set(one, dead);
    director.apply(virtualService('web', { healthCheck }), realServer('a', 'web', [one], { weight: 0 }));
    assert.deepEqual(director.wait(3).list(webKey, 0), [one]);
  });

  for (const [what, reason, servers, left] of [
    ['leave a silent UDP server despite', 'ConnectTimeout', [one, two], [two]],
    ['stay with one that declines for', 'StatusUnexpected', [one, two], [one, two]],
    ['stay with the only one for', 'ConnectTimeout', [one], [one]],
  ] as const)
    it(`${what} udpSeconds`, () => {
      const key = 'UDP 192.0.2.10:80';
      const director = new Editing().apply(
        virtualService('web', { healthCheck, ports: [udp], drain: { udpSeconds: 60 } }),
        realServer('a', 'web', servers),
      );
      director.host.connect(key, `${one}:80`, { inactive: 1 });
      director.states.set(one, { isUp: false, reason });
      assert.deepEqual(director.wait(1).list(key, 0), left);
    });

  for (const [reason, active, left] of [
    ['ConnectTimeout', 1, []],
    ['HostUnreachable', 1, []],
    ['AnswerTimeout', 1, [one]],
    ['CertificateExpired', 1, [one]],
    ['ConnectionRefused', 0, []],
    ['ConnectionRefused', 1, [one]],
    ['StatusUnexpected', 0, []],
    ['StatusUnexpected', 1, [one]],
  ] as const)
    it(`${left.length > 0 ? 'stay with' : 'leave'} a server for TCP and UDP after ${reason}, with ${active} open`, () => {
      const service = virtualService('web', {
        healthCheck,
        ports: [...named('http').ports, udp],
        portGrouping: 'Together',
      });
      const director = new Editing().apply(service, realServer('a', 'web', [one, two]));
      director.host.connect(markKey, `${one}:0`, { active, inactive: 1 });
      director.states.set(one, { isUp: false, reason });
      assert.deepEqual(director.wait(6).list(markKey, 0), [...left, two]);
    });
});

for (const [onFailure, left] of [
  ['Remove', [one]],
  ['Quiesce', [two, one]],
])
  it(`with onFailure ${onFailure}, ${left.length} servers have clients after a failback`, () => {
    const director = new Editing();
    director.states.set(one, dead);
    director.apply(
      virtualService('web', { healthCheck, onFailure, sorryServer: { addresses: [two] } }),
      realServer('a', 'web', [one]),
    );
    director.host.connect(webKey, `${two}:80`, busy);
    director.states.clear();
    assert.deepEqual(director.wait(1).list(webKey, 0), left);
  });

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { serviceFlags } from '#ipvs/pure';
import { computeChanges } from '#plan';
import {
  countUdpPorts,
  shiftDrainTimes,
  stepDrain,
} from '../../../../../src/balancing/plan/changes/drain.ts';
import {
  findSuccessorService,
  listRegroupedEntries,
} from '../../../../../src/balancing/plan/changes/regrouped.ts';
import {
  busy,
  desire,
  facts,
  type ModelDirector,
  realServer,
  serverA,
  serverB,
  servingDirector,
  summarizeTable,
  virtualService,
  webKey,
} from '../world.ts';

const [first, markKey] = ['10.0.0.5:80', 'mark 0x40000001 IPv4'];
const drainedA = realServer('a', 'web', ['10.0.0.5'], { state: 'Drained' });
const sysctlOf = ({ host }: ModelDirector, name: string) => host.sysctls.get(`net/ipv4/vs/${name}`);
const withServers = (director: ModelDirector, ...realServers) =>
  director.read({ ...director.input, realServers });

/** Lets the health stage give fields to servers, by their keys. */
function override(director: ModelDirector, fieldsByKey): ModelDirector {
  director.evaluate = (desired) => {
    const [[key, service]] = desired.services;
    const servers = [...service.realServers].map(([name, server]) => [
      name,
      name in fieldsByKey
        ? { ...server, config: { ...server.config, weight: 0 }, ...fieldsByKey[name] }
        : server,
    ]);
    return { ...desired, services: new Map([[key, { ...service, realServers: new Map(servers) }]]) };
  };
  return director;
}

/** @returns after how many seconds a server has left the kernel */
function secondsUntilGone(director: ModelDirector, key: string, server: string, limit = 20): number {
  for (let second = 0; second <= limit; second++) {
    director.pass();
    if (!(server in director.host.weights(key))) return second;
    director.later(1000);
  }
  return Infinity;
}

describe('sticky clients stay with a drained server', () => {
  for (const [what, fields, persistent, expected] of [
    ['while no other server must lose its own', undefined, 1, ['0', []]],
    ['also beside a failed server without any', { intent: 'Failed' }, 0, ['0', []]],
    [
      'but not beside one that has some, with a warning',
      { intent: 'Failed' },
      1,
      ['1', ['PersistenceSuspended']],
    ],
  ])
    it(what, () => {
      const director = servingDirector({ persistence: {} });
      director.host.connect(webKey, first, { ...busy, persistent: 1 });
      director.host.connect(webKey, '10.0.0.6:80', { ...busy, persistent });
      override(withServers(director, drainedA, serverB), fields ? { '10.0.0.6:80': fields } : {}).pass();
      assert.equal(
        sysctlOf(director, 'expire_quiescent_template'),
        fields ? '1' : '0',
        'before the counts are current',
      );
      const { warnings } = director.pass();
      assert.deepEqual(
        [sysctlOf(director, 'expire_quiescent_template'), warnings.map(({ reason }) => reason)],
        expected,
      );
    });

  it('beyond the settle time, unless they are to move', () => {
    const record = { deadlineMs: 9000, idleSinceMs: 0, settings: { settleMs: 1000 } };
    const observed = { config: { weight: 0 }, connections: { active: 0, inactive: 1, persistent: 1 } };
    assert.deepEqual(
      [true, false].map((stay) => stepDrain(record, observed, 1000, stay).end),
      [undefined, 'Drained'],
    );
    assert.equal(
      stepDrain(record, { ...observed, config: { weight: 1 } }, 1000).end,
      undefined,
      'it still has a weight',
    );
  });
});

describe('expire_nodest_conn', () => {
  it('is 1 after a hidden refusal', () => {
    const director = servingDirector();
    director.evaluate = (desired) => ({ ...desired, hasDroppedResets: true });
    director.pass();
    assert.equal(sysctlOf(director, 'expire_nodest_conn'), '1');
  });

  it('is 1 for a removed server with connections, unless the host serves FTP', () => {
    const valueWith = (spec) => {
      const director = servingDirector(spec);
      director.read({ ...director.input, facts: { ...facts, ftpPorts: [21] } }).pass();
      const [[key, { realServers }]] = director.host.table;
      director.host.connect(key, [...realServers.keys()][0], busy);
      withServers(director, serverB).pass();
      return sysctlOf(director, 'expire_nodest_conn');
    };
    assert.deepEqual([valueWith({}), valueWith({ ports: [{ port: 21 }] })], ['1', '0']);
  });
});

describe('a server for TCP and UDP together', () => {
  const ports = ['TCP', 'UDP'].map((protocol) => ({ name: protocol.toLowerCase(), port: 80, protocol }));
  const flows = { inactive: 1 };

  for (const [what, fields, connections, seconds] of [
    ['is cut after three seconds if it is silent', { intent: 'Failed', fault: 'Silent' }, busy, 3],
    [
      'loses its flows three seconds after its connections if it is dead',
      { intent: 'Failed', fault: 'Broken' },
      flows,
      4,
    ],
    ['keeps them for udpSeconds if it declines', { intent: 'Failed' }, flows, 10],
    ['keeps them like connections if it is drained', { intent: 'Drained' }, flows, Infinity],
  ])
    it(what, () => {
      const director = servingDirector({ ports, portGrouping: 'Together', drain: { udpSeconds: 10 } });
      director.host.connect(markKey, '10.0.0.5:0', connections);
      assert.equal(
        secondsUntilGone(override(director, { '10.0.0.5:0': fields }), markKey, '10.0.0.5:0'),
        seconds,
      );
    });
});

it('a server that stays for its connections without a deadline is counted again', () => {
  for (const [fields, connections, recounted] of [
    [{ intent: 'Unready' }, { active: 1, inactive: 1 }, [webKey]],
    [{ intent: 'Serving', fault: 'Silent' }, {}, [webKey]],
    [{ intent: 'Serving' }, {}, []],
  ]) {
    const director = override(servingDirector(), { [first]: fields });
    director.host.connect(webKey, first, connections);
    director.pass();
    assert.deepEqual(director.pass().servicesToRecount, recounted);
  }
});

it('without a full list, a drain goes on but deletes nothing', () => {
  const director = servingDirector({ drain: { timeoutSeconds: 2 } });
  director.host.connect(webKey, first, busy);
  director.isComplete = false;
  assert.equal(secondsUntilGone(withServers(director, drainedA, serverB), webKey, first, 5), Infinity);
  assert.equal(director.host.weights(webKey)[first], 0);
  assert.equal(withServers(director, serverB).pass().drains.length, 1, 'the drain is remembered');
});

it('a service that was deleted while the director was down drains by its stored settings', () => {
  const director = servingDirector({ drain: { timeoutSeconds: 7 } });
  const { drainSettings } = director.pass();
  director.host.connect(webKey, first, busy);
  const input = {
    desired: desire({}),
    observed: director.host.observe(),
    ownedVips: [],
    drains: [],
    drainSettings,
  };
  const plan = computeChanges({ ...input, isComplete: true, nowMs: 0 });
  assert.deepEqual([plan.drains[0].deadlineMs, plan.drainSettings], [7000, drainSettings]);
});

it('a clock that is set forward moves a drain, but not the end of a pod', () => {
  const record = { sinceMs: 1, deadlineMs: 5, idleSinceMs: 2 };
  assert.deepEqual(shiftDrainTimes(record, 10), { sinceMs: 11, deadlineMs: 15, idleSinceMs: 12 });
  assert.equal(shiftDrainTimes({ ...record, ownDeadlineMs: 5 }, 10).deadlineMs, 5);
});

describe('a change that needs new rules', () => {
  const listSteps = (director: ModelDirector, spec, realServers = [serverA]) =>
    director
      .read({ virtualServices: [virtualService('web', spec)], realServers })
      .plan()
      .changes.filter(({ type }) => type !== 'setSysctl')
      .map(
        ({ type, operation, awaitsRules }) => `${operation?.type ?? type}${awaitsRules ? ' after them' : ''}`,
      );

  it('gives servers another method after the rules, and NAT only if they were written', () => {
    const [direct, nat] = [{ forwarding: { method: 'DR' } }, { forwarding: { sourceNAT: true } }];
    const both = [serverA, serverB];
    assert.deepEqual(listSteps(servingDirector(direct), nat, both).slice(0, 2), [
      'setPacketRules',
      'editRealServer after them',
    ]);
    assert.deepEqual(listSteps(servingDirector(nat), direct, both).slice(0, 2), [
      'setPacketRules',
      'editRealServer',
    ]);
  });

  it('lets a regrouped server serve until they are written, with the fallback of mh', () =>
    assert.deepEqual(
      listSteps(servingDirector({ scheduler: 'mh' }), { scheduler: 'mh', portGrouping: 'Together' }),
      [
        'addVirtualService',
        'addRealServer',
        'editVirtualService',
        'setPacketRules',
        'editRealServer after them',
        'editRealServer',
      ],
    ));
});

it('a server gets weight 0 only after another has got its own', () => {
  const weighted = (name: string, ip: string, weight: number) => realServer(name, 'web', [ip], { weight });
  const director = servingDirector();
  withServers(director, serverA, weighted('b', '10.0.0.6', 0)).pass();
  assert.deepEqual(summarizeTable(withServers(director, weighted('a', '10.0.0.5', 0), serverB).plan()), [
    'edit 10.0.0.6:80=100 Changed',
    'edit 10.0.0.5:80=0 Quiesced',
  ]);
});

describe('a change of portGrouping', () => {
  const regroup = (director: ModelDirector, portGrouping: string) =>
    director.read({
      ...director.input,
      virtualServices: [virtualService('web', { portGrouping, drain: { timeoutSeconds: 2 } })],
    });

  it('from Together keeps the connections without a time limit', () => {
    const director = servingDirector({ portGrouping: 'Together', drain: { timeoutSeconds: 2 } });
    director.host.connect(markKey, '10.0.0.5:0', busy);
    assert.equal(secondsUntilGone(regroup(director, 'Separate'), markKey, '10.0.0.5:0', 5), Infinity);
  });

  it('lets a new process see which servers were in use', () => {
    const director = servingDirector();
    withServers(director, serverA, realServer('b', 'web', ['10.0.0.6'], { weight: 0 })).pass();
    assert.deepEqual(listRegroupedEntries(director.host.table, director.desired), []);
    regroup(director, 'Together').plan();
    assert.deepEqual(listRegroupedEntries(director.host.table, director.desired), [`${markKey} 10.0.0.5:0`]);
  });
});

it('a regrouped server is found only in a service that has its VIP and one of its ports', () => {
  const group = (name: string, ip: string, ports: readonly number[]) =>
    virtualService(name, {
      addresses: [{ ip }],
      portGrouping: 'Together',
      ports: ports.map((port) => ({ name: `p${port}`, port })),
    });
  const virtualServices = [
    group('a', '192.0.2.11', [80]),
    group('b', '192.0.2.10', [81]),
    group('c', '192.0.2.10', [82, 80]),
  ];
  const desired = desire({
    virtualServices,
    realServers: ['a', 'b', 'c'].map((name) => realServer(name, name, ['10.0.0.5'])),
  });
  const find = (key, port: number) => findSuccessorService(key, { rip: '10.0.0.5', port }, desired);
  const key = { kind: 'address', protocol: 'TCP', vip: '192.0.2.10', port: 80 };
  assert.equal(find(key, 80).server.owner.name, 'c');
  assert.equal(find(key, 8080).server, undefined, 'another target port is another server');
  assert.equal(find({ kind: 'mark', family: 'IPv4', mark: 0x40_00_00_09 }, 0), undefined);
});

describe('a group of UDP ports', () => {
  const spec = { ports: [{ port: 80, protocol: 'UDP' }], portGrouping: 'Together' };

  it('counts each port of a range', () => {
    const claims = [
      { protocol: 'UDP', port: 10, endPort: 12 },
      { protocol: 'UDP', port: 53 },
      { protocol: 'TCP', port: 53 },
    ];
    assert.equal(countUdpPorts({ kind: 'mark', mark: 1 }, { web: { mark: 1, claims } }), 4);
  });

  it('drains the TCP connections of a port that it has lost, and moves flows at once', () =>
    assert.deepEqual(
      [{ active: 1 }, { inactive: 1 }].map((connections) => {
        const director = servingDirector(spec);
        director.host.connect(markKey, '10.0.0.5:0', connections);
        return secondsUntilGone(withServers(director, serverB), markKey, '10.0.0.5:0', 5);
      }),
      [Infinity, 1],
    ));
});

it('udpSeconds applies to a removed server, but not to one that a new master has added for old flows', () => {
  const key = 'UDP 192.0.2.10:80';
  const start = () => servingDirector({ ports: [{ port: 80, protocol: 'UDP' }], drain: { udpSeconds: 4 } });
  const [removing, inheriting] = [start(), start()];
  removing.host.connect(key, first, { inactive: 1 });
  const { config, ...server } = removing.host.table.get(key).realServers.get(first);
  inheriting.host.setServer(key, '10.0.0.9:80', {
    ...server,
    key: { rip: '10.0.0.9', port: 80 },
    config: { ...config, weight: 0 },
  });
  assert.equal(secondsUntilGone(withServers(removing, serverB), key, first), 4);
  assert.equal(secondsUntilGone(inheriting, key, '10.0.0.9:80'), 0);
});

it('the director wakes for the drain that ends first', () => {
  for (const order of [
    [200, 700],
    [700, 200],
  ]) {
    const director = servingDirector();
    const fields = [first, '10.0.0.6:80'].map((name, index) => {
      director.host.connect(webKey, name, busy);
      return [name, { intent: 'Terminating', drainDeadlineMs: director.nowMs + order[index] }];
    });
    assert.equal(override(director, Object.fromEntries(fields)).pass().wakeAtMs, director.nowMs + 200);
  }
});

it('without a full list, no VIP is released', () => {
  const director = servingDirector();
  director.host.table.clear();
  const releases = (isComplete: boolean) =>
    Object.assign(director.read({}), { isComplete })
      .plan()
      .changes.filter(({ type }) => type === 'releaseVip').length;
  assert.deepEqual([releases(false), releases(true)], [0, 1]);
});

it('a new service under mh has the fallback if one of its servers has weight 0', () => {
  const flagsWith = (weight: number) => {
    const director = servingDirector({ scheduler: 'mh' });
    director.host.table.clear();
    withServers(director, serverA, realServer('b', 'web', ['10.0.0.6'], { weight })).pass();
    return director.host.table.get(webKey).config.flags & serviceFlags.SCHED1;
  };
  assert.deepEqual([flagsWith(1), flagsWith(0)], [0, serviceFlags.SCHED1]);
});

it('a server that old objects lack keeps its weight until the list is complete', () => {
  const director = withServers(servingDirector(), serverA);
  director.isComplete = false;
  director.pass();
  assert.equal(director.host.weights(webKey)['10.0.0.6:80'], 100);
  director.isComplete = true;
  director.pass();
  assert.equal(director.host.weights(webKey)['10.0.0.6:80'], 0, 'the control');
});

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LvsError, parseCidr, type IpAddress } from '#base';
import { applyChanges, type HostWriter } from '../../../../src/director/host/apply.ts';
import { findChangesAwaitingRanges } from '../../../../src/director/host/restricted-servers.ts';
import { RetryGate } from '../../../../src/director/host/retry-gate.ts';
import { emptyPacketRules } from '#host-network';
import {
  serviceFlags,
  type IpvsOperation,
  type OperationOutcome,
  type RealServerConfig,
  type VirtualServiceKey,
} from '#ipvs';
import type { Change, ChangeReason, DesiredState } from '#plan';

const service: VirtualServiceKey = {
  kind: 'address',
  protocol: 'TCP',
  vip: '192.0.2.1' as IpAddress,
  port: 80,
};
const otherService: VirtualServiceKey = { ...service, port: 81 };

function config(weight: number): RealServerConfig {
  return { forwarding: 'NAT', tunnel: undefined, weight, upperThreshold: 0, lowerThreshold: 0 };
}

function ipvs(operation: IpvsOperation, reason: ChangeReason = 'Changed'): Change {
  return { type: 'ipvs', operation, reason, owner: undefined };
}

function server(
  type: 'addRealServer' | 'editRealServer' | 'deleteRealServer',
  port: number,
  weight = 100,
  of = service,
): Change {
  const realServer = { rip: '198.51.100.1' as IpAddress, port };
  return ipvs(
    type === 'deleteRealServer'
      ? { type, service: of, realServer }
      : { type, service: of, realServer, config: config(weight) },
  );
}

function relaxedService(): Change {
  const relaxed = {
    scheduler: 'mh',
    flags: 0,
    persistenceTimeoutSeconds: 0,
    persistencePrefixLength: 32,
    persistenceEngine: undefined,
  };
  return ipvs({ type: 'editVirtualService', service, config: relaxed }, 'FallbackWhileQuiesced');
}

/** Does everything but what `isRefused` names, and tells what it was asked. */
function fakeHost(isRefused: (operation: IpvsOperation) => boolean) {
  const asked: string[] = [];
  const refuse = (): OperationOutcome => new LvsError('LVS_KERNEL_REFUSED', 'no');
  const host: HostWriter = {
    writeSysctls: (profile) => {
      asked.push(...[...profile].map(([path, value]) => `${path}=${value}`));
      return [...profile].map(() => 'done' as const);
    },
    applyPacketRules: () => void asked.push('rules'),
    bindVips: (bindings) => bindings.map(() => 'done' as const),
    releaseVips: (bindings) => bindings.map(() => 'done' as const),
    applyOperations: (operations) => {
      asked.push(
        ...operations.map((operation) =>
          'realServer' in operation ? `${operation.type} ${operation.realServer.port}` : operation.type,
        ),
      );
      return Promise.resolve(operations.map((operation) => (isRefused(operation) ? refuse() : 'done')));
    },
  };
  return { host, asked };
}

function goal(...realServerPorts: readonly number[]): Pick<DesiredState, 'services'> {
  const realServers = new Map(realServerPorts.map((port) => [`198.51.100.1:${port}`, {}]));
  return { services: new Map([['TCP 192.0.2.1:80', { realServers }]]) } as unknown as DesiredState;
}

const isAddition = (operation: IpvsOperation): boolean => operation.type === 'addRealServer';

/** 8080 replaces 80: the remap of a port. */
const replacement: readonly Change[] = [
  server('addRealServer', 8080),
  server('editRealServer', 80, 0),
  server('deleteRealServer', 79),
  relaxedService(),
];

describe('a change that was refused', () => {
  it('waits for its next try, unless people ask for something else meanwhile', async () => {
    const { host, asked } = fakeHost(
      (operation) => 'config' in operation && 'weight' in operation.config && operation.config.weight === 7,
    );
    const gate = new RetryGate();
    const apply = async (change: Change, nowMs: number) =>
      applyChanges([change], { host, gate, nowMs, desired: goal(80) });
    assert.equal((await apply(server('editRealServer', 80, 7), 0)).failures.length, 1);
    assert.equal((await apply(server('editRealServer', 80, 7), 500)).waiting, 1);
    assert.equal((await apply(server('editRealServer', 80, 8), 500)).applied.length, 1);
    assert.equal(asked.length, 2);
  });
});

describe('changes of a service', () => {
  it('are made in their order when all is well', async () => {
    const { host, asked } = fakeHost(() => false);
    const result = await applyChanges(replacement, {
      host,
      gate: new RetryGate(),
      nowMs: 0,
      desired: goal(8080),
    });
    assert.deepEqual(asked, [
      'addRealServer 8080',
      'editRealServer 80',
      'deleteRealServer 79',
      'editVirtualService',
    ]);
    assert.deepEqual([result.applied.length, result.failures.length, result.waiting], [4, 0, 0]);
  });

  it('stop before anything leaves when an addition is refused, and while it waits for its next try', async () => {
    const gate = new RetryGate();
    const { host, asked } = fakeHost(isAddition);
    const options = { host, gate, desired: goal(8080) };
    const first = await applyChanges(replacement, { ...options, nowMs: 0 });
    assert.deepEqual(asked, ['addRealServer 8080']);
    assert.deepEqual([first.applied.length, first.failures.length, first.waiting], [0, 1, 3]);
    const second = await applyChanges(replacement, { ...options, nowMs: 500 });
    assert.deepEqual(asked, ['addRealServer 8080'], 'held back by the gate');
    assert.deepEqual([second.failures.length, second.waiting], [0, 4]);
  });

  it('stop when the fallback that quiescing needs is refused', async () => {
    const { host, asked } = fakeHost((operation) => operation.type === 'editVirtualService');
    const fallback = ipvs(
      {
        type: 'editVirtualService',
        service,
        config: {
          scheduler: 'mh',
          flags: serviceFlags.SCHED1,
          persistenceTimeoutSeconds: 0,
          persistencePrefixLength: 32,
          persistenceEngine: undefined,
        },
      },
      'FallbackWhileQuiesced',
    );
    await applyChanges([fallback, server('editRealServer', 80, 0)], {
      host,
      gate: new RetryGate(),
      nowMs: 0,
      desired: goal(),
    });
    assert.deepEqual(asked, ['editVirtualService']);
  });

  it('go on for what an object drains by name, whatever else is refused', async () => {
    const { host, asked } = fakeHost(isAddition);
    await applyChanges(replacement, { host, gate: new RetryGate(), nowMs: 0, desired: goal(8080, 80) });
    assert.deepEqual(asked, ['addRealServer 8080', 'editRealServer 80']);
  });

  it('leave a service alone whose creation awaits a retry, but not one with a refused server', async () => {
    const creation = ipvs({ type: 'addVirtualService', service, config: {} });
    for (const [refused, expected] of [
      [creation, []],
      [server('addRealServer', 79), ['addRealServer 80']],
    ]) {
      const { host, asked } = fakeHost((operation) => operation === refused.operation);
      const options = { host, gate: new RetryGate(), nowMs: 0, desired: goal() };
      await applyChanges([refused], options);
      asked.length = 0;
      await applyChanges([refused, server('addRealServer', 80)], options);
      assert.deepEqual(asked, expected);
    }
  });

  it('raise a weight although an addition is refused', async () => {
    const { host, asked } = fakeHost(isAddition);
    const changes = [...replacement.slice(0, 2), server('editRealServer', 78, 5)];
    await applyChanges(changes, { host, gate: new RetryGate(), nowMs: 0, desired: goal() });
    assert.deepEqual(asked, ['addRealServer 8080', 'editRealServer 78']);
  });

  it('keep the old servers while a new one awaits rules that fail', async () => {
    const { host, asked } = fakeHost(() => false);
    host.applyPacketRules = () => Promise.reject(new LvsError('LVS_NETFILTER_UNAVAILABLE', 'no'));
    const [added, quiesced] = replacement;
    const changes = [
      { type: 'setPacketRules', rules: emptyPacketRules },
      { ...added, awaitsRules: true },
      quiesced,
    ];
    const { waiting } = await applyChanges(changes, {
      host,
      gate: new RetryGate(),
      nowMs: 0,
      desired: goal(),
    });
    assert.deepEqual([asked, waiting], [[], 2]);
  });

  it('begin their delays anew after a success', async () => {
    const gate = new RetryGate();
    const listNew = async (isRefused: boolean, nowMs: number) => {
      const { host } = fakeHost(() => isRefused);
      const { failures } = await applyChanges([replacement[0]], { host, gate, nowMs, desired: goal() });
      return failures.map(({ isNew }) => isNew);
    };
    assert.deepEqual(
      [
        await listNew(true, 0),
        await listNew(true, 1000),
        await listNew(false, 3000),
        await listNew(true, 3000),
      ],
      [[true], [false], [], [true]],
    );
  });

  it('go on in other services', async () => {
    const { host, asked } = fakeHost(isAddition);
    const changes = [...replacement, server('deleteRealServer', 99, 0, otherService)];
    await applyChanges(changes, { host, gate: new RetryGate(), nowMs: 0, desired: goal() });
    assert.deepEqual(asked, ['addRealServer 8080', 'deleteRealServer 99']);
  });
});

describe('the real servers of a service with source ranges', () => {
  const rulesWith = (range) => ({
    ...emptyPacketRules,
    vips: [service.vip],
    claims: [{ ...service, endPort: 80, sourceRanges: [parseCidr(range)] }],
  });
  const restricted = rulesWith('203.0.113.0/24');

  function prepare({ rules = restricted, ...inKernel } = {}) {
    const { host, asked } = fakeHost(() => false);
    const failing = {
      ...host,
      applyPacketRules: () => Promise.reject(new LvsError('LVS_NETFILTER_UNAVAILABLE', 'no')),
    };
    const changes = [
      server('addRealServer', 8080),
      server('addRealServer', 8081, 1, otherService),
      { type: 'setPacketRules', rules },
    ];
    const options = {
      gate: new RetryGate(),
      desired: goal(8080),
      observed: { table: new Map(), ...inKernel },
    };
    return async (nowMs, isFailing) => {
      await applyChanges(changes, { ...options, nowMs, host: isFailing ? failing : host });
      return asked.splice(0);
    };
  }

  it('wait while the rules fail or await a retry, and then follow them', async () => {
    const apply = prepare();
    assert.deepEqual(await apply(0, true), ['addRealServer 8081']);
    assert.deepEqual(await apply(500, false), ['addRealServer 8081']);
    assert.deepEqual(await apply(1000, false), ['addRealServer 8081', 'rules', 'addRealServer 8080']);
  });

  const tableWithWeight = (weight: number) =>
    new Map(
      [...goal(80).services.keys()].map((key) => [
        key,
        { realServers: new Map([['old', { config: { weight } }]]) },
      ]),
    );

  it('wait if only the servers of a predecessor drain on that port', async () => {
    assert.deepEqual(await prepare({ table: tableWithWeight(0) })(0, true), ['addRealServer 8081']);
  });

  for (const [why, state] of Object.entries({
    'the ranges are in force': { packetRules: restricted },
    'the service is served already': { table: tableWithWeight(1) },
    'the ranges admit everybody': { rules: rulesWith('0.0.0.0/0') },
  }))
    it(`do not wait if ${why}`, async () => {
      assert.deepEqual(await prepare(state)(0, true), ['addRealServer 8080', 'addRealServer 8081']);
    });
});

it('changes of every type reach the host in their order, and in batches', async () => {
  const calls = [];
  const note = (name: string) => (items) => (
    calls.push([name, [...items].length]),
    Array.from(items, () => 'done')
  );
  const host = Object.fromEntries(
    ['writeSysctls', 'bindVips', 'releaseVips', 'applyOperations'].map((name) => [name, note(name)]),
  );
  const changes = [
    { type: 'setSysctl', path: 'a', value: '1' },
    ...[80, 81].map((port) => server('addRealServer', port)),
    ...['bindVip', 'releaseVip'].map((type) => ({ type, binding: { vip: service.vip, device: 'eth0' } })),
  ];
  const { applied } = await applyChanges(changes, { host, gate: new RetryGate(), nowMs: 0, desired: goal() });
  assert.deepEqual(applied, changes);
  assert.deepEqual(calls, [
    ['writeSysctls', 1],
    ['applyOperations', 2],
    ['bindVips', 1],
    ['releaseVips', 1],
  ]);
});

it('a failure of the rules is reported for the service that it keeps closed, and its servers are added once', async () => {
  const claims = [{ ...service, endPort: 80, sourceRanges: [parseCidr('203.0.113.0/24')] }];
  const rules = { type: 'setPacketRules', rules: { ...emptyPacketRules, vips: [service.vip], claims } };
  const changes = [
    { type: 'setSysctl', path: 'a', value: '1' },
    { ...server('addRealServer', 80), owner: 'web' },
    rules,
  ];
  const { host, asked } = fakeHost(() => false);
  const apply = (writer) =>
    applyChanges(changes, {
      host: writer,
      gate: new RetryGate(),
      nowMs: 0,
      desired: goal(),
      observed: { table: new Map() },
    });
  assert.deepEqual([(await apply(host)).failures, asked], [[], ['a=1', 'rules', 'addRealServer 80']]);
  const { failures } = await apply({
    ...host,
    applyPacketRules: () => Promise.reject(new LvsError('LVS_NETFILTER_UNAVAILABLE', 'no')),
  });
  assert.deepEqual(
    failures.map(({ owner }) => owner),
    [undefined, 'web'],
  );
});

it('on a port that drains, a raised weight waits for the source ranges, and a drain does not', () => {
  const claims = [{ ...service, endPort: 80, sourceRanges: [parseCidr('203.0.113.0/24')] }];
  const rules = { type: 'setPacketRules', rules: { ...emptyPacketRules, vips: [service.vip], claims } };
  const raised = server('editRealServer', 80, 1);
  const changes = [raised, server('editRealServer', 81, 0), server('deleteRealServer', 82), rules];
  assert.deepEqual([...findChangesAwaitingRanges(changes, { table: new Map() })], [raised]);
});

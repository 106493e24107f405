/** What the health stage makes of one server, by "What a failed check does" in docs/reference/health-checks.md. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { compareText } from '#base';
import { applyHealth, listStartingVips, noHealthMemory } from '#plan';
import {
  findNodeStartTime,
  findUsableAt,
  isSettling,
} from '../../../../../src/balancing/plan/health/settling.ts';
import { desire, draining, endpoint, podServer, slice, virtualService, webKey } from '../world.ts';

const [first, second] = ['10.0.0.5', '10.0.0.6'];
const up = { isUp: true, isProven: true, contradictions: 0, sinceMs: 0 };
const failed = (reason: string) => ({ ...up, isUp: false, reason });
const [dead, unprobed] = [failed('ConnectTimeout'), { ...up, isUp: false, isProven: false }];

/** Applies the state of the first pod. @param more the second pod's state, and the first one's weight in the kernel */
function evaluate(state, { spec = {}, server = {}, pod = endpoint(first), other = up, inKernel } = {}) {
  const [own, others] = [podServer('a', 'web', server), podServer('b', 'web')];
  const desired = desire({
    virtualServices: [virtualService('web', { healthCheck: { tcp: {} }, ...spec })],
    realServers: [own, others],
    realServerSlices: [slice(own, [pod]), slice(others, [second])],
  });
  const observations = {
    stateOf: (entry: string) => (entry.includes(first) ? state : other),
    kernelWeightOf: (_service: string, name: string) => (name.includes(first) ? inKernel : undefined),
  };
  const result = applyHealth({ desired, observations, memory: noHealthMemory, nowMs: 1000 });
  return { ...result, server: result.desired.services.get(webKey).realServers.get(`${first}:80`) };
}

describe('a server', () => {
  const remove = { spec: { onFailure: 'Remove' } };
  const drained = { server: { state: 'Drained' } };
  const unready = { pod: endpoint(first, { phase: 'Draining', notReady: true }) };
  const terminating = { pod: draining(first, 9000) };
  const backup = { server: { backup: true }, pod: endpoint(first, { phase: 'Draining', backup: true }) };

  for (const [what, state, more, expected] of [
    ['that fails drains', dead, {}, 'Failed 0'],
    ['that fails is cut with onFailure Remove', dead, remove, 'ForceRemoved 0'],
    ['is not cut before its first probe', unprobed, remove, 'Failed 0'],
    ['that is drained keeps its sticky clients', up, drained, 'Drained 0'],
    ['that is drained loses them when it fails', dead, drained, 'Standby 0'],
    ['that is drained is cut when it fails, with Remove', dead, { ...drained, ...remove }, 'ForceRemoved 0'],
    ['that is not ready keeps its connections', up, unready, 'Unready 0'],
    ['that is not ready drains when it fails', dead, unready, 'Failed 0'],
    ['that terminates gets no clients beside another', up, terminating, 'Terminating 0'],
    ['that terminates gets them when the other fails', up, { ...terminating, other: dead }, 'Serving 100'],
    ['that terminates and fails gets none', dead, { ...terminating, other: dead }, 'Terminating 0'],
    ['that is a backup waits', up, backup, 'Standby 0'],
    ['that is a backup serves when the other fails', up, { ...backup, other: dead }, 'Serving 100'],
    ['that is a backup does not serve if it fails too', dead, { ...backup, other: dead }, 'Standby 0'],
    ['that is not ready is not cut when it fails, with Remove', dead, { ...unready, ...remove }, 'Standby 0'],
    ['that is a backup is cut with Remove', up, { ...backup, ...remove }, 'ForceRemoved 0'],
    [
      'that is a backup does not serve while it is drained',
      up,
      { ...backup, server: { backup: true, state: 'Drained' }, other: dead },
      'Standby 0',
    ],
    ['takes the weight of its script', { ...up, weight: 7 }, {}, 'Serving 7'],
    ['gets no clients if its script says 0', { ...up, weight: 0 }, {}, 'Serving 0'],
    ['has at most the highest weight of the kernel', { ...up, weight: 99_999 }, {}, 'Serving 65535'],
    ['of weight 0 is not raised by its script', { ...up, weight: 7 }, { server: { weight: 0 } }, 'Serving 0'],
  ])
    it(what, () => {
      const { intent, config } = evaluate(state, more).server;
      assert.equal(`${intent} ${config.weight}`, expected);
    });

  it('is dead in the way that its check has failed, and alive if it declines', () => {
    const reasons = ['ConnectTimeout', 'ConnectionRefused', 'CertificateExpired', 'StatusUnexpected'];
    assert.deepEqual(
      [...reasons.map(failed), unprobed].map((state) => evaluate(state).server.fault),
      ['Silent', 'Refusing', 'Broken', undefined, undefined],
    );
  });

  it('resumes its slow start from its weight in the kernel', () => {
    const spec = { slowStart: { durationSeconds: 100 } };
    assert.deepEqual(
      [undefined, 0, 50, 100].map((inKernel) => evaluate(up, { spec, inKernel }).server.config.weight),
      [9, 9, 55, 100],
    );
  });

  it('wakes the director for the earliest step of any server', () => {
    const spec = { slowStart: { durationSeconds: 100 } };
    assert.equal(evaluate(unprobed, { spec }).wakeAtMs, 5000);
  });

  it('holds its VIP back while all servers await their first probe', () => {
    const listStarting = (other) => {
      const { memory, desired } = evaluate(unprobed, { other });
      return [...listStartingVips(memory, desired)];
    };
    assert.deepEqual([listStarting(unprobed), listStarting(up)], [['192.0.2.10'], []]);
  });
});

describe('new servers', () => {
  it('are awaited for five seconds, and a node although its probe has failed', () => {
    assert.deepEqual(
      [4999, 5000].map((nowMs) => findUsableAt(unprobed, undefined, nowMs)),
      [5000, undefined],
    );
    assert.deepEqual(
      [undefined, Infinity, 3000].map((startsAtMs) => findUsableAt(dead, startsAtMs, 0)),
      [undefined, 5000, 3000],
    );
  });

  it('that are nodes start three seconds after the first is up, unless one is in use', () => {
    const service = { policy: { startDelayMs: 3000 } };
    const [down, passing, inUse] = [{ isUp: false }, { isUp: true }, { isUp: true, isInUse: true }];
    const started = { declared: service, startsAtMs: 3000 };
    assert.deepEqual(
      [
        findNodeStartTime(service, undefined, [down], 0),
        findNodeStartTime(service, undefined, [down, passing], 0),
        findNodeStartTime(service, undefined, [passing, inUse], 0),
        findNodeStartTime(service, started, [passing], 2999),
        findNodeStartTime(service, started, [passing], 3000),
        findNodeStartTime({ policy: {} }, undefined, [passing], 0),
      ],
      [Infinity, 3000, undefined, 3000, undefined, undefined],
    );
  });

  const member = { config: { weight: 1 } };
  const awaited = [member, { usableAtMs: 1 }];
  for (const [what, expected, servers, policy] of [
    ['if no other serves', true, [awaited, [member, { isUp: false }]]],
    ['not beside one that serves', false, [awaited, [member, { isUp: true }]]],
    ['beside one of weight 0', true, [awaited, [{ config: { weight: 0 } }, { isUp: true }]]],
    ['beside a sorry server', true, [awaited, [{ ...member, isSorry: true }, { isUp: true }]]],
    ['beside one that only refuses', true, [awaited, [{ ...member, refuses: true }, { isUp: true }]]],
    ['for a quorum', true, [awaited, [member, { isUp: true }]], { hasConfiguredQuorum: true }],
    ['for a panic threshold', true, [awaited, [member, { isUp: true }]], { panicThresholdPercent: 1 }],
    ['if they are nodes that nobody has checked yet', true, [[{ ...member, endpointCount: [] }]]],
    ['not if they start as up', false, [[{ ...member, check: { initialState: 'Up' } }]]],
  ] as const)
    it(`are awaited: ${what}`, () => {
      const [realServers, health] = [0, 1].map(
        (part) => new Map(servers.map((pair, key) => [key, pair[part]])),
      );
      assert.equal(
        isSettling({ realServers, policy: { panicThresholdPercent: 0, ...policy } }, health),
        expected,
      );
    });
});

describe('one service', () => {
  /** Applies the states of the servers, by the last digit of their address, to a plan with further fields of servers and policy. */
  function open(spec, fields = {}, policy = {}) {
    const pods = podServer('a', 'web');
    let memory = noHealthMemory;
    return (states, more = {}, nowMs = 1000) => {
      const declared = desire({
        virtualServices: [virtualService('web', { healthCheck: { tcp: {} }, ...spec, ...more })],
        realServers: [pods],
        realServerSlices: [slice(pods, [first, second])],
      });
      const services = [...declared.services].map(([key, service]) => {
        const servers = [...service.realServers].map(([name, server]) => [
          name,
          { ...server, ...fields[name] },
        ]);
        return [key, { ...service, policy: { ...service.policy, ...policy }, realServers: new Map(servers) }];
      });
      const observations = {
        stateOf: (entry: string) => states[/(\d):\d+$/.exec(entry)[1]] ?? up,
        kernelWeightOf: () => undefined,
      };
      const result = applyHealth({
        desired: { ...declared, services: new Map(services) },
        observations,
        memory,
        nowMs,
      });
      ({ memory } = result);
      const [service] = result.desired.services.values();
      const used = [...service.realServers.values()].flatMap(({ key, config }) =>
        config.weight > 0 ? key.rip.at(-1) : [],
      );
      return { service, used: used.toSorted(compareText).join(), health: [...memory.services.values()][0] };
    };
  }
  const sorry = { sorryServer: { addresses: ['10.0.0.9'] }, quorum: { minimum: 2 } };
  const own = (servesPeers: string) => ({ [`${first}:80`]: { servesPeers } });

  it('follows an edit of its scheduler or its drain while a server is down', () => {
    const apply = open({});
    apply({ 5: dead });
    assert.equal(apply({ 5: dead }, { scheduler: 'rr' }).service.config.scheduler, 'rr');
    assert.equal(
      apply({ 5: dead }, { scheduler: 'rr', drain: { timeoutSeconds: 9 } }).service.drain.timeoutMs,
      9000,
    );
  });

  it('meets its quorum while it ignores the checks', () => {
    const { used, health } = open({ quorum: { minimum: 2 }, panicThresholdPercent: 60 })({ 5: dead });
    assert.deepEqual([used, health.isQuorumMet], ['5,6', true]);
  });

  it('loses its quorum with its last server, although a new one is awaited', () => {
    const apply = open({ sorryServer: sorry.sorryServer });
    apply({ 6: unprobed });
    assert.equal(apply({ 5: dead, 6: unprobed }).used, '9');
  });

  it('keeps a server for the clients of another director when the sorry server takes over', () => {
    assert.equal(open(sorry)({ 6: dead }).used, '9');
    assert.equal(open(sorry, own('Also'))({ 6: dead }).used, '5,9');
    assert.equal(open(sorry, own('Only'))({ 6: dead }).used, '5');
    assert.equal(open(sorry, own('Only'))({ 5: dead }).used, '9');
  });

  it('needs no new delay for its nodes after a change of portGrouping', () => {
    const nodes = Object.fromEntries([80, 0].map((port) => [`${first}:${port}`, { endpointCount: [] }]));
    const regroupAfter = (nowMs: number) => {
      const apply = open({}, nodes, { startDelayMs: 3000 });
      for (const atMs of [0, nowMs]) apply({}, {}, atMs);
      return apply({}, { portGrouping: 'Together' }, nowMs).used;
    };
    assert.deepEqual([regroupAfter(2999), regroupAfter(3000)], ['6', '5,6']);
  });
});

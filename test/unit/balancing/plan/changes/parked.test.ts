import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { stateOfPod, stateOnNode } from '#plan';
import { HealthWorld } from '../health/health-world.ts';
import { endpoint, ModelDirector, podServer, slice, virtualService } from '../world.ts';

const pods = podServer('pods', 'web');
const unready = { phase: 'Draining', notReady: true };
const udp = { ports: [{ port: 80, protocol: 'UDP' }] };
const [open, closed] = [{ active: 1 }, { inactive: 9 }];

describe('ten minutes after a server has lost its weight', () => {
  for (const [what, spec, state, isFailing, connections, stays] of [
    ['an unready pod with connections', {}, unready, false, open, true],
    ['an unready pod without connections', {}, unready, false, closed, false],
    ['an unready pod that fails its check', {}, unready, true, open, false],
    [
      'an unready pod with a changed timeout',
      { drain: { timeoutSeconds: 400 } },
      unready,
      false,
      open,
      false,
    ],
    ['an unready pod with UDP flows', udp, unready, false, closed, false],
    ['an unready pod under dh', { scheduler: 'dh' }, unready, false, open, false],
    ['a drained pod', {}, { phase: 'Draining' }, false, open, false],
    ['a failed server', {}, {}, true, closed, false],
    ['a failed server under sh', { scheduler: 'sh' }, {}, true, closed, true],
    ['an unready pod under sh', { scheduler: 'sh' }, unready, true, closed, true],
    ['an unready pod under mh', { scheduler: 'mh' }, unready, false, closed, false],
    ['a failed server under mh', { scheduler: 'mh' }, {}, true, closed, false],
    ['a failed server with connections under sh', { scheduler: 'sh' }, {}, true, open, false],
    ['a failed server with UDP flows under sh', { ...udp, scheduler: 'sh' }, {}, true, closed, false],
    ['a failed server without UDP flows under sh', { ...udp, scheduler: 'sh' }, {}, true, {}, true],
    [
      'a server with onFailure Remove under sh',
      { scheduler: 'sh', onFailure: 'Remove' },
      {},
      true,
      {},
      false,
    ],
  ] as const)
    it(`${what} ${stays ? 'is still there' : 'is gone'}`, () => {
      const objects = (second: object) => ({
        virtualServices: [virtualService('web', { healthCheck: { tcp: {} }, ...spec })],
        realServers: [pods],
        realServerSlices: [slice(pods, ['10.0.1.1', endpoint('10.0.1.2', second)])],
      });
      const world = new HealthWorld(objects({})).up();
      const director = Object.assign(new ModelDirector(), { evaluate: () => world.effective });
      director.pass();
      const [key] = world.effective.services.keys();
      director.host.connect(key, '10.0.1.2:80', connections);
      world.want(objects(state));
      if (isFailing) world.fail('ConnectionRefused', 2);
      for (let minute = 0; minute < 10; minute++) director.later(60_000).pass();
      assert.equal(director.host.weights(key)['10.0.1.2:80'], stays ? 0 : undefined);
      assert.deepEqual(director.drains, []);
    });
});

it('a pod is only unready while nobody drains or deletes it', () => {
  const pod = { phase: 'Running', ips: ['10.0.1.2'], isReady: false };
  const states = [
    stateOfPod(pod),
    stateOfPod({ ...pod, isDraining: true }),
    stateOfPod({ ...pod, deletionDeadlineMs: 1 }),
    stateOnNode(stateOfPod(pod), { isDraining: true }, false),
  ];
  assert.deepEqual(
    states.map(({ isOnlyUnready = false }) => isOnlyUnready),
    [true, false, false, false],
  );
});

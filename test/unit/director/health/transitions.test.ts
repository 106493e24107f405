import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { HealthTransitions } from '../../../../src/director/health/transitions.ts';
import { HealthWorld } from '../../balancing/plan/health/health-world.ts';
import { realServer, virtualService } from '../../balancing/plan/world.ts';
import { HealthRig, viewOf } from './health-rig.ts';

describe('transitions of health', () => {
  function watch(spec: object = {}): { web: HealthWorld; take: () => readonly string[] } {
    const web = new HealthWorld({
      virtualServices: [virtualService('web', { healthCheck: { http: { path: '/healthz' } }, ...spec })],
      realServers: [realServer('one', 'web', ['10.1.0.1', '10.1.0.2'])],
    });
    const transitions = new HealthTransitions();
    const take = () =>
      [...transitions.update(web.memory)].map(
        ({ line, keys }) => `${line} ${keys.realServer ?? '-'} ${keys.cause}`,
      );
    assert.deepEqual(take(), [], 'nothing is known before the first probe');
    return { web, take };
  }

  it('include a server that fails its very first probe, and a quorum that was never met', () => {
    const { web, take } = watch();
    web.fail('ConnectionRefused', 1);
    assert.deepEqual(take(), ['real server is down 10.1.0.1:80 GET /healthz: the port is closed']);
    web.down(2);
    assert.deepEqual(take(), [
      'real server is down 10.1.0.2:80 GET /healthz: no connection in time',
      'quorum is lost - 0 of 2 real servers are up',
    ]);
    web.down(1);
    assert.deepEqual(take(), [], 'another reason is no transition');
    web.up(1);
    assert.deepEqual(take(), [
      'real server is up 10.1.0.1:80 GET /healthz: passed',
      'quorum is regained - 1 of 2 real servers are up',
    ]);
  });

  it('do not include the quorum of a service that starts well', () => {
    const { web, take } = watch();
    web.up();
    assert.deepEqual(
      take(),
      [1, 2].map((n) => `real server is up 10.1.0.${n}:80 GET /healthz: passed`),
    );
  });

  it('include the beginning and the end of panic mode', () => {
    const { web, take } = watch({ panicThresholdPercent: 60 });
    web.up();
    assert.equal(take().length, 2);
    web.down(1);
    assert.match(take().join('\n'), /^real server is down.*\npanic mode begins.*1 of 2 real servers are up$/);
    web.up(1);
    assert.match(take().join('\n'), /^real server is up.*\npanic mode ends.*$/);
  });
});

describe('the log of a director', () => {
  let rig: HealthRig;
  afterEach(() => rig.close());

  async function settle(): Promise<HealthRig['log']> {
    for (let pass = 0; pass < 3; pass++) {
      rig.nowMs += 1000;
      await rig.agent.reconcile();
    }
    rig.transitions.flush();
    return rig.log.splice(0).filter(({ message }) => /^(real server|quorum)/.test(message));
  }

  it('has one line for a failure, and none for the drain that follows', async () => {
    rig = new HealthRig([['10.1.0.1', '10.1.0.2']]);
    assert.deepEqual(await settle(), []);
    rig.isDown = (_, server) => server === '10.1.0.1:80';
    const keys = {
      service: 'default/s0',
      ipvsService: 'TCP 192.0.2.1:80',
      realServer: '10.1.0.1:80',
      cause: 'TCP connect: no connection in time',
      reason: 'ConnectTimeout',
    };
    assert.deepEqual(await settle(), [{ message: 'real server is down', keys }]);
    rig.isDown = () => false;
    assert.deepEqual(
      (await settle()).map(({ message }) => message),
      ['real server is up'],
    );
  });

  it('has the beginning and the end of a drain', async () => {
    rig = new HealthRig([['10.1.0.1', '10.1.0.2']]);
    await settle();
    rig.view = viewOf([['10.1.0.1']]);
    assert.deepEqual(
      (await settle()).map(({ message, keys }) => [message, keys.service, keys.realServer, keys.cause]),
      [
        ['real server begins to drain', 'default/s0', '10.1.0.2:80', 'its object or endpoint is gone'],
        ['real server is drained and removed', 'default/s0', '10.1.0.2:80', 'no active connection is left'],
      ],
    );
  });

  it('sums up what exceeds 20 lines, and has single lines again afterwards', async () => {
    rig = new HealthRig([Array.from({ length: 102 }, (_, n) => `10.1.0.${n + 1}`)]);
    await settle();
    rig.isDown = (_, server) => !/\.10[12]:/.test(server);
    const lines = await settle();
    assert.equal(lines.length, 21);
    const { message, keys } = lines.at(-1) ?? {};
    assert.deepEqual(
      [message, keys?.count, keys?.cause],
      ['real server is down (summary)', 80, 'TCP connect: no connection in time'],
    );
    assert.match(String(keys?.examples), /^(10\.1\.0\.\d+:80 of default\/s0,?){3}$/);
    rig.isDown = (_, server) => server !== '10.1.0.102:80';
    assert.deepEqual(
      (await settle()).map((line) => line.keys.realServer),
      ['10.1.0.101:80'],
    );
  });
});

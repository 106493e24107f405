/** One tenant's routes neither delay the servers of another nor change its timeouts. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { it } from 'node:test';
import { findHaproxy } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { realServerObject } from '../support/objects.ts';
import { toParsed } from '../support/parsed.ts';
import { SwitchRig, echo, route, serverRef } from './switch-rig.ts';

const isOld = /version 2\./.test(execFileSync(findHaproxy(), ['-v'], { encoding: 'utf8' }));

it('servers and their health change while a reload waits', async (test) => {
  const rig = await SwitchRig.start(3, echo, { reloadPauseMs: 3_600_000 });
  test.after(() => rig.stop());
  const pool = (...servers: readonly number[]) =>
    toParsed(
      realServerObject('pool', {
        addresses: servers.map((server) => `198.51.100.${server}`),
        ports: [{ name: 'http', port: 80 }],
        healthCheck: { tcp: {} },
      }),
    );
  const backendRefs = [serverRef(1, { name: 'pool' })];
  const routes = (value: string) => {
    const filters = [
      { type: 'RequestHeaderModifier', requestHeaderModifier: { set: [{ name: 'x-v', value }] } },
    ];
    return [route('a', [{ backendRefs }], ['a.org']), route('b', [{ backendRefs, filters }], ['b.org'])];
  };
  const serversOf = async (host: string) => {
    const found = new Set<number | undefined>();
    for (let count = 0; count < 6; count++) found.add((await rig.ask({ host, path: '/' })).echo?.server);
    return [...found].toSorted((a = 0, b = 0) => a - b);
  };
  assert.equal(await rig.apply([pool(1), ...routes('old')]), 'Start');

  assert.equal(await rig.apply([pool(2, 3), ...routes('new')]), 'Later');
  assert.deepEqual(await serversOf('a.org'), [2, 3]);
  assert.deepEqual(await serversOf('b.org'), [2, 3]);
  assert.equal((await rig.ask({ host: 'b.org', path: '/' })).echo?.headers['x-v'], 'old');

  const isUp = (check: string) => !check.includes('198.51.100.2');
  assert.equal(await rig.apply([pool(2, 3), ...routes('new')], { isUp }), 'Later');
  assert.deepEqual(await serversOf('a.org'), [3]);

  // The reload is no longer needed.
  assert.equal(await rig.apply([pool(1), ...routes('old')]), 'Live');
  assert.deepEqual(await serversOf('a.org'), [1]);
});

// HAProxy 2.6 has one client timeout for a port.
if (!isOld)
  it('from HAProxy 3.0, a GRPCRoute lifts the client timeout of its calls', async (test) => {
    const web = route('web', [{ backendRefs: [serverRef(1)] }], ['web.org']);
    const calls = (hostname: string, backendRefs: readonly object[]) =>
      toParsed({
        apiVersion: 'gateway.networking.k8s.io/v1',
        kind: 'GRPCRoute',
        metadata: { name: 'calls' },
        spec: { parentRefs: web.spec.parentRefs, hostnames: [hostname], rules: [{ backendRefs }] },
      });
    const lines = ['http-request return status 200 hdr x-timeout %[cur_client_timeout]'];
    /** The lines go to the first backend, so the route to ask comes first. */
    const timeoutOf = async (host: string, routes: Parameters<SwitchRig['apply']>[0]) => {
      const rig = await SwitchRig.start(2);
      test.after(() => rig.stop());
      await rig.apply(routes.slice(0, 1));
      await rig.apply(routes, { lines });
      return (await rig.ask({ host, path: '/' })).headers['x-timeout'];
    };
    const one = serverRef(2);
    assert.equal(await timeoutOf('web.org', [web]), '60000');
    assert.equal(await timeoutOf('rpc.org', [calls('rpc.org', [one]), web]), '3600000');
    assert.equal(await timeoutOf('a.rpc.org', [calls('*.rpc.org', [one, one]), web]), '3600000');
  });

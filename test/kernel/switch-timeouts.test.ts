/** Which requests lose the timeouts of their clients. HAProxy reports the timeout, so no test waits for one. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { after, before, it } from 'node:test';
import { findHaproxy } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { toParsed } from '../support/parsed.ts';
import { until } from '../support/until.ts';
import { ScriptedServer, connect, protocols } from './http-exchanges.ts';
import { SwitchRig, serverRef } from './switch-rig.ts';

const isOld = /version 2\./.test(execFileSync(findHaproxy(), ['-v'], { encoding: 'utf8' }));
const apiVersion = 'gateway.networking.k8s.io/v1';
const gateway = toParsed({
  apiVersion,
  kind: 'Gateway',
  metadata: { name: 'g' },
  spec: {
    addresses: [{ value: '192.0.2.10' }],
    listeners: [{ name: 'http', port: 80, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } }],
  },
});
const route = (namespace: string, host: string, rule: object, kind = 'HTTPRoute') =>
  toParsed({
    apiVersion,
    kind,
    metadata: { namespace, name: host.replace('*', 'any') },
    spec: { parentRefs: [{ namespace: 'default', name: 'g' }], hostnames: [host], rules: [rule] },
  });

const timeouts = { request: '0s' };
const backendRefs = [serverRef(1)];
const scripted = new ScriptedServer('HTTP/1.1');
let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(1, () => scripted.server);
  // Rules without backends share the first section, which reports the timeout.
  const reporting = [
    route('default', 'plain.a', {}),
    route('default', '*.plain.a', {}),
    route('default', 'untimed.a', { timeouts }),
    route('b', 'plain.b', {}),
    route('b', 'long.b', { timeouts: { request: '2h', backendRequest: '0s' } }),
    route('b', 'untimed.b', { timeouts }),
  ];
  await rig.apply([gateway, ...reporting]);
  const serving = [
    route('default', 'stream.a', { timeouts, backendRefs }),
    route('default', 'split.a', { timeouts, backendRefs: [serverRef(1), serverRef(1, { name: 'all' })] }),
    route('default', 'calls.a', { backendRefs }, 'GRPCRoute'),
  ];
  const lines = isOld ? [] : ['http-after-response set-header x-timeout %[cur_client_timeout]'];
  await rig.apply([gateway, ...reporting, ...serving], { lines });
});
after(() => rig.stop());

for (const protocol of protocols)
  for (const length of [{}, { 'content-length': 2 }])
    for (const host of ['stream.a', 'split.a'])
      it(`${protocol} to ${host} with ${JSON.stringify(length)}: the server gets a body as it comes`, async () => {
        const connection = connect(protocol, rig.port);
        const next = scripted.next();
        const headers = { [protocol === 'HTTP/2' ? ':authority' : 'host']: host, ...length };
        const client = connection.send('PUT', '/', headers);
        client.output.write('a');
        const server = await Promise.race([
          next,
          client.response.then(({ status }) => assert.fail(`${status}`)),
        ]);
        assert.equal(String(await once(server.body, 'data')), 'a');
        assert.equal(server.headers.connection, 'close', 'no other request can follow an aborted body');
        client.output.end('b');
        server.respond(204);
        server.output.end();
        assert.equal((await client.response)?.status, 204);
        connection.close();
      });

const timeoutOf = async (host: string) => Number((await rig.ask({ host, path: '/' })).headers['x-timeout']);
const [minute, hour, never] = [60_000, 3_600_000, 24 * 86_400_000];

// HAProxy 2.6 has one client timeout for a port.
if (!isOld) {
  it('"request: 0s" lifts the timeout of its rule, and a GRPCRoute those of its namespace', async () => {
    const right = {
      'plain.a': hour,
      'www.plain.a': hour,
      'untimed.a': never,
      'plain.b': minute,
      'long.b': minute,
      'untimed.b': never,
    };
    for (const [host, timeout] of Object.entries(right)) assert.equal(await timeoutOf(host), timeout, host);
  });

  it('a namespace beyond its quota is served with the usual timeouts, and others keep theirs', async () => {
    const held = [];
    const hold = async () => {
      const [connection, next] = [connect('HTTP/1.1', rig.port), scripted.next()];
      connection.send('GET', '/', { host: 'stream.a' }).output.end();
      held.push(connection);
      await next;
    };
    // The rig allows 1,000 connections.
    while (held.length < 249) await hold();
    assert.equal(await timeoutOf('untimed.a'), never);
    await hold();
    assert.deepEqual([await timeoutOf('untimed.a'), await timeoutOf('untimed.b')], [hour, never]);
    for (const connection of held) connection.close();
    await until('the timeout is off', async () => (await timeoutOf('untimed.a')) === never);
  });
}

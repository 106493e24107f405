import assert from 'node:assert/strict';
import { once } from 'node:events';
import http2 from 'node:http2';
import { it } from 'node:test';
import { Http2WebSocketProber } from '../../../../src/l7/switch/server-protocols.ts';

it('learns from one server how a backend takes WebSockets, and keeps that while none responds', async (test) => {
  const listen = async (enableConnectProtocol: boolean) => {
    const server = http2.createServer({ settings: { enableConnectProtocol } });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    test.after(() => server.close());
    return { server, address: `127.0.0.1:${server.address().port}` };
  };
  const [modern, usual, broken] = await Promise.all([true, false, false].map(listen));
  broken.server.removeAllListeners('connection').on('connection', (socket) => socket.destroy());
  const protocols = new Http2WebSocketProber({ timers: { after: () => () => {} }, onChange: () => {} });
  const answers = [];
  for (const some of [[], [modern], [usual, modern], [], [broken], [usual]]) {
    await protocols.setBackends([{ name: 'app', servers: some.map(({ address }) => address) }]);
    answers.push(protocols.hasHttp2WebSockets('app'));
  }
  assert.deepEqual(answers, [false, true, true, true, true, false]);
  assert.equal(protocols.version, 2);
});

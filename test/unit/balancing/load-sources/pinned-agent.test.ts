import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:https';
import { createServer, type AddressInfo } from 'node:net';
import { it } from 'node:test';
import { pinnedAgent } from '../../../../src/balancing/load-sources/pinned-agent.ts';

it('closes a connection that is still in its handshake when the agent is destroyed', async (test) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const agent = pinnedAgent('00');
  const request = get({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, agent });
  const failed = once(request, 'error');
  const [socket] = await once(server, 'connection');
  test.after(() => {
    socket.destroy();
    server.close();
  });
  await once(socket, 'data');
  agent.destroy();
  await once(socket, 'close', { signal: AbortSignal.timeout(20_000) });
  assert.match((await failed)[0].message, /destroyed/);
});

/** Connections whose clients have closed their half. These tests wait for the real timeout of a minute. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { until } from '../support/until.ts';
import { certificate, clients, startSite } from './tunnel-site.ts';

describe('after a client has closed its half', { concurrency: true }, () => {
  // HAProxy 3.0 has no such timeout for a WebSocket, so only the limit of its backend applies.
  for (const [kind, client] of Object.entries(clients).filter(([name]) => !name.startsWith('WebSockets')))
    it(`a hung server loses that connection, and keeps a waiting client: ${kind}`, async (test) => {
      const { connect, countHeld } = await startSite(test);
      const [waiting, leaving] = [client(connect), client(connect)];
      // A request ends at once with its client. This one makes the waiting client outlast the timeout there, too.
      const last = clients['a passed TLSRoute'](connect);
      await until('all have arrived', async () => (await countHeld()) === 3);
      for (const socket of [leaving, last]) socket.destroy();
      await until('one is left', async () => (await countHeld()) === 1, {
        timeoutMs: 150_000,
        intervalMs: 1000,
      });
      assert.equal(waiting.closed, false);
    });

  for (const host of ['passed.org', 'ended.org'])
    it(`a response goes on for longer than the timeout: ${host}`, async (test) => {
      const parts = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
      const respond = async (plain: Socket) => {
        const socket =
          host === 'ended.org' ? plain : new tls.TLSSocket(plain, { isServer: true, ...certificate });
        await once(socket.resume(), 'end');
        for (const part of parts) socket.write(await sleep(10_000, part));
        socket.end();
      };
      const { connect } = await startSite(test, (plain) => void respond(plain));
      const client = connect(host);
      await once(client, 'secureConnect');
      assert.equal(await text(client.end('hello')), parts.join(''));
    });
});

import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { describe, it } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { parseIpAddress } from '#base';
import { prepareProbe } from '../../../../../src/balancing/health/probes/prepare-probe.ts';
import { makeCertificate } from '../../../lib/kube/certificates.ts';
import { specOf } from '../checks.ts';
import { TestServer, environment, probeOnce, serve } from '../servers.ts';

const body = { matches: 'a.{0,100}Z' };
const costly = specOf({ http: { body } });
const filler = 'a'.repeat(60_000);
const limitMs = 120_000;

const answer = (text: string) => (socket: Socket) =>
  socket.once('data', () => socket.end(`HTTP/1.1 200 OK\r\n\r\n${text}`));

describe('a pattern that takes many turns', () => {
  const table = [
    ['is found after the server has closed the connection', `${filler}Z`, 'passed'],
    ['is missed', filler, 'BodyUnexpected'],
    ['is found in the first 64 KiB of a larger body', `${filler}Z${filler}`, 'passed'],
    ['is not looked for behind them', `${filler}${filler}Z`, 'BodyUnexpected'],
  ] as const;
  for (const [scenario, text, outcome] of table)
    it(scenario, async (t) => {
      const server = await serve(answer(text));
      t.after(() => server.stop());
      assert.equal((await probeOnce(costly, server.port, limitMs)).outcome, outcome);
    });

  it('is found over TLS', async (t) => {
    const server = await new TestServer(
      createTlsServer(makeCertificate('server'), answer(`${filler}Z`)),
    ).start();
    t.after(() => server.stop());
    const spec = specOf({ https: { body, tls: { insecureSkipVerify: true } } });
    assert.equal((await probeOnce(spec, server.port, limitMs)).outcome, 'passed');
  });

  it('lets other probes pass meanwhile, and its timeout does not count against the server', async (t) => {
    const closed = Promise.withResolvers<void>();
    const slow = await serve((socket) => {
      socket.once('close', () => closed.resolve());
      socket.once('data', () => socket.write(`HTTP/1.1 200 OK\r\nContent-Length: 60000\r\n\r\n${filler}`));
    });
    const quick = await serve(answer('db is up'));
    t.after(() => Promise.all([slow.stop(), quick.stop()]));
    // These timers never fire, so the search gets no second turn.
    const start = prepareProbe(costly, { ...environment, timers: { after: () => () => {} } });
    const target = { ip: parseIpAddress('127.0.0.1'), port: slow.port };
    const attempt = start(target, limitMs, () => assert.fail('the search ran in one piece'));
    await closed.promise;

    const other = specOf({ http: { body: { matches: 'db.{1,15}up' } } });
    assert.equal((await probeOnce(other, quick.port, limitMs)).outcome, 'passed');
    assert.deepEqual(attempt.abandon(), { kind: 'void', reason: 'ProberLate' });
  });
});

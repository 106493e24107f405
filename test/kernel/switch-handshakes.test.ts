import assert from 'node:assert/strict';
import { constants, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { after, before, describe, it } from 'node:test';
import tls from 'node:tls';
import type { Resource } from '#api';
import { makeCertificate } from '#http-server';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { toParsed } from '../support/parsed.ts';
import { SwitchRig, serverRef } from './switch-rig.ts';

/** Clients of HTTPS before their first request. */

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(1);
  await rig.apply(site());
});
after(() => rig.stop());

function site(): readonly Resource[] {
  const { cert, key } = makeCertificate('www.example.org', Date.now(), randomBytes(8));
  const metadata = { name: 'web' };
  const listeners = [443, 80].map((port) => ({
    name: `port-${port}`,
    port,
    protocol: 'HTTPS',
    tls: { certificateRefs: [metadata] },
  }));
  return [
    {
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/tls',
      metadata,
      stringData: { 'tls.crt': cert, 'tls.key': key },
    },
    {
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'Gateway',
      metadata,
      spec: { addresses: [{ value: '192.0.2.10' }], listeners },
    },
    // Its streams may be silent for an hour, and its clients may not before they have begun TLS.
    {
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'GRPCRoute',
      metadata,
      spec: { parentRefs: [metadata], rules: [{ backendRefs: [serverRef(1)] }] },
    },
  ].map((object) => toParsed(object));
}

/** The first bytes of a ClientHello, which says that 512 bytes follow. */
const half = Buffer.from('160301020001', 'hex');

it('clients that never begin TLS, or stop in the middle, are disconnected where HAProxy can do that, and no others', async () => {
  const version = /^Version: (\d+)/m.exec(await sendCommand(rig.socket, 'show info'))?.[1];
  const clients = await Promise.all(
    ['', half].map(async (first) => {
      const socket = net.connect(rig.tlsPort, '127.0.0.1').on('error', () => {});
      await once(socket, 'connect');
      socket.write(first);
      return socket.resume();
    }),
  );
  const other = tls.connect({ port: rig.tlsPort, host: '127.0.0.1', rejectUnauthorized: false });
  await once(other, 'secureConnect');
  // Version 2.6 would wait for an hour.
  if (Number(version) >= 3) await Promise.all(clients.map((client) => once(client, 'close')));
  assert.ok(!other.destroyed, 'a client that has begun TLS may stay');
  for (const client of [other, ...clients]) client.destroy();
});

describe('a client that comes back', () => {
  const secrets = ['first', 'second', 'third', 'fourth', 'fifth', 'sixth'];
  /** @returns its next ticket, and whether it has resumed the session of the last one */
  const visit = async (at: SwitchRig, session?: Buffer, options: tls.ConnectionOptions = {}) => {
    const socket = tls.connect({
      port: at.tlsPort,
      host: '127.0.0.1',
      servername: 'www.example.org',
      rejectUnauthorized: false,
      ...(session && { session }),
      ...options,
    });
    let ticket: Buffer | undefined;
    socket.on('session', (given: Buffer) => (ticket = given)).resume();
    await once(socket, 'secureConnect');
    const isResumed = socket.isSessionReused();
    // Until TLS 1.2, a session is known by now.
    if (socket.getProtocol() === 'TLSv1.2') ticket = socket.getSession();
    // Refused at once, since it says no host.
    socket.write('GET / HTTP/1.0\r\n\r\n');
    await once(socket, 'close');
    return { ticket, isResumed };
  };
  let twin: SwitchRig;
  const objects = site();
  const apply = async (from: number) => {
    const sessionKeys = secrets.slice(from, from + 3);
    return [await rig.apply(objects, { sessionKeys }), await twin.apply(objects, { sessionKeys })];
  };
  before(async () => {
    twin = await rig.startTwin();
    await apply(0);
  });
  after(() => twin.stop());

  it('resumes its session at another switch, also when the keys are renewed, and not for ever', async () => {
    const { ticket } = await visit(rig);
    assert.ok((await visit(twin, ticket)).isResumed);
    assert.deepEqual(await apply(1), ['Live', 'Live']);
    assert.ok((await visit(twin, ticket)).isResumed);
    assert.ok((await visit(rig, ticket)).isResumed);
    await apply(2);
    assert.equal((await visit(twin, ticket)).isResumed, false);
  });

  it('resumes it at no other listener, which may be of another tenant', async () => {
    const elsewhere = { port: rig.port };
    const { ticket } = await visit(rig);
    assert.ok((await visit(rig, ticket)).isResumed);
    assert.equal((await visit(rig, ticket, elsewhere)).isResumed, false);
    // Clients that know no tickets: the server would have to remember the session.
    const old = { maxVersion: 'TLSv1.2', secureOptions: constants.SSL_OP_NO_TICKET } as const;
    const remembered = (await visit(rig, undefined, old)).ticket;
    assert.ok(remembered);
    assert.equal((await visit(rig, remembered, { ...old, ...elsewhere })).isResumed, false);
  });

  it('does not without common keys', async () => {
    await rig.apply(objects);
    const { ticket } = await visit(rig);
    assert.ok((await visit(rig, ticket)).isResumed);
    assert.equal((await visit(twin, ticket)).isResumed, false);
  });
});

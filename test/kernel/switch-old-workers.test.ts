import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { it } from 'node:test';
import { until } from '../support/until.ts';
import { SwitchRig, echo, route, serverRef } from './switch-rig.ts';

const key = randomBytes(16).toString('base64');
// RFC 6455, 4.2.2.
const accept = createHash('sha1').update(`${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest('base64');
const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n';

it("a tenant's edits leave established WebSockets open, and old workers stay limited", async (test) => {
  const rig = await SwitchRig.start(1, (server) =>
    echo(server).on('upgrade', (_, socket) => {
      socket.write(`HTTP/1.1 101 Switching Protocols\r\nSec-WebSocket-Accept: ${accept}\r\n${upgrade}`);
      socket.on('error', () => {}).pipe(socket);
    }),
  );
  const sockets: net.Socket[] = [];
  test.after(() => {
    for (const socket of sockets) socket.destroy();
    return rig.stop();
  });
  const backendRefs = [serverRef(1)];
  const edit = async (version: number) => {
    const matches = [{ headers: [{ name: 'version', value: String(version) }] }];
    const edited = route('edited', [{ matches, backendRefs }], ['edited.example.org']);
    return rig.apply([route('chat', [{ backendRefs }], ['chat.example.org']), edited]);
  };
  const open = async () => {
    const socket = net.connect(rig.port, '127.0.0.1').on('error', () => {});
    sockets.push(socket);
    socket.write(`GET / HTTP/1.1\r\nHost: chat.example.org\r\nSec-WebSocket-Key: ${key}\r\n${upgrade}`);
    assert.match(String(await once(socket, 'data')), /^HTTP\/1\.1 101/);
  };
  const isOpen = async (socket: net.Socket) =>
    socket.destroyed
      ? false
      : new Promise((resolve) => {
          socket.once('data', () => resolve(true)).once('close', () => resolve(false));
          socket.write('ping');
        });

  await edit(0);
  for (let count = 0; count < 5; count++) await open();
  // The worst case: every worker gets a client that stays.
  for (let version = 1; version <= 23; version++) {
    assert.equal(await edit(version), 'Reload');
    await open();
  }
  await until('at most 20 old workers are left', async () => (await rig.countOldWorkers()) <= 20);
  const states = await Promise.all(sockets.map(isOpen));
  assert.deepEqual(states.slice(0, 5), [true, true, true, true, true]);
  // The negative control: three workers were beyond the limit.
  assert.equal(states.filter((state) => !state).length, 3);
});

import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { it } from 'node:test';
import { findTakenPorts } from '../../../../src/l7/switch/haproxy/taken-ports.ts';

it('no health check passes while a switch looks whether its port is free', async () => {
  // No other test uses this address.
  const host = '127.76.86.1';
  const other = net.createServer().listen(0, host);
  await once(other, 'listening');
  const { port } = other.address() as net.AddressInfo;
  const bind = `${host}:${port}`;
  const whileTaken = findTakenPorts([bind]);
  await once(other.close(), 'close');
  const whileFree = findTakenPorts([bind]);
  await assert.rejects(once(net.connect(port, host), 'connect'), { code: 'ECONNREFUSED' });
  assert.deepEqual([[...whileTaken], [...whileFree]], [[bind], []]);
});

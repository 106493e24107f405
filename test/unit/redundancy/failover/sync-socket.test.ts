import assert from 'node:assert/strict';
import { Socket } from 'node:dgram';
import { it } from 'node:test';
import { SyncSession } from '../../../../src/redundancy/failover/connections/sync-session.ts';
import { Peers } from '#peers';

it('a director greets the others on time while a large table waits to be sent', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const bind = t.mock.method(Socket.prototype, 'bind', () => {});
  const send = t.mock.method(Socket.prototype, 'send', () => {});
  for (const name of ['addMembership', 'setMulticastInterface', 'setMulticastLoopback'])
    t.mock.method(Socket.prototype, name, () => {});
  const vip = '192.0.2.150';
  const entry = { client: '192.0.2.200', vip, port: 80, rip: '198.51.100.11', serverPort: 80 };
  const young = Array.from({ length: 1000 }, (_, index) => ({
    ...entry,
    clientPort: 2000 + index,
    sourcePort: 2000 + index,
  }));
  let nowMs = 0;
  const session = new SyncSession({
    device: 'eth0',
    ownIp: '192.0.2.1',
    syncId: 7,
    members: { ownIp: '192.0.2.1', others: [], syncSources: [] },
    peers: new Peers({ stateDirectory: '/nonexistent', readKeys: () => ({ keys: [] }) }),
    sourceNat: { collect: () => ({ newlyEstablished: young, others: [] }) },
    readIdleSeconds: () => 900,
    clock: { monotonicMs: () => nowMs },
  });
  t.after(() => session.close());
  bind.mock.calls[0].arguments[2]();
  const role = { heldVips: new Set([vip]), isVrrpBackup: false, rules: { sourceVips: [vip], claims: [] } };
  session.reconcile(role);
  nowMs += 2000;
  session.reconcile(role);
  send.mock.resetCalls();
  t.mock.timers.tick(5);
  const [bytes, port] = send.mock.calls[0].arguments;
  assert.deepEqual([port, bytes.length], [8847, 8]);
});

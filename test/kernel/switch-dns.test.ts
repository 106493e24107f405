/** No request is sent, so that none could reach a forbidden address. HAProxy's own list of servers is the proof. */
import assert from 'node:assert/strict';
import net from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { it } from 'node:test';
import { until } from '../support/until.ts';
import { startNameServer } from '../unit/l7/switch/name-server.ts';
import { objectText } from './director-objects.ts';
import { httpRoute } from './switch-objects.ts';
import { LoopbackSwitch } from './switch-on-loopback.ts';

/** Bits of `srv_admin_state`. */
const forcedMaintenanceOrDrain = 0x09;

it('gives HAProxy the allowed addresses of an ExternalName, from its start and when they change', async (test) => {
  const dns = await startNameServer();
  const loopback = await LoopbackSwitch.create();
  test.after(async () => {
    await loopback.remove();
    dns.close();
  });
  const forbidden = ['169.254.169.254', '127.0.0.1', '192.0.2.10', '203.0.113.1'];
  dns.state.records.set('nas.example.org', ['198.51.100.1', ...forbidden]);
  const pool = { addresses: ['192.0.2.0/24'], namespaces: ['*'], realServerCIDRs: ['198.51.100.0/24'] };
  loopback.write('pool.yaml', objectText('AddressPool', 'all', pool));
  const pointTo = (externalName: string) => {
    const spec = { type: 'ExternalName', externalName };
    loopback.write(
      'nas.yaml',
      `${JSON.stringify({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'nas' }, spec })}\n`,
    );
  };
  pointTo('NAS.example.org.');
  loopback.write('route.yaml', httpRoute('site', 'web', [{ backendRefs: [{ name: 'nas', port: 5000 }] }]));
  await loopback.start({ nameServers: dns.nameServers });
  /** The addresses of the servers that are neither in maintenance nor draining. */
  const servers = async () => {
    const socket = net.connect(join(loopback.stateDirectory, 'switch/haproxy.sock'));
    const rows = (await text(socket.end('show servers state\n'))).split('\n').map((line) => line.split(' '));
    return rows
      .filter(
        (row) => row[18] === '5000' && (Number(row[6]) & forcedMaintenanceOrDrain) === 0 && row[7] !== '0',
      )
      .map((row) => row[4])
      .join();
  };
  assert.equal(await servers(), '198.51.100.1');
  await until('the report names the address', async () =>
    /nas.example.org resolves to .*169.254.169.254/.test(JSON.stringify(await loopback.running.report())),
  );

  dns.state.records.set('nas.example.org', ['198.51.100.2']);
  await until('it has the server', async () => (await servers()) === '198.51.100.2');

  await loopback.running.stop(false);
  dns.state.isFailing = true;
  // With a clock that stands still, a change waits for DNS on any machine.
  await loopback.start({ nameServers: dns.nameServers, clock: { wallMs: Date.now, monotonicMs: () => 0 } });
  assert.equal(await servers(), '198.51.100.2', 'a new process keeps the addresses while DNS fails');

  dns.state.isFailing = false;
  dns.state.records.set('new.example.org', ['198.51.100.3']);
  const countChanges = () => loopback.lines.filter(({ change }) => change !== undefined).length;
  const before = countChanges();
  pointTo('new.example.org');
  loopback.running.reload();
  await until('it has the new server', async () => (await servers()) === '198.51.100.3');
  assert.ok(countChanges() <= before + 1, 'no change has left the backend without servers');

  dns.state.records.set('new.example.org', forbidden);
  await until('it has no server', async () => (await servers()) === '');
});

/** What an operator asks a running director: a client's connections, a support bundle, and why a VIP is contested. */
import assert from 'node:assert/strict';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { parseIpAddress } from '#base';
import { openPacketRing } from '#capture';
import { SampleBudget } from '../../src/kernel/capture/sample-budget.ts';
import { prepareFilter } from '../../src/kernel/capture/sample-filter.ts';
import { loadLibc } from '#netlink';
import type { ConnectionList } from '#overview';
import { EvidenceSite, head } from '../lab/evidence-site.ts';

let site: EvidenceSite;
before(async () => {
  writeFileSync('/tmp/token', 'planted0token', { mode: 0o600 });
  const prometheus = { url: 'https://127.0.0.1:9/planted1url', tokenFile: '/tmp/token' };
  writeFileSync(
    '/tmp/director.json',
    JSON.stringify({
      apiVersion: 'networking.lvs-operator.io/v1alpha1',
      kind: 'DirectorConfiguration',
      prometheus,
    }),
  );
  site = await EvidenceSite.start(['--config', '/tmp/director.json']);
});
after(() => site.close());

const run = (line: string) =>
  site.director.command([...line.split(' '), '--state-dir', site.director.stateDirectory]);

test('connections finds the server of a client, by its sticky network too, and the clients of a drain', async () => {
  const { client, vip4, vip6, realServers } = site.network;
  const sticky = 'ports: [{ port: 8000 }], persistence: { ipv4PrefixLength: 24 }';
  await site.add('sticky', vip4(12), sticky, [realServers[0].rip4]);
  await site.add('marked', vip6(12), `${sticky}, portGrouping: Together`, [realServers[0].rip6]);
  for (const vip of [vip4(12), vip6(12), vip4(0), vip4(0)]) await site.sockets.hold(client, vip, 8000);
  const list = async (flags: string): Promise<string[]> => {
    const { connections, gaps } = JSON.parse(
      (await run(`connections -o json ${flags}`)).stdout,
    ) as ConnectionList;
    assert.deepEqual(gaps, []);
    return connections.map(
      ({ state, virtualService, destination }) => `${state} ${virtualService} ${destination}`,
    );
  };
  assert.match(
    (await run('connections --client 192.0.2.77')).stdout,
    /^CLIENT .*\n192\.0\.2\.0\/24 +TCP 192\.0\.2\.162:8000 +default\/sticky +198\.51\.100\.11:8000 +STICKY +\w+\n$/,
  );
  assert.deepEqual(await list('--service marked'), [
    `STICKY default/marked ${vip6(12)}`,
    `ESTABLISHED default/marked TCP [${vip6(12)}]:8000`,
  ]);
  await site.remove('sticky');
  assert.deepEqual((await list('--server 198.51.100.11:8000')).toSorted(), [
    'ESTABLISHED default/nat4 TCP 192.0.2.150:8000',
    'ESTABLISHED default/sticky TCP 192.0.2.162:8000',
    'STICKY default/sticky TCP 192.0.2.162:8000',
  ]);
});

test('a support bundle has the objects and the kernel, and no planted secret', async () => {
  const checked = (name: string, check: string): string =>
    `${head('VirtualService', name)} { ports: [{ port: 8000 }], healthCheck: ${check} }`;
  const documents = [
    checked(
      'header',
      '{ http: { path: "/up?key=planted2query", headers: [{ name: Authorization, value: Bearer planted3header }] } }',
    ),
    checked(
      'redis',
      '{ tcp: { send: { text: "AUTH planted4send" }, expect: { text: planted5expect } } } # planted6comment\n ',
    ),
    checked('invalid', `{ http: { path: planted7quoted${'x'.repeat(90)}, pasword: planted8typo } }`),
    `${head('RealServer', 'header')} { virtualServiceRef: { name: header }, addresses: [198.51.100.11] }`,
    `{ apiVersion: v1, kind: Secret, metadata: { name: s, annotations: { note: planted9note } }, stringData: { name: planted0data, status: planted1data } }`,
  ];
  site.director.write('broken.yaml', 'password: *planted2broken\n');
  site.director.write('secrets.yaml', documents.join('\n---\n'));
  await site.director.waitUntil('its status quotes a secret', () =>
    JSON.stringify(site.readStatus()).includes('planted7'),
  );
  assert.equal((await run('support-bundle --file /tmp/bundle.tar.gz')).code, 0);
  const text = gunzipSync(readFileSync('/tmp/bundle.tar.gz')).toString();
  assert.equal(text.match(/.*planted.*/g), null);
  for (const part of [
    '"name": "Authorization"',
    '"scheduler": "rr"',
    '"tokenFile"',
    'IP Virtual Server version',
    'inet 192.0.2.150/32',
    ':LVS-',
    '"realServers"',
  ])
    assert.ok(text.includes(part), part);
  assert.equal(statSync('/tmp/bundle.tar.gz').mode & 0o777, 0o600);
  for (const name of ['broken.yaml', 'secrets.yaml']) site.director.remove(name);
});

test('a DR server that answers ARP for its VIP is named, and keeps the VIP', async () => {
  const [server] = site.network.realServers;
  const { vip } = site.service('dr4');
  await server.ip(['addr del 192.0.2.101/24 dev eth1', 'addr add 192.0.2.101/24 dev eth1']);
  site.director.edit('site.yaml', 'realServerCIDRs: [', 'realServerCIDRs: [192.0.2.101/32, ');
  await site.add(
    'flat',
    vip,
    'ports: [{ port: 8000 }], forwarding: { method: DR }, healthCheck: { tcp: {} }',
    ['192.0.2.101'],
  );
  await server.sysctl({ 'net/ipv4/conf/all/arp_ignore': 0 });
  const messageOf = (name: string) =>
    site
      .readStatus()
      .problems.find(({ object, reason }) => reason === 'AddressInUse' && object.endsWith(name))?.message;
  await site.director.waitUntil('both VIPs are contested', () =>
    Boolean(messageOf('flat') && messageOf('tun4')),
  );
  assert.match(
    messageOf('flat'),
    /^The real server 192\.0\.2\.101 .* answers ARP .* Keep the VIP .*arp_ignore=1/,
  );
  assert.match(messageOf('tun4'), /Check whether it is a DR or TUN server/);
});

test('the kernel replaces the largest filter of the sample within 20 KiB of option memory', () => {
  const numbers = Array.from({ length: 250 }, (_, at) => 2 * at + 1);
  const budget = new SampleBudget();
  for (const at of numbers) for (let count = 0; count < 200; count++) budget.count(-at, at, 'plain');
  budget.adjust(
    1,
    numbers.map((at) => -at),
  );
  const listeners = numbers.map((port, at) => ({
    vip: parseIpAddress(`198.18.${at}.1`),
    port,
    endPort: port,
  }));
  const filter = prepareFilter({ listeners, guePorts: numbers })(budget.selection);
  writeFileSync('/proc/sys/net/core/optmem_max', '20480');
  const ring = openPacketRing(loadLibc());
  assert.ok(typeof ring !== 'string');
  assert.deepEqual([ring.setFilter(filter), ring.setFilter(filter)], [undefined, undefined]);
  ring.close();
});

test('a director that cannot sample says so, and claims no served clients', async () => {
  await site.director.waitUntil('clients have proven it', () => site.statusOf('nat4').provenBy === 'Traffic');
  writeFileSync('/proc/sys/net/core/optmem_max', '256');
  await site.remove('flat');
  await site.director.waitUntil('the proof is gone', () => site.statusOf('nat4').provenBy === 'None');
  assert.partialDeepStrictEqual(site.readStatus().conditions, [
    { type: 'ClientsServed', status: 'Unknown', reason: 'NotObserved' },
  ]);
  assert.ok(site.statusOf('nat4').ready);
});

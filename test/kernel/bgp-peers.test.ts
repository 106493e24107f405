import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { askEndpoint } from '../lab/ask-endpoint.ts';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { sendRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { FrrRouter, patientBfd, rarely, routerAsn } from './bgp-peer-rig.ts';
import { conditionOf, configFlags, hasStatus, readStatus } from './director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from './director-objects.ts';

/** Two directors from files announce their VIPs to FRR. test/long/lab has the failures, and a cluster. */

const password = "p\\a's#{w}";
let network: LabNetwork;
let router: FrrRouter;
let directors: readonly LabDirector[];
let first: LabDirector;
let [vip4, vip6] = ['', ''];

before(async () => {
  network = await layOutNetwork({ realServers: 1, directors: 2 });
  [vip4, vip6] = [network.routedVip4(0), network.routedVip6(0)];
  const [server = assert.fail()] = network.realServers;
  await server.prepareForDirectReturn([vip4, vip6]);
  await startServers([server], { http: [80] });
  const certificateFolder = mkdtempSync(join(tmpdir(), 'secrets-'));
  mkdirSync(join(certificateFolder, 'lab/bgp'), { recursive: true });
  writeFileSync(join(certificateFolder, 'lab/bgp/password'), `${password}\n`);
  const routed = { communities: ['64512:100', '4200000000:1:2'], localPreference: 250 };
  const forwarding = { method: 'DR' };
  const manifests = {
    'pool.yaml': objectText('AddressPool', 'lab', {
      ...clusterPool,
      announce: { routed: { ...routed, withdrawWithoutServers: true } },
    }),
    'services.yaml': file(
      virtualService('web4', vip4, { forwarding }),
      virtualService('web6', vip6, { forwarding }),
      realServer('web4', server.rip4),
    ),
    'server6.yaml': realServer('web6', server.rip6),
  };
  const flags = configFlags({ certificateFolder });
  directors = network.directors.map((host) => new LabDirector(host, manifests, flags));
  first = directors[0] ?? assert.fail();
  await Promise.all(directors.map((director) => director.start()));
});
after(() => network.remove());

const reasonsOf = (director: LabDirector): string =>
  hasStatus(director)
    ? readStatus(director)
        .virtualServices.map(({ reason }) => reason)
        .join()
    : '';
const uplinks = (family: 'ip4' | 'ip6') => network.directors.map(({ uplink }) => uplink[family]);

/** The BGP metrics of the first director, without their common prefix. */
async function readMetrics(): Promise<readonly string[]> {
  const sockets = new LabSockets();
  const { body } = await askEndpoint(sockets, first.host, { path: '/metrics' }).finally(() =>
    sockets.close(),
  );
  return body.match(/(?<=^lvs_director_bgp_).*/gm)?.toSorted() ?? [];
}

const metricsOf = (value: number): readonly string[] =>
  ['announced_prefixes', 'session_up'].flatMap((name) =>
    ['external', 'internal'].map((peer) => `${name}{peer="${peer}"} ${value}`),
  );

suite('directors with BGPPeers', () => {
  test('run no BIRD without a peer, and are not ready without a session', async () => {
    await first.waitUntil('it serves', () => reasonsOf(first) === 'Serving,Serving');
    assert.equal(existsSync(join(first.stateDirectory, 'bird.conf')), false);
    const peers = file(
      objectText('BGPPeer', 'external', {
        address: network.client.ip4,
        asn: routerAsn,
        localASN: 64512,
        bfd: patientBfd,
        passwordSecretRef: { namespace: 'lab', name: 'bgp' },
      }),
      objectText('BGPPeer', 'internal', { address: network.client.ip6, asn: routerAsn, localASN: routerAsn }),
    );
    for (const director of directors) director.write('peers.yaml', peers);
    await first.waitUntil('it lacks sessions', () => reasonsOf(first) === 'NoBGPSession,NoBGPSession');
    assert.match(conditionOf(first, 'BGPEstablished'), /^False/);
    assert.deepEqual(await readMetrics(), metricsOf(0));
    const folders = ['--manifests', first.manifests, '--state-dir', first.stateDirectory];
    const { stdout } = await first.host.run([process.execPath, productFile, 'doctor', ...folders]);
    assert.match(stdout, /^ok +bgp +BIRD 2\./m);
    assert.match(stdout, /^error +bgp +0 of 2 BGP sessions up\./m);
  });

  test('announce by eBGP and iBGP, and the router spreads clients across both', async () => {
    const external = ['remote-as 64512', 'bfd', `password ${password}`];
    router = await FrrRouter.start(network, {
      ...Object.fromEntries(uplinks('ip4').map((ip) => [ip, external])),
      ...Object.fromEntries(uplinks('ip6').map((ip) => [ip, [`remote-as ${routerAsn}`]])),
    });
    await router.untilRouted(vip4, network.directors);
    await router.untilLearnt(vip6, uplinks('ip6'));
    const paths = [...(await router.paths(vip4)), ...(await router.paths(vip6))];
    for (const { community, largeCommunity } of paths)
      assert.deepEqual([community?.string, largeCommunity?.string], ['64512:100', '4200000000:1:2']);
    assert.deepEqual(
      paths.map(({ locPrf }) => locPrf),
      [undefined, undefined, 250, 250],
    );
    assert.deepEqual(new Set(paths.map(({ peer }) => peer.routerId)), new Set(uplinks('ip4')));
    assert.equal((await sendRequests(network.client, { host: vip4, port: 80, count: 40 })).failed, 0);
    for (const { host } of directors) assert.match(await host.check(['ipvsadm', '-Lnc']), /TCP/);
  });

  test('report their sessions, leave port 179 alone, and install no route', async () => {
    const prefixes = () => readStatus(first).bgpSessions?.flatMap((session) => session.prefixes);
    await first.waitUntil('it lists both routes', () => prefixes()?.join() === `${vip4}/32,${vip6}/128`);
    assert.equal(reasonsOf(first), 'Serving,Serving');
    assert.deepEqual(await readMetrics(), metricsOf(1));
    const { stdout } = await first.status();
    assert.match(stdout, /external +192\.0\.2\.200 +Established +203\.0\.113\.\d+\/32/);
    assert.ok(!(stdout + first.log).includes('{w}'), 'the password is never shown');
    const listening = await first.host.check(['ss', '-Hltn']);
    assert.match(listening, /:9179 /);
    assert.doesNotMatch(listening, /:179 /);
    assert.equal(await first.host.check(['ip', 'route', 'show', 'table', 'all', '198.18.0.0/24']), '');
  });

  test('keep their sessions across a crash, and withdraw a VIP that has no server', async () => {
    const session = () => router.session(network.director.uplink.ip4);
    // The handshake of BFD begins after that of BGP, and each of its packets may take five seconds.
    await until('BFD is up', async () => (await session()).bfd === 'Up', rarely);
    const { drops } = await session();
    await first.kill();
    await first.start();
    for (const director of directors) director.remove('server6.yaml');
    await router.untilLearnt(vip6, []);
    await router.untilLearnt(vip4, uplinks('ip4'));
    assert.deepEqual(await session(), { drops, bfd: 'Up' });
  });

  test('keep their sessions when the uplink gets lower addresses', async () => {
    const [{ uplink }, second] = [network.directors[1], directors[1]];
    const earlier = await router.session(uplink.ip6);
    await second.host.ip(['addr add 192.0.2.0/24 dev eth0', 'addr add 2001:db8:c::/64 dev eth0 nodad']);
    // A new community shows that BIRD has a configuration from after that.
    const announce = { routed: { communities: ['64512:7'] } };
    second.write('pool.yaml', objectText('AddressPool', 'lab', { ...clusterPool, announce }));
    const hasCommunity = async (vip: string) =>
      (await router.paths(vip)).some(({ community }) => community?.string === '64512:7');
    await until(
      'both sessions carry it',
      async () => (await hasCommunity(vip4)) && hasCommunity(vip6),
      rarely,
    );
    assert.deepEqual(await router.session(uplink.ip6), earlier);
  });

  test('announce to a routing daemon on their own host', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'bird-'));
    const session =
      'local as 64520; neighbor 127.0.0.1 as 64512; multihop; passive; ipv4 { import all; export none; };';
    writeFileSync(
      join(folder, 'conf'),
      `router id 198.51.100.1; protocol device {} protocol bgp { ${session} }`,
    );
    first.host.spawn(['bird', '-f', '-c', join(folder, 'conf'), '-s', join(folder, 'control')]);
    first.write(
      'node.yaml',
      objectText('BGPPeer', 'node', { address: '127.0.0.1', asn: 64520, localASN: 64512 }),
    );
    const show = ['birdc', '-s', join(folder, 'control'), `show route ${vip4}/32 all`];
    const nextHop = `BGP.next_hop: ${network.director.uplink.ip4}\n`;
    await until(
      'it has the route',
      async () => (await first.host.run(show)).stdout.includes(nextHop),
      rarely,
    );
    first.remove('node.yaml');
  });

  test('end BIRD with the last peer', async () => {
    first.remove('peers.yaml');
    await router.untilRouted(vip4, network.directors.slice(1));
    await first.waitUntil('BIRD has ended', () => !existsSync(join(first.stateDirectory, 'bird.ctl')));
    await first.waitUntil('the status has no BGP', () => readStatus(first).bgpSessions === undefined);
  });
});

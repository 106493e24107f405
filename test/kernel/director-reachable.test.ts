/** A director says Ready only for VIPs that clients can reach. */
import assert from 'node:assert/strict';
import { after, before, suite, test, type TestContext } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { conditionOf, configFlags, Eyes, hasStatus, readStatus, sleep } from './director-eyes.ts';
import { clusterPool, file, labPool, objectText, realServer, virtualService } from './director-objects.ts';
import { layOutPair, pairGateway } from './director-pair.ts';

const service = (name: string, vip: string): string =>
  file(virtualService(name, vip), realServer(name, vip.includes(':') ? '2001:db8:5::11' : '198.51.100.11'));

const rowOf = (director: LabDirector, name: string) =>
  hasStatus(director)
    ? readStatus(director).virtualServices.find(({ object }) => object.name === name)
    : undefined;

const untilRow = (director: LabDirector, name: string, reason: string): Promise<void> =>
  director.waitUntil(`${name} is ${reason}`, () => rowOf(director, name)?.reason === reason, {
    timeoutMs: 45_000,
  });

function devicesOf({ host }: LabDirector, ip: string): string {
  const eyes = new Eyes(host);
  try {
    return eyes.link
      .observeAddresses()
      .flatMap((one) => (one.ip === ip ? [one.device] : []))
      .toSorted()
      .join();
  } finally {
    eyes.close();
  }
}

const sockets = new LabSockets();
after(() => sockets.close());

async function serve({ realServers: [server] }: LabNetwork): Promise<void> {
  await sockets.serve(server, 'TCP', 80);
}

async function isServed({ client }: LabNetwork, vip: string): Promise<boolean> {
  return (await sockets.ask(client, vip, 80, { timeoutMs: 1500 })).server !== undefined;
}

suite('two directors', () => {
  const [vip, vip6, outside] = ['192.0.2.150', '2001:db8:c::1000', '203.0.113.20'];
  const pool = objectText('AddressPool', 'lab', { ...clusterPool, announce: { l2: {} } });
  let network: LabNetwork;
  let directors: readonly LabDirector[];
  before(async () => {
    network = await layOutPair(1);
    await serve(network);
    await network.realServers[0].ip(['route replace default via fe80::1 dev eth0'], '-6');
    await network.client.ip(['address add 203.0.113.126/25 dev eth0']);
    const failover = { directors: ['192.0.2.1', '192.0.2.2'], gatewayAddresses: [pairGateway, 'fe80::1'] };
    const all = file(pool, service('web', vip), service('web6', vip6), service('outside', outside));
    directors = network.directors.map(
      (host) => new LabDirector(host, { 'all.yaml': all }, configFlags({ failover })),
    );
    for (const [index, director] of directors.entries()) {
      await director.host.ip([`route add default via ${network.client.ip4}`]);
      await director.start();
      await until(
        'it has a role',
        () => conditionOf(director, 'Owner') === ['True Elected', 'False Standby'][index],
      );
    }
  });
  after(() => network.remove());

  test('report the VIPs that only the backup has, until the master has them too', async () => {
    const [master, backup] = directors;
    const added = file(service('new', '192.0.2.151'), service('new6', '2001:db8:c::1001'));
    backup.write('new.yaml', added);
    for (const name of ['new', 'new6']) await untilRow(backup, name, 'AddressNotHeld');
    assert.equal(await isServed(network, '192.0.2.151'), false);
    assert.match(rowOf(backup, 'new')?.message ?? '', /No director has 192\.0\.2\.151/);
    assert.match(backup.log, /No director has 192\.0\.2\.151/);
    for (const name of ['web', 'web6', 'outside']) assert.equal(rowOf(backup, name)?.reason, 'Serving');
    master.write('new.yaml', added);
    for (const name of ['new', 'new6']) await untilRow(backup, name, 'Serving');
    assert.equal(await isServed(network, '192.0.2.151'), true);
    assert.equal(conditionOf(backup, 'Ready'), 'True Serving');
  });

  test('both report a split brain, and so do doctor and status', async () => {
    const backup = directors[1];
    const rule = ['INPUT', '-t', 'mangle', '-p', '112', '-j', 'DROP'];
    for (const { host } of directors) await host.check(['iptables', '-I', ...rule]);
    await until(
      'both say so',
      () => directors.every((one) => conditionOf(one, 'Owner') === 'True TwoOwners'),
      { timeoutMs: 20_000 },
    );
    for (const { log } of directors) assert.match(log, /split brain/);
    const { code, stdout } = await backup.command(['doctor', '--state-dir', backup.stateDirectory]);
    assert.equal(code, 1);
    assert.match(stdout, /TwoOwners: Another director/);
    const status = await backup.status();
    assert.equal(status.code, 1);
    assert.match(status.stdout, /error.*TwoOwners/i);
    for (const { host } of directors) await host.check(['iptables', '-D', ...rule]);
    await until('neither says so', () =>
      directors.every((one) => !conditionOf(one, 'Owner').includes('TwoOwners')),
    );
  });

  test('hand a VIP from lvs0 to the master and back when its pool changes', async () => {
    const ip = '192.0.2.20';
    for (const [announce, devices] of [
      [{ routed: {} }, 'lvs0,lvs0'],
      [{ l2: {} }, ',eth0'],
      [{ routed: {} }, 'lvs0,lvs0'],
    ] as const) {
      const own = objectText('AddressPool', 'far', { addresses: [`${ip}/32`], namespaces: ['*'], announce });
      for (const director of directors) director.write('far.yaml', file(own, service('far', ip)));
      const find = (): string =>
        directors
          .map((one) => devicesOf(one, ip))
          .toSorted()
          .join();
      await until(`it is on ${devices}`, () => find() === devices, { timeoutMs: 30_000 }).catch(() =>
        assert.equal(find(), devices, directors.map(({ log }) => log.slice(-1500)).join('\n')),
      );
    }
  });

  test('move an L2 VIP outside their subnets like any other', async () => {
    assert.deepEqual(directors.map((one) => devicesOf(one, outside)).toSorted(), ['eth0,lvs0', 'lvs0']);
    await until('it is served', () => isServed(network, outside));
    const index = directors.findIndex((one) => devicesOf(one, outside) !== '');
    await network.unplug(network.directors[index]);
    await sleep(3000);
    assert.equal(await isServed(network, outside), true);
    assert.equal(devicesOf(directors[1 - index], outside), 'eth0,lvs0');
  });
});

async function startAlone(t: TestContext, manifest: string, settings = {}) {
  const network = await layOutNetwork({ realServers: 1 });
  t.after(() => network.remove());
  await serve(network);
  const director = new LabDirector(
    network.director,
    { 'all.yaml': manifest },
    configFlags({ fullCheckSeconds: 5, ...settings }),
  );
  await director.start();
  return { network, director };
}

test('routed VIPs are not Ready while the link to the clients is down', async (t) => {
  const all = file(labPool, service('routed', '203.0.113.5'), service('near', '192.0.2.150'));
  const { network, director } = await startAlone(t, all);
  const expect = async (reason: string): Promise<void> => {
    for (const name of ['routed', 'near']) await untilRow(director, name, reason);
    assert.equal(conditionOf(director, 'Ready'), `${reason === 'Serving' ? 'True' : 'False'} ${reason}`);
    await until(
      'clients agree',
      async () => (await isServed(network, '203.0.113.5')) === (reason === 'Serving'),
    );
  };
  await expect('Serving');
  await network.wires.ip(['link set director-eth0 down']);
  await expect('NoLink');
  assert.match(rowOf(director, 'routed')?.message ?? '', /^eth0 has no link/);
  await director.stop();
  await director.start();
  await sleep(2000);
  await expect('NoLink');
  await network.wires.ip(['link set director-eth0 up']);
  await expect('Serving');

  // With a default route, another link does not count. The route goes with its interface.
  await director.host.ip([
    `route add default via ${network.client.ip4}`,
    'link add spare type veth peer name spare-peer',
    'link set spare up',
    'link set spare-peer up',
    'address add 10.9.0.1/24 dev spare',
  ]);
  await sleep(2000);
  await director.host.ip(['link set spare-peer down']);
  await sleep(3000);
  await expect('Serving');
  await director.host.ip(['link set spare-peer up', 'link set eth0 down']);
  await expect('NoLink');
});

test('an L2 VIP outside the subnets is not Ready until an uplink can be chosen', async (t) => {
  const pool = objectText('AddressPool', 'lab', { ...clusterPool, announce: { l2: {} } });
  const vips = { web: '203.0.113.20', web6: '2001:db8:f::20' };
  const all = file(pool, ...Object.entries(vips).map(([name, vip]) => service(name, vip)));
  const failover = { directors: ['192.0.2.1', '192.0.2.2'], gatewayAddresses: ['fe80::1'] };
  const { network, director } = await startAlone(t, file(all, service('near6', '2001:db8:c::1000')), {
    failover,
  });
  await network.client.ip([
    'address add 203.0.113.126/25 dev eth0',
    'address add 2001:db8:f::fe/64 dev eth0 nodad',
  ]);
  await network.realServers[0].ip(['route replace default via fe80::1 dev eth0'], '-6');
  await untilRow(director, 'web', 'NoUplinkForAddress');
  assert.match(rowOf(director, 'web')?.message ?? '', /uplinks\[\]\.cidrs/);
  assert.equal(await isServed(network, vips.web), false);
  await director.host.ip([
    `route add default via ${network.client.ip4}`,
    `route add default via ${network.client.ip6}`,
  ]);
  for (const [name, vip] of Object.entries(vips)) {
    await untilRow(director, name, 'Serving');
    await until(`${vip} is served`, () => isServed(network, vip));
    await until('it is announced', () => devicesOf(director, vip) === 'eth0,lvs0');
  }
  assert.equal(devicesOf(director, 'fe80::1'), 'eth1', 'a link-local gateway is towards the real servers');
});

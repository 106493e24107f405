/** A director that can serve keeps the VIP from one that cannot, with the real keepalived. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { clusterPool, file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { Site, type SiteDirector } from '../site/site.ts';

const checked = { forwarding: { sourceNAT: true }, healthCheck: { tcp: {}, port: 81 } };

/** Two directors serve two services on three servers. @param vips default: those in the network of VRRP */
async function layOut(context: TestContext, { announce = { l2: {} }, vips, prepare } = {}) {
  const site = await Site.layOut({ directors: 2, realServers: 3, prepare });
  context.after(async () => {
    await Promise.all(site.directors.map((director) => director.stop()));
    await site.remove();
  });
  const { network, sockets } = site;
  const addresses = vips ?? [0, 1].map((index) => network[announce.routed ? 'routedVip4' : 'vip4'](index));
  const rips = network.realServers.map(({ rip4 }) => rip4);
  for (const host of network.realServers) for (const port of [80, 81]) await sockets.serve(host, 'TCP', port);
  const objects = ['web', 'api'].flatMap((name, index) => [
    virtualService(name, addresses[index], checked),
    realServer(name, rips),
  ]);
  const pool = objectText('AddressPool', 'lab', { ...clusterPool, addresses, announce });
  await site.start(file(pool, ...objects), { gatewayAddresses: [] });
  await sleep(20_000);
  return {
    site,
    vip: addresses[0],
    ask: async (from = network.client) => (await sockets.ask(from, addresses[0], 80)).outcome,
    dropChecksOf: async (...directors: SiteDirector[]) => {
      for (const server of network.realServers)
        for (const { host } of directors)
          await server.check(`iptables -A INPUT -s ${host.inside.ip4} -p tcp --dport 81 -j DROP`.split(' '));
      await sleep(25_000);
    },
  };
}

test('an isolated director serves beside a drained one, and beside one that has booted and found no server', async (context) => {
  const { site, vip, ask, dropChecksOf } = await layOut(context);
  const [first, second] = await site.roles();
  await site.drain(second);
  await dropChecksOf(first);
  assert.equal(await ask(), 'answered');
  const { stdout } = await first.status();
  assert.match(stdout, /Master: isolated, no server confirmed/);
  assert.match(stdout, /Backup: drained/);
  await site.restart(first);
  await sleep(10_000);
  assert.deepEqual(site.watch.owners(vip), [first.host]);

  await dropChecksOf(second);
  await site.drain(second, 'undrain');
  await site.drain(first);
  await sleep(8000);
  assert.deepEqual([site.watch.owners(vip), await ask()], [[second.host], 'answered']);

  await site.drain(first, 'undrain');
  await first.stop();
  await site.cutPower(first);
  await first.command(['cleanup', '--state-dir', first.stateDirectory]);
  await site.boot(first);
  await sleep(40_000);
  assert.match((await first.status()).stdout, /Backup: (isolated, )?lost all servers/);
  assert.deepEqual([site.watch.owners(vip), await ask()], [[second.host], 'answered']);
});

test('the restart of an isolated director moves no VIP while the other one is isolated too', async (context) => {
  const { site, vip, dropChecksOf } = await layOut(context);
  await dropChecksOf(...site.directors);
  const [master, backup] = await site.roles();
  for (const director of [backup, master]) {
    const owners = await site.watch.ownersDuring(vip, async () => {
      await site.restart(director);
      await sleep(20_000);
    });
    assert.deepEqual(owners, [master.host.name]);
  }
});

test('a drained routed master withdraws its VIPs beside an isolated director', async (context) => {
  const { site, vip, dropChecksOf } = await layOut(context, { announce: { routed: {} } });
  const announces = async ({ host }: SiteDirector) =>
    (await host.check(['ip', 'address', 'show', 'dev', 'lvs0'])).includes(`${vip}/`);
  await dropChecksOf(...site.directors);
  // One of the two is the routed master at the first drain, and the other at the second.
  for (const [drained, other] of [site.directors, site.directors.toReversed()]) {
    await site.drain(drained);
    await sleep(15_000);
    assert.deepEqual([await announces(drained), await announces(other)], [false, true]);
    await site.drain(drained, 'undrain');
    await sleep(5000);
  }
});

/** VIPs on an interface on which VRRP does not run. */
const secondNetwork = { vips: ['198.18.0.10', '198.18.0.11'] };
const addSecondNetwork = (host) =>
  host.ip([
    `link add eth2 up type veth peer name ${host.name}-eth2`,
    `link set ${host.name}-eth2 up`,
    `address add 198.18.0.${host.uplink.ip4.split('.')[3]}/24 dev eth2`,
  ]);

test('a master whose process is down keeps the VIPs from a director without their link', async (context) => {
  const { site, vip } = await layOut(context, { ...secondNetwork, prepare: addSecondNetwork });
  const [master, backup] = await site.roles(vip);
  const setLink = (state: string) => backup.host.ip([`link set ${backup.host.name}-eth2 ${state}`]);
  await setLink('down');
  await sleep(5000);
  assert.match((await backup.status()).stdout, /Backup: no link on eth2/);
  await master.kill();
  await sleep(25_000);
  assert.deepEqual(site.watch.owners(vip), [master.host]);
  await setLink('up');
  await sleep(8000);
  assert.deepEqual(site.watch.owners(vip), [backup.host], 'the control');
});

test('both directors name the one that lacks the network of a VIP, before it wins', async (context) => {
  const prepare = (host) =>
    host.name.endsWith('2') ? host.ip(['route replace default via 192.0.2.100']) : addSecondNetwork(host);
  const { site, vip } = await layOut(context, { ...secondNetwork, prepare });
  const [near, distant] = site.directors;
  await site.untilSays(near, 'Owner', 'True Elected');
  const read = async (director: SiteDirector) => {
    const { code, stdout } = await director.status();
    assert.equal(code, 0, stdout);
    return stdout.replaceAll(/\s+/g, ' ');
  };
  const remedies = String.raw`.*allowedNodes.*uplinks\[\]\.cidrs`;
  assert.match(
    await read(near),
    new RegExp(`DirectorOutsideSubnet.*The director 192.0.2.2 can get ${vip}${remedies}`),
  );
  assert.match(await read(distant), new RegExp(`can take over ${vip}${remedies}.*Backup: lacks a subnet`));
  site.settings = {
    uplinks: [{ interface: 'eth0', cidrs: ['192.0.2.0/24', '198.18.0.0/24'] }, { interface: 'eth1' }],
  };
  await site.startOne(distant, { gatewayAddresses: [] });
  await sleep(15_000);
  for (const director of site.directors) assert.doesNotMatch(await read(director), /subnet/i);
});

test('a drained director refuses its own host, which reaches the master after a cleanup', async (context) => {
  const { site, ask } = await layOut(context);
  const [, backup] = await site.roles();
  assert.equal(await ask(backup.host), 'answered');
  const flags = ['--state-dir', backup.stateDirectory];
  const { stdout } = await backup.command(['drain', 'director', '--wait', ...flags]);
  assert.match(stdout, /refuses the connections of its own host/);
  assert.equal(await ask(backup.host), 'ECONNREFUSED');
  await backup.stop();
  assert.equal((await backup.command(['cleanup', ...flags])).code, 0);
  assert.deepEqual([await ask(backup.host), await ask()], ['answered', 'answered']);
});

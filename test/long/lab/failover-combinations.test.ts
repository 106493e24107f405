import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { conditionOf, hasStatus, readStatus, sleep } from '../../kernel/director-eyes.ts';
import {
  clusterPool,
  file,
  labPool,
  objectText,
  realServer,
  virtualService,
} from '../../kernel/director-objects.ts';
import { AddressWatch, layOutPair, pairGateway, startPair } from '../../kernel/director-pair.ts';
import type { LabDirector } from '../../lab/director-process.ts';
import type { LabNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { until } from '../../support/until.ts';

/** Settings of failover that work alone, in combination: each serves its clients, or gets a warning that names it. */

const sockets = new LabSockets();
let network: LabNetwork;
let watch: AddressWatch;

async function layOut(realServers: number): Promise<void> {
  network = await layOutPair(realServers);
  watch = new AddressWatch(network);
  for (const server of network.realServers) await sockets.serve(server, 'TCP', 80);
}

afterEach(async () => {
  sockets.close();
  watch.close();
  await network.remove();
});

/** Waits until eight clients in a row get a response. @returns who responded */
async function untilServed(vip: string): Promise<string[]> {
  let servers: (string | undefined)[] = [];
  await until(`the clients of ${vip} are served`, async () => {
    await sleep(500);
    const questions = Array.from({ length: 8 }, () => ({ vip, port: 80, timeoutMs: 900 }));
    servers = (await sockets.askMany(network.client, questions)).map(({ server }) => server);
    return !servers.includes(undefined);
  });
  return [...new Set(servers.map(String))].toSorted();
}

async function untilWarned(director: LabDirector, reasons: readonly string[]): Promise<void> {
  const found = (): string[] =>
    hasStatus(director) ? readStatus(director).problems.map(({ reason }) => reason) : [];
  await director.waitUntil(
    `the problems are ${reasons.join()}`,
    () => found().toSorted().join() === reasons.join(),
    {
      timeoutMs: 60_000,
    },
  );
  for (const reason of reasons) assert.match(director.log, new RegExp(reason));
}

describe('gateway addresses', () => {
  it('move with only routed VIPs, also a link-local one, and at an interval that keepalived would refuse', async () => {
    await layOut(2);
    const vips = [network.routedVip4(0), network.routedVip6(0)];
    const [nextHop4, nextHop6] = ['192.0.2.254', '2001:db8:c::fe'];
    await network.client.ip([`route add ${vips[0]} via ${nextHop4}`, `route add ${vips[1]} via ${nextHop6}`]);
    for (const server of network.realServers) await server.ip(['route replace default via fe80::1 dev eth0']);
    const manifest = file(
      labPool,
      virtualService('web', '', { addresses: vips.map((ip) => ({ ip })) }),
      ...network.realServers.map(({ rip4, rip6 }) => realServer('web', [rip4, rip6])),
    );
    const gatewayAddresses = [pairGateway, 'fe80::1', nextHop4, nextHop6];
    const pair = await startPair(
      network,
      { 'web.yaml': manifest },
      { gatewayAddresses, advertMilliseconds: 125 },
    );
    for (const vip of vips) assert.deepEqual(await untilServed(vip), ['server1', 'server2']);
    const owner = await watch.untilOwned(pairGateway);
    for (const director of pair) {
      await untilWarned(director, ['AdvertRounded']);
      const role = director.host === owner ? 'True Elected' : 'False Standby';
      await until(`it says ${role}`, () => conditionOf(director, 'Owner') === role);
      assert.doesNotMatch(director.log, /GatewayNotElected/);
    }
    await network.unplug(owner);
    for (const vip of vips) await untilServed(vip);
  });

  it('may be VIPs too, and are left alone if they are the address of a director', async () => {
    await layOut(2);
    const vip = network.vip4(0);
    const manifest = file(
      objectText('AddressPool', 'lab', { ...clusterPool, addresses: [`${vip}/32`, `${pairGateway}/32`] }),
      virtualService('web', '', { addresses: [{ ip: vip }, { ip: pairGateway }] }),
      ...network.realServers.map(({ rip4 }) => realServer('web', rip4)),
    );
    await network.client.ip([`route add ${pairGateway} via ${vip}`]);
    const pair = await startPair(
      network,
      { 'web.yaml': manifest },
      { gatewayAddresses: [pairGateway, '192.0.2.1'] },
    );
    for (const ip of [vip, pairGateway]) await untilServed(ip);
    const owner = await watch.untilOwned(vip);
    const director = pair.find(({ host }) => host === owner) ?? assert.fail();
    await director.stop();
    await director.start();
    await untilWarned(director, ['ClientsBesideServers', 'GatewayUnusable']);
    assert.deepEqual(watch.owners('192.0.2.1'), [network.director]);
    await network.unplug(await watch.untilOwned(vip));
    for (const ip of [vip, pairGateway]) await untilServed(ip);
  });

  it('get a warning if another program moves all VIPs', async () => {
    await layOut(1);
    const manifest = file(
      objectText('AddressPool', 'lab', { ...clusterPool, announce: { none: {} } }),
      virtualService('web', network.vip4(0)),
      realServer('web', '198.51.100.11'),
    );
    for (const director of await startPair(network, { 'web.yaml': manifest }))
      await untilWarned(director, ['GatewayNotElected']);
  });
});

describe('two hosts that are each director and DR server', () => {
  it('serve every client, with the VIP on lo as on any DR server', async () => {
    await layOut(0);
    const vip = network.vip4(0);
    for (const host of network.directors) {
      await sockets.serve(host, 'TCP', 80);
      await host.sysctl({ 'net/ipv4/conf/all/arp_ignore': 1, 'net/ipv4/conf/all/arp_announce': 2 });
      await host.ip([`addr add ${vip}/32 dev lo`]);
    }
    const manifest = file(
      objectText('AddressPool', 'lab', { ...clusterPool, realServerCIDRs: ['192.0.2.0/29'] }),
      virtualService('web', vip, {
        scheduler: 'rr',
        forwarding: { method: 'DR' },
        drain: { timeoutSeconds: 1 },
      }),
      realServer('web', ['192.0.2.1', '192.0.2.2']),
    );
    const pair = await startPair(network, { 'web.yaml': manifest }, { gatewayAddresses: [] });
    await until('both get clients', async () => (await untilServed(vip)).length === 2);
    const owner =
      pair.find(({ log }) => log.includes('has the virtual addresses now'))?.host ?? assert.fail();
    for (const director of pair) {
      await director.stop();
      await director.start();
    }
    await network.unplug(owner);
    assert.equal((await untilServed(vip)).includes(owner.name), false);
    for (const director of pair) director.write('web.yaml', labPool);
    await until('the VIP is released', () => pair.every((director) => conditionOf(director, 'Owner') === ''));
    for (const host of network.directors)
      assert.match(await host.check(['ip', '-br', 'address', 'show', 'lo']), new RegExp(vip));
  });
});

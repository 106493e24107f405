/** A keepalived pair with opposite priorities, a proxy's address and a VIP outside the subnet, after `import`. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { manifestsOf } from '../unit/admin/import/compare-tables.ts';
import { importText } from '../unit/admin/import/import-text.ts';
import { LabDirector } from '../lab/director-process.ts';
import type { DirectorHost, LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { conditionOf, configFlags, readStatus, sleep } from './director-eyes.ts';
import { file, objectText, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, layOutPair, pairGateway } from './director-pair.ts';

const [vip, outside, floating, sticky] = ['192.0.2.150', '203.0.113.10', '192.0.2.151', '192.0.2.152'];
const hostPort = 5000;

const instance = (id: number, settings: string, addresses: readonly string[]): string =>
  `vrrp_instance vi${id} {\n interface eth0\n virtual_router_id ${id}\n ${settings}\n virtual_ipaddress {\n${addresses.join('\n')}\n}\n}\n`;
const server = (ip: string): string =>
  `virtual_server ${ip} 80 {\n lb_kind NAT\n protocol TCP\n real_server 198.51.100.11 80 {}\n}\n`;
const configurationOf = (isFirst: boolean): string =>
  instance(51, `priority ${isFirst ? 101 : 100}`, [`${vip}/24`, outside, `${pairGateway}/24 dev eth1`]) +
  instance(52, `priority ${isFirst ? 100 : 101}`, [floating]) +
  instance(53, isFirst ? 'priority 150\n nopreempt' : 'priority 100', [sticky]) +
  server(vip) +
  server(outside);

const sockets = new LabSockets();
let network: LabNetwork;
let watch: AddressWatch;
let directors: readonly LabDirector[];

const ask = async (ip: string, port: number): Promise<string | undefined> =>
  (await sockets.ask(network.client, ip, port, { timeoutMs: 1500 })).server;

async function untilHeld(host: DirectorHost, ips: readonly string[]): Promise<void> {
  for (const ip of ips) await watch.untilOwned(ip, host);
}

suite('an imported pair', () => {
  before(async () => {
    network = await layOutPair(1);
    watch = new AddressWatch(network);
    await network.client.ip(['route add 203.0.113.0/24 dev eth0']);
    await sockets.serve(network.realServers[0], 'TCP', 80);
    const flags = ['--strict', '--directors', '192.0.2.1,192.0.2.2'];
    directors = await Promise.all(
      network.directors.map(async (host, index) => {
        await sockets.serve(host, 'TCP', hostPort);
        const { code, stdout, stderr, documents } = await importText(
          'keepalived',
          configurationOf(index === 0),
          { flags },
        );
        assert.equal(code, 0, stderr);
        return new LabDirector(host, { 'imported.yaml': manifestsOf(stdout) }, configFlags(documents[0]));
      }),
    );
    // The second director starts alone, so the first has to preempt it.
    await directors[1].start();
    await untilHeld(network.directors[1], [vip, floating, sticky]);
    await directors[0].start();
  });
  after(async () => {
    sockets.close();
    watch.close();
    await network.remove();
  });

  test('divides its addresses by priority, but for one with nopreempt', async () => {
    const [first, second] = network.directors;
    await untilHeld(first, [vip, outside, pairGateway]);
    for (const ip of [floating, sticky])
      assert.deepEqual(await watch.ownersDuring(ip, () => sleep(5000)), [second.name]);
    for (const ip of [vip, outside]) assert.equal(await ask(ip, 80), network.realServers[0].name);
    for (const director of directors) {
      assert.equal(conditionOf(director, 'Owner'), 'True Elected');
      assert.deepEqual(readStatus(director).problems, []);
    }
  });

  test('leaves the other ports to the programs of the master', async () => {
    assert.deepEqual(
      [await ask(vip, hostPort), await ask(floating, hostPort)],
      network.directors.map(({ name }) => name),
    );
  });

  test('moves the addresses of a director that fails, and returns them', async () => {
    const [first, second] = network.directors;
    await network.unplug(second);
    await untilHeld(first, [floating, sticky]);
    await until('the proxy is reached', async () => (await ask(floating, hostPort)) === first.name);
    await network.plugIn(second);
    await untilHeld(second, [floating]);
    await untilHeld(first, [vip, sticky]);
    await network.unplug(first);
    await untilHeld(second, [vip, outside, sticky]);
    await until('it is served', async () => (await ask(outside, 80)) !== undefined);
    await network.plugIn(first);
    await untilHeld(first, [vip, outside]);
    assert.deepEqual(await watch.ownersDuring(sticky, () => sleep(5000)), [second.name]);
  });

  test('enforces source ranges on such a VIP, and closes its other ports without otherPorts', async () => {
    const ip = '192.0.2.160';
    const write = (more: object): void => {
      const pool = objectText('AddressPool', 'more', { addresses: [`${ip}/32`], namespaces: ['*'], ...more });
      const service = virtualService('more', ip, { sourceRanges: ['10.0.0.0/8'] });
      for (const one of directors)
        one.write('more.yaml', file(pool, service, realServer('more', '198.51.100.11')));
    };
    write({ otherPorts: 'Host' });
    await until('the host replies', async () => (await ask(ip, hostPort)) !== undefined);
    assert.equal(await sockets.isRefused(network.client, ip, 80), true);
    write({});
    await until('the port is closed', () => sockets.isRefused(network.client, ip, hostPort));
  });

  test('serves an L2 VIP outside the subnets on both directors, and announces it on one', async () => {
    const ip = '203.0.113.20';
    const write = (announce: object): void => {
      const pool = objectText('AddressPool', 'far', { addresses: [`${ip}/32`], namespaces: ['*'], announce });
      const service = virtualService('far', ip, { forwarding: { method: 'NAT', sourceNAT: true } });
      for (const one of directors)
        one.write('far.yaml', file(pool, service, realServer('far', '198.51.100.11')));
    };
    for (const host of network.directors) await host.ip([`route add default via ${network.client.ip4}`]);
    write({ l2: {} });
    await until('it is served by ARP', async () => (await ask(ip, 80)) !== undefined);
    for (const { uplink } of network.directors) {
      await network.client.ip([`route replace ${ip}/32 via ${uplink.ip4}`]);
      await until(
        `it is served through ${uplink.ip4}`,
        async () => (await ask(ip, 80)) === network.realServers[0].name,
      );
    }
    await sleep(15_000);
    assert.deepEqual(
      directors.map((one) => conditionOf(one, 'Owner')),
      ['True Elected', 'True Elected'],
    );
    assert.deepEqual(
      directors.map((one) => conditionOf(one, 'Ready')),
      ['True Serving', 'True Serving'],
    );
  });
});

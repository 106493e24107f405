import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from '../../kernel/director-objects.ts';
import { AddressWatch, startPair } from '../../kernel/director-pair.ts';
import type { LabHost } from '../../lab/host.ts';
import { layOutNetwork, type LabNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { until } from '../../support/until.ts';

/** Directors that are their own real servers. */

interface Site {
  readonly network: LabNetwork;
  readonly watch: AddressWatch;
  readonly sockets: LabSockets;
  readonly vip: string;
  /** Who responds to twelve connections. A failure appears as `undefined`. */
  readonly ask: (from: LabHost, port: number) => Promise<string>;
}

async function onSite(directors: 2 | 3, use: (site: Site) => Promise<void>): Promise<void> {
  const network = await layOutNetwork({ realServers: 0, directors });
  const [sockets, watch, vip] = [new LabSockets(), new AddressWatch(network), network.vip4(0)];
  const ask = async (from: LabHost, port: number): Promise<string> => {
    const answers = await sockets.askMany(
      from,
      Array.from({ length: 12 }, () => ({ vip, port })),
    );
    return [...new Set(answers.map(({ server }) => String(server)))].toSorted().join();
  };
  try {
    await use({ network, watch, sockets, vip, ask });
  } finally {
    sockets.close();
    watch.close();
    await network.remove();
  }
}

const namesOf = (hosts: readonly LabHost[]): string =>
  hosts
    .map(({ name }) => name)
    .toSorted()
    .join();
const pool = (spec = {}): string =>
  objectText('AddressPool', 'lab', {
    ...clusterPool,
    namespaces: ['default'],
    realServerCIDRs: ['192.0.2.0/24'],
    ...spec,
  });

it('three control plane nodes balance their own API servers, for clients', () =>
  onSite(3, async ({ network, watch, sockets, vip, ask }) => {
    const { directors, client } = network;
    for (const host of directors) await sockets.serve(host, 'TCP', 6443);
    const spec = { ports: [{ port: 6443 }], scheduler: 'rr', forwarding: { sourceNAT: true } };
    const manifest = file(
      pool({ allowedControlPorts: [6443] }),
      virtualService('api', vip, { ...spec, healthCheck: { tcp: {}, intervalSeconds: 10 } }),
      realServer(
        'api',
        directors.map(({ uplink }) => uplink.ip4),
      ),
    );
    await startPair(network, { 'api.yaml': manifest }, { gatewayAddresses: [] });
    await watch.untilOwned(vip);
    await sleep(3000);
    assert.equal(await ask(client, 6443), namesOf(directors));
  }));

it('two directors that are DR servers share the clients, before and after a failover', () =>
  onSite(2, async ({ network, sockets, vip, ask }) => {
    const { directors, client } = network;
    for (const host of directors) {
      await host.check(['sysctl', 'net.ipv4.conf.all.arp_ignore=1', 'net.ipv4.conf.all.arp_announce=2']);
      await host.ip([`address add ${vip}/32 dev lo`]);
      await sockets.serve(host, 'TCP', 80);
    }
    // As a killed keepalived leaves it.
    await network.director.ip([`address add ${vip}/24 dev eth0`]);
    const manifest = file(
      pool(),
      virtualService('web', vip, { scheduler: 'rr', forwarding: { method: 'DR' } }),
      realServer(
        'web',
        directors.map(({ uplink }) => uplink.ip4),
      ),
    );
    const pair = await startPair(
      network,
      { 'web.yaml': manifest },
      { gatewayAddresses: [], adoptAddresses: [vip] },
    );
    const tookOver = (one: (typeof pair)[number]): boolean =>
      one.log.includes('has the virtual addresses now');
    await until('one is master', () => pair.some(tookOver));
    await sleep(6000);
    assert.equal(await ask(client, 80), namesOf(directors));
    const [backup, master] = pair.toSorted((a, b) => Number(tookOver(a)) - Number(tookOver(b)));
    assert.ok(master && backup);
    // Its kernel keeps the table of a master, so clients that were sent there would loop.
    await master.stop();
    await until('the other is master', () => tookOver(backup));
    await sleep(3000);
    assert.equal(await ask(client, 80), backup.host.name);
    await master.start();
    await sleep(8000);
    assert.equal(await ask(client, 80), namesOf(directors));
  }));

it('the master serves a port of the VIP from another port of it', () =>
  onSite(2, async ({ network, watch, sockets, vip, ask }) => {
    for (const host of network.directors) await sockets.serve(host, 'TCP', 8080);
    const manifest = file(
      pool({ otherPorts: 'Host' }),
      virtualService('web', vip, { healthCheck: { tcp: {} } }),
      realServer('web', [vip], { ports: [{ port: 8080 }] }),
    );
    await startPair(network, { 'web.yaml': manifest }, { gatewayAddresses: [] });
    const master = await watch.untilOwned(vip);
    await sleep(8000);
    assert.equal(await ask(network.client, 80), master.name);
  }));

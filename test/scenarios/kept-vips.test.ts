/** VIPs that have left their pools, with a real BGP router. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { bgpPeerType } from '#cluster';
import { HistoryCluster } from '../histories/cluster.ts';
import { sleep } from '../kernel/director-eyes.ts';
import { file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { AddressWatch, layOutPair } from '../kernel/director-pair.ts';
import { LabDirector } from '../lab/director-process.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';

const vips = { bgp: '203.0.113.40', lan: '192.0.2.40' };

function manifest(suffix: string, last: number): string {
  const pool = (name: string, prefix: string, announce: object) =>
    objectText('AddressPool', name + suffix, {
      addresses: [`${prefix}.${last}/32`],
      namespaces: ['*'],
      realServerCIDRs: ['198.51.100.0/24'],
      announce,
    });
  return file(
    pool('bgp', '203.0.113', { routed: { communities: ['64512:7'] } }),
    pool('lan', '192.0.2', { l2: {} }),
    ...Object.entries(vips).flatMap(([name, vip]) => [
      virtualService(name, vip, { forwarding: { sourceNAT: true } }),
      realServer(name, '198.51.100.11'),
    ]),
  );
}

test('kept VIPs are announced through new ranges, a rename and a restart', async (context) => {
  const network = await layOutPair(1);
  const [sockets, cluster, watch] = [new LabSockets(), new HistoryCluster(), new AddressWatch(network)];
  const { client } = network;
  await sockets.serve(network.realServers[0], 'TCP', 80);
  await client.ip(['route del 0.0.0.0/0']);
  const sessions = [1, 2].map(
    (last) =>
      `protocol bgp { local as 64513; neighbor 192.0.2.${last} as 64512; passive; ipv4 { import where (64512, 7) ~ bgp_community; export none; }; }`,
  );
  writeFileSync(
    '/tmp/router',
    ['protocol device {}', 'protocol kernel { ipv4 { export all; }; }', ...sessions].join('\n'),
  );
  const router = client.spawn(['bird', '-f', '-c', '/tmp/router', '-s', '/tmp/router.control']);
  await cluster.start([1, 2]);
  const { kubeconfig, objects } = cluster.api;
  const directors = network.directors.map((host, index) =>
    LabDirector.ofCluster(host, { nodeName: `director${index + 1}`, kubeconfig }),
  );
  context.after(async () => {
    router.kill();
    for (const director of directors) await director.kill();
    await cluster.remove();
    watch.close();
    sockets.close();
    await network.remove();
  });
  for (const [index, director] of directors.entries()) {
    await cluster.api.acceptFrom(director.host);
    await cluster.setNode(index + 1, true);
    await director.start();
  }
  await objects.create(bgpPeerType, 'router', {
    spec: { address: '192.0.2.200', asn: 64513, localASN: 64512 },
  });
  const listServed = async () => {
    const asked = Object.values(vips).map((vip) => sockets.ask(client, vip, 80, { timeoutMs: 2500 }));
    return (await Promise.all(asked)).map(({ outcome }) => outcome).join();
  };
  const staysServed = async (what: string) => {
    for (let second = 0; second < 8; second++) {
      assert.equal(await listServed(), 'answered,answered', `${what}, after ${second} s`);
      await sleep(1000);
    }
  };
  const readReady = async (name: string) =>
    (await cluster.readConditions())
      .get(`VirtualService default/${name}`)
      .find(({ type }) => type === 'Ready');
  await cluster.apply(manifest('', 40));
  await until('both are served', async () => (await listServed()) === 'answered,answered', {
    timeoutMs: 60_000,
  });

  await cluster.apply(manifest('', 50));
  await staysServed('with other ranges');
  await cluster.apply(manifest('-new', 50));
  await staysServed('with other names');
  await cluster.restartController();
  for (const director of directors) {
    await director.stop();
    await director.start();
  }
  await staysServed('after a restart');
  const master = network.directors.indexOf(await watch.untilOwned(vips.lan));
  await cluster.drain(master + 1, true);
  await watch.untilOwned(vips.lan, network.directors[1 - master]);
  await sleep(8000);
  await staysServed('after a drain');
  assert.equal((await readReady('bgp')).status, 'True');

  router.kill();
  await until('the service is not ready', async () => (await readReady('bgp')).reason === 'NoBGPSession', {
    timeoutMs: 60_000,
  });
  assert.equal((await readReady('lan')).status, 'True');
});

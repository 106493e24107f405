import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { parse } from 'yaml';
import { inBothFamilies } from '../lab/cache-site.ts';
import type { LabHost } from '../lab/host.ts';
import { addPods, removePods, type LabPod } from '../lab/kube-proxy.ts';
import { imitateCalico, imitateKubeRouter } from '../lab/pod-networks.ts';
import { Site, type SiteDirector } from '../site/site.ts';
import { countLost, echoPort } from '../site/streams.ts';
import { addressPoolObject, toYaml } from '../support/objects.ts';
import { readStatus, sleep } from './director-eyes.ts';
import { clusterPool, file, realServer, virtualService } from './director-objects.ts';

const pool = addressPoolObject('lab', {
  ...clusterPool,
  realServerCIDRs: ['10.244.0.0/16', 'fd00:10:244::/48'],
});
let site: Site;
let master: SiteDirector;
let backup: SiteDirector;
let pods: readonly LabPod[];
/** Of a service with separate ports, and then of one with grouped ports. */
let vips: readonly string[];

async function countServed(from: LabHost, port = 80): Promise<number> {
  const answers = await site.sockets.askMany(
    from,
    vips.map((vip) => ({ vip, port, timeoutMs: 2500 })),
  );
  return answers.filter(({ outcome }) => outcome === 'answered').length;
}

/** The negative control. The director is paused, or it would restore the chain. */
async function without<T>(chain: string, measure: () => Promise<T>, on = master): Promise<T> {
  process.kill(on.pid, 'SIGSTOP');
  try {
    await on.host.check([
      'nft',
      `flush chain ip lvs-operator ${chain}; flush chain ip6 lvs-operator ${chain}`,
    ]);
    return await measure();
  } finally {
    process.kill(on.pid, 'SIGCONT');
  }
}

before(async () => {
  site = await Site.layOut({ realServers: 1 });
  const { network, sockets } = site;
  vips = [0, 1].flatMap((index) => [network.vip4(index), network.vip6(index)]);
  const ports = [echoPort, 80, 81].map((port) => ({ name: `port-${port}`, port }));
  const describe = (servers: readonly string[]): string[] =>
    ['Separate', 'Together'].flatMap((portGrouping, index) => {
      const addresses = vips.slice(2 * index, 2 * index + 2).map((ip) => ({ ip }));
      const spec = { addresses, ports, portGrouping, forwarding: { sourceNAT: true } };
      return [virtualService(`web${index}`, '', spec), realServer(`web${index}`, servers)];
    });
  [master, backup] = site.directors;
  pods = await addPods(master.host, 2);
  const [server] = pods;
  for (const [index, { host }] of site.directors.entries())
    await host.ip([
      `link add overlay up type vxlan id 1 dstport 8472 remote ${site.directors[1 - index].host.uplink.ip4}`,
      `addr add 10.244.0.${index + 1}/24 dev overlay`,
      `addr add fd00:10:244::${index + 1}/64 dev overlay nodad`,
    ]);
  await backup.host.ip([
    `route add ${server.ip4} via 10.244.0.1`,
    `route add ${server.ip6} via fd00:10:244::1`,
  ]);
  // IPVS would send these packets into the overlay without end, and a failing test would hang its kernel.
  await inBothFamilies(
    backup.host,
    '-t raw -A OUTPUT -p udp --dport 8472 -m mark --mark 0x40000000/0xe0000000 -j DROP',
  );
  await site.serveEcho([server]);
  for (const port of [80, 81]) await sockets.serve(server, 'TCP', port);
  for (const director of site.directors) {
    director.write('all.yaml', file(toYaml(pool), ...describe([server.ip4, server.ip6])));
    await site.startOne(director);
    await master.waitUntil('it serves', async () => (await countServed(site.client)) === vips.length);
  }
  await sleep(10_000);
});
after(async () => {
  await removePods(master.host, pods);
  await site.remove();
});

test('beside kube-router, the example policy admits clients and pods to its port alone', async () => {
  const [rule] = parse(readFileSync('examples/network-policy/web.yaml', 'utf8')).spec.ingress;
  assert.equal(rule.from, undefined);
  await imitateKubeRouter(master.host, `-p tcp --dport ${rule.ports[0].port}`);
  await sleep(3000);
  for (const from of [site.client, pods[1]])
    assert.deepEqual([await countServed(from), await countServed(from, 81)], [vips.length, 0]);
  // The control: a policy that admits only the director.
  await inBothFamilies(master.host, '-I KUBE-ROUTER-OUTPUT 2 -o veth-+ -j DROP');
  assert.equal(await countServed(site.client), 0);
  await inBothFamilies(
    master.host,
    ...['INPUT', 'FORWARD', 'OUTPUT'].map((name) => `-F KUBE-ROUTER-${name}`),
  );
});

test('beside Calico, a pod on the master reaches grouped ports', async () => {
  for (const { host } of site.directors) await imitateCalico(host);
  await sleep(3000);
  assert.equal(await countServed(pods[1]), vips.length);
  assert.equal(await without('exact-marks', () => countServed(pods[1])), vips.length / 2);
  await sleep(10_000);
});

test('beside Calico, a drain keeps the open connections, and Calico the first place', async () => {
  assert.ok(site.holds(master));
  const streams = (await Promise.all(vips.map((vip) => site.open(vip, 3)))).flat();
  await site.drain(master);
  for (const vip of vips) await site.watch.untilOwned(vip, backup.host);
  await sleep(3000);
  assert.equal(await countLost(streams), 0);
  assert.match(await master.host.check(['iptables', '-t', 'mangle', '-S', 'PREROUTING', '1']), /cali-/);
  assert.deepEqual(readStatus(backup).problems, []);
  // A saved firewall has to load again.
  await master.host.check([
    'sh',
    '-ec',
    'for f in ip ip6; do nft list table $f lvs-operator | nft -cf -; done',
  ]);
  assert.equal(await without('kept-connections', () => countLost(streams)), streams.length);
});

test('the packets of an overlay do not inherit the mark of grouped ports', async () => {
  assert.ok(site.holds(backup));
  assert.equal(await countServed(site.client), vips.length);
  assert.equal(await without('spent-marks', () => countServed(site.client), backup), vips.length / 2);
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { readDirectorStatus, type DirectorStatus } from '#api';
import { bgpPeerType, directorType, nodeType, secretType } from '#cluster';
import { FrrRouter, patientBfd, rarely, routerAsn } from '../../kernel/bgp-peer-rig.ts';
import { configFlags, sleep } from '../../kernel/director-eyes.ts';
import { clusterPool } from '../../kernel/director-objects.ts';
import { askEndpoint } from '../../lab/ask-endpoint.ts';
import { startBirdContainer } from '../../lab/bird-container.ts';
import { LabCluster } from '../../lab/cluster.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { LabKeepalived } from '../../lab/keepalived-container.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { holdConnections, startRequests, startServers } from '../../lab/traffic.ts';
import { until } from '../../support/until.ts';

/** What clients notice when directors of a cluster fail or drain, with BIRD as the chart runs it and FRR as the router. */

const directorLabel = 'networking.lvs-operator.io/director';
/** Further addresses of the router, and of the first director. */
const [farRouter, secondSource] = ['198.19.0.1', '192.0.2.11'];
let network: LabNetwork;
let cluster: LabCluster;
let router: FrrRouter;
let first: LabDirector;
let hosts: readonly [DirectorHost, DirectorHost];
let vip = '';
let pods: readonly { director: LabDirector; keepalived: LabKeepalived; endBird: () => Promise<unknown> }[];

const createPeer = (name: string, spec: object) =>
  cluster.objects.create(bgpPeerType, name, {
    spec: { address: network.client.ip4, asn: routerAsn, localASN: 64512, bfd: patientBfd, ...spec },
  });

async function statusOf(name: string) {
  const { status } = await cluster.objects.get(directorType, name);
  return readDirectorStatus({ status: status as Record<string, unknown> });
}

const lacksIpv4 = (bgp: DirectorStatus['bgp']): boolean =>
  bgp?.unannouncedPools.some(({ family }) => family === 'IPv4') === true;

before(async () => {
  network = await layOutNetwork({ realServers: 2, directors: 2 });
  hosts = network.directors as typeof hosts;
  vip = network.routedVip4(0);
  cluster = await LabCluster.start(hosts);
  const { objects } = cluster;
  for (const server of network.realServers) await server.prepareForDirectReturn([vip]);
  await startServers(network.realServers, { http: [80], echo: [7] });
  await objects.createPool({ ...clusterPool, announce: { routed: {} } });
  const ports = [
    { name: 'echo', port: 7, protocol: 'TCP' },
    { name: 'http', port: 80, protocol: 'TCP' },
  ];
  const endpoints = network.realServers.map(({ rip4 }) => ({ address: rip4 }));
  const hashed = { scheduler: 'mh', schedulerFlags: ['mh-port'], forwarding: { method: 'DR' } };
  await objects.createService('web', vip, endpoints, { ports, ...hashed });
  await objects.accept('web', vip, ports);
  await network.client.ip([`addr add ${farRouter}/32 dev lo`]);
  await hosts[0].ip([
    `addr add ${secondSource}/24 dev eth0`,
    `route add ${farRouter} via ${network.client.ip4}`,
  ]);
  const flags = configFlags({ keepalived: 'Wait', bird: 'Wait' });
  const directors: LabDirector[] = [];
  for (const [index, host] of hosts.entries()) {
    const nodeName = `n${index + 1}`;
    await objects.createNode(nodeName, { [directorLabel]: '', rack: nodeName });
    const addresses = [{ type: 'InternalIP', address: host.uplink.ip4 }];
    await objects.patch(nodeType, nodeName, { status: { addresses } }, 'status');
    directors.push(LabDirector.ofCluster(host, { nodeName, kubeconfig: cluster.kubeconfig }, flags));
  }
  first = directors[0] ?? assert.fail();
  pods = directors.map((director) => ({
    director,
    keepalived: new LabKeepalived(director),
    endBird: startBirdContainer(director),
  }));
  for (const { keepalived } of pods) keepalived.start();
  await Promise.all(directors.map((director) => director.start()));
  for (const name of ['n1', 'n2'])
    await until(`${name} has its Director`, () => statusOf(name).catch(() => false), rarely);
  const neighbour = ['remote-as 64512', 'bfd', 'password secret'];
  router = await FrrRouter.start(network, {
    ...Object.fromEntries(hosts.map(({ uplink }) => [uplink.ip4, neighbour])),
    [secondSource]: [
      'remote-as 64512',
      'ebgp-multihop 2',
      `update-source ${farRouter}`,
      'bfd profile multihop',
    ],
  });
});
after(async () => {
  await Promise.all(pods.map(({ keepalived }) => keepalived.stop()));
  await cluster.close();
  await network.remove();
});

/** @returns how many open connections break, and how many requests fail */
async function lossesDuring(happening: () => Promise<void>): Promise<readonly number[]> {
  const held = await holdConnections(network.client, { host: vip, port: 7, connections: 10, everyMs: 500 });
  const requests = await startRequests(network.client, { host: vip, port: 80, perSecond: 5 });
  await sleep(1000);
  await happening();
  await sleep(3000);
  return [(await held.stop()).broken, (await requests.stop()).failed];
}

/** Silently drops all that the second director sends and gets. @returns after how long the router's kernel avoids it */
async function cutPower(): Promise<number> {
  const monitor = network.client.spawn(['ip', 'monitor', 'route']);
  let changedMs: number | undefined;
  monitor.stdout?.on('data', (text) => {
    if (String(text).includes(vip)) changedMs ??= performance.now();
  });
  await sleep(1000);
  await network.wires.ip([`link set ${hosts[1].name}-eth0 nomaster`]);
  const cutMs = performance.now();
  await router.untilRouted(vip, [hosts[0]]);
  monitor.kill();
  return Math.round((changedMs ?? Number.NaN) - cutMs);
}

async function isReady(host: DirectorHost): Promise<boolean> {
  const sockets = new LabSockets();
  const question = { path: '/readyz', address: host.uplink.ip4 };
  return (await askEndpoint(sockets, host, question).finally(() => sockets.close())).status === 200;
}

const untilReady = (expected: readonly boolean[]) =>
  until(
    `readiness is ${expected.join()}`,
    async () => (await Promise.all(hosts.map(isReady))).join() === expected.join(),
    rarely,
  );

/** FRR ends a new session once more when the BFD session of the previous one expires. */
const outlastBfd = () => sleep(7 * patientBfd.transmitMilliseconds);

const countDrops = () =>
  Promise.all(hosts.map(async ({ uplink }) => (await router.session(uplink.ip4)).drops));

/** @returns the smallest number of paths that the router has had meanwhile */
async function fewestPathsDuring(happening: () => Promise<unknown>): Promise<number> {
  const done = happening().then(() => true);
  let fewest = Infinity;
  do fewest = Math.min(fewest, (await router.paths(vip)).length);
  while (!(await Promise.race([done, sleep(250)])));
  return fewest;
}

/** Makes the router refuse new sessions of a director, or accept them again. */
const refuse = ({ uplink }: DirectorHost, verb: '-A' | '-D') =>
  network.client.check(
    `iptables -w ${verb} INPUT -s ${uplink.ip4} -p tcp --syn --dport 179 -j REJECT`.split(' '),
  );

async function replacePod(index: number): Promise<void> {
  const pod = pods[index];
  await Promise.all([pod.director.stop(), pod.keepalived.stop(), pod.endBird()]);
  pod.keepalived.start();
  pod.endBird = startBirdContainer(pod.director);
  await pod.director.start();
}

const faults = {
  'has no pod network': (index: number, isOn: boolean) => {
    const conditions = [{ type: 'NetworkUnavailable', status: isOn ? 'True' : 'False' }];
    return cluster.objects.patch(nodeType, `n${index + 1}`, { status: { conditions } }, 'status');
  },
  'has no route to the servers': (index: number, isOn: boolean) =>
    hosts[index].ip(
      network.realServers.map(({ rip4 }) => `route ${isOn ? 'add' : 'del'} unreachable ${rip4}`),
    ),
};

suite('directors of a cluster with BGPPeers', () => {
  test('say why they announce nothing, until the Secret exists', async () => {
    await createPeer('router', { passwordSecretRef: { namespace: 'default', name: 'bgp' } });
    await until(
      'the pool lacks a session',
      async () => {
        const { bgp } = await statusOf('n1');
        return lacksIpv4(bgp) && /no Secret bgp/.test(bgp?.sessions[0]?.error ?? '');
      },
      rarely,
    );
    const data = { password: Buffer.from('secret').toString('base64') };
    await cluster.objects.create(secretType, 'bgp', { data });
    await router.untilRouted(vip, hosts);
    await until(
      'the status has the route',
      async () => {
        const { bgp } = await statusOf('n1');
        return !lacksIpv4(bgp) && bgp?.sessions[0]?.prefixes.join() === `${vip}/32`;
      },
      rarely,
    );
  });

  test('add a multihop session from another address on the selected node, and keep the others', async () => {
    await outlastBfd();
    const { drops } = await router.session(hosts[0].uplink.ip4);
    const nodeSelector = { matchLabels: { rack: 'n1' } };
    await createPeer('far', { address: farRouter, multihop: 2, sourceAddress: secondSource, nodeSelector });
    await router.untilLearnt(vip, [secondSource, ...hosts.map(({ uplink }) => uplink.ip4)]);
    await until('multihop BFD is up', async () => (await router.session(secondSource)).bfd === 'Up', rarely);
    await sleep(17_000);
    assert.doesNotMatch(first.log, /BFDDown/);
    assert.equal((await statusOf('n2')).bgp?.sessions.length, 1);
    assert.match((await statusOf('n2')).bgpEstablished ?? '', /^[01]\/1$/);
    const passwordSecretRef = { namespace: 'default', name: 'missing' };
    await cluster.objects.patch(bgpPeerType, 'far', { spec: { passwordSecretRef } });
    await first.waitForLog(/The session continues without a password/);
    assert.equal(await fewestPathsDuring(() => sleep(10_000)), 3);
    await cluster.objects.remove(bgpPeerType, 'far');
    await router.untilLearnt(
      vip,
      hosts.map(({ uplink }) => uplink.ip4),
    );
    assert.equal((await router.session(hosts[0].uplink.ip4)).drops, drops);
  });

  test('keep their sessions across a restart without the API server', async () => {
    await until(
      'the peer is saved',
      () => /"BGPPeer"(?![^]*"far")/.test(readFileSync(join(first.stateDirectory, 'last-good.json'), 'utf8')),
      rarely,
    );
    const { drops } = await router.session(hosts[0].uplink.ip4);
    await first.stop();
    cluster.refuse();
    await first.start();
    await first.waitForLog(/The previous password is used/);
    await cluster.accept();
    assert.deepEqual(await router.session(hosts[0].uplink.ip4), { drops, bfd: 'Up' });
  });

  test('withdraw before a drain, so that no client notices', async () => {
    const maintain = (maintenance: unknown) =>
      cluster.objects.patch(directorType, 'n1', { spec: { maintenance } });
    const losses = await lossesDuring(async () => {
      await maintain({ drain: true });
      await router.untilRouted(vip, [hosts[1]]);
      await until(
        'it is drained',
        async () =>
          (await statusOf('n1')).conditions.some(
            ({ type, status }) => type === 'Drained' && status === 'True',
          ),
        rarely,
      );
    });
    assert.deepEqual(losses, [0, 0]);
    await maintain(null);
    await router.untilRouted(vip, hosts);
  });

  for (const [what, cause] of Object.entries(faults))
    test(`withdraw from one that ${what}, unless the other is no better`, async () => {
      const staysReady = what.includes('servers');
      for (const index of [0, 1]) {
        const fewest = await fewestPathsDuring(async () => {
          await cause(index, true);
          await router.untilRouted(vip, [hosts[1 - index]]);
          await untilReady(hosts.map((_, at) => at !== index || staysReady));
          await cause(index, false);
          await router.untilRouted(vip, hosts);
        });
        assert.equal(fewest, 1);
      }
      const fewest = await fewestPathsDuring(async () => {
        for (const isOn of [true, false]) {
          await Promise.all([cause(0, isOn), cause(1, isOn)]);
          await sleep(15_000);
          assert.deepEqual(await Promise.all(hosts.map(isReady)), [true, true]);
        }
      });
      assert.equal(fewest, 2);
    });

  test('make a rollout wait for a router that is slow to accept them again', async () => {
    const fewest = await fewestPathsDuring(async () => {
      for (const [index, host] of hosts.entries()) {
        await refuse(host, '-A');
        const accepted = sleep(30_000).then(() => refuse(host, '-D'));
        await replacePod(index);
        await until('the pod is ready', () => isReady(host), rarely);
        // This is the chart's minReadySeconds.
        await sleep(5000);
        assert.equal((await router.paths(vip)).length, 2);
        await accepted;
      }
    });
    assert.equal(fewest, 1);
  });

  test('are ready while the router refuses both', async () => {
    for (const host of hosts) await refuse(host, '-A');
    await replacePod(0);
    await untilReady([false, true]);
    await replacePod(1);
    await untilReady([true, true]);
    assert.deepEqual(await router.paths(vip), []);
    for (const host of hosts) await refuse(host, '-D');
    await router.untilRouted(vip, hosts);
  });

  test('apply an edit in turn, and stop a wrong one at the first director', async () => {
    await untilReady([true, true]);
    await outlastBfd();
    const earlier = await countDrops();
    await hosts[1].ip(['addr add 192.0.2.0/24 dev eth0']);
    const fewest = await fewestPathsDuring(async () => {
      await cluster.objects.patch(bgpPeerType, 'router', { spec: { localASN: 64_999 } });
      await until('the second one waits', () => pods[1].director.log.includes('BGPEditWaiting'), rarely);
      assert.deepEqual(await countDrops(), [earlier[0] + 1, earlier[1]]);
      await cluster.objects.patch(bgpPeerType, 'router', { spec: { localASN: 64512, holdSeconds: 60 } });
      await until('it has had its turn', async () => (await countDrops())[1] > earlier[1], rarely);
      await router.untilRouted(vip, hosts);
    });
    assert.equal(fewest, 1);
  });

  test('are avoided within a second of a power cut, but only with BFD', async (t) => {
    const restore = async (): Promise<void> => {
      await network.wires.ip([`link set ${hosts[1].name}-eth0 master clients`]);
      await router.untilRouted(vip, hosts);
    };
    await outlastBfd();
    const defaults = { receiveMilliseconds: null, transmitMilliseconds: null };
    const fewest = await fewestPathsDuring(async () => {
      await cluster.objects.patch(bgpPeerType, 'router', { spec: { bfd: defaults } });
      await until(
        'BFD has its default timers',
        async () =>
          (await Promise.all(hosts.map(({ uplink }) => router.bfdInterval(uplink.ip4)))).join() === '300,300',
        rarely,
      );
      await sleep(10_000);
      await router.untilRouted(vip, hosts);
    });
    assert.notEqual(fewest, 0);
    let withBfd = Number.NaN;
    const [broken] = await lossesDuring(async () => void (withBfd = await cutPower()));
    await restore();
    const sessions = () => Promise.all(hosts.map(({ uplink }) => router.session(uplink.ip4)));
    const earlier = await sessions();
    await cluster.objects.patch(bgpPeerType, 'router', { spec: { bfd: null, holdSeconds: 9 } });
    await until(
      'both sessions have the new hold time, and no BFD',
      async () => (await sessions()).every(({ drops, bfd }, at) => drops > earlier[at].drops && bfd !== 'Up'),
      rarely,
    );
    await router.untilRouted(vip, hosts);
    const without = await cutPower();
    await restore();
    t.diagnostic(JSON.stringify({ withBfd, without, broken }));
    // The lab's clock counts only its own work, so a busy host does not change these times.
    assert.ok(withBfd <= 1000 && without > 3000, `${withBfd} ms with BFD, ${without} ms without`);
    assert.equal(broken, 0);
  });

  test('end their sessions when the node is no director any more', async () => {
    await cluster.objects.patch(nodeType, 'n1', { metadata: { labels: { [directorLabel]: null } } });
    await first.waitForLog(/Nothing of the director is left/);
    await until(
      'BIRD no longer listens',
      async () => !(await hosts[0].check(['ss', '-Hltn'])).includes(':9179'),
      rarely,
    );
    await router.untilRouted(vip, [hosts[1]]);
  });
});

/** Faults where the safeguards of two directors meet, with packets. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { directorLabel, nodeType } from '#cluster';
import { clusterPool, file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { layOutPair, startPair } from '../kernel/director-pair.ts';
import { HistoryCluster } from '../histories/cluster.ts';
import { LabCluster } from '../lab/cluster.ts';
import { LabDirector } from '../lab/director-process.ts';
import { countByServer, LabSockets } from '../lab/sockets.ts';

const direct = { scheduler: 'rr', forwarding: { method: 'DR' }, healthCheck: { tcp: {} } };

async function layOut(context: TestContext, realServers = 1) {
  const network = await layOutPair(realServers);
  const [sockets, processes] = [new LabSockets(), []];
  context.after(async () => {
    await Promise.all(processes.map((one) => one.stop()));
    sockets.close();
    await network.remove();
  });
  const vip = network.vip4(0);
  for (const host of network.directors)
    await host.sysctl({ 'net/ipv4/conf/all/arp_ignore': 1, 'net/ipv4/conf/all/arp_announce': 2 });
  const ask = () => sockets.ask(network.client, vip, 80, { timeoutMs: 900 });
  const sample = async () => countByServer(await Promise.all(Array.from({ length: 6 }, ask)));
  /** Sends five clients a second until `happening` has ended. */
  const askDuring = async (happening: () => Promise<unknown>) => {
    const answers = [];
    const timer = setInterval(() => answers.push(ask()), 200);
    await happening().finally(() => clearInterval(timer));
    return countByServer(await Promise.all(answers));
  };
  const findMaster = async () => {
    const texts = await Promise.all(
      network.directors.map((host) => host.check(['ip', 'address', 'show', 'eth0'])),
    );
    return texts.findIndex((text) => text.includes(`${vip}/`));
  };
  return { network, sockets, processes, vip, sample, askDuring, findMaster };
}

const pool = (more: object = {}) =>
  objectText('AddressPool', 'lab', {
    ...clusterPool,
    realServerCIDRs: ['192.0.2.0/24', '198.51.100.0/24'],
    ...more,
  });

test('DR pods on the directors serve while the pod of the master is out, and through a rollout', async (context) => {
  const { network, processes, vip, sample, askDuring, findMaster } = await layOut(context);
  const cluster = await LabCluster.start(network.directors);
  context.after(() => cluster.close());
  const { objects, kubeconfig } = cluster;
  await objects.createPool({ ...clusterPool, announce: { l2: {} } });
  const pods = network.directors.map((host) => ({ host, sockets: new LabSockets(), isReady: false }));
  context.after(() => pods.forEach(({ sockets }) => sockets.close()));
  const report = () =>
    objects.setEndpoints(
      'web',
      pods.map(({ host, isReady }) => ({
        address: host.uplink.ip4,
        nodeName: host.name,
        ...(!isReady && { phase: 'Draining', notReady: true }),
      })),
    );
  // As in examples/forwarding/dr.yaml, the VIP is on `lo` only while the pod runs.
  const start = async (pod) => {
    await pod.host.ip([`address add ${vip}/32 dev lo`]);
    await pod.sockets.serve(pod.host, 'TCP', 80);
    pod.isReady = true;
    await report();
  };
  const stop = async (pod) => {
    pod.isReady = false;
    await report();
    await sleep(1000);
    pod.sockets.close();
    await pod.host.ip([`address delete ${vip}/32 dev lo`]);
  };
  await objects.createService('web', vip, [], direct);
  for (const pod of pods) {
    const { name, uplink } = pod.host;
    await objects.createNode(name, { [directorLabel]: '' });
    await objects.patch(
      nodeType,
      name,
      { status: { addresses: [{ type: 'InternalIP', address: uplink.ip4 }] } },
      'status',
    );
    await start(pod);
    processes.push(LabDirector.ofCluster(pod.host, { nodeName: name, kubeconfig }));
  }
  await Promise.all(processes.map((one) => one.start()));
  await sleep(20_000);
  const both = Object.fromEntries(pods.map(({ host }) => [host.name, 3]));
  assert.deepEqual(await sample(), both);
  const master = await findMaster();
  for (const [own, other] of [
    [pods[master], pods[1 - master]],
    [pods[1 - master], pods[master]],
  ]) {
    const { '(none)': lost = 0 } = await askDuring(async () => {
      await stop(own);
      await sleep(10_000);
      assert.deepEqual(await sample(), { [other.host.name]: 6 });
      await start(own);
      await sleep(10_000);
    });
    // One check interval has ten clients.
    assert.ok(lost <= 10, `${lost} clients were lost`);
  }
  assert.deepEqual(await sample(), both);
});

test('the master uses a director that is a DR server through a restart, its drain and its lost quorum', async (context) => {
  const { network, sockets, processes, vip, sample, askDuring, findMaster } = await layOut(context);
  for (const host of network.directors) {
    await host.ip([`address add ${vip}/32 dev lo`]);
    await sockets.serve(host, 'TCP', 80);
  }
  const rips = network.directors.map(({ uplink }) => uplink.ip4);
  const sorryServer = {
    addresses: [network.realServers[0].rip4],
    forwarding: { method: 'NAT' },
    healthCheck: { none: {} },
  };
  const service = virtualService('web', vip, { ...direct, quorum: { minimum: 2 }, sorryServer });
  processes.push(
    ...(await startPair(network, { 'all.yaml': file(pool(), service, realServer('web', rips)) })),
  );
  await sleep(20_000);
  const both = Object.fromEntries(network.directors.map(({ name }) => [name, 3]));
  assert.deepEqual(await sample(), both);
  const index = await findMaster();
  const [master, backup] = [processes[index], processes[1 - index]];
  const answers = await askDuring(async () => {
    await master.kill();
    await master.start();
    await sleep(5000);
    const { code, stderr } = await backup.command([
      'drain',
      'director',
      '--state-dir',
      backup.stateDirectory,
    ]);
    assert.equal(code, 0, stderr);
    await sleep(15_000);
  });
  assert.deepEqual([answers['(none)'], await sample()], [undefined, both]);

  // Only the backup loses the quorum, and must not pass the master's clients on to the sorry server.
  await backup.command(['undrain', 'director', '--state-dir', backup.stateDirectory]);
  await network.directors[1 - index].check(
    `iptables -I OUTPUT -p tcp -d ${rips[index]} --dport 80 -j DROP`.split(' '),
  );
  await sleep(15_000);
  assert.deepEqual(await sample(), both);
});

test('the VIP leaves a master that has only its own sorry server, if the other director reaches the servers', async (context) => {
  const { network, sockets, processes, sample, findMaster } = await layOut(context, 3);
  for (const host of [...network.realServers, ...network.directors]) await sockets.serve(host, 'TCP', 80);
  const rips = network.realServers.map(({ rip4 }) => rip4);
  const services = ['web', 'api'].flatMap((name, index) => [
    virtualService(name, network.vip4(index), {
      healthCheck: { tcp: {} },
      sorryServer: {
        addresses: [network.vip4(index)],
        forwarding: { method: 'DR' },
        healthCheck: { none: {} },
      },
    }),
    realServer(name, rips),
  ]);
  processes.push(...(await startPair(network, { 'all.yaml': file(pool(), ...services) })));
  await sleep(20_000);
  const cutOff = (index: number) =>
    network.directors[index].check([
      'iptables',
      '-t',
      'raw',
      '-I',
      'PREROUTING',
      '-s',
      rips.join(),
      '-j',
      'DROP',
    ]);
  const master = await findMaster();
  await cutOff(master);
  await sleep(25_000);
  assert.deepEqual(
    [await findMaster(), await sample()],
    [1 - master, { server1: 2, server2: 2, server3: 2 }],
  );
  await cutOff(1 - master);
  await sleep(25_000);
  assert.deepEqual(await sample(), { [network.directors[await findMaster()].name]: 6 });
});

test('a routed VIP leaves a director that has only the backup', async (context) => {
  const { network, sockets, processes, vip } = await layOut(context, 2);
  for (const host of network.realServers) await sockets.serve(host, 'TCP', 80);
  const [main, backup] = network.realServers.map(({ rip4 }) => rip4);
  const objects = file(
    pool({ announce: { routed: {} } }),
    virtualService('web', vip, { healthCheck: { tcp: {} }, forwarding: { sourceNAT: true } }),
    realServer('web', main),
    realServer('web', backup, { backup: true }),
  );
  processes.push(...(await startPair(network, { 'all.yaml': objects }, { gatewayAddresses: [] })));
  const listAnnouncing = () =>
    Promise.all(
      network.directors.map(async (host) =>
        (await host.check(['ip', 'address', 'show', 'lvs0'])).includes(vip),
      ),
    );
  for (const [index, expected] of [
    [0, [false, true]],
    [1, [true, true]],
  ] as const) {
    await sleep(25_000);
    await network.directors[index].check([
      'iptables',
      '-t',
      'raw',
      '-I',
      'PREROUTING',
      '-s',
      main,
      '-j',
      'DROP',
    ]);
    await sleep(30_000);
    assert.deepEqual(await listAnnouncing(), expected);
  }
});

test('the VIP of a service with only a backup leaves a master that cannot reach it', async (context) => {
  const { network, sockets, processes, vip, sample, findMaster } = await layOut(context, 1);
  const [server] = network.realServers;
  await sockets.serve(server, 'TCP', 80);
  const cluster = new HistoryCluster();
  await cluster.start([1, 2]);
  context.after(() => cluster.remove());
  for (const [index, host] of network.directors.entries()) {
    await cluster.api.acceptFrom(host);
    await cluster.setNode(index + 1, true);
    processes.push(
      LabDirector.ofCluster(host, { nodeName: `director${index + 1}`, kubeconfig: cluster.api.kubeconfig }),
    );
  }
  await cluster.apply(
    file(
      pool({ announce: { l2: {} } }),
      virtualService('web', vip, { healthCheck: { tcp: {} }, forwarding: { sourceNAT: true } }),
      realServer('web', server.rip4, { backup: true }),
    ),
  );
  await Promise.all(processes.map((one) => one.start()));
  await sleep(25_000);
  const master = await findMaster();
  assert.deepEqual(await sample(), { server1: 6 });
  await network.directors[master].check(`iptables -t raw -I PREROUTING -s ${server.rip4} -j DROP`.split(' '));
  await sleep(30_000);
  assert.deepEqual([await findMaster(), await sample()], [1 - master, { server1: 6 }]);
});

test('the VIP leaves a master that also loses the backup, while the servers of both directors are silent', async (context) => {
  const { network, sockets, processes, sample, findMaster } = await layOut(context, 4);
  for (const host of network.realServers) await sockets.serve(host, 'TCP', 80);
  const [backup, ...rips] = network.realServers.map(({ rip4 }) => rip4);
  const services = ['web', 'api'].flatMap((name, index) => [
    virtualService(name, network.vip4(index), { healthCheck: { tcp: {} }, forwarding: { sourceNAT: true } }),
    realServer(name, rips),
  ]);
  const objects = file(pool(), ...services, realServer('web', backup, { backup: true }));
  processes.push(...(await startPair(network, { 'all.yaml': objects })));
  await sleep(20_000);
  await network.wires.ip([2, 3, 4].map((number) => `link set server${number}-eth0 down`));
  await sleep(25_000);
  const master = await findMaster();
  await network.directors[master].check(`iptables -t raw -I PREROUTING -s ${backup} -j DROP`.split(' '));
  await sleep(25_000);
  assert.deepEqual([await findMaster(), await sample()], [1 - master, { server1: 6 }]);
});

test('an isolated director with a backup gets the VIP from one that has never reached a server', async (context) => {
  const { network, sockets, processes, sample, findMaster } = await layOut(context, 4);
  for (const host of network.realServers) await sockets.serve(host, 'TCP', 80);
  const [backup, ...rips] = network.realServers.map(({ rip4 }) => rip4);
  const services = ['web', 'api'].flatMap((name, index) => [
    virtualService(name, network.vip4(index), { healthCheck: { tcp: {} }, forwarding: { sourceNAT: true } }),
    realServer(name, rips),
  ]);
  const objects = file(pool(), ...services, realServer('web', backup, { backup: true }));
  await network.directors[1].check(
    `iptables -t raw -I PREROUTING -s ${[backup, ...rips].join()} -j DROP`.split(' '),
  );
  processes.push(...(await startPair(network, { 'all.yaml': objects })));
  await sleep(25_000);
  await network.wires.ip([2, 3, 4].map((number) => `link set server${number}-eth0 down`));
  await sleep(30_000);
  assert.deepEqual([await findMaster(), await sample()], [0, { server1: 6 }]);
});

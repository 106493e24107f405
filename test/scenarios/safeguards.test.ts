/** Faults where two safeguards of one director meet, with packets. test/model finds such faults without them. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { file, realServer, virtualService } from '../kernel/director-objects.ts';
import { LabSockets } from '../lab/sockets.ts';
import { layOut, twoPorts } from './safeguards-rig.ts';

const healthCheck = { tcp: {}, port: 80 };

function isOpen(socket: Socket): Promise<boolean> {
  if (socket.destroyed) return Promise.resolve(false);
  socket.write('?');
  const response = once(socket, 'data').then(
    () => true,
    () => false,
  );
  return Promise.race([response, sleep(2000, false)]);
}

test('a backup serves when the servers of two services die together, and one without it is not ready', async (context) => {
  const { network, director, rips, apply, sample } = await layOut(context, 4);
  await apply(
    ...['web', 'api'].flatMap((name, index) => [
      virtualService(name, network.vip4(index), { healthCheck }),
      realServer(name, rips.slice(1)),
    ]),
    realServer('web', rips[0], { backup: true }),
  );
  assert.deepEqual(await sample(), { server2: 2, server3: 2, server4: 2 });
  await network.wires.ip([2, 3, 4].map((number) => `link set server${number}-eth0 down`));
  await sleep(20_000);
  assert.deepEqual(await sample(), { server1: 6 });
  assert.match((await director.status()).stdout, /0 of 2 services ready[^]*^lvsvs\/api +NoneUp/m);
  const { stdout } = await director.command(['inspect', 'web', '--state-dir', director.stateDirectory]);
  assert.match(stdout, /^Servers .*the backup serves/m);
  // The other service keeps the silent servers, and shares their probes.
  await director.stop().then(() => director.start());
  assert.deepEqual(await sample(), { server1: 6 });
  assert.match(await network.director.check(['ipvsadm', '-Ln', '-t', `${network.vip4(1)}:80`]), /Masq +100/);
});

for (const restarts of [false, true])
  test(`new clients are served if a weight is edited long after a change to DR${restarts ? ' and a restart' : ''}`, async (context) => {
    const { network, director, vip, rips, apply, sample, hold } = await layOut(context, 2);
    for (const server of network.realServers) await server.prepareForDirectReturn([vip]);
    const edit = (method: string, weight: number) =>
      apply(
        virtualService('web', vip, { healthCheck, forwarding: { method } }),
        realServer('web', rips, { weight }),
      );
    await edit('NAT', 100);
    const older = [await hold(), await hold()];
    await edit('DR', 100);
    assert.deepEqual(await sample(), { server1: 3, server2: 3 });
    if (restarts) await director.stop().then(() => director.start());
    await sleep(10_000);
    await edit('DR', 50);
    await Promise.all(older.map((socket) => isOpen(socket)));
    await sample();
    await sleep(10_000);
    assert.deepEqual(await sample(), { server1: 3, server2: 3 });
  });

test('FTP transfers pass while their server drains, and while another service loses one', async (context) => {
  const { network, sockets, vip, rips, apply, hold } = await layOut(context, 2);
  const [ftpVip, [first]] = [network.vip4(1), network.realServers];
  await network.director.check(['modprobe', 'ip_vs_ftp']);
  let dataPort = 35_000;
  // ip_vs_ftp finds the data connection in the response to PASV.
  const offer = () =>
    `227 Entering Passive Mode (${[...first.rip4.split('.'), dataPort >> 8, dataPort & 255].join()})\r\n`;
  const onConnection = (socket: Socket) =>
    socket.on('data', () => socket.write(offer())).write('220 ready\r\n');
  await sockets.serve(first, 'TCP', 21, { onConnection });
  const edit = (state: string | undefined, webRips: readonly string[]) =>
    apply(
      virtualService('ftp', ftpVip, { ports: [{ port: 21 }] }),
      realServer('ftp', first.rip4, { state }),
      virtualService('web', vip),
      realServer('web', webRips),
    );
  await edit(undefined, rips);
  const { socket: control } = await sockets.hold(network.client, ftpVip, 21);
  await Promise.all([hold(), hold()]);
  for (const webRips of [rips, rips.slice(0, 1)]) {
    await edit('Drained', webRips);
    await sockets.serve(first, 'TCP', ++dataPort);
    control.write('PASV\r\n');
    await once(control, 'data', { signal: AbortSignal.timeout(5000) });
    assert.equal((await sockets.ask(network.client, ftpVip, dataPort)).server, 'server1');
  }
});

for (const [what, others, isKept] of [
  ['stay if the service has several UDP ports', [{ name: 'sip', protocol: 'UDP', port: 5060 }], true],
  ['move if it has one: the control', [], false],
] as const)
  test(`after a refused check, the flows of udpSeconds ${what}`, async (context) => {
    const { network, sockets, vip, rips, apply } = await layOut(context, 2);
    const checked = new Map(network.realServers.map(({ name }) => [name, new LabSockets()]));
    context.after(() => checked.forEach((one) => one.close()));
    for (const server of network.realServers) {
      await sockets.serve(server, 'UDP', 20_000);
      await checked.get(server.name).serve(server, 'UDP', 5060);
    }
    await apply(
      virtualService('voice', vip, {
        ports: [{ name: 'rtp', protocol: 'UDP', port: 20_000 }, ...others],
        portGrouping: 'Together',
        healthCheck: { udp: { payload: { text: 'OPTIONS' }, expect: { text: 'sees' } }, port: 5060 },
        drain: { udpSeconds: 300 },
      }),
      realServer('voice', rips),
    );
    const call = await sockets.openDatagramClient(network.client, vip, { timeoutMs: 500 });
    const { server } = await call.ask(20_000);
    checked.get(server).close();
    for (let second = 0; second < 15; second++) await Promise.all([call.ask(20_000), sleep(1000)]);
    const other = server === 'server1' ? 'server2' : 'server1';
    assert.equal((await call.ask(20_000)).server, isKept ? server : other);
  });

test('a change of portGrouping keeps the connections of dh, also during a restart', async (context) => {
  const { director, vip, rips, apply, sample, hold } = await layOut(context, 1);
  const edit = (portGrouping: string) =>
    apply(
      virtualService('web', vip, { ports: twoPorts, scheduler: 'dh', portGrouping, healthCheck }),
      realServer('web', rips),
    );
  await edit('Separate');
  const socket = await hold();
  await edit('Together');
  assert.deepEqual([await isOpen(socket), await sample()], [true, { server1: 6 }]);
  const second = await hold();
  await director.stop();
  await edit('Separate');
  await director.start();
  assert.deepEqual(
    [await sample(), await isOpen(socket), await isOpen(second)],
    [{ server1: 6 }, true, true],
  );
});

test('udpSeconds holds for a port and a service that are removed while the director is down', async (context) => {
  const { network, sockets, director, vip, rips, apply } = await layOut(context, 1);
  await sockets.serve(network.realServers[0], 'UDP', 53);
  const [http, dns] = [twoPorts[0], { name: 'dns', protocol: 'UDP', port: 53 }];
  const service = (name: string, address: string, ports: object[]) => [
    virtualService(name, address, { ports, drain: { udpSeconds: 20 } }),
    realServer(name, rips),
  ];
  await apply(...service('web', vip, [http, dns]), ...service('dns', network.vip4(1), [dns]));
  const flows = [];
  for (const address of [vip, network.vip4(1)])
    flows.push(await sockets.openDatagramClient(network.client, address, { timeoutMs: 500 }));
  const areServed = () => Promise.all(flows.map(async (flow) => (await flow.ask(53)).server === 'server1'));
  assert.deepEqual(await areServed(), [true, true]);
  await director.stop();
  await apply(...service('web', vip, [http]));
  await director.start().then(() => sleep(10_000));
  assert.deepEqual(await areServed(), [true, true]);
  await sleep(25_000);
  assert.deepEqual(await areServed(), [false, false]);
});

test('a server that drains in one service stays in use in another, also during a restart', async (context) => {
  const { network, sockets, director, vip, rips, apply, sample } = await layOut(context, 2);
  const edit = (ofApi: string) =>
    apply(
      virtualService('api', network.vip4(1), { healthCheck }),
      virtualService('web', vip, { healthCheck }),
      realServer('api', ofApi),
      realServer('web', rips[0]),
    );
  await edit(rips[0]);
  await sockets.hold(network.client, network.vip4(1), 80);
  await edit(rips[1]);
  await director.stop();
  await edit(rips[0]);
  await director.start();
  assert.deepEqual(await sample(), { server1: 6 });
});

test('a change to dh deletes a draining server at once, which would refuse its share', async (context) => {
  const { vip, rips, apply, sample, hold } = await layOut(context, 2);
  for (const [drained, left] of [
    [rips[0], 'server2'],
    [rips[1], 'server1'],
  ]) {
    const edit = (scheduler: string, drainedAddresses: string[]) =>
      apply(virtualService('web', vip, { scheduler }), realServer('web', rips, { drainedAddresses }));
    await edit('rr', []);
    await Promise.all([hold(), hold()]);
    await edit('rr', [drained]);
    await edit('dh', [drained]);
    assert.deepEqual(await sample(), { [left]: 6 });
  }
});

test('silent servers count for the panic threshold, so that one whose check is refused gets clients', async (context) => {
  const { network, sockets, rips, apply, sample } = await layOut(context, 3);
  for (const server of network.realServers) await sockets.serve(server, 'TCP', 81);
  const checked = { healthCheck: { tcp: {}, port: 81 }, scheduler: 'rr' };
  await apply(
    virtualService('web', network.vip4(0), { ...checked, panicThresholdPercent: 50 }),
    realServer('web', rips.slice(0, 2)),
    virtualService('api', network.vip4(1), checked),
    realServer('api', rips),
  );
  const [first] = network.realServers;
  await network.wires.ip([1, 2, 3].map((number) => `link set server${number}-eth0 nomaster`));
  await sleep(20_000);
  await first.check('iptables -A INPUT -p tcp --dport 81 -j REJECT --reject-with tcp-reset'.split(' '));
  await network.wires.ip(['link set server1-eth0 master servers']);
  await sleep(15_000);
  assert.ok((await sample())['server1'] >= 3);
});

test('a server of weight 0 keeps its UDP flows through a rename of the service', async (context) => {
  const { network, sockets, director, vip, rips, apply } = await layOut(context, 2);
  for (const server of network.realServers) await sockets.serve(server, 'UDP', 53);
  const service = (name: string) =>
    virtualService(name, vip, { ports: [{ protocol: 'UDP', port: 53 }], healthCheck });
  const servers = (name: string, weights: readonly number[]) =>
    rips.map((rip, index) => realServer(name, rip, { weight: weights[index] }));
  await apply(service('dns'), ...servers('dns', [1, 0]));
  const flow = await sockets.openDatagramClient(network.client, vip, { timeoutMs: 500 });
  assert.equal((await flow.ask(53)).server, 'server1');
  await apply(service('dns'), ...servers('dns', [0, 1]));
  // The objects of a rename arrive one by one.
  director.write('all.yaml', file(service('names'), ...servers('dns', [0, 1])));
  await sleep(2000);
  await apply(service('names'), ...servers('names', [0, 1]));
  assert.equal((await flow.ask(53)).server, 'server1');
});

test('a restart keeps the connections of a server that a lost quorum has set to weight 0', async (context) => {
  const { network, director, vip, rips, apply, sample, hold } = await layOut(context, 3);
  await apply(
    virtualService('web', vip, { healthCheck, quorum: { minimum: 2 }, onFailure: 'Remove' }),
    realServer('web', rips.slice(1)),
    realServer('web', rips[0], { backup: true }),
  );
  const held = [await hold(), await hold()];
  await network.wires.ip(['link set server3-eth0 down']);
  await sleep(15_000);
  assert.deepEqual(await sample(), { server1: 6 });
  await director.stop().then(() => director.start());
  await sleep(5000);
  assert.deepEqual(
    (await Promise.all(held.map((socket) => isOpen(socket)))).toSorted((a, b) => a - b),
    [false, true],
  );
});

test('a restart keeps a backup although a service in panic uses the same dead servers', async (context) => {
  const { network, director, vip, rips, apply, sample } = await layOut(context, 3);
  await apply(
    virtualService('api', network.vip4(1), { healthCheck, panicThresholdPercent: 50 }),
    virtualService('web', vip, { healthCheck }),
    ...['api', 'web'].map((name) => realServer(name, rips.slice(1))),
    realServer('web', rips[0], { backup: true }),
  );
  await network.wires.ip([2, 3].map((number) => `link set server${number}-eth0 down`));
  await sleep(20_000);
  await director.stop().then(() => director.start());
  assert.deepEqual(await sample(), { server1: 6 });
});

test('connections drain in a group whose last TCP port has moved to another service', async (context) => {
  const { vip, rips, apply, hold } = await layOut(context, 2);
  const [http, dns] = [twoPorts[0], { name: 'dns', protocol: 'UDP', port: 53 }];
  const edit = (ports: object[], others: object[], state?: string) =>
    apply(
      virtualService('old', vip, { ports, portGrouping: 'Together' }),
      realServer('old', rips[0], { state }),
      virtualService('new', vip, { ports: others, portGrouping: 'Together' }),
      realServer('new', rips[1]),
    );
  await edit([http, dns], [twoPorts[1]]);
  const socket = await hold();
  await edit([dns], twoPorts);
  assert.ok(await isOpen(socket));
  await edit([dns], twoPorts, 'Drained');
  assert.ok(await isOpen(socket));
});

/** A NAT server that closes its port refuses no client while another works. Times are on the lab's own clock. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { realServer, virtualService } from '../kernel/director-objects.ts';
import { askEndpoint } from '../lab/ask-endpoint.ts';
import { layOut } from './refusals-rig.ts';

const defaults = { scheduler: undefined, drain: undefined };
const sourceNat = { forwarding: { sourceNAT: true } };

function assertUnnoticed({ failures, slowestMs }): void {
  assert.deepEqual(failures, []);
  assert.ok(slowestMs < 3500, `${slowestMs} ms`);
}

function assertRefusedAtOnce({ outcome, ms }): void {
  assert.equal(outcome, 'ECONNREFUSED');
  assert.ok(ms < 200, `${ms} ms`);
}

function plan(director) {
  return director.command(['plan', ...director.objectSourceFlags, '--state-dir', director.stateDirectory]);
}

test('a crash loop refuses no client of either family, and turns no conntrack on', async (context) => {
  const { network, director, servers, rips, vip, start, apply, open, close, askDuring, readExpiry } =
    await layOut(context);
  const vips = [vip, network.vip6(0)];
  const objects = (spec: object) => [
    virtualService('web', vip, { ...defaults, addresses: vips.map((ip) => ({ ip })), ...spec }),
    realServer('web', [...rips, ...servers.map(({ rip6 }) => rip6)]),
  ];
  const crashLoop = () =>
    askDuring(vips, async () => {
      for (const crashing of [[servers[0]], [servers[0]], servers.slice(1)]) {
        close(...crashing);
        await sleep(1500);
        await open(...crashing);
        await sleep(1500);
      }
    });
  await start(...objects({}));
  assertUnnoticed(await crashLoop());
  assert.doesNotMatch(await network.director.check(['iptables-save']), /conntrack/);
  assert.doesNotMatch(director.log, /drain/);
  await sleep(5000);
  assert.equal(await readExpiry(), '0');
  close(servers[0]);
  await askDuring(vips, () => sleep(1000));
  await sleep(6000);
  const idle = await plan(director);
  assert.equal(idle.code, 0, idle.stdout);
  await open(servers[0]);
  await apply(...objects({ ...sourceNat, healthCheck: { tcp: {} } }));
  assertUnnoticed(await crashLoop());
  const restart = (index: number) =>
    sleep(1000 * index).then(async () => {
      close(servers[index % 3]);
      await sleep(1550);
      await open(servers[index % 3]);
    });
  assertUnnoticed(await askDuring(vips, () => Promise.all([0, 1, 2, 3].map((index) => restart(index)))));

  await apply(...objects({ ignoredClientFaults: ['ConnectionsRefused'] }));
  assert.ok((await crashLoop()).failures.length > 0, 'the control');
});

test('servers that crash together and stay down refuse no client', async (context) => {
  const { servers, rips, vip, start, close, ask } = await layOut(context);
  await start(virtualService('web', vip, { scheduler: 'rr' }), realServer('web', rips));
  close(servers[0], servers[1]);
  // The first client finds one of them. The other has refused only the director, so it returns and meets a later one.
  for (let client = 0; client < 8; client++, await sleep(2000))
    assert.equal((await ask(vip)).server, 'server3');
});

test('a client is served if its next server still has its port in TIME_WAIT from another VIP', async (context) => {
  const { network, sockets, servers, rips, vip, accepted, start, close, ask } = await layOut(context);
  const otherVip = network.vip4(1);
  await start(
    virtualService('web', vip, { scheduler: 'rr' }),
    realServer('web', rips.slice(0, 2)),
    virtualService('other', otherVip),
    realServer('other', rips[1]),
  );
  // Sequence numbers then decide for each port whether the server rejects the SYN, so about half of them are.
  await network.client.sysctl({ 'net/ipv4/tcp_timestamps': 0 });
  const ports = Array.from({ length: 40 }, (_, index) => ({ fromPort: 20_000 + index }));
  await Promise.all(ports.map((port) => sockets.hold(network.client, otherVip, 80, port)));
  for (const socket of accepted.get(servers[1])) socket.end();
  await sleep(1000);

  close(servers[0]);
  const answers = await Promise.all(ports.map((port) => ask(vip, 80, port)));
  assert.deepEqual(new Set(answers.map(({ server, outcome }) => server ?? outcome)), new Set(['server2']));
  const slowestMs = Math.max(...answers.map(({ ms }) => ms));
  assert.ok(slowestMs > 1500 && slowestMs < 3500, `some need a third SYN: ${slowestMs} ms`);
});

test('a server that closes its port keeps its connections, is reported, and returns', async (context) => {
  const { network, sockets, director, servers, rips, vip, accepted, start, open, close, askDuring } =
    await layOut(context);
  const healthCheck = { tcp: {}, port: 81 };
  for (const server of servers) await sockets.serve(server, 'TCP', 81);
  await start(
    virtualService('web', vip, { healthCheck, onFailure: 'Remove', quorum: { minimum: 2 } }),
    realServer('web', rips.slice(0, 2)),
    realServer('web', rips[2], { backup: true }),
  );
  const held = await Promise.all([1, 2, 3, 4].map(() => sockets.hold(network.client, vip, 80)));
  const [working, aborted] = held.filter(({ server }) => server === 'server1').map(({ socket }) => socket);
  close(servers[0]);
  const during = await askDuring([vip], () => sleep(2000));
  assertUnnoticed(during);
  assert.deepEqual(during.servers, ['server2']);

  const inspected = await director.command(['inspect', 'web', '--state-dir', director.stateDirectory]);
  assert.match(inspected.stdout, /11:80 +Failing .*\n +ConnectionsRefused: its port refuses connections\n/);
  const { body } = await askEndpoint(sockets, network.director, { path: '/metrics' });
  assert.match(body, /^lvs_director_real_server_refusing\{.*real_server="198\.51\.100\.11:80"\} 1$/m);
  await sleep(15_000);
  assert.match((await director.status()).stdout, /WARNING ConnectionsRefused[^]*lvsvs\/web +Degraded/);
  assert.equal(director.log.match(/real server gets no new clients.*198\.51\.100\.11:80/g).length, 1);

  const idle = await plan(director);
  assert.equal(idle.code, 0, idle.stdout);

  const reset = once(aborted, 'error');
  accepted
    .get(servers[0])
    .find(({ remotePort }) => remotePort === aborted.localPort)
    .resetAndDestroy();
  assert.equal((await reset)[0].code, 'ECONNRESET');
  await director.stop().then(() => director.start());
  assertUnnoticed(await askDuring([vip], () => sleep(2000)));
  working.write('?');
  assert.match(String(await once(working, 'data')), /server1/);

  await open(servers[0]);
  await sleep(1500);
  assert.deepEqual((await askDuring([vip], () => sleep(1000))).servers, ['server1', 'server2']);
});

test('clients get their refusal if all servers refuse, if one bans them, or without a director', async (context) => {
  const { network, director, servers, rips, vip, start, open, close, ask, askDuring, accepted, countQueued } =
    await layOut(context);
  await start(virtualService('web', vip), realServer('web', rips));
  const ban = ['INPUT', '-s', network.client.ip4, '-p', 'tcp', '-j', 'REJECT', '--reject-with', 'tcp-reset'];
  await servers[0].check(['iptables', '-A', ...ban]);
  const banned = await askDuring([vip], () => sleep(3000));
  assert.ok(banned.failures.length >= 8 && banned.slowestMs < 200, JSON.stringify(banned));
  assert.ok(accepted.get(servers[0]).length <= 5, 'the probes are bounded');
  await servers[0].check(['iptables', '-D', ...ban]);

  close(...servers);
  await sleep(1000);
  for (let count = 0; count < 6; count++) assertRefusedAtOnce(await ask(vip));
  assert.doesNotMatch(director.log, /gets no new clients/);

  // Only the ports of servers are queued. A client that is merely routed to one gets its second refusal.
  await open(...servers.slice(1));
  await network.client.ip([`route add 198.51.100.0/24 via ${network.director.uplink.ip4}`]);
  const queued = countQueued();
  assertRefusedAtOnce(await ask(rips[0], 81));
  assert.equal(countQueued(), queued);
  await sleep(1000);
  const routed = await ask(rips[0]);
  assert.ok(routed.outcome === 'ECONNREFUSED' && routed.ms < 1500, JSON.stringify(routed));
  assertRefusedAtOnce(await ask(rips[0]));

  await director.stop();
  close(...servers);
  assertRefusedAtOnce(await ask(vip));
});

test('with SNAT, a proxy that is routed to the same servers gets its refusals at once', async (context) => {
  const { network, servers, rips, vip, start, apply, open, close, ask, askDuring, countQueued } =
    await layOut(context);
  const objects = [virtualService('web', vip, sourceNat), realServer('web', rips)];
  await start(...objects);
  await network.client.ip([`route add 198.51.100.0/24 via ${network.director.uplink.ip4}`]);
  close(servers[0]);
  assertRefusedAtOnce(await ask(rips[0]));
  assert.equal(countQueued(), 0);
  assertUnnoticed(await askDuring([vip], () => sleep(1000)));

  await open(servers[0]);
  const plainVip = network.vip4(1);
  await apply(...objects, virtualService('plain', plainVip), realServer('plain', rips));
  close(servers[0]);
  assertUnnoticed(await askDuring([plainVip], () => sleep(1000)));
});

test('a client gets its refusal if an edit removes the other servers just after a crash', async (context) => {
  const { director, servers, rips, vip, start, apply, close, ask } = await layOut(context);
  await start(virtualService('web', vip), realServer('web', rips));
  close(servers[0]);
  const earlier = Promise.all(servers.map(() => ask(vip)));
  await director.waitForLog(/gets no new clients/);
  const from = director.log.length;
  const applied = apply(virtualService('web', vip), realServer('web', rips[0]));
  await director.waitForLog(/Quiesced=2/, { from });
  const { outcome, ms } = await ask(vip);
  assert.ok(outcome === 'ECONNREFUSED' && ms < 1000, `${outcome} after ${ms} ms`);
  await Promise.all([earlier, applied]);
});

test('it is off where clients must keep their server, and hides nothing beside their clients or FTP', async (context) => {
  const { network, director, servers, rips, vip, start, apply, open, close, ask, askDuring, readExpiry } =
    await layOut(context);
  const kinds = [
    { persistence: { timeoutSeconds: 60 } },
    { portGrouping: 'Together' },
    ...['sh', 'mh', 'fo', 'ovf'].map((scheduler) => ({ scheduler })),
  ];
  const others = kinds.flatMap((spec, index) => [
    virtualService(`off${index}`, network.vip4(index + 1), spec),
    realServer(`off${index}`, rips),
  ]);
  const plain = [virtualService('web', vip), realServer('web', rips)];
  const crash = async () => {
    close(servers[0]);
    const first = await askDuring([vip], () => sleep(1000));
    assert.ok(first.failures.length > 0 && first.slowestMs < 200, JSON.stringify(first));
    assert.equal((await askDuring([vip], () => sleep(1000))).failures.length, 0);
    assert.equal(await readExpiry(), '0');
  };
  await start(...plain, ...others);
  close(servers[0]);
  assertUnnoticed(await askDuring([vip], () => sleep(1000)));
  await open(servers[0]);
  await sleep(5000);
  for (let count = 0; count < 3; count++) await ask(network.vip4(2));
  await crash();
  assert.deepEqual(director.log.match(/(?<=gets no new clients.*service=default\/)\w+/g), ['web', 'web']);
  await open(servers[0]);

  await network.director.check(['modprobe', 'ip_vs_ftp']);
  await director.stop().then(() => director.start());
  const ftpVip = network.vip4(1);
  await apply(...plain, virtualService('ftp', ftpVip, { ports: [{ port: 21 }] }), realServer('ftp', rips));
  await crash();
  assertRefusedAtOnce(await ask(ftpVip, 21));
});

test('a server on the master and one beside it crash unnoticed, also after a failover', async (context) => {
  const { site, network, servers, rips, vip, start, open, close, askDuring } = await layOut(context, 2);
  await open(...network.directors);
  const own = network.directors.map(({ inside }) => inside.ip4);
  for (const host of network.directors)
    await host.check([
      'sh',
      '-c',
      'iptables -P FORWARD DROP; iptables -t nat -A PREROUTING -p udp -j REDIRECT',
    ]);
  await start(
    virtualService('web', vip, { ...defaults, ...sourceNat }),
    realServer('web', [...rips, ...own]),
  );
  for (const isLast of [false, true]) {
    const [master] = await site.roles();
    for (const crashing of [master.host, servers[0]])
      assertUnnoticed(
        await askDuring([vip], async () => {
          close(crashing);
          await sleep(3000);
          await open(crashing);
        }),
      );
    if (isLast) return;
    await site.drain(master);
    await sleep(8000);
    assert.ok(!site.holds(master));
  }
});

test('a flood of refusals leaves the protection of a cleared table in force', async (context) => {
  const { network, sockets, director, servers, rips, vip, start, close, countQueued } = await layOut(context);
  await start(virtualService('web', vip), realServer('web', rips));
  const { socket } = await sockets.hold(network.client, vip, 80);
  await network.client.ip([`route add 198.51.100.0/24 via ${network.director.uplink.ip4}`]);
  close(...servers);
  process.kill(director.pid, 'SIGSTOP');
  const flood = Array.from({ length: 400 }, () => ({ vip: rips[0], port: 80, timeoutMs: 500 }));
  const answers = await sockets.askMany(network.client, flood, 400);
  assert.equal(countQueued(), 256);
  assert.equal(answers.filter(({ outcome }) => outcome === 'ECONNREFUSED').length, 400 - 256);
  await network.director.check(['ipvsadm', '-C']);
  socket.write('?');
  await sleep(300);
  process.kill(director.pid, 'SIGCONT');
  assert.match(String(await once(socket, 'data')), /sees you/);
});

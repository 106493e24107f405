/** The files and commands of the tutorial and the guides for standalone hosts, as they are written. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { blocksOf, commandsOf, isShell } from '../docs/pages.ts';
import { assertShown, isTranscript, listExchanges, type Exchange } from '../docs/transcript.ts';
import { productFile } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { sendRequests, startRequests, startServers } from '../lab/traffic.ts';
import { sleep } from '../kernel/director-eyes.ts';
import { AddressWatch } from '../kernel/director-pair.ts';
import { until } from '../support/until.ts';

const tutorial = 'docs/hosts/tutorial.md';
const vip = '192.0.2.10';
const folder = mkdtempSync(join(tmpdir(), 'standalone-'));
const etc = '/etc/lvs-operator';
/** The hosts that the first line of a block names. */
const hosts: Record<string, readonly LabHost[]> = {};
const directorProcesses = new Map<LabHost, ChildProcess>();
let network: LabNetwork;
let log = '';

/** A shell in which `folder` stands for /etc/lvs-operator. Hosts share the lab's files, so each gets a /var/lib of its own. */
function shell(host: LabHost, line: string): string[] {
  const state = join(folder, host.name);
  mkdirSync(state, { recursive: true });
  const command = line
    .replace(/^lvs-operator init .*/, `$& --output ${etc}`)
    .replace('203.0.113.1/24', host === network.director ? '$&' : '203.0.113.2/24')
    .replaceAll(etc, folder)
    .replace(/^(?:\/usr\/bin\/)?lvs-operator /, `exec ${process.execPath} ${productFile} `);
  // A director shows the address of a peer that has its own host name, which no reader's hosts do.
  const name = host === network.director ? 'lb-1' : 'lb-2';
  const script = `mount --bind ${state} /var/lib && echo ${name} >/proc/sys/kernel/hostname || exit\n${command}`;
  return ['unshare', '--mount', '--uts', 'bash', '-c', script];
}

/** A reader repeats a command until the programs have started. Waiting is free in the lab, and starting programs is not. */
async function repeatUntil(host: LabHost, line: string, expected: RegExp): Promise<void> {
  let output = '';
  const isPrinted = async () => expected.test((output = (await host.run(shell(host, line))).stdout));
  // A reader takes a moment for each command.
  await sleep(10_000);
  await until(`${line} prints ${expected}`, isPrinted, {
    intervalMs: 10_000,
    seen: () => `${output}\n${log}`,
  });
}

async function expectOutput(host: LabHost, exchange: Exchange): Promise<void> {
  const isShown = async () =>
    assertShown(
      exchange,
      (await host.check(shell(host, `${exchange.command} 2>&1`))).replaceAll(folder, etc),
    );
  await sleep(10_000);
  await until('the output is that of the page', isShown, { intervalMs: 10_000, retriesErrors: true });
}

async function type(host: LabHost, line: string): Promise<void> {
  if (line.startsWith('curl ')) await repeatUntil(host, `${line} --max-time 5`, /server\d/);
  else if (line.startsWith('systemctl ')) await systemctl(host, line);
  else await host.check(shell(host, line));
}

/** Runs the command of a unit. test/long/lab/debian-package.test.ts has the real systemd. */
async function systemctl(host: LabHost, line: string): Promise<void> {
  const [, verb, unit] = /^systemctl (enable --now|enable|restart) (\S+)$/.exec(line) ?? assert.fail(line);
  const text = readFileSync(`packaging/root/usr/lib/systemd/system/${unit}.service`, 'utf8');
  if (verb === 'enable') return;
  if (verb === 'restart' && directorProcesses.has(host)) await stopDirector(host);
  const child = host.spawn(shell(host, /^ExecStart=((?:.*\\\n)*.*)/m.exec(text)?.[1] ?? ''));
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (bytes) => (log += String(bytes)));
  if (unit === 'lvs-operator-director') directorProcesses.set(host, child);
}

/** Follows a page, or the sections with these headings. */
async function follow(page: string, ...headings: readonly string[]): Promise<void> {
  const blocks = blocksOf(page).filter(
    (block) =>
      (block.language !== 'text' || isTranscript(block)) &&
      (headings.length === 0 || headings.includes(block.heading)),
  );
  for (const heading of headings)
    assert.ok(
      blocks.some((block) => block.heading === heading),
      heading,
    );
  for (const block of blocks) {
    const { label = `${etc}/manifests/unnamed.yaml` } = block;
    if (block.language === 'yaml') writeFileSync(label.replace(etc, folder), block.text);
    else
      for (const host of hosts[label] ?? assert.fail(`no host is "${label}"`))
        if (isShell(block)) for (const line of commandsOf(block)) await type(host, line);
        else for (const exchange of listExchanges(block.text)) await expectOutput(host, exchange);
  }
}

async function stopDirector(host: LabHost): Promise<void> {
  const child = directorProcesses.get(host);
  assert.ok(child?.kill('SIGTERM'));
  await once(child, 'exit');
  directorProcesses.delete(host);
}

before(async () => {
  mkdirSync(join(folder, 'manifests'));
  writeFileSync(join(folder, 'director.yaml'), readFileSync(`packaging/root${etc}/director.yaml`));
  network = await layOutNetwork({ realServers: 3, directors: 2 });
  await startServers(network.realServers, { http: [80] });
  Object.assign(hosts, {
    'on each real server': network.realServers.slice(0, 2),
    'on the director': [network.director],
    'on each director': network.directors,
    'on a client': [network.client],
  });
});
after(() => network.remove());

async function assertBothServe(): Promise<void> {
  const { failed, byServer } = await sendRequests(network.client, { host: vip, port: 80, count: 20 });
  assert.deepEqual([failed, Object.keys(byServer).toSorted()], [0, ['server1', 'server2']]);
}

test('the tutorial leads to a served request and a failover', async (t) => {
  const watch = new AddressWatch(network);
  t.after(() => watch.close());
  await follow(tutorial, 'Balance two servers', 'See what is served');
  await assertBothServe();
  await follow(tutorial, 'Add a second director');
  await repeatUntil(network.director, 'lvs-operator status', /Ready +Backup/);
  const master = await watch.untilOwned(vip);
  hosts['on the master'] = hosts['on the drained director'] = [master];
  await follow(tutorial, 'Try a failover');
  await sleep(5000);
  assert.notEqual(await watch.untilOwned(vip), master);
});

test('the service changes to DR', async () => {
  // The page asks for a route to the clients that bypasses the director.
  for (const server of network.realServers) await server.ip([`route add ${network.client.ip4} dev eth1`]);
  await follow(
    'docs/guides/direct-routing.md',
    'Prepare the real servers',
    'Describe the service',
    'Check the result',
  );
  await repeatUntil(network.director, 'ipvsadm -Ln -t 192.0.2.10:80', /(?:Route +[1-9][^]*){2}/);
  await assertBothServe();
});

test('a second VLAN is served, and clients behind its router only with the routes of the guide', async (t) => {
  const watch = new AddressWatch(network);
  t.after(() => watch.close());
  hosts['on the master'] = [await watch.untilOwned(vip)];
  const page = 'docs/guides/addresses.md';
  const { client, directors } = network;
  // The client is also the router of the VLAN, with a host behind it. The directors' default route leads elsewhere.
  await client.ip([
    'link add link eth0 name eth0.20 up type vlan id 20',
    'address add 203.0.113.254/24 dev eth0.20',
    'address add 198.18.0.1/32 dev lo',
  ]);
  for (const host of directors) await host.ip(['route add default via 192.0.2.103']);
  await follow(page, 'Add the VLAN', 'Add a service in it');
  const fromAfar = 'curl --interface 198.18.0.1 http://203.0.113.10/';
  assert.equal((await client.run(shell(client, `${fromAfar} --max-time 3`))).stdout, '');
  await follow(page, "Respond through the VLAN's router");
  await type(client, fromAfar);
  await type(client, 'curl http://203.0.113.10/');
});

test('a floating IP and an L7 switch join, and all addresses leave a stopped master under traffic', async () => {
  const watch = new AddressWatch(network);
  try {
    hosts['on the master'] = [await watch.untilOwned(vip)];
    await follow('docs/guides/addresses.md', 'Floating IPs', 'Check the floating IP');
    await follow('docs/hosts/http.md');
    for (const host of network.directors) await repeatUntil(host, 'lvs-operator status', /shop .* 1\/1/);
    const master = await watch.untilOwned(vip);
    await watch.untilOwned('192.0.2.60', master);
    const backup = network.directors.find((host) => host !== master);
    const traffic = await startRequests(network.client, { host: vip, port: 80, perSecond: 2 });
    await stopDirector(master);
    for (const ip of [vip, '192.0.2.60', '203.0.113.10']) await watch.untilOwned(ip, backup);
    await sleep(2000);
    const { sent, failed } = await traffic.stop();
    // A connection that opens at the very moment of the move may fail, as docs/reference/failover.md says.
    assert.ok(sent > 20 && failed <= 1, `${failed} of ${sent} failed`);
    await type(network.client, `curl -H 'Host: shop.example.org' http://192.0.2.11/`);
    await type(network.client, 'curl http://203.0.113.10/');
  } finally {
    watch.close();
  }
});

test('source ranges admit their clients, and refuse others', async () => {
  const file = join(folder, 'manifests/web.yaml');
  const limited = '$&\n  sourceRanges: [192.0.2.201/32]';
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^kind: VirtualService[^]*?^spec:/m, limited));
  await follow('docs/guides/virtual-services.md', 'Allow only some clients');
  await network.client.ip(['address add 192.0.2.201/24 dev eth0']);
  for (const server of network.realServers) await server.ip(['route add 192.0.2.201 dev eth1']);
  await type(network.client, `curl --interface 192.0.2.201 http://${vip}/`);
});

test('cleanup leaves an empty table', async () => {
  if (directorProcesses.has(network.director)) await stopDirector(network.director);
  await type(network.director, 'lvs-operator cleanup');
  await follow('docs/guides/uninstall.md', 'From a standalone host');
});

test('a real server that is set up as the guide says serves by TUN', async () => {
  await network.remove();
  network = await layOutNetwork({ realServers: 1 });
  const { client, director, realServers } = network;
  await startServers(realServers, { http: [80] });
  for (const server of realServers) await server.ip([`route add ${client.ip4} dev eth1`]);
  hosts['on each real server'] = realServers;
  await follow('docs/guides/direct-routing.md', 'Tunnel to servers behind a router');
  await director.ip([`address add ${vip}/32 dev eth0`]);
  await director.check(['ipvsadm', '-A', '-t', `${vip}:80`]);
  await director.check(['ipvsadm', '-a', '-t', `${vip}:80`, '-r', '198.51.100.11', '--ipip']);
  assert.deepEqual((await sendRequests(client, { host: vip, port: 80, count: 3 })).byServer, { server1: 3 });
});

/** Another program takes addresses, routes, rules, sync daemons and whole interfaces from a pair of directors. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { parseIpAddress } from '#base';
import { NodePathReconciler } from '../../src/director/host/node-path-reconciler.ts';
import { openHostNetwork } from '#host-network';
import { inNetns, loadLibc } from '#netlink';
import { RecordingLogger } from '../unit/lib/kube/objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { EveryMethod, type HeldConnections } from '../lab/every-method.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../lab/network.ts';
import { until, type Condition } from '../support/until.ts';
import { conditionOf, configFlags, readStatus } from './director-eyes.ts';

let network: LabNetwork;
let services: EveryMethod;
let directors: LabDirector[];
let master: LabDirector;
let backup: LabDirector;

const synchronized = ['nat', 'dr', 'tun'] as const;
const seen = () =>
  directors
    .map(
      ({ log, stateDirectory }) =>
        log.slice(-1500) + readFileSync(`${stateDirectory}/failover/keepalived.log`, 'utf8').slice(-2500),
    )
    .join('\n---\n');
const soon = (what: string, condition: Condition<boolean>, timeoutMs = 40_000) =>
  until(what, condition, { seen, timeoutMs });
const shell = ({ host }: LabDirector, script: string) => host.check(['sh', '-ec', script]);
const readNet = ({ pid }: LabDirector, file: string) => readFileSync(`/proc/${pid}/net/${file}`, 'utf8');
const isOnBackup = (held: HeldConnections) => held.areIn(readNet(backup, 'ip_vs_conn'));
const syncProblemOf = (director: LabDirector) =>
  readStatus(director).problems.find(({ reason }) => reason === 'ConnectionSync')?.message;
const listShared = async ({ host }: LabDirector) =>
  ((await host.check(['ip', '-brief', 'address'])).match(/\b(?:19|2001)\S+\/(?:32|128)/g) ?? []).toSorted();
const listRouting = async (director: LabDirector) =>
  (
    await shell(
      director,
      'ip rule; ip -6 rule; ip route show table all proto 76; ip neigh show nud permanent',
    )
  )
    .split('\n')
    .toSorted()
    .join('\n');

const findWith = (reason: RegExp) => directors.find((one) => reason.test(conditionOf(one, 'Owner')));

async function untilElected(): Promise<void> {
  [master, backup] = await until(
    'there is a master and a backup',
    () => {
      const [first, second] = [findWith(/Elected/), findWith(/Standby/)];
      return first && second && ([first, second] as const);
    },
    { seen },
  );
  await services.untilServed(seen);
}

/** Does what `ifdown` and `ifup` do to a VLAN: the interface has the same name, and a new index. */
async function makeAnew({ host }: LabDirector, side: 'uplink' | 'inside'): Promise<void> {
  const { device, ip4, ip6 } = (host as DirectorHost)[side];
  const port = `${host.name}-${device}`;
  await host.ip([
    `link del ${device}`,
    `link add ${device} type veth peer name ${port} netns ${network.wires.namespace}`,
  ]);
  await network.wires.ip([`link set ${port} master ${side === 'uplink' ? 'clients' : 'servers'} up`]);
  await host.ip([
    `address add ${ip4}/24 dev ${device}`,
    `link set ${device} up`,
    `address add ${ip6}/64 dev ${device} nodad`,
  ]);
}

before(async () => {
  network = await layOutNetwork({ realServers: 1, directors: 2 });
  services = new EveryMethod(network);
  await services.startServers();
  const flags = configFlags({ failover: services.failover });
  directors = network.directors.map(
    (host) => new LabDirector(host, { 'all.yaml': services.formatManifests() }, flags),
  );
  for (const director of directors) {
    await director.host.sysctl({ 'net/ipv6/conf/all/forwarding': 0 });
    await director.start();
  }
  await untilElected();
  await soon('the relay is set up', async () => (await listRouting(master)).includes('PERMANENT'));
});
after(async () => {
  services.close();
  await network.remove();
});

test('a quiet start restores nothing', () => {
  assert.doesNotMatch(master.log + backup.log, /restored what/);
});

test('the master gets back its addresses, routes, rules and neighbours, and stays the master', async () => {
  const held = await services.hold();
  const read = async () => `${String(await listShared(master))}\n${await listRouting(master)}`;
  const [whole, from] = [await read(), master.log.length];
  const vips = services.vipsOf().map((vip) => `address del ${vip}/${vip.includes(':') ? 128 : 32} dev eth0`);
  await master.host.ip([
    ...vips,
    'address del 198.51.100.254/32 dev eth1',
    'rule del table 19542',
    'route flush table 19542',
    'neigh flush dev eth0 nud permanent',
  ]);
  await soon('all is back', async () => (await read()) === whole, 3000);
  for (const entry of [
    /VIP 192\.0\.2\.150 on eth0/,
    /rule from eth0 to table 19542/,
    /route to 0\.0\.0\.0\/0/,
    /neighbour 169/,
  ])
    await master.waitForLog(entry, { from, timeoutMs: 3000 });
  assert.deepEqual(await held.listBroken(), []);
  assert.deepEqual(await listShared(backup), []);
  assert.doesNotMatch(master.log.slice(from), /given up/);
  held.close();
});

test('a backup that learns no connections says so, until restarted sync daemons have caught up', async () => {
  // Only the empty datagrams pass, as with a wrong MTU.
  const rule = 'PREROUTING -p udp --dport 8848 -m length --length 50: -j DROP';
  await shell(backup, `iptables -t raw -I ${rule}`);
  const known = readNet(backup, 'ip_vs_conn').split('\n').length;
  const held: HeldConnections[] = [];
  while (6 * held.length <= 2 * known) held.push(await services.hold(synchronized));
  await soon('it says so', () => /knows less than half/.test(syncProblemOf(backup) ?? ''), 90_000);
  await shell(backup, `iptables -t raw -D ${rule}`);
  await shell(master, 'ipvsadm --stop-daemon master');
  await master.waitForLog(/restored what.*master sync daemon on eth0/, { timeoutMs: 3000 });
  await soon('it has them all', () => held.every(isOnBackup) && !syncProblemOf(backup));
  for (const some of held) some.close();
});

test('a backup whose interfaces were made anew takes over with all connections', async () => {
  const routing = await listRouting(backup);
  await makeAnew(backup, 'inside');
  await makeAnew(backup, 'uplink');
  await backup.waitForLog(/restored what.*backup sync daemon on eth0/, { timeoutMs: 5000 });
  await untilElected();
  const held = await services.hold(synchronized);
  await soon('it has learnt them', () => isOnBackup(held));
  await soon('it can relay', async () => (await listRouting(backup)) === routing);
  await soon(
    'it has its sysctls',
    async () =>
      (await shell(
        backup,
        'cd /proc/sys/net; cat ipv6/conf/eth0/accept_ra ipv4/conf/eth0/send_redirects',
      )) === '2\n0\n',
  );
  await network.unplug(master.host as DirectorHost);
  assert.deepEqual(await held.listBroken(), []);
  await soon('it is the master', () => findWith(/Elected|Alone/) === backup);
  assert.deepEqual(await listShared(master), []);
  await network.plugIn(master.host as DirectorHost);
  held.close();
  await untilElected();
});

test('a master whose second interface was made anew leaves no address there when it resigns', async () => {
  await makeAnew(master, 'inside');
  await services.untilServed(seen);
  await master.host.ip(['link set eth0 down']);
  await soon('the other has all', async () => (await listShared(backup)).length === 10);
  await soon('this one has none', async () => (await listShared(master)).length === 0, 3000);
  await soon('it is the master', () => findWith(/Elected|Alone/) === backup);
  await makeAnew(master, 'uplink');
  await untilElected();
  await soon(
    'it can relay again',
    async () => (await listRouting(backup)).includes('table 19542') && !syncProblemOf(backup),
  );
});

test('a master that keeps losing a VIP backs off, and lets the other have it', async () => {
  const remover = master.host.spawn([
    'sh',
    '-c',
    `for _ in $(seq 150); do ip address del ${network.vip4(0)}/32 dev eth0; sleep 0.4; done`,
  ]);
  await soon('the other has it', () => findWith(/Elected/) === backup);
  remover.kill();
  assert.match(master.log, /The set of shared VIPs.* changed repeatedly/);
  await services.untilServed(seen);
  assert.deepEqual(await listShared(master), []);
});

test('local routes and the paths to local pods are restored, until they are no longer wanted', async (t) => {
  const [host, hardwareAddress] = [network.client, '02:4c:56:00:00:01'];
  const link = inNetns(loadLibc(), host.netnsPath, () => openHostNetwork());
  t.after(() => link.close());
  const restore = () => inNetns(loadLibc(), host.netnsPath, () => link.routingGuard.restore());
  const paths = new NodePathReconciler(link, new RecordingLogger());
  paths.ensureDevices(
    {
      uplink: 'eth0',
      hardwareAddress,
      nodes: [{ addresses: [parseIpAddress('203.0.113.77')], hardwareAddress }],
    },
    [],
  );
  link.keepLocalRoutes([parseIpAddress('203.0.113.1')]);
  assert.deepEqual(restore(), []);
  await host.ip(['route flush table all proto 76', 'link del lvs-out']);
  assert.deepEqual(restore().toSorted(), [
    'neighbour 203.0.113.77',
    'route to 203.0.113.1 in table 255',
    'route to 203.0.113.77 in table 254',
  ]);
  paths.ensureDevices(undefined, []);
  link.keepLocalRoutes([]);
  await host.ip(['link del lvs-out']);
  assert.deepEqual(restore(), []);
});

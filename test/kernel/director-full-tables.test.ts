import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { ConntrackLimit } from '../../src/director/host/conntrack-limit.ts';
import { RecordingLogger } from '../unit/lib/kube/objects.ts';
import { askEndpoint } from '../lab/ask-endpoint.ts';
import { runInLab } from '../lab/host.ts';
import { until } from '../support/until.ts';
import { conditionOf, readStatus, sleep, syncWarning } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { AddressWatch } from './director-pair.ts';
import { iptables } from './planned-move.ts';
import { Site, type SiteDirector } from '../site/site.ts';
import { echoPort } from '../site/streams.ts';

/** A pair with stateful firewalls and too small kernel tables. The tests build on each other. */

const limitFile = '/proc/sys/net/netfilter/nf_conntrack_max';
const packagedOptions = 'packaging/root/usr/lib/modprobe.d';
const firewall = `*filter
:INPUT DROP [0:0]
:OUTPUT DROP [0:0]
-A INPUT -i lo -j ACCEPT
-A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
-A OUTPUT -m conntrack --ctstate NEW,ESTABLISHED,RELATED -j ACCEPT
COMMIT
`;

let site: Site;
let master: SiteDirector;
let backup: SiteDirector;

before(async () => {
  // The administrator's value has to win over that of the package.
  writeFileSync('/tmp/ip_vs.conf', 'options ip_vs conn_tab_bits=8\n');
  await runInLab([
    'sh',
    '-c',
    `mkdir -p /run/modprobe.d && cp ${packagedOptions}/* /tmp/ip_vs.conf /run/modprobe.d`,
  ]);
  site = await Site.layOut({
    prepare: (host) => host.check(['iptables-restore', '--wait'], { input: firewall }),
  });
  await site.serveEcho();
  const spec = {
    ports: [{ name: 'echo', port: echoPort }],
    forwarding: { sourceNAT: true },
    healthCheck: { tcp: {} },
  };
  const { vip4, realServers } = site.network;
  await site.start(
    file(labPool, virtualService('echo', vip4(0), spec), realServer('echo', realServers[0].rip4)),
  );
  await sleep(12_000);
  [master, backup] = await site.roles();
});
after(() => site.remove());

/** @returns who holds the VIP while new clients arrive, for which the kernel evicts all entries that are not assured */
async function holdersUnderPressure(seconds: number): Promise<string[]> {
  const { client, vip4 } = site.network;
  const watch = new AddressWatch(site.network);
  const holders = await watch.ownersDuring(vip4(0), async () => {
    for (let second = 0; second < seconds; second++) {
      const sockets = Array.from({ length: 10 }, () => site.sockets.connect(client, vip4(0), echoPort));
      await sleep(900);
      for (const socket of sockets) socket.destroy();
    }
  });
  watch.close();
  return holders;
}

suite('kernel tables', () => {
  test('conntrack shows how full it is, in a condition, in metrics and in doctor', async () => {
    assert.equal(conditionOf(master, 'CapacityAvailable'), '');
    await site.open(site.network.vip4(0), 100);
    writeFileSync(limitFile, '125');
    await until(
      'the master warns',
      () => conditionOf(master, 'CapacityAvailable') === 'False ConntrackNearlyFull',
    );
    const { body } = await askEndpoint(site.sockets, master.host, { path: '/metrics' });
    assert.match(body, /^lvs_director_conntrack_entries 1\d\d\n/m);
    assert.match(body, /^lvs_director_conntrack_entries_limit 125\n/m);
    const { stdout } = await master.command(['doctor', '--state-dir', master.stateDirectory, '-o', 'json']);
    assert.match(stdout, /conntrack has 1\d\d of 125 entries\. New connections fail/);
    assert.match(stdout, /TCP 198\.51\.100\.11:7, has 100 connections\. SNAT has 64512 source ports/);
    assert.match(stdout, /The IPVS hash table has 256 buckets\. Packets get slower/);
  });

  test('a full one moves no VIP, stops no sync, and marks no server down', async () => {
    const from = master.log.length;
    writeFileSync(limitFile, '50');
    assert.deepEqual(await holdersUnderPressure(30), [master.host.name]);
    // A listing can skip an entry while others expire.
    for (const { host } of [master, backup])
      await until(`${host.name} has an assured entry for adverts`, async () =>
        /unknown +112 .*\[ASSURED\]/.test(await host.check(['cat', '/proc/net/nf_conntrack'])),
      );
    assert.equal(conditionOf(master, 'ClientsServed'), 'False ConntrackFull');
    assert.equal(syncWarning(backup), undefined);
    assert.doesNotMatch(master.log.slice(from), /ConnectTimeout/);
    assert.notEqual(readStatus(master).virtualServices[0].ready, false);
  });

  test('the director raises a low limit, and never lowers one', async () => {
    // Only this process is in the first network namespace, where the limit can be written.
    await runInLab(['iptables', '--wait', '-A', 'OUTPUT', '-m', 'conntrack', '--ctstate', 'NEW']);
    await runInLab(['sh', '-c', 'ip link set lo up; ping -c 1 127.0.0.1']);
    const keep = (fitting: number) => {
      new ConntrackLimit(
        { sysctlRoot: '/proc/sys', sysctls: 'Manage' },
        new RecordingLogger(),
        fitting,
      ).raiseIfLow();
      return [limitFile, limitFile.replace('max', 'buckets')].map((path) =>
        Number(readFileSync(path, 'utf8')),
      );
    };
    assert.deepEqual(
      [keep(2 ** 18), keep(2 ** 17)],
      [
        [2 ** 18, 2 ** 16],
        [2 ** 18, 2 ** 16],
      ],
    );
  });

  test('a drain finds its own connections in conntrack, and not those of the new master', async () => {
    const command = (verb: string) =>
      master.command([verb, 'director', '--state-dir', master.stateDirectory]);
    await command('drain');
    await until('the VIP has moved', () => site.holds(backup) && !site.holds(master));
    await site.open(site.network.vip4(0), 60);
    await sleep(5000);
    const drained = () => readStatus(master).conditions.find(({ type }) => type === 'Drained')?.message ?? '';
    // A client that got through the full table counts as closing for two minutes.
    await master.waitUntil('100 are left', () => drained().startsWith('100 connections are left'));
    await command('undrain');
    await sleep(3000);
    [master, backup] = await site.roles();
  });

  test('bans that are appended one after the other are followed, and are no conflict', async () => {
    for (let last = 1; last <= 5; last++) {
      await iptables(backup.host, `-A INPUT -s 203.0.113.${last} -j DROP`);
      await until(
        'clients are accepted behind the ban',
        async () =>
          (await backup.host.check(['iptables', '--wait', '-S', 'INPUT'])).endsWith('-j LVS-OPEN\n'),
        { intervalMs: 1000 },
      );
    }
    assert.equal(conditionOf(backup, 'ConflictingWriter'), 'False None');
  });

  test('a reload of the firewall gives no second master, even before the directors notice it', async () => {
    const strict = firewall.replace(
      '-A INPUT',
      '-A INPUT -m conntrack --ctstate INVALID,UNTRACKED -j DROP\n$&',
    );
    const signal = (name: string) => [master, backup].map(({ pid }) => process.kill(pid ?? Number.NaN, name));
    // keepalived tolerates a silent director for 15 s.
    signal('SIGSTOP');
    for (const { host } of [master, backup])
      await host.check(['iptables-restore', '--wait'], { input: strict });
    const holders = await holdersUnderPressure(5);
    signal('SIGCONT');
    assert.deepEqual([holders, await holdersUnderPressure(15)], [[master.host.name], [master.host.name]]);
    assert.equal(syncWarning(backup), undefined);
  });

  test('adverts without their entry do not pass a full table: the control', async () => {
    // The entry expires, and the stopped process cannot create it again.
    process.kill(master.pid ?? Number.NaN, 'SIGSTOP');
    writeFileSync(limitFile, '50');
    for (const seconds of [0, 600]) {
      await master.host.sysctl({ 'net/netfilter/nf_conntrack_generic_timeout': seconds });
      await sleep(1500);
    }
    assert.notDeepEqual(await holdersUnderPressure(8), [master.host.name]);
  });
});

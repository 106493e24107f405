import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { readStatus, sleep, syncWarning } from '../../kernel/director-eyes.ts';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { iptables } from '../../kernel/planned-move.ts';
import { addFirewall } from '../../site/set-ups.ts';
import { Site } from '../../site/site.ts';
import { countLost, echoPort } from '../../site/streams.ts';
import { until } from '../../support/until.ts';

/** Connection sync with the default settings, on hosts that have a firewall and a node's address on `tunl0`. */

let site: Site;
let vips: Readonly<Record<'nat' | 'six' | 'direct' | 'marked' | 'snat' | 'udp', string>>;

before(async () => {
  site = await Site.layOut({
    prepare: async (host) => {
      await addFirewall(host);
      await host.check(['modprobe', 'ipip']);
      await host.ip(['addr add 169.254.76.87/32 dev tunl0', 'link set tunl0 up']);
    },
  });
  await site.serveEcho();
  const { vip4, vip6, realServers } = site.network;
  vips = { nat: vip4(0), six: vip6(0), direct: vip4(1), marked: vip4(2), snat: vip4(3), udp: vip4(4) };
  for (const server of realServers) {
    await server.prepareForDirectReturn([vips.direct, vips.marked]);
    await site.sockets.serve(server, 'UDP', echoPort);
  }
  const specs = {
    direct: { forwarding: { method: 'DR' } },
    marked: { forwarding: { method: 'DR' }, portGrouping: 'Together' },
    snat: { forwarding: { method: 'NAT', sourceNAT: true } },
    udp: { ports: [{ port: echoPort, protocol: 'UDP' }] },
  };
  const objects = Object.entries(vips).flatMap(([name, vip]) => [
    virtualService(name, vip, { ports: [{ port: echoPort }], ...specs[name] }),
    realServer(
      name,
      realServers.map(({ rip4, rip6 }) => (name === 'six' ? rip6 : rip4)),
    ),
  ]);
  await site.start(file(labPool, ...objects));
});
after(() => site.remove());

suite('connection sync', () => {
  test('passes the firewall from the other director only', async () => {
    const [master, backup] = await site.roles();
    const rules = await backup.host.check(['iptables', '--wait', '-S', 'LVS-PEERS']);
    assert.deepEqual(
      [...new Set(rules.match(/(?<=-A LVS-PEERS )\S+ \S+/g))],
      [`-s ${master.host.uplink.ip4}/32`],
    );
    // Without any traffic, the backup must not take silence for a fault.
    await sleep(30_000);
    assert.deepEqual(
      site.directors.flatMap((director) => readStatus(director).problems),
      [],
    );
    assert.doesNotMatch(master.log + backup.log, /connection sync/);
  });

  test('keeps a quiet connection on the backup for longer than the idle timeout', async () => {
    const [, backup] = await site.roles();
    for (const { host } of site.directors) await host.check(['ipvsadm', '--set', '20', '0', '0']);
    const quiet = await site.open(vips.nat, 2);
    for (let round = 0; round < 6; round++) {
      await sleep(8000);
      assert.equal(await countLost(quiet), 0);
    }
    assert.equal((await backup.host.check(['cat', '/proc/net/ip_vs_conn'])).match(/ESTABLISHED/g)?.length, 2);
    for (const { host } of site.directors) await host.check(['ipvsadm', '--set', '900', '0', '0']);
  });

  test('brings idle connections through a rolling reboot', async () => {
    const [master, backup] = await site.roles();
    await site.cutPower(backup);
    const idle = [];
    for (const vip of [vips.nat, vips.six, vips.direct, vips.marked]) idle.push(...(await site.open(vip, 5)));
    const flows = await Promise.all(
      [0, 1, 2, 3].map(() => site.sockets.openDatagramClient(site.network.client, vips.udp)),
    );
    const servers = [];
    for (const flow of flows) servers.push((await flow.ask(echoPort)).server ?? assert.fail());
    await sleep(5000);
    await site.boot(backup);
    await site.untilKnown(backup, idle);
    await site.cutPower(master);
    assert.equal(await countLost(idle), 0);
    // In this order, round robin would choose other servers.
    for (const index of [0, 2, 1, 3]) assert.equal((await flows[index].ask(echoPort)).server, servers[index]);
    await site.boot(master);
  });

  test('is reported while it is blocked, and the backup catches up afterwards', async () => {
    const [, backup] = await site.roles();
    await iptables(backup.host, '-I INPUT -p udp -j DROP');
    const idle = await site.open(vips.nat, 2);
    await until('the backup warns', () => syncWarning(backup)?.includes('UDP port 8848') === true);
    await iptables(backup.host, '-D INPUT -p udp -j DROP');
    await until('the warning is gone', () => syncWarning(backup) === undefined);
    await site.untilKnown(backup, idle);
  });

  test('loses connections while it is blocked, and SNAT clients get a reset however late they send: the control', async () => {
    const [master, backup] = await site.roles();
    await iptables(backup.host, '-I INPUT -p udp --dport 8848 -j DROP');
    const streams = [...(await site.open(vips.nat, 2)), ...(await site.open(vips.snat, 2))];
    const route = () => backup.host.check(['ip', 'route', 'show', 'table', 'all']);
    assert.match(await route(), /default via 169\.254\.76\.88/);
    await sleep(5000);
    await site.cutPower(master);
    await until(
      'the backup no longer relays',
      async () => !(await sleep(1000).then(route)).includes('via 169.254'),
    );
    await countLost(streams);
    assert.deepEqual(
      streams.map(({ error }) => error),
      streams.map(() => 'ECONNRESET'),
    );
  });
});

/** The director is paused during each event, which holds open the moment before its repair. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { Site } from '../site/site.ts';
import { countLost, echoPort } from '../site/streams.ts';
import { readStatus, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

const vips: string[] = [];
const admitted = ['192.0.2.201', '2001:db8:c::c9'];
const outsider = ['192.0.2.220', '2001:db8:c::dc'];
const ports = [
  ['TCP', 80],
  ['UDP', 80],
  ['TCP', 700],
] as const;
const [all, none] = [2 * ports.length, 0];
let site: Site;
let director: LabDirector;

const shell = (script: string) =>
  director.host.check(['sh', '-ec', `for c in iptables ip6tables; do ${script}; done`]);
const reload = () => shell(String.raw`printf '*%s\nCOMMIT\n' raw mangle nat filter | $c-restore`);
const removeOurTable = () =>
  director.host.check(['nft', 'delete table ip lvs-operator; delete table ip6 lvs-operator']);
const open = async () =>
  (
    await Promise.all(vips.map((vip, family) => site.open(vip, 5, () => ({ from: admitted[family] }))))
  ).flat();

async function countServed(
  clients: readonly string[],
  among: readonly (readonly [string, number])[] = ports,
): Promise<number> {
  const answers = await Promise.all(
    vips.flatMap((vip, family) =>
      among.map(([protocol, port]) =>
        site.sockets.ask(site.client, vip, port, { protocol, from: clients[family], timeoutMs: 2000 }),
      ),
    ),
  );
  if (clients === admitted && among === ports)
    assert.ok(
      answers.every(({ seen }) => !admitted.includes(seen)),
      'SNAT',
    );
  return answers.filter(({ outcome }) => outcome === 'answered').length;
}

async function whilePaused(act: () => Promise<void>): Promise<void> {
  process.kill(director.pid, 'SIGSTOP');
  await act().finally(() => process.kill(director.pid, 'SIGCONT'));
  // More repairs within a minute would look like a conflicting writer.
  await sleep(35_000);
  assert.deepEqual([await countServed(admitted), await countServed(outsider)], [all, none]);
}

before(async () => {
  site = await Site.layOut({ directors: 1 });
  const { network, sockets } = site;
  const [server] = network.realServers;
  vips.push(network.vip4(0), network.vip6(0));
  await site.client.ip(
    [admitted, outsider].flatMap(([four, six]) => [
      `addr add ${four}/24 dev eth0`,
      `addr add ${six}/64 dev eth0`,
    ]),
  );
  await site.serveEcho();
  for (const [protocol, port] of ports) await sockets.serve(server, protocol, port);
  await sockets.serve(network.director, 'TCP', 22);
  const spec = {
    addresses: vips.map((ip) => ({ ip })),
    forwarding: { sourceNAT: true },
    sourceRanges: ['192.0.2.200/29', '2001:db8:c::c8/125'],
  };
  director = new LabDirector(network.director, {
    'all.yaml': file(
      labPool,
      virtualService('web', '', {
        ...spec,
        ports: [
          { name: 'a', port: echoPort },
          { name: 'b', port: 80 },
          { name: 'c', protocol: 'UDP', port: 80 },
          { name: 'd', port: 700 },
        ],
      }),
      realServer('web', [server.rip4, server.rip6]),
    ),
  });
  await director.start();
  await director.waitUntil('it serves', async () => (await countServed(admitted)) === all);
});
after(() => site.remove());

test('an inserted ACCEPT opens no source range at all, and another port only until the next drift check', async () => {
  await whilePaused(async () => {
    await shell('$c -I INPUT -j ACCEPT');
    assert.deepEqual([await countServed(admitted), await countServed(outsider)], [all, none]);
    await removeOurTable();
    assert.equal(await countServed(outsider), all, 'negative control');
    assert.equal(await countServed(admitted, [['TCP', 22]]), 2, 'negative control');
  });
  assert.equal(await countServed(admitted, [['TCP', 22]]), none);
});

test('a reload of iptables opens no source range, and resets no SNAT connection', async () => {
  const streams = await open();
  await whilePaused(async () => {
    await reload();
    assert.deepEqual([await countServed(admitted), await countServed(outsider)], [all, none]);
    streams.push(...(await open()));
    assert.equal(await countLost(streams), 0);
  });
  assert.equal(await countLost(streams), 0);
  await whilePaused(async () => {
    await reload().then(removeOurTable);
    assert.equal(await countLost(streams), streams.length, 'negative control');
  });
});

test('a pod network that accepts everything keeps the first place, and opens nothing', async () => {
  await shell('$c -N cali-INPUT; $c -A cali-INPUT -j ACCEPT; $c -I INPUT -j cali-INPUT');
  await sleep(3000);
  assert.deepEqual(
    [await countServed(admitted), await countServed(outsider), await countServed(admitted, [['TCP', 22]])],
    [all, none, none],
  );
  assert.equal(
    (await site.sockets.ask(site.client, site.network.director.uplink.ip4, 22)).outcome,
    'answered',
  );
  assert.equal(await shell('$c -S INPUT 1'), '-A INPUT -j cali-INPUT\n'.repeat(2));
});

test('edited ranges apply, and leave no chain behind', async () => {
  for (const [from, to, served] of [
    ['192.0.2.200/29', '192.0.2.192/27', ports.length],
    ['192.0.2.192/27', '192.0.2.200/29', none],
  ] as const) {
    director.edit('all.yaml', from, to);
    await director.waitUntil(`${to} applies`, async () => (await countServed(outsider)) === served);
    assert.equal(
      (await director.host.check(['nft', 'list table ip lvs-operator'])).match(/chain admit/g).length,
      1,
    );
  }
  assert.deepEqual(readStatus(director).problems, []);
});

test('all rules return at once, however often nftables is flushed', async () => {
  for (let flush = 0; flush < 8; flush++) {
    await director.host.check(['nft', 'flush ruleset']);
    await sleep(2000);
    assert.equal(await countServed(admitted, [['TCP', 22]]), none);
    assert.deepEqual([await countServed(admitted), await countServed(outsider)], [all, none]);
  }
});

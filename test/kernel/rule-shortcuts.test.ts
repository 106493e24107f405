/** Packets skip the trees of iptables where they can. No foreign rule may gain or lose a connection by that. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

const [vip, rip] = ['192.0.2.150', '198.51.100.11'];
const sockets = new LabSockets();
let network: LabNetwork;
let director: LabDirector;

const nat = (words: string) => network.director.check(`iptables -w -t nat ${words}`.split(' '));
const ask = (port = 80) => sockets.ask(network.client, vip, port, { timeoutMs: 1000 });
const untilSeen = (source: string) =>
  until(`the server sees ${source}`, async () => (await ask()).seen === source, { timeoutMs: 60_000 });
const untilShortcuts = (expected: string) =>
  until(`the shortcuts are "${expected}"`, async () => {
    const { stdout } = await network.director.run('nft list table ip lvs-operator'.split(' '));
    return (stdout.match(/(?<=chain early-)\S+/g) ?? []).join() === expected;
  });
/** Sums the packets of the rules that contain the text. */
const count = async (text: string): Promise<number> =>
  (await network.director.check('iptables-save -c -t nat'.split(' ')))
    .split('\n')
    .reduce((sum, line) => sum + (line.includes(text) ? Number.parseInt(line.slice(1), 10) : 0), 0);

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  await sockets.serve(network.realServers[0], 'TCP', 80);
  await network.director.ip(['addr add 198.51.100.2/24 dev eth1']);
  await nat(`-A PREROUTING -p tcp -m addrtype --dst-type LOCAL -j DNAT --to ${rip}:81`);
  const service = virtualService('web', vip, { forwarding: { sourceNAT: true } });
  director = new LabDirector(network.director, {
    'all.yaml': file(labPool, service, realServer('web', rip)),
  });
  await director.start();
  await untilSeen('198.51.100.1');
});

after(async () => {
  await director.stop();
  sockets.close();
  await network.remove();
});

test('a set serves new connections, until a foreign rule precedes the tree', async () => {
  await untilShortcuts('keep,source-nat');
  await nat('-Z');
  await untilSeen('198.51.100.1');
  assert.deepEqual([await count('-j LVS-KEEP'), await count('-j LVS-SNAT')], [0, 0]);
  await nat('-I POSTROUTING -p tcp --dport 80 -j SNAT --to 198.51.100.2');
  await untilSeen('198.51.100.2');
  await nat('-I PREROUTING -p tcp --dport 80');
  await untilShortcuts('');
  await untilSeen('198.51.100.2');
  assert.notEqual(await count('-j LVS-KEEP'), 0);
});

test('foreign DNAT gets no stray packet for another port of the VIP', async () => {
  const toAck =
    'table ip stray { chain out { type filter hook output priority 0; tcp dport 8080 tcp flags set ack; }; }';
  await network.client.check(['nft', toAck]);
  await ask(8080);
  assert.equal(await count('-j DNAT'), 0);
  process.kill(director.pid, 'SIGSTOP');
  try {
    await nat('-D LVS-KEEP-1 2');
    await ask(8080);
    assert.notEqual(await count('-j DNAT'), 0, 'negative control');
  } finally {
    process.kill(director.pid, 'SIGCONT');
  }
});

/** A keepalived pair whose VIPs are the only addresses in their subnets, with routes, a hook and a tracked script. */
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { readStatus, sleep } from '../../kernel/director-eyes.ts';
import { AddressWatch } from '../../kernel/director-pair.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { layOutNetwork, type LabNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { until } from '../../support/until.ts';

const folder = '/tmp/takeover';
const [vip, farClient] = ['203.0.113.10', '198.18.0.1'];
const sockets = new LabSockets();
let network: LabNetwork;
let watch: AddressWatch;
let pair: readonly LabDirector[];

const configure = (index: number): string => `
vrrp_script well {
  script "/usr/bin/test ! -e ${folder}/ill${index}"
  timeout 10
  weight -60
}
vrrp_instance one {
  interface eth0
  virtual_router_id 51
  priority ${150 - 50 * index}
  virtual_ipaddress { ${vip}/24 }
  virtual_ipaddress_excluded { 2001:db8:9::10/64 }
  virtual_routes {
    default via 203.0.113.1
    2001:db8:a::/64 via 2001:db8:9::1 table 7
  }
  virtual_rules {
    from ${vip} table 7
    from 2001:db8:9::10 table 7
  }
  track_script { well }
  notify "${folder}/tell ${index}"
}`;

function runImport(index: number, text = configure(index)) {
  writeFileSync(`${folder}/keepalived.conf`, text);
  const flags = ['--strict', '--directors', '192.0.2.1,192.0.2.2', '--output', `${folder}/${index}`];
  return pair[index].command(['import', 'keepalived', `${folder}/keepalived.conf`, ...flags]);
}

const eventsOf = (index: number): string => readFileSync(`${folder}/events${index}`, 'utf8');
const ask = async () =>
  (await sockets.ask(network.client, vip, 80, { from: farClient, timeoutMs: 3000 })).server;

async function untilEntries(index: number, count: number): Promise<void> {
  const list = 'ip -N route show table all; ip -N -d rule; ip -N -d -6 rule';
  let listed = '';
  await until(
    `it has ${count} routes and rules`,
    async () =>
      (listed = await pair[index].host.check(['sh', '-c', list])).split('proto 18').length === count + 1,
    { intervalMs: 1000, seen: () => listed + pair[index].log },
  );
}

before(async () => {
  network = await layOutNetwork({ realServers: 0, directors: 2 });
  watch = new AddressWatch(network);
  mkdirSync(folder);
  writeFileSync(`${folder}/tell`, `#!/bin/sh\necho $4 >>${folder}/events$1\n`, { mode: 0o755 });
  await network.client.ip(['address add 203.0.113.1/24 dev eth0', `address add ${farClient}/32 dev lo`]);
  // This is what a killed keepalived leaves.
  await network.director.ip([`address add ${vip}/24 dev eth0`, 'route add default via 203.0.113.1 proto 18']);
  for (const [index, host] of network.directors.entries()) {
    writeFileSync(`${folder}/events${index}`, '');
    await sockets.serve(host, 'TCP', 80);
  }
  pair = network.directors.map(
    (host, index) => new LabDirector(host, {}, ['--config', `${folder}/${index}/director.yaml`]),
  );
});

after(async () => {
  sockets.close();
  watch.close();
  await network.remove();
});

it('import counts what would keep this host from serving, also on the backup', async () => {
  chmodSync(`${folder}/tell`, 0o777);
  const { code, stderr } = await runImport(1, configure(1).replace('eth0', 'eth9'));
  chmodSync(`${folder}/tell`, 0o755);
  assert.equal(code, 1);
  assert.match(stderr, /changed: On this host: .* others can write \/tmp\/takeover\/tell/);
  assert.match(stderr, /changed: On this host: .* no interface eth9/);
});

it('the master keeps its subnets, routes and rules, and restores them', async () => {
  for (const [index, director] of pair.entries()) {
    const { code, stderr } = await runImport(index);
    assert.equal(code, 0, stderr);
    director.write('imported.yaml', readFileSync(`${folder}/${index}/manifests/imported.yaml`, 'utf8'));
    await director.start();
    assert.equal(await ask(), 'director');
    await until('it knows its state', () => eventsOf(index) !== '');
  }
  await untilEntries(0, 6);
  assert.match(await network.director.check(['ip', 'route', 'get', farClient]), /src 203\.0\.113\.10/);
  await network.director.ip(['route flush proto 18', `rule del from ${vip}`]);
  await untilEntries(0, 6);
  await pair[0].waitForLog(/routes or rules were restored/);
  assert.equal(await ask(), 'director');
});

it('a restart runs no hook, and applies edited routes beside a wrong one', async () => {
  const file = `${folder}/0/director.yaml`;
  writeFileSync(file, readFileSync(file, 'utf8').replace('via 2001:db8:9::1', 'via nowhere'));
  const events = [0, 1].map(eventsOf);
  for (const director of pair) {
    await director.stop();
    await director.start();
  }
  await untilEntries(0, 5);
  await until('the status has it', () =>
    readStatus(pair[0]).problems.some(({ reason }) => reason === 'RouteFailed'),
  );
  assert.deepEqual(await watch.ownersDuring(vip, () => sleep(15_000)), ['director']);
  assert.deepEqual([0, 1].map(eventsOf), events);
});

it("a script's weight moves all of it, and back", async () => {
  writeFileSync(`${folder}/ill0`, '');
  await untilEntries(1, 6);
  await untilEntries(0, 0);
  await until('the other responds', async () => (await ask()) === 'director2');
  rmSync(`${folder}/ill0`);
  await until('the hooks have run', () => eventsOf(0).endsWith('MASTER\nBACKUP\nMASTER\n'));
});

it('a stop without a restart is an event, and cleanup removes the routes', async () => {
  await pair[1].stop();
  await until('it is told', () => eventsOf(1).endsWith('STOP\n'));
  await pair[1].start();
  await until('it is told again', () => eventsOf(1).endsWith('STOP\nBACKUP\n'));
  await pair[0].stop();
  const { code, stdout } = await pair[0].command(['cleanup', '--state-dir', pair[0].stateDirectory]);
  assert.equal(code, 0, stdout);
  await untilEntries(0, 0);
  await until('the master is told', () => eventsOf(0).endsWith('STOP\n'));
});

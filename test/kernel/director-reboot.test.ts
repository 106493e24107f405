import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { savedTableFile } from '#restart';
import { LabDirector } from '../lab/director-process.ts';
import { lockIptables } from '../lab/iptables-lock.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/** A host that restarts: its kernel has nothing of the director any more, and its disk has everything. */

/** So many that reading them takes longer than everything else at a start. */
const others = 60;
let network: LabNetwork;
let director: LabDirector;
let eyes: Eyes;
const sockets = new LabSockets();
const rips = ['198.51.100.11', '198.51.100.12'];

before(async () => {
  network = await layOutNetwork();
  for (const server of network.realServers) await sockets.serve(server, 'TCP', 80);
  const many = Array.from({ length: others }, (_, index) => [
    `other-${index}.yaml`,
    file(
      virtualService(`other-${index}`, network.routedVip4(1), {
        ports: [{ name: 'http', port: 1000 + index }],
      }),
      realServer(`other-${index}`, rips),
    ),
  ]);
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'web.yaml': file(virtualService('web', network.vip4(0)), realServer('web', rips)),
    'routed.yaml': file(
      virtualService('routed', network.routedVip4(0), { scheduler: 'mh', sourceRanges: ['192.0.2.0/24'] }),
      realServer('routed', rips),
    ),
    'six.yaml': file(virtualService('six', network.vip6(0)), realServer('six', '2001:db8:5::11')),
    ...Object.fromEntries(many),
  });
  await director.start();
  eyes = new Eyes(network.director);
});

after(async () => {
  await director.stop();
  eyes.close();
  sockets.close();
  await network.remove();
});

function hostText(): string {
  const rules = eyes.link.observePacketRules({ isFull: true });
  return [...eyes.tableLines(), ...eyes.addressLines(), JSON.stringify(rules)].join('\n');
}

const saved = (): string => join(director.stateDirectory, savedTableFile);

/** Ends the director and takes everything of it out of the kernel, but not from the disk. */
async function reboot(): Promise<void> {
  await director.stop();
  const disk = `${director.stateDirectory}.disk`;
  cpSync(director.stateDirectory, disk, { recursive: true });
  const cleaned = await director.command(['cleanup', '--state-dir', director.stateDirectory]);
  assert.equal(cleaned.code, 0, cleaned.stderr);
  assert.ok(!existsSync(saved()), 'cleanup leaves nothing that could come back');
  assert.equal(eyes.table().size, 0);
  rmSync(director.stateDirectory, { recursive: true });
  cpSync(disk, director.stateDirectory, { recursive: true });
  rmSync(disk, { recursive: true });
}

/** Starts the director while a client tries and tries. @returns after how many milliseconds it has its first answer */
async function startWithClient(): Promise<number> {
  const startMs = performance.now();
  director.spawn();
  await until('the client has an answer', async () => {
    const { server } = await sockets.ask(network.client, network.vip4(0), 80, { timeoutMs: 200 });
    return server !== undefined;
  });
  return performance.now() - startMs;
}

describe('a host that restarts', () => {
  it('serves what it served before, as soon as the director begins', async () => {
    const goal = hostText();
    await reboot();
    const from = director.log.length;
    const restoredMs = await startWithClient();
    assert.equal(hostText(), goal);
    await director.waitForLog(/director serves +pid=/, { from });
    await sleep(2500);
    assert.match(director.log.slice(from), /the kernel has the table from before the restart/);
    assert.doesNotMatch(
      director.log.slice(from),
      /reconcile applied changes/,
      'the first pass finds nothing to do',
    );
    assert.equal(hostText(), goal);

    // The negative control.
    await reboot();
    rmSync(saved());
    const fromWithout = director.log.length;
    const readMs = await startWithClient();
    console.log(
      `first answer after ${Math.round(restoredMs)} ms; without the saved table ${Math.round(readMs)} ms`,
    );
    // Which one is first on a busy machine depends on the machine, and not who has written the table.
    await director.waitForLog(/reconcile applied changes/, { from: fromWithout });
    await until('everything is there again', () => hostText() === goal);
    await director.waitForLog(/director serves +pid=/, { from: director.log.lastIndexOf('director starts') });
  });

  it('serves no client outside the source ranges while iptables is locked', async () => {
    const vip = network.vip4(1);
    const isServed = async (at, from) =>
      (await sockets.ask(network.client, at, 80, { from, timeoutMs: 2500 })).outcome === 'answered';
    const [admitted, stranger] = [network.client.ip4, '192.0.2.220'];
    await network.client.ip([`address add ${stranger}/24 dev eth0`]);
    director.write(
      'ranged.yaml',
      file(virtualService('ranged', vip, { sourceRanges: [`${admitted}/32`] }), realServer('ranged', rips)),
    );
    await until('it is served', () => isServed(vip, admitted));
    await reboot();
    const unlock = await lockIptables(network.director);
    try {
      await director.start();
      await until('a service without ranges is served', () => isServed(network.vip4(0), stranger));
      assert.equal(await isServed(vip, stranger), false);
      assert.equal(await isServed(vip, admitted), false);
      await director.waitUntil('status names the cause', async () =>
        (await director.status()).stdout.includes('LVS_NETFILTER_UNAVAILABLE'),
      );
      assert.match((await director.status()).stdout, /VirtualService default\/ranged at /);
      assert.match((await director.status()).stdout, /^lvsvs\/ranged +LVS_NETFILTER_UNAVAILABLE/m);
    } finally {
      await unlock();
    }
    await director.waitUntil('it is served again', () => isServed(vip, admitted));
    assert.equal(await isServed(vip, stranger), false);
    await director.waitUntil(
      'the error has ended',
      async () => !(await director.status()).stdout.includes('LVS_NETFILTER_UNAVAILABLE'),
    );
  });

  it('lets nobody in that was down, and removes what was deleted meanwhile', async () => {
    director.write(
      'web.yaml',
      file(virtualService('web', network.vip4(0)), realServer('web', rips, { weight: 0 })),
    );
    await until('it has weight 0', () => eyes.weight(`TCP ${network.vip4(0)}:80`, '198.51.100.11:80') === 0);
    await reboot();
    assert.match(readFileSync(saved(), 'utf8'), /"weight":0/);
    director.remove('routed.yaml');
    await director.start();
    assert.equal(eyes.weight(`TCP ${network.vip4(0)}:80`, '198.51.100.11:80'), 0);
    await until('the deleted service is gone', () => !eyes.table().has(`TCP ${network.routedVip4(0)}:80`));
  });

  it('leaves an address alone that another host has by now', async () => {
    await reboot();
    const vip = network.vip4(0);
    await network.client.ip([`address add ${vip}/24 dev eth0`]);
    await director.start();
    await sleep(1000);
    assert.ok(!eyes.addressLines().some((line) => line.startsWith(`${vip}/`)));
    await network.client.ip([`address del ${vip}/24 dev eth0`]);
  });

  it('closes no port of an address that has become one of the host itself', async () => {
    await reboot();
    const vip = network.routedVip4(1);
    await network.director.ip([`address add ${vip}/24 dev eth1`]);
    await sockets.serve(network.director, 'TCP', 22);
    const from = director.log.length;
    await director.start();
    assert.match(director.log.slice(from), /the saved table is not used +reason=".* is an address of eth1/);
    assert.notEqual((await sockets.ask(network.client, vip, 22)).server, undefined);
    await network.director.ip([`address del ${vip}/24 dev eth1`]);
  });

  it('is not ended by SIGHUP while it starts', async () => {
    await reboot();
    const from = director.log.length;
    const child = director.spawn();
    await until('the table is restored', () => eyes.table().size > 0);
    child.kill('SIGHUP');
    await until(
      'it serves or has ended',
      () => child.signalCode !== null || /director serves +pid=/.test(director.log.slice(from)),
    );
    assert.equal(child.signalCode, null);
  });

  it('starts from the objects alone if the saved table is damaged or of another director', async () => {
    await reboot();
    const from = director.log.length;
    const text = readFileSync(saved(), 'utf8');
    writeFileSync(saved(), text.replace('"weight":0', '"weight":9'));
    await director.start();
    assert.match(
      director.log.slice(from),
      /stored data cannot be used .*table\.json is damaged.* was moved to /,
    );
    assert.match(director.log.slice(from), /reconcile applied changes/);
    assert.equal(eyes.weight(`TCP ${network.vip4(0)}:80`, '198.51.100.11:80'), 0);
  });
});

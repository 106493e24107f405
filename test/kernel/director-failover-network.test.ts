import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import type { LabHost } from '../lab/host.ts';
import type { DirectorHost } from '../lab/network.ts';
import { holdConnections, sendRequests, startServers } from '../lab/traffic.ts';
import { timeUntil, until } from '../support/until.ts';
import { readStatus, sleep, conditionOf } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, countKnownConnections, layOutPair, pairGateway, startPair } from './director-pair.ts';
import { assertMoved, assertUnnoticed, harmOf } from '../site/harm.ts';
import { startEveryMethod, vip } from '../site/set-ups.ts';
import type { Site } from '../site/site.ts';

/** What happens to shared addresses when the network fails, or when others in it misbehave. */

let site: Site;
before(async () => {
  site = await startEveryMethod();
});
after(() => site.remove());

const reasonOf = (host: LabHost) => conditionOf(site.directorOn(host), 'Owner').split(' ')[1];

async function dropVrrp(verb: '-I' | '-D'): Promise<void> {
  for (const host of site.network.directors)
    await host.check(['iptables', verb, 'INPUT', '-p', '112', '-j', 'DROP']);
}

suite('shared addresses', () => {
  test('move when the owner loses its power', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    assertMoved(await harmOf(site, t, () => site.network.unplug(owner)));
    const next = await site.watch.untilOwned(vip);
    assert.notEqual(next, owner);
    await until('the next one says that none could take over from it', () => reasonOf(next) === 'Alone');
    await site.network.plugIn(owner);
  });

  test('are on one host again after directors that did not hear each other do', async (t) => {
    const harm = await harmOf(site, t, async () => {
      await dropVrrp('-I');
      await until('both have it: the control', () => site.watch.owners(vip).length === 2);
      await sleep(3000);
      await dropVrrp('-D');
      const tookMs = await timeUntil('one has it', () => site.watch.owners(vip).length === 1);
      console.log(`one owner after ${tookMs} ms`);
    });
    // While both have the address, answers of real servers may go to the wrong one, and new requests get none.
    assert.equal(harm.broken, 0);
    const job = { host: vip, port: 80, count: 20 };
    // The others of the network learn in a moment who has kept the address.
    const servedMs = await timeUntil(
      'all clients are served',
      async () => (await sendRequests(site.network.client, job)).failed === 0,
    );
    console.log(`all clients were served after ${servedMs} ms`);
  });

  /** The addresses that a host has taken, as the owner says. */
  async function watchThief(
    owner: DirectorHost,
    thief: LabHost,
    device: string,
  ): Promise<() => readonly string[]> {
    const link = await thief.check(['ip', '-o', 'link', 'show', 'dev', device]);
    const hardwareAddress = /link\/ether (\S+)/.exec(link)?.[1] ?? assert.fail();
    return () =>
      readStatus(site.directorOn(owner)).problems.flatMap(({ reason, message }) =>
        reason === 'AddressInUse' && message.includes(hardwareAddress) ? [message.split(' ')[0] ?? ''] : [],
      );
  }

  test('stay when another host takes some of them in silence, and the owner names that host', async () => {
    const owner = await site.watch.untilOwned(vip);
    const stranger = site.network.realServers[2] ?? assert.fail();
    const named = await watchThief(owner, stranger, 'eth1');
    assert.deepEqual(named(), [], 'the control');
    // One of each family. Linux tells nobody of an address that a person adds.
    const taken = [vip, site.network.vip6(1)];
    await stranger.ip(
      taken.map((ip) => `address add ${ip}/${ip.includes(':') ? '128 nodad' : '32'} dev eth1`),
    );
    await until('the owner names it', () => taken.every((ip) => named().includes(ip)));
    assert.deepEqual(named().toSorted(), taken.toSorted());
    assert.deepEqual(site.watch.owners(vip), [owner]);
    await stranger.ip(taken.map((ip) => `address del ${ip}/${ip.includes(':') ? '128' : '32'} dev eth1`));
    await until('it does not any more', () => named().length === 0, { timeoutMs: 120_000 });
  });

  test('stay when another host takes the gateway address of the real servers, and the owner names that host', async () => {
    const owner = await site.watch.untilOwned(vip);
    const stranger = site.network.realServers[2] ?? assert.fail();
    const named = await watchThief(owner, stranger, 'eth0');
    assert.deepEqual(named(), [], 'the control');
    await stranger.ip([`address add ${pairGateway}/32 dev eth0`]);
    await until('the owner names it', () => named().includes(pairGateway));
    assert.equal(reasonOf(owner), 'GatewayInUse');
    assert.deepEqual(site.watch.owners(vip), [owner]);
    await stranger.ip([`address del ${pairGateway}/32 dev eth0`]);
    await until('it does not any more', () => named().length === 0, { timeoutMs: 120_000 });
    assert.equal(reasonOf(owner), 'Elected');
  });

  test('stay when another host speaks VRRP with the same number and a higher priority', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const [stranger] = site.network.realServers;
    assert.ok(stranger);
    const folder = mkdtempSync(join(tmpdir(), 'stranger-'));
    writeFileSync(
      join(folder, 'conf'),
      `global_defs {
  vrrp_version 3
}
vrrp_instance other {
  state MASTER
  interface eth1
  virtual_router_id 77
  priority 200
  advert_int 0.25
  virtual_ipaddress {
    192.0.2.99/32
  }
}
`,
    );
    const files = [`--use-file=${folder}/conf`, `--pid=${folder}/pid`, `--vrrp_pid=${folder}/vrrp`];
    const child = stranger.spawn(['keepalived', '--vrrp', '--dont-fork', '--log-console', ...files]);
    assertUnnoticed(await harmOf(site, t, () => sleep(10_000)));
    assert.match(await stranger.check(['ip', '-o', 'address']), / 192\.0\.2\.99\//);
    child.kill('SIGTERM');
    assert.equal(await site.watch.untilOwned(vip), owner);
  });

  test('move once when the link of the owner flaps', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const harm = await harmOf(site, t, async () => {
      for (let round = 0; round < 5; round++) {
        await site.network.unplug(owner);
        await sleep(1500);
        await site.network.plugIn(owner);
        await sleep(1500);
      }
    });
    assertMoved(harm);
    const next = await site.watch.untilOwned(vip);
    assert.notEqual(next, owner);
    const moves = site.directorOn(next).log.match(/this director has the virtual addresses now/g) ?? [];
    assert.ok(moves.length <= 5, site.directorOn(next).log);
  });

  test('are served after a person has taken one off the owner', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    assertMoved(await harmOf(site, t, () => owner.ip([`address del ${vip}/32 dev ${owner.uplink.device}`])));
    await site.watch.untilOwned(vip);
  });

  test("come after the owner's own address again, when that was removed for a moment", async () => {
    const owner = await site.watch.untilOwned(vip);
    const { device, ip4 } = owner.uplink;
    await owner.ip([`address del ${ip4}/24 dev ${device}`, `address add ${ip4}/24 dev ${device}`]);
    await site.directorOn(owner).waitForLog(/came before the host's own/);
    await sleep(5000);
    await site.watch.untilOwned(vip);
    const listed = await owner.check(['ip', '-4', '-brief', 'address', 'show', device]);
    assert.equal(listed.split(/\s+/)[2], `${ip4}/24`, listed);
    assert.equal((await sendRequests(site.network.client, { host: vip, port: 80, count: 5 })).failed, 0);
  });

  test('move when a network program takes all addresses off the owner, which can take over again', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    const { device, ip4, ip6 } = owner.uplink;
    const harm = await harmOf(site, t, async () => {
      await owner.ip([`address flush dev ${device} scope global`]);
      await sleep(5000);
      await owner.ip([`address add ${ip4}/24 dev ${device}`, `address add ${ip6}/64 dev ${device} nodad`]);
    });
    assertMoved(harm);
    const next = await site.watch.untilOwned(vip);
    assert.notEqual(next, owner);
    await until('the first can take over', () => reasonOf(owner) === 'Standby');
    await site.network.unplug(next);
    await until('it has', () => site.watch.owners(vip).includes(owner));
    await site.network.plugIn(next);
    await site.watch.untilOwned(vip);
  });

  test('move when the interface of the owner is gone, which says so', async (t) => {
    const owner = await site.watch.untilOwned(vip);
    assertMoved(await harmOf(site, t, () => owner.ip([`link del ${owner.uplink.device}`])));
    assert.notEqual(await site.watch.untilOwned(vip), owner);
    await until('it says so', () => reasonOf(owner) === 'NoElection');
    const { conditions } = readStatus(site.directorOn(owner));
    const said = conditions.find(({ type }) => type === 'Owner')?.message;
    assert.match(said ?? '', /^None of the addresses of the directors .* is on this host\./);
  });
});

test('without synchronized connections, open ones end with the owner: the control', async () => {
  const other = await layOutPair();
  await startServers(other.realServers, { echo: [7] });
  const echo = { ports: [{ name: 'echo', port: 7 }] };
  const servers = other.realServers.map(({ rip4 }) => realServer('web', rip4));
  await startPair(
    other,
    { 'web.yaml': file(labPool, virtualService('web', other.vip4(0), echo), ...servers) },
    { synchronizeConnections: false },
  );
  const otherWatch = new AddressWatch(other);
  const owner = await otherWatch.untilOwned(other.vip4(0));
  otherWatch.close();
  const job = { host: other.vip4(0), port: 7, connections: 10, everyMs: 200 };
  const connections = await holdConnections(other.client, job);
  await sleep(6000);
  const known = await countKnownConnections(other);
  assert.deepEqual(
    known,
    other.directors.map((host) => (host === owner ? 10 : 0)),
  );
  await other.unplug(owner);
  await sleep(5000);
  const { broken } = await connections.stop();
  await other.remove();
  assert.ok(broken > 0);
});

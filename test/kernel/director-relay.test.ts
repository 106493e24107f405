import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { countPackets, Moves } from '../site/moves.ts';
import { clients } from '../site/router.ts';
import type { SiteDirector } from '../site/site.ts';
import { countLost, echoPort } from '../site/streams.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';

/** Static routes decide which director gets a packet. The tests build on each other. */

const failover = { gatewayAddresses: [] };
let moves: Moves;
let first: SiteDirector;
let second: SiteDirector;
let third: SiteDirector;

async function openOn(director: SiteDirector, vips?: readonly string[]) {
  await moves.leadTo(director);
  return moves.open(1, vips);
}

describe('the relay for routed VIPs', () => {
  before(async () => {
    moves = await Moves.layOut('announcement=BGP SNAT DR TUN', 3);
    [first, second, third] = moves.site.directors;
    await moves.site.start(undefined, failover);
    await moves.untilRing();
  });

  after(() => moves.site.remove());

  it("leaves a director's own connections alone", async () => {
    await moves.leadTo(first);
    assert.deepEqual(await moves.listBroken(() => Promise.resolve(), 1), []);
    const { arrived, relayed } = await countPackets(first.host);
    assert.ok(arrived > 0);
    assert.equal(relayed, 0);
  });

  it('keeps connections of every age, over two hops', async () => {
    assert.deepEqual(await moves.listBroken(() => moves.leadTo(second), 2), []);
    assert.ok((await countPackets(third.host)).relayed > 0);
  });

  it('carries "fragmentation needed" to the real server, also beside and for a service with mh', async () => {
    const hashed = await moves.addHashed();
    const router = moves.site.network.client;
    await router.ip([
      `route add ${hashed} via ${first.host.uplink.ip4}`,
      `route add ${hashed} via ${second.host.uplink.ip4} table 7`,
      `rule add to ${hashed} ipproto 1 lookup 7`,
    ]);
    await sleep(5000);
    const [alike, streams] = [await openOn(first, [hashed]), await openOn(first)];
    await moves.leadTo(second);
    const narrow = clients.admitted.map((ip) => `${ip} dev far mtu lock 1280`);
    await moves.site.network.client.ip(narrow.map((route) => `route add ${route}`));
    for (const stream of [...alike, ...streams]) {
      for (const server of moves.site.network.realServers) await server.sysctl({ 'net/ipv4/route/flush': 1 });
      stream.send('x'.repeat(20_000));
      assert.equal(await countLost([stream]), 0);
    }
  });

  it('refuses clients outside the source ranges', async () => {
    for (const vip of moves.vips) {
      const from = clients.outsider[Number(vip.includes(':'))];
      const { outcome } = await moves.site.sockets.ask(moves.site.client, vip, echoPort, { from });
      assert.equal(outcome, 'ECONNREFUSED');
    }
  });

  it('reads its own rules back', async () => {
    const { stdout } = await first.command([
      'plan',
      '--manifests',
      first.manifests,
      '--state-dir',
      first.stateDirectory,
      '--config',
      first.configurationFile,
    ]);
    assert.match(stdout, /^No changes/m, await first.host.check(['iptables-save']));
  });

  it('skips a dead director, and sends a packet that no director knows around only twice', async () => {
    const [kept, [lost]] = [await openOn(first), await openOn(third, moves.vips.slice(0, 1))];
    await moves.leadTo(second);
    await moves.site.cutPower(third);
    assert.equal(await countLost(kept), 0);
    await moves.untilRing([first, second]);
    const earlier = await countPackets(first.host);
    lost.socket.resetAndDestroy();
    const countRelayed = async () => (await countPackets(first.host)).relayed - earlier.relayed;
    await until('it has passed', async () => (await countRelayed()) > 0);
    assert.equal(await countLost(kept), 0);
    assert.equal(await countRelayed(), 2);
  });

  it('the control: connections break without it, and it leaves nothing behind', async () => {
    const streams = await openOn(first, moves.services[0].vips);
    await moves.site.startOne(second, { ...failover, relay: 'Off' });
    await moves.untilRing([first]);
    await moves.leadTo(second);
    assert.equal(await countLost(streams), streams.length);
    assert.doesNotMatch(
      await second.host.check(['sh', '-c', 'ip rule; ip neigh; iptables-save']),
      /0x60000008|169\.254\.76\.89/,
    );
  });
});

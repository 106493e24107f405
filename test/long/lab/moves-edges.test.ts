import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { Moves } from '../../site/moves.ts';
import { clients } from '../../site/router.ts';
import type { Site, SiteDirector } from '../../site/site.ts';
import { countLost, countUnanswered, type Stream } from '../../site/streams.ts';
import { until } from '../../support/until.ts';

/** Static routes decide which director gets a packet. The tests build on each other. */

const failover = { gatewayAddresses: [] };
let moves: Moves;
let site: Site;
let first: SiteDirector;
let second: SiteDirector;

async function openOn(director: SiteDirector): Promise<Stream[]> {
  await moves.leadTo(director);
  return moves.open(1);
}

/** Each client ends its side after requests whose responses are too long to arrive without ACKs. */
async function halfClose(streams: readonly Stream[]): Promise<void> {
  for (const stream of streams) {
    stream.send('wait'.repeat(15_000));
    stream.socket.end();
  }
  await sleep(2000);
}

/** Moves busy connections to the second director as soon as it has the VIPs, as a speaker with a session does. */
async function countLostAtStart(start: () => Promise<unknown>): Promise<number> {
  const streams = await openOn(first);
  const talking = setInterval(() => {
    for (const stream of streams) if (stream.isAnswered) stream.send();
  }, 50);
  const isBound = () => moves.vips.every((vip) => site.holds(second, vip));
  const moved = until('it has the VIPs', isBound, { intervalMs: 10 }).then(() => moves.leadTo(second));
  await Promise.all([start(), moved]).finally(() => clearInterval(talking));
  await moves.untilRing();
  const lost = await countLost(streams);
  for (const { socket } of streams) socket.resetAndDestroy();
  return lost;
}

describe('the relay keeps', () => {
  before(async () => {
    moves = await Moves.layOut('announcement=BGP SNAT DR', 2);
    site = moves.site;
    [first, second] = site.directors;
    await site.startOne(first, failover);
    await moves.untilRing([first]);
  });

  after(() => site.remove());

  it('connections that reach a new director in its first moment', async () => {
    assert.equal(await countLostAtStart(() => site.startOne(second, failover)), 0);
  });

  it('own half-closed connections where a firewall drops relayed packets', async () => {
    const firewall = (action: string) =>
      first.host.check(
        `iptables -w -t raw ${action} PREROUTING -p tcp -m ttl --ttl-eq 19 -j DROP`.split(' '),
      );
    const others = await openOn(first);
    await firewall('-I');
    const streams = await openOn(second);
    await halfClose(streams);
    await sleep(15_000);
    site.echo.respond();
    assert.equal(await countUnanswered(streams), 0);
    assert.notEqual(await countLost(others), 0, 'negative control');
    await firewall('-D');
    for (const { socket } of streams) socket.destroy();
    for (const { socket } of others) socket.resetAndDestroy();
  });

  it('half-closed connections whose response takes long', async () => {
    const streams = [...(await openOn(first)), ...(await openOn(second))];
    await halfClose(streams);
    await sleep(30_000);
    site.echo.respond();
    assert.equal(await countUnanswered(streams), 0);
    for (const { socket } of streams) socket.destroy();
  });

  it('a connection from a port that the client has closed on another director', async () => {
    const open = () => site.open(moves.vips[0], 1, () => ({ from: clients.admitted[0], fromPort: 20_000 }));
    await site.client.sysctl({ 'net/ipv4/tcp_fin_timeout': 1 });
    await moves.leadTo(first);
    (await open())[0].socket.destroy();
    await sleep(15_000);
    await moves.leadTo(second);
    const streams = await open();
    await moves.leadTo(first);
    assert.equal(await countLost(streams), 0);
    streams[0].socket.resetAndDestroy();
  });

  it('connections through a crash and a firewall reload in a drain, which waits for half-closed ones', async () => {
    const streams = await openOn(second);
    await site.drain(second);
    await moves.leadTo(first);
    await second.kill();
    assert.equal(await countLost(streams), 0);
    await site.restart(second);
    for (const { host } of site.directors) await host.check(['sh', '-c', 'iptables -w -t raw -F']);
    await sleep(5000);
    assert.equal(await countLost(streams), 0);
    await halfClose(streams);
    const waiting = second.command(['drain', 'director', '--wait', '--state-dir', second.stateDirectory]);
    assert.equal(await Promise.race([waiting, sleep(30_000)]), undefined);
    site.echo.respond();
    assert.equal(await countUnanswered(streams), 0);
    assert.equal((await waiting).code, 0);
    await site.drain(second, 'undrain');
    await sleep(15_000);
  });

  it('connections after the cable of a director has been out for a while', async () => {
    const streams = [...(await openOn(first)), ...(await openOn(second))];
    await site.wire(`set ${second.host.name}-eth0 down`);
    await moves.untilRing([first]);
    await site.wire(`set ${second.host.name}-eth0 up`);
    await moves.untilRing();
    for (const director of site.directors) {
      await moves.leadTo(director);
      assert.equal(await countLost(streams), 0);
    }
  });

  it('connections that reach a director while it restores its table after a reboot', async () => {
    await site.cutPower(second);
    await moves.untilRing([first]);
    assert.equal(await countLostAtStart(() => site.boot(second)), 0);
    assert.match(second.log, /restored/i);
  });
});

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { Moves } from '../../site/moves.ts';
import { startBgp } from '../../site/router.ts';
import type { Site, SiteDirector } from '../../site/site.ts';
import { countLost } from '../../site/streams.ts';

/** Three directors behind a router with ECMP. The tests build on each other. */

const failover = { gatewayAddresses: [] };
let moves: Moves;
let site: Site;
let last: SiteDirector;
let hashed: string;

const drain = () => site.drain(last).then(() => moves.untilRouted(2));
const undrain = () => site.drain(last, 'undrain').then(() => moves.untilRouted(3));

describe('with BGP', () => {
  before(async () => {
    moves = await Moves.layOut('announcement=BGP SNAT DR TUN kubeProxy sysctls=hardened', 3);
    site = moves.site;
    last = site.directors[2];
    hashed = await moves.addHashed();
    await startBgp(site);
    for (const director of site.directors.slice(0, 2)) await site.startOne(director, failover);
    await moves.untilRouted(2);
  });

  after(() => site.remove());

  it('a new director breaks no connection', async () => {
    const add = () => site.startOne(last, failover).then(() => moves.untilRouted(3));
    assert.deepEqual(await moves.listBroken(add), []);
  });

  it('a drain and an undrain break none', async () => {
    assert.deepEqual(await moves.listBroken(drain), []);
    assert.deepEqual(await moves.listBroken(undrain), []);
  });

  it('a rollout breaks none', async () => {
    const throughout = await moves.open(6);
    for (const director of site.directors) {
      const end = () => moves.endPod(director).then(() => moves.untilRouted(2));
      assert.deepEqual(await moves.listBroken(end), []);
      assert.deepEqual(await moves.listBroken(() => director.start().then(() => moves.untilRouted(3))), []);
    }
    assert.equal(await countLost(throughout), 0);
    for (const { socket } of throughout) socket.destroy();
  });

  it('`drain director --wait` waits for idle connections, and the host can then be switched off', async () => {
    const idle = await moves.open(8);
    const waiting = last.command(['drain', 'director', '--wait', '--state-dir', last.stateDirectory]);
    assert.equal(await Promise.race([waiting, sleep(30_000)]), undefined);
    const later = await moves.open(6);
    assert.equal(await countLost(idle), 0);
    for (const { socket } of idle) socket.destroy();
    const { code, stdout, stderr } = await waiting;
    assert.equal(code, 0, stdout + stderr);
    assert.doesNotMatch(stdout + stderr, /Routers still send/);
    await site.cutPower(last);
    assert.equal(await countLost(later), 0);
    // Handshakes are held during an event, and expire after 60 s. So each step gets its own.
    assert.deepEqual(await moves.listBroken(() => site.boot(last)), []);
    assert.deepEqual(await moves.listBroken(undrain), []);
  });

  it('a lost director costs only its own connections, and none with mh', async () => {
    const [streams, withHash] = [await moves.open(10), await moves.open(30, [hashed])];
    const table = await last.host.check(['ipvsadm', '-Lnc']);
    const others = streams.filter(({ socket }) => !table.includes(`:${socket.localPort} `));
    await site.cutPower(last);
    await moves.untilRouted(2);
    assert.ok(others.length > 0);
    assert.equal(await countLost([...others, ...withHash]), 0);
  });

  it('the control: a drain breaks connections of each age and method without the relay', async () => {
    const two = site.directors.slice(0, 2);
    for (const director of two) await site.startOne(director, { ...failover, relay: 'Off' });
    await moves.untilRouted(2);
    const broken = await moves.listBroken(() => site.drain(two[0]).then(() => moves.untilRouted(1)), 15);
    for (const word of ['old', 'opening', 'young', ...moves.vips])
      assert.ok(
        broken.some((one) => one.includes(word)),
        word,
      );
  });
});

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { Moves } from '../../site/moves.ts';
import { startBgp } from '../../site/router.ts';
import type { Site, SiteDirector } from '../../site/site.ts';
import { countLost } from '../../site/streams.ts';

const warning = /No other director is known to take over/;

async function drain(director: SiteDirector): Promise<string> {
  // Directors report to each other every few seconds of the lab's clock.
  await sleep(8000);
  return (await director.command(['drain', 'director', '--state-dir', director.stateDirectory])).stderr;
}

describe('with two directors and BGP', () => {
  let moves: Moves;
  let site: Site;
  let first: SiteDirector;
  let second: SiteDirector;

  before(async () => {
    moves = await Moves.layOut('announcement=BGP SNAT', 2);
    site = moves.site;
    [first, second] = site.directors;
    await startBgp(site);
    await site.start(undefined, { gatewayAddresses: [] });
    await moves.untilRouted(2);
    await moves.untilRing();
  });

  after(() => site.remove());

  it('a move keeps the connections of sticky clients with mh-port', async () => {
    const vip = await moves.addHashed({ persistence: { timeoutSeconds: 600 } });
    await moves.untilRouted(2, [vip]);
    const leadTo = ({ host }: SiteDirector) =>
      site.network.client.ip([`route replace ${vip} via ${host.uplink.ip4}`]);
    const sources = Array.from({ length: 16 }, (_, index) => `198.18.0.${20 + index}`);
    await site.client.ip(sources.map((ip) => `addr add ${ip} dev eth0`));
    const open = (fromPort: number) =>
      site.open(vip, sources.length, (index) => ({ from: sources[index], fromPort }));
    await leadTo(first);
    const streams = await open(21_000);
    await leadTo(second);
    await open(22_000);
    assert.equal(await countLost(streams), 0);
  });

  it('a drain warns only if the other director is drained or has no session', async () => {
    assert.equal(await drain(first), '');
    assert.match(await drain(second), warning);

    for (const director of site.directors) await site.drain(director, 'undrain');
    const { ip4, ip6 } = second.host.uplink;
    await site.network.client.ip([ip4, ip6].map((ip) => `route add blackhole ${ip}`));
    await site.untilSays(second, 'BGPEstablished', 'False SessionDown');
    assert.match(await drain(first), warning);
  });
});

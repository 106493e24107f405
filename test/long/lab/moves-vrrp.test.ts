import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { Moves } from '../../site/moves.ts';
import type { Site, SiteDirector } from '../../site/site.ts';
import { until } from '../../support/until.ts';

for (const { name, row, directors, l2, failover } of [
  { name: 'with VRRP', row: 'NAT SNAT DR TUN', directors: 2, l2: {}, failover: {} },
  {
    name: 'with spread',
    row: 'SNAT DR TUN',
    directors: 3,
    l2: { spread: true },
    failover: { gatewayAddresses: [] },
  },
])
  describe(name, () => {
    let moves: Moves;
    let site: Site;
    const master = async () => (await site.roles(moves.vips[0]))[0];
    const untilReleased = (director: SiteDirector) =>
      until('the VIPs have moved', () =>
        moves.vips.every((vip) => !site.holds(director, vip) && site.watch.owners(vip).length === 1),
      );
    const drain = (director: SiteDirector) => site.drain(director).then(() => untilReleased(director));
    const undrain = (director: SiteDirector) => site.drain(director, 'undrain').then(() => sleep(15_000));

    before(async () => {
      moves = await Moves.layOut(row, directors, l2);
      site = moves.site;
      await site.start(undefined, failover);
      await master();
      await sleep(20_000);
    });

    after(() => site.remove());

    it('a drain and an undrain break no connection', async () => {
      const old = await master();
      assert.deepEqual(await moves.listBroken(() => drain(old), 3), []);
      assert.deepEqual(await moves.listBroken(() => undrain(old), 3), []);
    });

    it('a new pod breaks none, although it takes a while to start', async () => {
      const old = await master();
      let started: Promise<unknown> | undefined;
      const replace = async () => {
        await moves.endPod(old);
        await untilReleased(old);
        started = sleep(15_000).then(() => old.start());
      };
      const broken = await moves.listBroken(replace, 3);
      await started;
      await sleep(15_000);
      assert.deepEqual(broken, []);
    });

    it('the control: handshakes break if the sync of the old master does not arrive', async () => {
      // With spread, the directors of the tests above take their VIPs back after a minute, and sync the handshakes.
      await sleep(60_000);
      const [vip] = moves.vips.toReversed();
      const [old] = await site.roles(vip);
      const silently = async () => {
        await old.host.check('iptables -w -t mangle -A OUTPUT -p udp --dport 8848 -j DROP'.split(' '));
        await drain(old);
      };
      const broken = await moves.listBroken(silently, 1, [vip]);
      assert.ok(broken.includes(`opening ${vip}: ECONNRESET`), `broken: ${broken.join()}`);
    });
  });

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import { tunnelHardwareAddress } from '#host-network';
import { sleep } from '../../kernel/director-eyes.ts';
import { Moves } from '../../site/moves.ts';
import type { Site, SiteDirector } from '../../site/site.ts';
import { countLost, echoPort } from '../../site/streams.ts';

/** The second of three directors is behind the router. Without NAT, directors do not forward, and send copies. */

const directors = ['192.0.2.1', '192.0.3.2', '192.0.2.3'];

for (const row of ['SNAT DR TUN firewall=ufw kubeProxy sysctls=hardened', 'DR'])
  describe(`directors in two subnets, with ${row}`, () => {
    let moves: Moves;
    let site: Site;
    let first: SiteDirector;
    let distant: SiteDirector;
    let third: SiteDirector;
    const leadAway = () => moves.leadTo(distant, [directors[1], distant.host.uplink.ip6]);

    before(async () => {
      moves = await Moves.layOut(`announcement=BGP ${row}`, 3);
      site = moves.site;
      [first, distant, third] = site.directors;
      await site.network.client.ip(['addr add 192.0.3.200/24 dev eth0']);
      await site.network.client.sysctl({
        'net/ipv4/conf/all/send_redirects': 0,
        'net/ipv4/conf/eth0/send_redirects': 0,
      });
      await distant.host.ip([
        'addr del 192.0.2.2/24 dev eth0',
        `addr add ${directors[1]}/24 dev eth0`,
        'route replace default via 192.0.3.200',
      ]);
      for (const { host } of site.directors)
        await host.sysctl({ 'net/ipv4/ip_forward': 0, 'net/ipv6/conf/all/forwarding': 0 });
      await site.start(undefined, { directors, gatewayAddresses: [] });
      await moves.untilRing([first, third]);
    });

    after(() => site.remove());

    it('relay only within a subnet by default, and `status` suggests more', async () => {
      await moves.leadTo(first);
      const streams = await moves.open(1);
      await moves.leadTo(third);
      assert.equal(await countLost(streams), 0);
      await leadAway();
      assert.equal(await countLost(streams), streams.length);
      assert.match((await first.status()).stdout, /AcrossSubnets/);
      const scheduling = await first.host.check(['cat', '/proc/sys/net/ipv4/vs/schedule_icmp']);
      assert.equal(scheduling.trim(), '1', 'IPVS still schedules the ICMP errors that are not relayed');
    });

    it('keep connections of every age with AcrossSubnets', async () => {
      await site.start(undefined, { directors, gatewayAddresses: [], relay: 'AcrossSubnets' });
      await moves.untilRing();
      await moves.leadTo(third);
      assert.deepEqual(await moves.listBroken(leadAway, 2), []);
      assert.doesNotMatch((await first.status()).stdout, /AcrossSubnets/);
    });

    it('carry full-size packets, and leave the path MTU of IPv4 alone', async () => {
      await moves.leadTo(third);
      const vips = moves.services.flatMap((service) => (service.method === 'TUN' ? [] : service.vips));
      const streams = await moves.open(1, vips);
      await leadAway();
      for (const stream of streams) stream.send('x'.repeat(50_000));
      assert.equal(await countLost(streams), 0);
      for (const vip of vips.filter((ip) => !ip.includes(':')))
        assert.doesNotMatch(await site.client.check(['ip', 'route', 'get', vip]), /mtu/);
    });

    it("unwrap only directors' packets, and only those of connections to VIPs", async () => {
      const [router, [vip]] = [site.network.client, moves.vips];
      const aim = (ip: string, device: string) => [
        `neigh replace ${ip} lladdr ${tunnelHardwareAddress(parseIpAddress(directors[0]))} dev ${device}`,
        `route replace ${ip} dev ${device}`,
      ];
      const count = async (chain: string) =>
        [
          ...(await first.host.check(['iptables-save', '-c'])).matchAll(
            new RegExp(`^\\[(\\d+):.* ${chain} .*DROP`, 'gm'),
          ),
        ].map(([, packets]) => Number(packets));
      const [earlier] = await count('LVS-PEERS-3');
      await router.ip([
        `link add other up type vxlan id ${0x4c56} remote ${directors[0]} dstport 8846`,
        ...aim(vip, 'other'),
      ]);
      await site.sockets.ask(router, vip, echoPort, { timeoutMs: 500 });
      await router.ip(['link del other']);
      assert.ok((await count('LVS-PEERS-3'))[0] > earlier);
      assert.deepEqual(await count('LVS-ENTER'), [0, 0]);
      const { ip4 } = first.host.inside;
      await distant.host.ip(aim(ip4, 'lvs-relay'));
      for (const protocol of ['TCP', 'UDP'] as const)
        await site.sockets.ask(distant.host, ip4, echoPort, { protocol, timeoutMs: 500 });
      assert.deepEqual(await count('LVS-ENTER'), [1, 1]);
    });

    it('keep a director without a process in the ring, and skip a dead one', async () => {
      await moves.leadTo(third);
      const beyond = await moves.open(1);
      await moves.leadTo(first);
      const own = await moves.open(1);
      await leadAway();
      await first.stop();
      await sleep(15_000);
      assert.equal(await countLost(own), 0);
      await site.cutPower(first);
      assert.equal(await countLost(beyond), 0);
    });
  });

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sleep } from '../../kernel/director-eyes.ts';
import { AddressWatch, startPair } from '../../kernel/director-pair.ts';
import { assertEchoes, interceptManifest, InterceptRig, untilServing } from '../../kernel/intercept-rig.ts';
import { inBothFamilies } from '../../lab/cache-site.ts';
import { layOutNetwork } from '../../lab/network.ts';

const ofClients = ['192.0.2.254', '2001:db8:c::fe'] as const;
const ofServers = ['198.51.100.254', '2001:db8:5::fe'] as const;
const routes = (gateways: readonly string[]): string[] =>
  gateways.map((ip) => `route replace default via ${ip}`);

for (const synchronizeConnections of [true, false])
  it(`a firewalled pair without VIPs fails over ${synchronizeConnections ? 'with' : 'without'} sync`, async (t) => {
    const rig = await InterceptRig.start(await layOutNetwork({ directors: 2 }));
    const { site } = rig;
    const watch = new AddressWatch(site);
    t.after(() => {
      watch.close();
      return rig.remove();
    });
    await site.client.ip(routes(ofClients));
    for (const server of site.realServers) await server.ip(routes(ofServers));
    // The caches respond directly, which strict reverse path filtering needs.
    for (const cache of site.caches)
      await cache.ip(['route add 192.0.2.0/24 dev eth1', 'route add 2001:db8:c::/64 dev eth1']);
    for (const host of site.directors) {
      await host.sysctl({ 'net/ipv4/conf/all/rp_filter': 1, 'net/ipv4/conf/all/src_valid_mark': 1 });
      await inBothFamilies(
        host,
        '-A INPUT -p ipv6-icmp -j ACCEPT',
        '-A INPUT -i lo -j ACCEPT',
        '-P INPUT DROP',
      );
    }
    const pair = await startPair(
      site,
      { 'cache.yaml': interceptManifest() },
      { gatewayAddresses: [...ofClients, ...ofServers], synchronizeConnections },
    );
    for (const director of pair) await untilServing(director, 4);
    const host = await watch.untilOwned(ofClients[0]);
    const backup = pair.find((one) => one.host !== host) ?? assert.fail();
    await rig.untilResponds('cache', backup);
    await sleep(10_000);
    const held = await rig.hold();
    await sleep(5000);

    await site.unplug(host);
    await rig.untilResponds('cache', backup);
    if (!synchronizeConnections) return assert.rejects(assertEchoes(held), /the echo/);
    await assertEchoes(held);

    await site.plugIn(host);
    await sleep(20_000);
    const open = await rig.hold();
    await sleep(5000);
    const drained = await backup.command([
      'drain',
      'director',
      '--wait',
      '--state-dir',
      backup.stateDirectory,
    ]);
    assert.equal(drained.code, 0, drained.stdout + drained.stderr);
    assert.deepEqual(watch.owners(ofClients[0]), [host]);
    await assertEchoes(open);
  });

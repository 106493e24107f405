/** A host with the Debian package and a BGPPeer without BFD shuts down, with no drain before. */
import assert from 'node:assert/strict';
import { copyFileSync, existsSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { FrrRouter, rarely, routerAsn } from '../../kernel/bgp-peer-rig.ts';
import { clusterPool, file, objectText, realServer, virtualService } from '../../kernel/director-objects.ts';
import { layOutNetwork, type LabNetwork } from '../../lab/network.ts';
import { SystemdHost } from '../../lab/systemd-host.ts';
import { until } from '../../support/until.ts';

/** Takes the uplink down when ifupdown would. */
const networking = `[Unit]
Wants=network.target
Before=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=ip link set eth0 down
`;

let network: LabNetwork;
let router: FrrRouter;
before(async () => {
  network = await layOutNetwork({ realServers: 1, directors: 2 });
  const neighbours = network.directors.map(({ uplink }) => [uplink.ip4, ['remote-as 64512']]);
  router = await FrrRouter.start(network, Object.fromEntries(neighbours));
});
after(() => network.remove());

for (const [index, isControl] of [false, true].entries())
  test(
    isControl
      ? 'without its unit, the route outlives the host'
      : 'a shutdown withdraws before the network ends',
    async () => {
      const [host, vip] = [network.directors[index], network.routedVip4(index)];
      const debian = await SystemdHost.boot(host);
      const libraries = (await host.check(['ldd', '/usr/sbin/bird'])).match(/(?<==> )\/\S+/g) ?? [];
      for (const path of ['/usr/sbin/bird', ...libraries])
        if (!existsSync(debian.pathOf(path))) copyFileSync(path, debian.pathOf(path));
      debian.write('/etc/systemd/system/networking.service', networking);
      await debian.check('dpkg --install /packages/first/*.deb');
      const manifests = file(
        objectText('AddressPool', 'lab', { ...clusterPool, announce: { routed: {} } }),
        objectText('BGPPeer', 'router', { address: network.client.ip4, asn: routerAsn, localASN: 64512 }),
        virtualService('web', vip),
        realServer('web', network.realServers[0].rip4),
      );
      debian.write('/etc/lvs-operator/manifests/all.yaml', manifests);
      if (isControl) await debian.check('systemctl mask lvs-operator-withdraw');
      await debian.check('systemctl start networking lvs-operator-director');
      await router.untilRouted(vip, [host]);
      await debian.check('systemctl restart lvs-operator-director');
      assert.equal((await router.session(host.uplink.ip4)).drops, 0, 'a restart ends no session');

      await debian.run('systemctl poweroff');
      await until('the host is off', () => !existsSync(debian.pathOf('/etc')), rarely);
      assert.equal((await router.paths(vip)).length, isControl ? 1 : 0);
    },
  );

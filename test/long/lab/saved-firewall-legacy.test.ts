import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterPool, file, objectText, realServer, virtualService } from '../../kernel/director-objects.ts';
import { formatConfiguration } from '../../lab/manifests.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { SystemdHost } from '../../lab/systemd-host.ts';
import { until } from '../../support/until.ts';

const loader = `[Unit]
DefaultDependencies=no
Wants=network-pre.target
Before=network-pre.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=iptables-legacy-restore --wait 60 /etc/iptables.rules
`;

test('without nftables, a firewall that was saved with the rules of the relay loads at the next boot', async (t) => {
  const network = await layOutNetwork({ realServers: 1 });
  t.after(() => network.remove());
  const debian = await SystemdHost.boot(network.director);
  const ban = '-A INPUT -s 203.0.113.9/32 -j DROP';
  debian.write('/etc/systemd/system/netfilter-persistent.service', loader);
  debian.write(
    '/etc/systemd/system/boot.target',
    '[Unit]\nWants=netfilter-persistent.service lvs-operator-director.service\n',
  );
  await debian.check(`dpkg --install /packages/first/*.deb; iptables-legacy ${ban}`);
  const manifests = file(
    objectText('AddressPool', 'lab', { ...clusterPool, announce: { routed: {} } }),
    virtualService('web', network.routedVip4(0)),
    realServer('web', network.realServers[0].rip4),
  );
  debian.write('/etc/lvs-operator/manifests/all.yaml', manifests);
  debian.write(
    '/etc/lvs-operator/director.yaml',
    formatConfiguration({ failover: { directors: ['192.0.2.1', '192.0.2.2'] } }),
  );
  await debian.check('systemctl start lvs-operator-director');
  const save = () => debian.check('iptables-legacy-save | tee /etc/iptables.rules');
  await until('the rules name a set', async () => (await save()).includes('lvs-open4'), { intervalMs: 2000 });
  await debian.check('systemctl stop lvs-operator-director; lvs-operator cleanup; iptables-legacy -F');
  const control = await debian.run('iptables-legacy-restore /etc/iptables.rules');
  assert.match(control.stderr, /lvs-open4 doesn't exist/);

  await debian.check('iptables-legacy -F; systemctl start boot.target');
  assert.equal(
    await debian.check('systemctl show --value --property=Result netfilter-persistent'),
    'success',
    await debian.check('journalctl --no-pager --lines=30'),
  );
  assert.ok((await save()).includes(ban));
});

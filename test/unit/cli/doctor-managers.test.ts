/** test/long/machine/network-managers.ts runs the real ones. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { checkManagerSettings } from '../../../src/admin/doctor/check-managers.ts';
import { temporaryFolder } from '../objects/manifests/temporary-folder.ts';

const links = [
  { index: 2, name: 'eth0' },
  { index: 3, name: 'lvs-in' },
];
const netplan = { 'run/systemd/netif/links/2': 'NETWORK_FILE=/run/systemd/network/10-netplan.network\n' };
const settled = {
  ...netplan,
  'run/systemd/network/10-netplan.network': 'KeepConfiguration=no',
  'etc/systemd/network/10-netplan.network.d/a.conf': 'KeepConfiguration = true',
  'etc/systemd/networkd.conf': '#ManageForeignRoutingPolicyRules=yes\nManageForeignRoutingPolicyRules=no',
  'usr/lib/systemd/networkd.conf.d/a.conf': 'ManageForeignRoutes=no',
};

const hosts: readonly [string, string, Record<string, string>, RegExp][] = [
  ['a stopped networkd', 'sshd', netplan, /^ok No network manager/],
  [
    'the defaults of networkd',
    'systemd-network',
    netplan,
    /^warning .*10-netplan\.network\.d.*\nwarning .*Routes=no.*Rules=no/,
  ],
  ['all its settings', 'systemd-network', settled, /^ok systemd-networkd.*$/],
  [
    'a hidden drop-in',
    'systemd-network',
    { ...settled, 'etc/systemd/networkd.conf.d/a.conf': '' },
    /^warning .*"ManageForeignRoutes=no" into.*$/,
  ],
  [
    'a later drop-in',
    'systemd-network',
    { ...settled, 'run/systemd/network/10-netplan.network.d/b.conf': 'KeepConfiguration=static' },
    /^warning .*KeepConfiguration=yes.*$/,
  ],
  [
    'Flatcar',
    'systemd-network',
    { ...settled, 'run/systemd/netif/links/3': 'NETWORK_FILE=/zz.network' },
    /^warning .*lvs-in.*Unmanaged=yes.*$/,
  ],
  [
    'NetworkManager',
    'NetworkManager',
    { 'run/NetworkManager/devices/2': 'managed=true' },
    /^ok NetworkManager manages eth0\./,
  ],
  ['ifupdown', 'sshd', { 'run/network/ifstate': 'lo=lo\neth0=eth0' }, /^ok ifupdown manages eth0,/],
];

for (const [what, program, files, expected] of hosts)
  it(`doctor judges a host with ${what}`, () => {
    using folder = temporaryFolder(files);
    const outcomes = checkManagerSettings({
      links,
      uplinks: ['eth0'],
      processes: [program],
      root: folder.path,
    });
    assert.match(outcomes.map((outcome) => Object.values(outcome).join(' ')).join('\n'), expected);
  });

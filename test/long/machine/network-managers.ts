/** The package on a master whose interfaces belong to the real systemd-networkd, and then to NetworkManager. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CheckResult } from '#doctor';
import { blocksOf } from '../../docs/pages.ts';
import type { SystemdHost } from '../../lab/systemd-host.ts';
import { readLog, writeFile, type PackagePair } from './package-pair.ts';

let pair: PackagePair;
let host: SystemdHost;

const restartNetworkd =
  'systemctl restart systemd-networkd; /usr/lib/systemd/systemd-networkd-wait-online -i eth0 -i eth1';
const readNetwork = () =>
  host.check(
    "{ ip -o address show scope global | tr -s ' ' | cut -d ' ' -f 2,4; ip rule; ip route show table all proto 76; } | sort",
  );

async function askDoctor(): Promise<string> {
  const { findings } = JSON.parse((await host.run('lvs-operator doctor -o json')).stdout) as {
    findings: CheckResult[];
  };
  return findings
    .flatMap((one) => (one.check === 'network' ? Object.values(one).slice(1).join(' ') : []))
    .join('\n');
}

/** Writes the manual's files for a network manager. */
function followManual(manager: string): void {
  for (const { heading, label = '', text } of blocksOf('docs/reference/network-managers.md'))
    if (heading === manager)
      for (const device of ['eth0', 'eth1']) writeFile(host, label.replace('eth0', device), text);
}

/** Requires that the master stays, and ends with all its addresses, routes and connections. @returns what it logged */
async function survive(command: string): Promise<string> {
  const held = await pair.services.hold();
  const [whole, { length }] = [await readNetwork(), await readLog(host)];
  const running = host.check(command).then(() => true);
  do assert.deepEqual(await held.listBroken(), []);
  while (!(await Promise.race([running, sleep(100)])));
  await pair.until('all is back', async () => (await readNetwork()) === whole);
  assert.deepEqual([await held.listBroken(), (await pair.services.ask()).failed], [[], []]);
  held.close();
  const log = (await readLog(host)).slice(length);
  assert.doesNotMatch(log, /given up/);
  return log;
}

async function startNetworkd(): Promise<void> {
  await pair.serve();
  host = pair.master;
  const { uplink, inside } = pair.network.directors[pair.hosts.indexOf(host)] ?? assert.fail();
  for (const { device, ip4, ip6 } of [uplink, inside]) {
    writeFile(
      host,
      `/etc/systemd/network/10-${device}.network`,
      `[Match]\nName=${device}\n[Network]\nAddress=${ip4}/24\nAddress=${ip6}/64\nIPv6AcceptRA=no\n`,
    );
    writeFile(
      host,
      `/etc/NetworkManager/system-connections/${device}.nmconnection`,
      `[connection]\nid=wired-${device}\ntype=ethernet\ninterface-name=${device}\n` +
        `[ipv4]\nmethod=manual\naddress1=${ip4}/24\n[ipv6]\nmethod=manual\naddress1=${ip6}/64\n`,
    );
  }
  await host.check(`chmod 600 /etc/NetworkManager/system-connections/*; ${restartNetworkd}`);
  await becomeMaster();
}

/** A manager that takes an interface over may remove the host's own address, which moves the VIPs. */
async function becomeMaster(): Promise<void> {
  await pair.untilServed();
  await pair.untilSettled();
  const other = pair.hosts.find((one) => one !== host) ?? assert.fail();
  await other.check('lvs-operator drain director');
  await pair.until('it is the master', () => pair.master === host);
  await other.check('lvs-operator undrain director');
  await pair.untilServed();
  await pair.untilRelaying();
}

export function describeNetworkManagers(shared: PackagePair): void {
  pair = shared;
  describe('beside a network manager', () => {
    before(startNetworkd);

    it('the master restores what a restart of systemd-networkd removes, and doctor names the settings', async () => {
      const log = await survive(restartNetworkd);
      assert.match(log, /restored what.*VIP 192\.0\.2\.15/);
      assert.match(log, /restored what.*rule from eth0/);
      assert.match(
        await askDoctor(),
        /^warning systemd-networkd .*KeepConfiguration=yes.*10-eth0\.network\.d[^]*ManageForeignRoutes=no/,
      );
    });

    it("with the manual's settings, systemd-networkd removes nothing", async () => {
      followManual('systemd-networkd');
      assert.doesNotMatch(await survive(restartNetworkd), /restored what/);
      assert.match(await askDoctor(), /^ok systemd-networkd leaves[^\n]*$/);
    });

    it("the manual's file keeps Flatcar's DHCP off the director's interfaces", async (t) => {
      t.after(() => host.check('ip link del lvs-in'));
      const catchAll = '[Match]\nType=ether\nDriver=!dummy veth\n[Network]\nDHCP=yes\n';
      writeFile(host, '/etc/systemd/network/zz-default.network', catchAll);
      await host.check(`rm -f /etc/systemd/network/00-lvs-operator.network; ${restartNetworkd}
    ip link add lvs-in link eth0 arp off type macvlan`);
      await pair.until('doctor warns', async () => /lvs-in, by .*Unmanaged=yes/.test(await askDoctor()));
      followManual('systemd-networkd');
      await host.check(restartNetworkd);
      assert.match(await host.check('networkctl list lvs-in'), /unmanaged/);
      assert.match(await askDoctor(), /^ok systemd-networkd leaves[^\n]*$/);
    });

    it('one director serves after NetworkManager has activated its profiles', async () => {
      await host.check(`systemctl stop systemd-networkd.socket systemd-networkd; systemctl start NetworkManager
    nm-online -s; nmcli connection up wired-eth0; nmcli connection up wired-eth1`);
      await becomeMaster();
    });

    it('the master restores what NetworkManager removes when it applies a profile again, or restarts', async () => {
      assert.match(
        await survive('nmcli device reapply eth0; nmcli device reapply eth1'),
        /restored what.*VIP/,
      );
      await survive('systemctl restart NetworkManager; nm-online -s');
    });

    it("doctor names the setting that keeps NetworkManager off the director's interfaces", async () => {
      await host.check('ip link add lvs0 up type dummy; ip address add 203.0.113.1/32 dev lvs0');
      await pair.until('it warns', async () =>
        /^warning NetworkManager .*lvs0.*unmanaged-devices/.test(await askDoctor()),
      );
      followManual('NetworkManager');
      await host.check('systemctl reload NetworkManager');
      await pair.until('it is content', async () =>
        (await askDoctor()).startsWith('ok NetworkManager manages eth0, eth1.'),
      );
    });
  });
}

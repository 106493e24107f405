/** `lvs-operator doctor` on a host with real faults. The tests build on each other, from a fresh kernel. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { CheckResult } from '#doctor';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { formatConfiguration, formatManifest, manifestFolder } from '../lab/manifests.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { objectText } from './director-objects.ts';

const config = '/tmp/director.yaml';

describe('doctor', () => {
  let network: LabNetwork;
  let director: LabDirector;
  const service = (scheduler: string) => ({
    name: 'web',
    service: { addresses: [{ ip: network.vip4(0) }], ports: [{ port: 80 }], scheduler },
    realServers: [{ addresses: ['198.51.100.11'] }],
  });

  before(async () => {
    network = await layOutNetwork({ realServers: 0 });
    // The lab sees the units of the machine that it runs on.
    if (existsSync('/etc/systemd'))
      await network.director.check(['mount', '-t', 'tmpfs', 'none', '/etc/systemd']);
    director = new LabDirector(network.director, manifestFolder([service('wlc')]), ['--config', config]);
  });
  after(() => network.remove());

  /**
   * @param prefix a command that runs the doctor
   * @returns the exit status, and a line for each finding
   */
  async function examine(settings: Record<string, unknown>, prefix: readonly string[] = []) {
    writeFileSync(config, formatConfiguration(settings));
    const { code, stdout, stderr } = await network.director.run([
      ...prefix,
      process.execPath,
      productFile,
      'doctor',
      '-o',
      'json',
      '--config',
      config,
      '--manifests',
      director.manifests,
      '--state-dir',
      director.stateDirectory,
    ]);
    assert.equal(stderr, '');
    const { findings } = JSON.parse(stdout) as { findings: CheckResult[] };
    const lines = findings.map(
      (one) => `${one.status} ${one.check}: ${one.message}${one.status === 'ok' ? '' : ` => ${one.remedy}`}`,
    );
    return { code, text: lines.join('\n') };
  }

  function assertLines(text: string, patterns: readonly RegExp[]): void {
    for (const pattern of patterns) assert.match(text, new RegExp(`^${pattern.source}`, 'm'));
  }

  it('passes a fresh host, and loads no module', async () => {
    const modules = readFileSync('/proc/modules', 'utf8');
    const { code, text } = await examine({});
    assertLines(text, [
      /ok ipvs: The module ip_vs is installed, and not loaded yet/,
      /ok schedulers: Available: rr, wrr, lc, wlc, .*mh/,
      /ok uplinks: eth0 \(192\.0\.2\.0\/24, 2001:db8:c::\/64\), eth1 /,
      /ok iptables: .* nft_chain_nat, so the director falls back to iptables-legacy/,
      /ok keepalived: Keepalived v2/,
      /ok conflicts: /,
      /ok state: \S+ can be created/,
    ]);
    assert.equal(code, 0, text);
    assert.equal(readFileSync('/proc/modules', 'utf8'), modules);
  });

  it('finds missing programs, modules and capabilities, and read-only files', async () => {
    director.write('web.yaml', formatManifest(service('sed')));
    const passwordSecretRef = { namespace: 'lab', name: 'bgp' };
    director.write(
      'peer.yaml',
      objectText('BGPPeer', 'r', { address: '192.0.2.200', asn: 1, localASN: 2, passwordSecretRef }),
    );
    mkdirSync('/run/modprobe.d');
    writeFileSync('/run/modprobe.d/forbid.conf', 'install ip_vs_sed /bin/false\ninstall xt_ipvs /bin/true\n');
    const folder = dirname(director.stateDirectory);
    const hide = [
      'mkdir /tmp/sbin && cp -a /usr/sbin/modprobe /usr/sbin/*tables* /tmp/sbin',
      'mount --bind /tmp/sbin /usr/sbin',
      'mount --bind -o ro /proc/sys /proc/sys',
      `mount --bind -o ro ${folder} ${folder}`,
      'exec setpriv --bounding-set=-net_raw "$@"',
    ].join(' && ');
    const failover = { directors: ['192.0.2.7', '192.0.2.8'] };
    const settings = { netfilter: 'Legacy', failover, uplinks: [{ interface: 'bond0' }] };
    const { code, text } = await examine(settings, ['unshare', '--mount', 'sh', '-c', hide, 'sh']);
    writeFileSync('/run/modprobe.d/forbid.conf', '');
    director.remove('peer.yaml');
    assertLines(text, [
      /error state: .* cannot be written \(EROFS\)/,
      /error capabilities: This process lacks CAP_NET_RAW,/,
      /error schedulers: The manifests use sed, .* => Loading is forbidden by an "install" line/,
      /warning sysctls: .* cannot be written \(EROFS\)/,
      /warning iptables: The director uses iptables-legacy\. The kernel cannot load xt_ipvs,/,
      /error uplinks: The uplink "bond0" .* => Interfaces here: lo, eth0, eth1/,
      /error failover: None of the addresses of the directors /,
      /error keepalived: keepalived is not installed .* => Install the package keepalived/,
      /error bgp: BIRD is not installed, and this host has 1 BGPPeer\. => Install the package bird2/,
      /error bgp: The password of BGPPeer r is missing\. => .*certificates\/lab\/bgp\/password/,
      /ok haproxy: Not installed/,
    ]);
    assert.equal(code, 1);
  });

  it("takes a running director and its keepalived for what they are, but not another program's", async () => {
    const settings = { failover: { directors: ['192.0.2.1', '192.0.2.2'] } };
    writeFileSync(config, formatConfiguration(settings));
    await director.start();
    const pidFile = `${director.stateDirectory}/keepalived.pid`;
    await director.waitUntil('keepalived', () => Promise.resolve(existsSync(pidFile)));
    assertLines((await examine(settings)).text, [
      /ok state: A director \(pid \d+\) is running/,
      /ok ipvs: IPVS is loaded/,
      /ok iptables: The director uses iptables-legacy\.$/,
      /ok failover: VRRP runs on eth0, from 192\.0\.2\.1/,
      /ok conflicts: /,
    ]);

    await director.stop();
    process.kill(Number(readFileSync(pidFile, 'utf8')));
    writeFileSync('/tmp/other.conf', 'global_defs {\n}\n');
    network.director.spawn(['keepalived', '--check', '--dont-fork', '--use-file=/tmp/other.conf']);
    await network.director.ip(['link add kube-ipvs0 type dummy']);
    await network.director.check(['ipvsadm', '-A', '-t', '192.0.2.99:80']);
    const { code, text } = await examine({
      netfilter: 'Nft',
      failover: { directors: ['192.0.2.1', '203.0.113.2'] },
    });
    assertLines(text, [
      /warning ipvs: IPVS has 1 virtual service of another program/,
      /warning iptables: The director uses iptables-nft\. The kernel cannot load nft_chain_nat,.* "netfilter: Auto"/,
      /warning iptables: iptables-legacy has rules too/,
      /warning failover: The director 203\.0\.113\.2 is not in the network of eth0/,
      /warning conflicts: This host runs kube-proxy in ipvs mode .* => Run it in nftables or iptables mode/,
      /warning conflicts: This host runs keepalived, .* => Remove its virtual_server blocks/,
    ]);
    assert.equal(code, 0, text);
  });

  it('helps without root, and says what it could not check', async () => {
    const nobody = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'];
    const { code, text } = await examine({ failover: { directors: ['192.0.2.1', '192.0.2.2'] } }, nobody);
    assertLines(text, [
      /skipped manifests: This user cannot read .* => Run this command as root/,
      /warning capabilities: This process lacks CAP_NET_ADMIN and CAP_NET_RAW/,
      /ok ipvs: IPVS is loaded/,
      /ok schedulers: /,
      /skipped iptables: /,
      /ok failover: /,
      /warning conflicts: This host runs keepalived/,
    ]);
    assert.equal(code, 0, text);
  });
});

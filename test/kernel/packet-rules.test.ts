import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, suite, test } from 'node:test';
import { parseIpAddress } from '#base';
import { emptyPacketRules, normalizePacketRules } from '#host-network';
import { NativeFirewalls } from '../../src/kernel/host-network/netfilter/native-firewalls.ts';
import { NftablesClient } from '../../src/kernel/host-network/netfilter/nftables-client.ts';
import { RingSets } from '../../src/kernel/host-network/netfilter/ring-sets.ts';
import { inNetns, loadLibc } from '#netlink';
import { openLinkOn } from './link-hosts.ts';
import { LabDirector } from '../lab/director-process.ts';
import { manifestFolder, type ServiceManifest } from '../lab/manifests.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets, type Answer } from '../lab/sockets.ts';

/**
 * Packet rules as every current distribution writes them, by iptables-nft into nf_tables, and proven by traffic.
 * One director, started once, serves every test in turn.
 */

const port = 80;
const secondPort = 443;
const kubeletPort = 10250;
/** More addresses of the client, which are in no source range. */
const strangers = ['192.0.2.201', '2001:db8:c::c9'] as const;

let network: LabNetwork;
let sockets: LabSockets;
let director: LabDirector;
/** What other programs had written before the first director came. */
let foreignRules: string;

/** The VIPs of a service, one of each family. */
const vipsOf = (n: number): [string, string] => [network.vip4(n), network.vip6(n)];
const [plain, fullNat, ranged, grouped, tunnelled] = [0, 1, 2, 3, 4];

function manifests(): ServiceManifest[] {
  const realServers = network.realServers.map(({ rip4, rip6 }) => ({ addresses: [rip4, rip6] }));
  const service = (
    n: number,
    name: string,
    spec: Readonly<Record<string, unknown>> = {},
  ): ServiceManifest => ({
    name,
    service: {
      addresses: vipsOf(n).map((ip) => ({ ip })),
      ports: [{ name: 'http', port }],
      scheduler: 'rr',
      ...spec,
    },
    realServers,
  });
  const { client } = network;
  return [
    service(plain, 'plain'),
    service(fullNat, 'full-nat', { forwarding: { method: 'NAT', sourceNAT: true } }),
    service(ranged, 'ranged', { sourceRanges: [`${client.ip4}/32`, `${client.ip6}/128`] }),
    service(grouped, 'grouped', {
      portGrouping: 'Together',
      ports: [
        { name: 'http', port },
        { name: 'https', port: secondPort },
      ],
    }),
    service(tunnelled, 'tunnelled', { forwarding: { method: 'TUN' } }),
  ];
}

/** Every rule of iptables-nft, without counters and without the empty built-in chains that it leaves. */
async function readRules(): Promise<string> {
  const text = await network.director.check([
    'sh',
    '-c',
    'iptables-save; ip6tables-save; nft list table inet others',
  ]);
  return text.replaceAll(/^(?:[#:*].*|COMMIT)\n/gm, '');
}

/** In the emulator of a busy host, the first iptables-restore can exceed the director's timeout, which then retries. */
async function startWithRules(): Promise<void> {
  const from = director.log.length;
  await director.start();
  await director.waitForLog(/reconcile applied changes .*setPacketRules=1/, { from });
}

function ask(vip: string, atPort = port, from?: string): Promise<Answer> {
  return sockets.ask(network.client, vip, atPort, { timeoutMs: 60_000, ...(from !== undefined && { from }) });
}

/** Asks both real servers. @returns what they saw as the client's address */
async function askAll(vip: string): Promise<Set<string | undefined>> {
  const answers = [await ask(vip), await ask(vip)];
  const servers = answers.map(({ server, outcome }) => server ?? outcome).toSorted();
  assert.deepEqual(servers, ['server1', 'server2'], vip);
  return new Set(answers.map(({ seen }) => seen));
}

suite('packet rules in the kernel that people run', () => {
  before(async () => {
    network = await layOutNetwork({ realServers: 2 });
    sockets = new LabSockets();
    const { client, director: host, realServers } = network;
    // Deprecated from the start, so that the client takes it only when told to.
    await client.ip(
      strangers.map((ip) => `addr add ${ip}/${ip.includes(':') ? 64 : 24} dev eth0 preferred_lft 0`),
    );
    await sockets.serve(host, 'TCP', kubeletPort);
    for (const server of realServers) {
      for (const at of [port, secondPort]) await sockets.serve(server, 'TCP', at);
      await server.prepareForTunnel(vipsOf(tunnelled));
      // Answers take the way back through the director, where alone their MSS can be lowered.
      await server.ip([
        `route replace 192.0.2.0/24 via ${host.inside.ip4} dev eth0 table 100`,
        `route replace 2001:db8:c::/64 via ${host.inside.ip6} dev eth0 table 100`,
      ]);
    }
    // They come in with an address of the director's own.
    await host.sysctl({ 'net/ipv4/conf/eth1/accept_local': 1 });
    await host.check(['iptables-restore'], {
      input:
        '*filter\n:OTHERS - [0:0]\n-A INPUT -i lo -j OTHERS\nCOMMIT\n' +
        '*nat\n-A POSTROUTING -s 10.9.0.0/16 -j MASQUERADE\nCOMMIT\n',
    });
    await host.check(['nft', '-f', '-'], {
      input:
        'table inet others { chain input { type filter hook input priority 5; ip saddr 10.9.0.0/16 drop; }; }',
    });
    foreignRules = await readRules();
    director = new LabDirector(host, manifestFolder(manifests()));
    await startWithRules();
  });
  after(async () => {
    sockets.close();
    await network.remove();
  });

  test('are written by iptables-nft', async () => {
    const { director: host } = network;
    assert.match(await host.check(['iptables', '--version']), /nf_tables/);
    assert.match(await readRules(), /^-A POSTROUTING -m ipvs --ipvs -j LVS-SNAT$/m);
    assert.doesNotMatch(await host.check(['iptables-legacy-save']), /LVS-/);
  });

  test('guard: what no service claims is refused on a VIP, and open on the host’s own address', async () => {
    const { uplink } = network.director;
    for (const vip of vipsOf(plain)) assert.equal((await ask(vip, kubeletPort)).outcome, 'ECONNREFUSED');
    for (const own of [uplink.ip4, uplink.ip6])
      assert.equal((await ask(own, kubeletPort)).server, 'director');
  });

  test('source NAT: real servers see the director, and without it the client', async () => {
    const { client, director: host } = network;
    const [plain4, plain6] = vipsOf(plain);
    const [nat4, nat6] = vipsOf(fullNat);
    assert.deepEqual(await askAll(plain4), new Set([client.ip4]));
    assert.deepEqual(await askAll(plain6), new Set([client.ip6]));
    assert.deepEqual(await askAll(nat4), new Set([host.inside.ip4]));
    assert.deepEqual(await askAll(nat6), new Set([host.inside.ip6]));
  });

  test('source ranges: who is inside is served, who is outside is refused', async () => {
    for (const [index, vip] of vipsOf(ranged).entries()) {
      await askAll(vip);
      assert.equal((await ask(vip, port, strangers[index])).outcome, 'ECONNREFUSED');
      assert.equal((await ask(vipsOf(plain)[index] ?? '', port, strangers[index])).outcome, 'answered');
    }
  });

  test('marks: grouped ports are one service', async () => {
    for (const vip of vipsOf(grouped)) {
      await askAll(vip);
      assert.equal((await ask(vip, secondPort)).outcome, 'answered');
    }
    assert.match((await director.table()).join('\n'), /^-A -f \d+ -s rr$/m);
  });

  test('MSS clamp: a client learns what fits the tunnel', async () => {
    const mssOf = async (vip: string): Promise<number> => {
      const held = await sockets.hold(network.client, vip, port, { timeoutMs: 60_000 });
      assert.equal(held.outcome, 'answered', vip);
      const text = await network.client.check(['ss', '-tinH', 'dst', `[${vip}]`]);
      held.socket.destroy();
      return Number(/\bmss:(\d+)/.exec(text)?.[1]);
    };
    // What the outer header takes: 20 bytes of IPv4, 40 of IPv6.
    for (const [index, header] of [20, 40].entries()) {
      const unclamped = await mssOf(vipsOf(plain)[index] ?? '');
      assert.equal(await mssOf(vipsOf(tunnelled)[index] ?? ''), unclamped - header);
    }
  });

  test('what other hands change is repaired', async () => {
    const goal = await readRules();
    const from = director.log.length;
    const edits = [
      'iptables -D INPUT -j LVS-GUARD',
      'ip6tables -t nat -F LVS-SNAT',
      'nft flush chain ip mangle PREROUTING',
    ];
    await network.director.check(['sh', '-c', edits.join(' && ')]);
    await director.waitForLog(/reconcile applied changes/, { from });
    await director.waitUntil('every rule is as it was', async () => (await readRules()) === goal);
    assert.equal((await ask(vipsOf(plain)[0], kubeletPort)).outcome, 'ECONNREFUSED');
  });

  test('a NodePort of kube-proxy in nftables mode answers on the host’s own address, and on no VIP', async () => {
    const { director: host, realServers } = network;
    const [server] = realServers;
    assert.ok(server);
    const goal = await readRules();
    const table = (family: string, target: string): string =>
      `table ${family} kube-proxy { chain nat-prerouting { type nat hook prerouting priority dstnat; ` +
      `fib daddr type local tcp dport 30080 dnat to ${target}; }; }\n`;
    const from = director.log.length;
    await host.check(['nft', '-f', '-'], {
      input: table('ip', `${server.rip4}:${port}`) + table('ip6', `[${server.rip6}]:${port}`),
    });
    await director.waitForLog(/reconcile applied changes/, { from });
    for (const own of [host.uplink.ip4, host.uplink.ip6])
      assert.equal((await ask(own, 30080)).server, 'server1', 'negative control');
    for (const vip of [...vipsOf(plain), ...vipsOf(tunnelled)])
      assert.equal((await ask(vip, 30080)).outcome, 'ECONNREFUSED', vip);
    for (const vip of [vipsOf(plain), vipsOf(fullNat), vipsOf(tunnelled)].flat()) await askAll(vip);
    await host.check(['sh', '-c', 'nft delete table ip kube-proxy; nft delete table ip6 kube-proxy']);
    await director.waitUntil('the rules for it are gone', async () => (await readRules()) === goal);
  });

  test('open connections survive an emptied IPVS table', async () => {
    const held = await Promise.all(
      vipsOf(plain).map((vip) => sockets.hold(network.client, vip, port, { timeoutMs: 60_000 })),
    );
    const before = await director.table();
    await network.director.check(['ipvsadm', '-C']);
    // The end of a connection is answered by its real server alone.
    const ends = held.map(async ({ socket, outcome }) => {
      assert.equal(outcome, 'answered');
      socket.end();
      const [hadError] = (await once(socket, 'close')) as [boolean];
      return hadError;
    });
    assert.deepEqual(await Promise.all(ends), [false, false]);
    await director.waitForTable('all is back', (lines) => lines.join() === before.join());
  });

  test('beside legacy rules of others, which came later, both hold', async () => {
    const { director: host } = network;
    const [vip] = vipsOf(fullNat);
    assert.equal((await ask(vip, port, strangers[0])).outcome, 'answered');
    await host.check(['iptables-legacy-restore', '--noflush'], {
      input:
        `*filter\n-A INPUT -s ${strangers[0]}/32 -p tcp -j REJECT --reject-with tcp-reset\nCOMMIT\n` +
        '*nat\n-A POSTROUTING -s 10.9.0.0/16 -j MASQUERADE\nCOMMIT\n',
    });
    assert.equal((await ask(vip, port, strangers[0])).outcome, 'ECONNREFUSED');
    assert.deepEqual(await askAll(vip), new Set([host.inside.ip4]));
  });

  test('the rules for other directors, kube-proxy, FTP and SNAT to a VIP are read back as they were written', async () => {
    const host = network.realServers[1];
    const jump =
      '-A INPUT -m conntrack --ctstate NEW -m comment --comment "a firewall" -j KUBE-PROXY-FIREWALL';
    const foreign = `${jump}\n-A INPUT -s 203.0.113.9/32 -j DROP\n`;
    await host.check(['iptables-restore'], {
      input: `*filter\n:KUBE-PROXY-FIREWALL - [0:0]\n${foreign}COMMIT\n`,
    });
    const vips = vipsOf(9).map((text) => parseIpAddress(text));
    const spans = vips.flatMap((vip) => [
      { vip, protocol: 'TCP', port: 21, endPort: 21 },
      { vip, protocol: 'TCP', port: 8000, endPort: 8010 },
    ]);
    const rules = normalizePacketRules({
      ...emptyPacketRules,
      claims: spans.map((span) => ({ ...span, sourceRanges: [], mark: undefined })),
      sourceNat: spans,
      sourceVips: vips,
      ftp: spans.filter(({ port: first }) => first === 21),
      peers: ['192.0.2.2', '2001:db8:c::2'].map((text) => parseIpAddress(text)),
      untrackedPeers: ['192.0.2.2', '2001:db8:c::2'].map((text) => parseIpAddress(text)),
      acceptIn: ['IPv4 PREROUTING', 'IPv6 PREROUTING', 'IPv4 INPUT', 'IPv6 INPUT', 'IPv4 OUTPUT'],
      tracked: spans,
      acceptedFirst: spans,
      uplinks: ['eth0'],
    });
    const [writer, reader] = [0, 1].map(() => openLinkOn(host));
    writer.applyPacketRules(rules);
    assert.deepEqual(reader.observePacketRules(), rules);
    writer.applyPacketRules(emptyPacketRules);
    assert.equal(await host.check(['iptables', '-S', 'INPUT']), `-P INPUT ACCEPT\n${foreign}`);
    for (const link of [writer, reader]) link.close();
  });

  test('the rules of the ring are read back as they were written', () => {
    const [host, libc] = [network.realServers[0], loadLibc()];
    const vips = vipsOf(9).map((text) => parseIpAddress(text));
    const members = [parseIpAddress('192.0.2.2')];
    const rules = normalizePacketRules({
      ...emptyPacketRules,
      routed: vips.map((vip) => ({ vip, protocol: 'TCP', port, endPort: port })),
      ring: {
        devices: ['eth0'],
        members,
        idleSeconds: 900,
        finSeconds: 120,
        isJoining: false,
        record: 'Ipsets',
        hasTunnel: true,
        copies: ['IPv6'],
      },
    });
    const createSets = () =>
      inNetns(libc, host.netnsPath, () => new RingSets({ libc }).create(['IPv4', 'IPv6']));
    assert.deepEqual([createSets(), createSets()], [true, false]);
    const [writer, reader] = [0, 1].map(() => openLinkOn(host));
    writer.applyPacketRules(rules);
    assert.deepEqual(reader.observePacketRules(), rules);
    writer.removeEverything();
    assert.equal(createSets(), true, 'a clean-up removes the sets');
    for (const link of [writer, reader]) link.close();
  });

  test('clean-up removes ours from nf_tables, although the host has legacy rules by now, and nothing else', async () => {
    const { director: host } = network;
    const legacyRules = await host.check(['iptables-legacy', '-S']);
    await director.stop();
    const { code, stdout, stderr } = await director.command([
      'cleanup',
      '--state-dir',
      director.stateDirectory,
    ]);
    assert.equal(code, 0, stdout + stderr);
    assert.equal(await readRules(), foreignRules);
    assert.equal(await host.check(['iptables-legacy', '-S']), legacyRules);
    assert.deepEqual(await director.table(), []);
    assert.doesNotMatch(await host.check(['nft', 'list', 'tables']), /lvs-operator/);
  });

  test('the rules of an nftables firewall tell what it needs from conntrack', async () => {
    const { client: host } = network;
    const libc = loadLibc();
    for (const [policy, rules, expected] of [
      ['drop', 'tcp dport 80 accept', []],
      ['accept', 'ct state established accept', []],
      ['accept', 'ct state invalid drop', ['NativeDropsInvalid']],
      ['accept', 'ct state established,related accept; reject', ['NativeDropsInvalid']],
      ['accept', 'ct state vmap { established : accept, invalid : drop }', ['NativeDropsInvalid']],
      ['drop', 'tcp dport 80 ct state { new, untracked } accept', ['NativeDropsInvalid']],
      ['accept', 'ip saddr 203.0.113.9 ct state new drop', ['TestsNew']],
      ['drop', 'tcp dport 80 ct state new accept', ['TestsNew', 'NativeDropsInvalid', 'AdmitsOnlyNew']],
    ]) {
      const chain = `type filter hook forward priority 0; policy ${policy}; ${rules};`;
      await host.check(['nft', `flush ruleset; table inet site { chain forward { ${chain} }; }`]);
      inNetns(libc, host.netnsPath, () => {
        const nftables = new NftablesClient({ libc });
        assert.deepEqual(new NativeFirewalls(nftables).listStateRules(), expected, rules);
        nftables.close();
      });
    }
    await host.check(['nft', 'flush ruleset']);
  });

  test('a director that finds rules of others in both backends, and none of its own, writes to nf_tables', async () => {
    const { director: host } = network;
    const vip = parseIpAddress(network.vip4(9));
    const link = openLinkOn(host);
    link.bindVips([{ vip, device: host.uplink.device, announce: false }]);
    assert.equal((await ask(vip, kubeletPort)).server, 'director');
    link.applyPacketRules({ ...emptyPacketRules, vips: [vip] });
    assert.equal((await ask(vip, kubeletPort)).outcome, 'ECONNREFUSED');
    assert.match(await readRules(), /^-A INPUT -j LVS-GUARD$/m);
    assert.doesNotMatch(await host.check(['iptables-legacy', '-S']), /LVS-/);
    link.close();
  });
});

import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { parseIpAddress } from '#base';
import { emptyPacketRules, type PacketRules } from '#host-network';
import { NftablesServiceTable } from '../../src/kernel/host-network/own-tables/service-table.ts';
import { NftablesClient } from '../../src/kernel/host-network/netfilter/nftables-client.ts';
import { inNetns, loadLibc } from '#netlink';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';

/** A container publishes port 80 in a table of its own. A listener on the VIPs stands for IPVS, so no director has to start. */

const libc = loadLibc();
const nftables = new NftablesClient({ libc });
const bypass = new NftablesServiceTable(nftables);
const sockets = new LabSockets();
let network: LabNetwork;

const vips = (): readonly string[] => [network.vip4(0), network.vip6(0)];
const nft = (input: string): Promise<string> => network.director.check(['nft', '-f', '-'], { input });

function apply(addresses: readonly string[], more: Partial<PacketRules> = {}): readonly string[] {
  const rules = { ...emptyPacketRules, vips: addresses.map((text) => parseIpAddress(text)), ...more };
  return inNetns(libc, network.director.netnsPath, () => bypass.apply(rules, { backend: 'nft' }));
}

async function ask(addresses: readonly string[]): Promise<readonly string[]> {
  const answers = addresses.map((ip) => sockets.ask(network.client, ip, 80, { timeoutMs: 60_000 }));
  return (await Promise.all(answers)).map(({ server, outcome }) => server ?? outcome);
}

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  const { director, realServers } = network;
  const [container] = realServers;
  assert.ok(container);
  await director.ip([
    `addr add ${network.vip4(0)}/32 dev eth0`,
    `addr add ${network.vip6(0)}/128 dev eth0 nodad`,
  ]);
  for (const host of [director, container]) await sockets.serve(host, 'TCP', 80);
  await nft(`table inet netavark { chain PREROUTING { type nat hook prerouting priority dstnat - 10;
    fib daddr type local tcp dport 80 dnat ip to ${container.rip4};
    fib daddr type local tcp dport 80 dnat ip6 to ${container.rip6}; }; }`);
});

after(async () => {
  nftables.close();
  sockets.close();
  await network.remove();
});

it('VIPs keep their clients, and the container those of the host’s own addresses', async () => {
  assert.deepEqual(await ask(vips()), ['server1', 'server1'], 'negative control');
  const many = Array.from({ length: 2500 }, (_, index) => `2001:db8:f::${index.toString(16)}`);
  assert.deepEqual(apply([...many, ...vips()]), []);
  assert.deepEqual(await ask(vips()), ['director', 'director']);
  const { ip4, ip6 } = network.director.uplink;
  assert.deepEqual(await ask([ip4, ip6]), ['server1', 'server1']);
});

it('a VIP that leaves its other ports to the host keeps only those of its services', async () => {
  const openVips = vips().map((text) => parseIpAddress(text));
  for (const [protocol, port, endPort, server] of [
    ['TCP', 70, 300, 'director'],
    ['TCP', 0, 300, 'director'],
    ['TCP', 256, 511, 'server1'],
    ['TCP', 81, 300, 'server1'],
    ['UDP', 80, 80, 'server1'],
  ] as const) {
    const claims = openVips.map((vip) => ({
      vip,
      protocol,
      port,
      endPort,
      sourceRanges: [],
      mark: undefined,
    }));
    assert.deepEqual(apply(vips(), { openVips, claims }), []);
    assert.deepEqual(await ask(vips()), [server, server], `${protocol} ${port}`);
  }
});

it('our table is repaired, and otherwise left alone', async () => {
  apply(vips());
  await nft('flush table ip lvs-operator; delete table ip6 lvs-operator');
  assert.deepEqual(await ask(vips()), ['server1', 'server1'], 'negative control');
  apply(vips());
  assert.deepEqual(await ask(vips()), ['director', 'director']);
  const generation = nftables.readGeneration();
  apply(vips());
  assert.equal(nftables.readGeneration(), generation);
});

it('a new VIP or port adds only its elements, and a foreign edit of them is undone', async () => {
  const [first = ''] = vips();
  const vip = parseIpAddress('198.18.0.1');
  const claims = [80, 82].map((port) => ({ vip, protocol: 'TCP', port, endPort: port, sourceRanges: [] }));
  apply([], { openVips: [vip], claims: claims.slice(1) });
  const before = nftables.countSetEdits('ip', 'lvs-operator');
  apply([first], { openVips: [vip], claims });
  assert.equal(nftables.countSetEdits('ip', 'lvs-operator'), before + 2);
  // A saved rule set must load again.
  await nft(`flush ruleset\n${await nft('list ruleset')}`);
  apply(vips());
  await nft('flush set ip lvs-operator vips');
  assert.deepEqual(await ask([first]), ['server1'], 'negative control');
  apply(vips());
  assert.deepEqual(await ask([first]), ['director']);
});

it('a chain that may come before ours is named', async () => {
  await nft('table ip early { chain first { type nat hook prerouting priority -199; counter; }; }');
  assert.deepEqual(apply(vips()), ['ip early']);
});

it('our table goes with the last of the others', async () => {
  await nft('delete table ip early; delete table inet netavark');
  assert.deepEqual(apply(vips()), []);
  assert.deepEqual(nftables.listBaseChains(), []);
});

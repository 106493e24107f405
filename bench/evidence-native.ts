/**
 * What the sample adds to a packet on the host's kernel, which compiles the filter that the lab's kernel interprets.
 * The network is the lab's, in namespaces. DNAT stands in for IPVS, which the host may lack.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { parseIpAddress } from '#base';
import { assemble, drop } from '../src/kernel/capture/bpf.ts';
import { openPacketRing, type PacketRing } from '../src/kernel/capture/packet-ring.ts';
import { SampleBudget } from '../src/kernel/capture/sample-budget.ts';
import { hashEndpoint, bucketCount, prepareFilter } from '../src/kernel/capture/sample-filter.ts';
import { inNetns, loadLibc } from '#netlink';
import { layOutNetwork } from '../test/lab/network.ts';
import { labCommand, labRoot, provideLabRoot } from '../test/lab/root.ts';
import { BatchSocket, writePacket } from './connections/crowd.ts';
import { comparePackets } from './evidence-packets.ts';

if (process.argv[2] !== 'inside') {
  await provideLabRoot();
  const namespaces = ['--map-root-user', '--net', '--mount'];
  const argv = [...namespaces, process.execPath, import.meta.filename, 'inside'];
  process.exit(spawnSync('unshare', argv, { stdio: 'inherit' }).status ?? 1);
}
execFileSync('mount', ['-t', 'tmpfs', 'run', '/run']);

const ACK = 0x10;
const packetsPerSecond = 300_000;
const endOf = (at: number) => [0xcb00_7101 + (at % 50), 1000 + Math.floor((at % 1000) / 50)] as const;
const listeners = Array.from({ length: 1000 }, (_, at) => {
  const [address, port] = endOf(at);
  return { vip: parseIpAddress(`203.0.113.${address & 255}`), port, endPort: port };
});
const budget = new SampleBudget();
for (let at = 0; at < packetsPerSecond; at++)
  budget.count(hashEndpoint(...endOf(at)), at % bucketCount, 'plain');
budget.adjust(1, []);

const libc = loadLibc();
const network = await layOutNetwork({ realServers: 1 });
const iptables = (rule: string): string[] => [
  'env',
  `XTABLES_LIBDIR=${labRoot}/usr/lib/x86_64-linux-gnu/xtables`,
  ...labCommand('xtables-legacy-multi'),
  ...`iptables ${rule}`.split(' '),
];
await network.director.check(iptables('-t nat -A PREROUTING -i eth0 -j DNAT --to 198.51.100.11'));
await network.director.ip([`route add 198.19.0.0/16 via ${network.client.ip4}`]);
await network.realServers[0]?.check(iptables('-t raw -A PREROUTING -j DROP'));
const socket = new BatchSocket(network.client);

function sendBatch(batch: number): number {
  for (const [at, packet] of socket.packets.entries()) {
    const id = 100 * batch + at;
    writePacket(packet, [0xc613_0001 + id, 1024 + id], endOf(id), ACK);
  }
  return socket.send();
}

function openRing(): PacketRing {
  const ring = inNetns(libc, network.director.netnsPath, () => openPacketRing(libc));
  if (typeof ring === 'string') throw new Error(ring);
  return ring;
}

const filter = prepareFilter({ listeners, guePorts: [] })(budget.selection);
console.log(`With the filter for 1,000 services, ${comparePackets(sendBatch, openRing, filter)}`);
console.log(`With an empty filter, ${comparePackets(sendBatch, openRing, assemble(drop))}`);
const arrived = await network.realServers[0]?.check(iptables('-t raw -nvxL PREROUTING 1'));
console.log(`The server got ${Number.parseInt(arrived ?? '', 10)} packets.`);
await network.remove();

/** What it costs to watch the traffic of 1,000 services with 10 real servers each. It runs in the lab. */
import { setTimeout as sleep } from 'node:timers/promises';
import { openPacketRing, type PacketRing } from '../src/kernel/capture/packet-ring.ts';
import { systemClock } from '../src/cli/system-clock.ts';
import { EvidenceWatch } from '../src/director/evidence/evidence-watch.ts';
import { openConnectionFiles } from '../src/director/host/connection-files.ts';
import { IpvsClient, type IpvsOperation } from '#ipvs';
import { systemTimers } from '#kube';
import { inNetns, loadLibc } from '#netlink';
import { TransitionLog } from '#runtime';
import { RecordingLogger } from '../test/unit/lib/kube/objects.ts';
import { layOutNetwork } from '../test/lab/network.ts';
import { desire, realServer, virtualService } from '../test/unit/balancing/plan/world.ts';
import { BatchSocket, writePacket } from './connections/crowd.ts';
import { comparePackets } from './evidence-packets.ts';

const [SYN, ACK, FIN] = [0x02, 0x10, 0x11];
const services = Array.from({ length: 1000 }, (_, at) => at);
const hostOf = (at: number): number => 20 + (at % 50);
const portOf = (at: number): number => 1000 + Math.floor(at / 50);
const desired = desire({
  virtualServices: services.map((at) =>
    virtualService(`s${at}`, { addresses: [{ ip: `192.0.2.${hostOf(at)}` }], ports: [{ port: portOf(at) }] }),
  ),
  realServers: services.map((at) =>
    realServer(
      `s${at}`,
      `s${at}`,
      Array.from({ length: 10 }, (_, server) => `10.${1 + (at >> 8)}.${at & 255}.${server + 1}`),
    ),
  ),
});

const libc = loadLibc();
const network = await layOutNetwork({ realServers: 1 });
const onDirector = <T>(work: () => T): T => inNetns(libc, network.director.netnsPath, work);
await network.director.ip([
  'route add 10.0.0.0/8 via 198.51.100.11',
  ...services.slice(0, 50).map((at) => `addr add 192.0.2.${hostOf(at)}/32 dev eth0`),
]);
await network.realServers[0]?.check('iptables -t raw -A PREROUTING -j DROP'.split(' '));
const client = onDirector(() => IpvsClient.open({ libc }));
client.apply(
  [...desired.services.values()].flatMap(({ key: service, config, realServers }): IpvsOperation[] => [
    { type: 'addVirtualService', service, config },
    ...[...realServers.values()].map((one): IpvsOperation => ({
      type: 'addRealServer',
      service,
      realServer: one.key,
      config: one.config,
    })),
  ]),
);
const table = client.observeTable();
const socket = new BatchSocket(network.client);
let [connections, busyMs, proven] = [0, 0, 0];
let filter: Uint8Array = new Uint8Array();

/** Sends a packet for each of 100 connections. @returns microseconds for a packet */
function send(first: number, flags: number): number {
  for (const [at, packet] of socket.packets.entries()) {
    const [id, service] = [first + at, (first + at) % services.length];
    writePacket(
      packet,
      [0xc613_0001 + (id % 50_021), 1024 + (id % 60_000)],
      [0xc000_0200 + hostOf(service), portOf(service)],
      flags,
    );
  }
  return socket.send();
}

function openRing(): PacketRing {
  const ring = onDirector(() => openPacketRing(libc));
  if (typeof ring === 'string') throw new Error(ring);
  return ring;
}

const logger = new RecordingLogger();
function startWatch(): EvidenceWatch {
  const started = new EvidenceWatch({
    traffic: {
      observeRealServerStats: (service) => client.observeRealServers(service, { stats: true }),
      readConnections: () => undefined,
      observeNeighbours: () => [],
      listUnresolvedNeighbours: () => [],
    },
    load: { read: () => 'quiet' },
    openRing: () => {
      const ring = openRing();
      return { ...ring, setFilter: (program) => ring.setFilter((filter = program)) };
    },
    conntrackLimit: { raiseIfLow: () => undefined },
    files: openConnectionFiles(),
    clock: systemClock,
    timers: {
      after: (delayMs, run) =>
        systemTimers.after(delayMs, () => {
          const startMs = performance.now();
          run();
          busyMs += performance.now() - startMs;
        }),
    },
    logger,
    transitionLog: new TransitionLog(logger, systemTimers),
    readCurrentState: () => ({ desired, host: { table, addresses: [] } }),
    onEvidence: ({ proofs }) => void (proven = proofs.size),
  });
  started.start();
  return started;
}

/** @returns the share of a core, in percent */
async function serve(perSecond: number, seconds: number, oldPackets = 0): Promise<number> {
  const [startMs, beforeMs] = [performance.now(), busyMs];
  for (let second = 1; second <= seconds; second++) {
    for (let count = 0; count < perSecond; count += 100, connections += 100)
      for (const flags of [SYN, ACK, ACK, ACK, FIN]) send(connections, flags);
    for (let count = 0; count < oldPackets; count += 100) send(count % 10_000, ACK);
    await sleep(Math.max(1, startMs + 1000 * second - performance.now()));
  }
  return (100 * (busyMs - beforeMs)) / (performance.now() - startMs);
}

console.log(`Evidence from traffic, with ${table.size} services of 10 real servers:`);
let watch = startWatch();
for (; connections < 10_000; connections += 100) for (const flags of [SYN, ACK]) send(connections, flags);
await serve(0, 6, 80_000);
await watch.stop();
console.log(`  ${comparePackets((at) => send(100 * at, ACK), openRing, filter)}`);
watch = startWatch();
for (const perSecond of [0, 100, 700, 3000]) {
  await serve(perSecond, 35);
  const share = await serve(perSecond, 30);
  console.log(
    `  ${perSecond} new connections a second: ${share.toFixed(2)} % of a core, ${proven} services proven`,
  );
}
await watch.stop();
client.close();
await network.remove();

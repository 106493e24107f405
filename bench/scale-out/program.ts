/** `scale-out.mjs DIRECTORS SENDER` runs in the lab, and measures so many directors behind FRR with ECMP. */
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { FrrRouter, routerAsn } from '../../test/kernel/bgp-peer-rig.ts';
import { countPackets, Moves } from '../../test/site/moves.ts';
import type { SiteDirector } from '../../test/site/site.ts';
import { countLost, type Stream } from '../../test/site/streams.ts';
import { ownObject, realServerObject, virtualServiceObject } from '../../test/support/objects.ts';
import { summarize } from '../statistics.ts';

const [size, senderProgram] = [Number(process.argv[2]), process.argv[3]];
const connectionsPerVip = 100;
const batches = 100;
const failover = { gatewayAddresses: [] };
/** DR services for timed packets. With `mh`, a director keeps no record of connections. */
const timed = [
  { title: 'with mh', scheduler: 'mh', hops: 0 },
  { title: 'own', scheduler: 'wlc', hops: 0 },
  { title: `relayed over ${size - 1} hops`, scheduler: 'wlc', hops: size - 1 },
].map((one, index) => ({ ...one, vip: `203.0.113.${200 + index}` }));

const moves = await Moves.layOut('announcement=BGP SNAT DR families=IPv4', size);
const { site } = moves;
const { directors, network } = site;
const [router, last] = [network.client, directors[size - 1]];

await startRouter();
for (const director of directors.slice(0, -1)) await site.startOne(director, failover);
await moves.untilRouted(size - 1);
console.log(`\n${size} directors\n`);
console.log(
  '| event | connections lost | packets relayed | hops of each | share of each director |\n|---|---|---|---|---|',
);
await measure('new director', () => site.startOne(last, failover).then(() => moves.untilRouted(size)));
await measure('none', () => Promise.resolve());
await measure('drain', () => site.drain(last).then(() => moves.untilRouted(size - 1)));
await measure('undrain', () => site.drain(last, 'undrain').then(() => moves.untilRouted(size)));
await measure('rollout', rollOut);
const costs = await timePackets();
await measure('loss', lose, directors.slice(0, -1));
console.log(`\nµs for a packet from the router to the server: ${costs}`);
process.exit();

async function startRouter(): Promise<void> {
  await router.ip(['route add blackhole default']);
  const neighbours = directors.map(
    ({ host }) => [host.uplink.ip4, ['remote-as 64512', 'timers 4 12']] as const,
  );
  await FrrRouter.start(network, Object.fromEntries(neighbours));
  await router.sysctl({ 'net/ipv4/fib_multipath_hash_policy': 3 });
  await site.apply('peer', [
    ownObject('BGPPeer', 'frr', { address: router.ip4, asn: routerAsn, localASN: 64512 }),
  ]);
}

/** Opens connections, runs the event, and counts the packets of one more request on each survivor. */
async function measure(
  name: string,
  event: (streams: readonly Stream[]) => Promise<string | void>,
  alive = directors,
): Promise<void> {
  const streams = await moves.open(connectionsPerVip);
  await moves.reweigh();
  const remark = (await event(streams)) ?? '';
  const lost = await countLost(streams);
  const before = await readCounters(alive);
  await countLost(streams.filter(({ isAnswered }) => isAnswered));
  const after = await readCounters(alive);
  for (const { socket } of streams) socket.destroy();
  const grown = (key: keyof (typeof after)[number]) =>
    after.map((one, index) => one[key] - before[index][key]);
  const [relayed, entered] = [grown('relayed'), sum(grown('entered'))];
  const served = grown('arrived').map((count, index) => count - relayed[index]);
  const percent = (count: number): string => `${Math.round((100 * count) / sum(served))}%`;
  const hops = entered === 0 ? '' : (sum(relayed) / entered).toFixed(1);
  console.log(
    `| ${name} | ${lost} of ${streams.length}${remark} | ${percent(entered)} | ${hops} | ${served.map(percent).join(' ')} |`,
  );
}

/** The pause lets delayed ACKs pass, and changes of the ring, which reset the counters. */
async function readCounters(alive: readonly SiteDirector[]) {
  await sleep(1500);
  return Promise.all(alive.map(({ host }) => countPackets(host)));
}

function sum(counts: readonly number[]): number {
  return counts.reduce((a, b) => a + b, 0);
}

async function rollOut(streams: readonly Stream[]): Promise<void> {
  for (const director of directors) {
    await moves.endPod(director);
    await moves.untilRouted(size - 1);
    await countLost(streams);
    await director.start();
    await moves.untilRouted(size);
  }
}

async function lose(streams: readonly Stream[]): Promise<string> {
  const table = await last.host.check(['ipvsadm', '-Lnc']);
  const own = streams.filter(({ socket }) =>
    new RegExp(`ESTABLISHED .*:${socket.localPort} +${socket.remoteAddress}:`).test(table),
  );
  await site.cutPower(last);
  await moves.untilRouted(size - 1);
  return `; it carried ${own.length}`;
}

/** The kernel takes each packet through all directors within the sender's system call. */
async function timePackets(): Promise<string> {
  const [server] = network.realServers;
  await server.check('iptables -t raw -A PREROUTING -p tcp --dport 80 -j DROP'.split(' '));
  const objects = timed.flatMap(({ vip, scheduler }, index) => [
    virtualServiceObject(`timed${index}`, {
      addresses: [{ ip: vip }],
      ports: [{ port: 80 }],
      scheduler,
      forwarding: { method: 'DR' },
    }),
    realServerObject(`timed${index}`, {
      virtualServiceRef: { name: `timed${index}` },
      addresses: [server.rip4],
    }),
  ]);
  await site.apply('timed', objects);
  await moves.untilRouted(
    size,
    timed.map(({ vip }) => vip),
  );
  // Eight directors fill the lab's CPU. Without real-time priorities they interrupt batches, and the backlog overflows.
  await router.check(['sh', '-c', 'chrt -p 2 $(grep -lx ksoftirqd/0 /proc/[0-9]*/comm | cut -d/ -f3)']);
  const senders = await Promise.all(timed.map(startSender));
  const times = timed.map((): number[] => []);
  for (let batch = 0; batch < batches; batch++)
    for (const [index, send] of senders.entries()) {
      // The directors need the CPU too.
      await sleep(50);
      times[index].push(await send());
    }
  const received = Number(/\[(\d+):.* -j DROP/.exec(await server.check(['iptables-save', '-c']))?.[1]);
  if (!(received >= 250 * batches * timed.length)) {
    process.exitCode = 1;
    return `unknown, because the server received only ${received} packets`;
  }
  return timed
    .map(({ title }, index) => `${title} ${(summarize(times[index]).median / 1000).toFixed(2)}`)
    .join(', ');
}

/** Opens connections on the last director. @returns a function that times a batch of their packets, in ns for each */
async function startSender({ vip, hops }: (typeof timed)[number]): Promise<() => Promise<number>> {
  const lead = ({ host }: SiteDirector) =>
    router.ip([`route replace ${vip} via ${host.uplink.ip4} metric 1`]);
  // The lab's preloaded library would make the sender's clock coarse.
  const { stdin, stdout } = router.spawn([
    'chrt',
    '1',
    'env',
    '-u',
    'LD_PRELOAD',
    process.execPath,
    senderProgram,
    router.ip4,
    vip,
  ]);
  if (stdin === null || stdout === null) throw new Error('the sender has no pipes');
  const lines = createInterface({ input: stdout })[Symbol.asyncIterator]();
  const send = async (packets: string): Promise<number> => {
    stdin.write(`${packets}\n`);
    return Number((await lines.next()).value);
  };
  await lead(last);
  await send('new');
  await lead(directors[size - 1 - hops]);
  return () => send('known');
}

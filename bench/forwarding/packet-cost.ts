/** What a packet costs with the director's table and rules, beside the same table made by ipvsadm alone. */
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabDirector } from '../../test/lab/director-process.ts';
import { LabSockets } from '../../test/lab/sockets.ts';
import type { BenchmarkOptions } from '../options.ts';
import { makeNode } from '../real-node.ts';
import { joinResults, type Measurement, type PartResult } from '../report.ts';
import { summarize } from '../statistics.ts';
import { compareWith } from '../turns.ts';
import {
  layOutSite,
  programByDirector,
  programByHand,
  runInSysfs,
  portOf,
  type Method,
  type Site,
} from './site.ts';

/** Batches in a round. Each new connection stays for a minute, and makes the kernel's lookups longer. */
const batches = { known: 100, new: 10 } as const;
type Packets = keyof typeof batches;

/** Sends a batch, and returns the nanoseconds for a packet. */
type Sender = (packets: Packets) => Promise<number>;

const sourceNatAims = { known: 1.2, new: 1.3 } as const;

/** @param isAsUsed whether the director runs throughout, with failover and services on different ports */
export async function measurePacketCost(
  method: Method,
  options: BenchmarkOptions,
  isAsUsed = false,
): Promise<PartResult> {
  const sites: Site[] = [];
  const directors: LabDirector[] = [];
  for (const build of [undefined, options, ...(options.against === undefined ? [] : [options.against])]) {
    const site = await layOutSite(options.services, isAsUsed);
    sites.push(site);
    await makeNode(site.network.director, options);
    if (build === undefined) await programByHand(site, method);
    else directors.push(await programByDirector(site, method, build.product));
  }
  const senders = await Promise.all(sites.map((site) => startSender(site, method, options)));
  const results: PartResult[] = [];
  // The other rows compare the methods, without the director's sample of connections.
  for (const director of isAsUsed ? [] : directors) await director.stop();
  for (const packets of ['known', 'new'] as const) {
    const what = `${isAsUsed ? 'the default path' : `${method}, rules alone`}, ${packets}`;
    results.push(
      describe(
        what,
        await timeSenders(senders, packets, options),
        options,
        isAsUsed ? sourceNatAims[packets] : undefined,
      ),
    );
  }
  for (const director of isAsUsed ? directors : []) await director.stop();
  const [expected = 0, ...received] = await Promise.all(
    sites.map(async ({ server }) => Number(await runInSysfs(server, 'cat eth0/statistics/rx_packets'))),
  );
  if (expected < 1000 || received.some((count) => Math.abs(count - expected) > expected / 100))
    throw new Error(
      `${method}: the server received ${received.join()} packets, and ${expected} by ipvsadm's table`,
    );
  for (const { network } of sites) await network.remove();
  return joinResults(results);
}

/** @returns the microseconds of each sender in each round. Disturbances only add time, so the fastest fifth counts. */
export async function timeSenders(
  senders: readonly Sender[],
  packets: Packets,
  { rounds }: Pick<BenchmarkOptions, 'rounds'>,
): Promise<number[][]> {
  const samples = senders.map((): number[] => []);
  for (let round = 0; round < rounds; round++) {
    const times = senders.map((): number[] => []);
    for (let batch = 0; batch < batches[packets]; batch++)
      for (const [index, send] of senders.entries()) times[index]?.push(await send(packets));
    for (const [index, some] of times.entries())
      samples[index]?.push(summarize(some.toSorted((a, b) => a - b).slice(0, some.length / 5)).median / 1000);
  }
  return samples;
}

function describe(
  what: string,
  [plain = [], samples = [], released = []]: readonly number[][],
  { against }: BenchmarkOptions,
  atMost?: number,
): PartResult {
  const [of, to] = [`packet ${what}`, `plain packet ${what}`];
  const ours: Measurement = { id: of, title: `packet, ${what}: director`, unit: 'µs', samples };
  const aim = atMost !== undefined && ({ aim: { statistic: 'median', atMost } } as const);
  const today: PartResult = {
    measurements: [{ id: to, title: `packet, ${what}: ipvsadm alone`, unit: 'µs', samples: plain }, ours],
    comparisons: [{ title: `packet, ${what}: director / ipvsadm`, of, to, ...aim }],
  };
  return against === undefined
    ? today
    : joinResults([today, compareWith(against.name, [{ ...ours, samples: released }])]);
}

export async function startSender(
  site: Site,
  method: Method,
  { senderProgram }: Pick<BenchmarkOptions, 'senderProgram'>,
): Promise<Sender> {
  const {
    network: { client, director },
    server,
    vips,
  } = site;
  const services = vips.map((vip, index) => `${vip}:${portOf(site, index)}`);
  const child = client.spawn([process.execPath, senderProgram, client.ip4, ...services]);
  if (child.stdout === null) throw new Error('the sender has no output');
  child.stderr?.pipe(process.stderr);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const send: Sender = async (packets) => {
    child.stdin?.write(`${packets}\n`);
    const line = await lines.next();
    if (line.done === true) throw new Error('the sender has ended');
    return Number(line.value);
  };
  const dropAll = 'iptables -t raw -A PREROUTING -j DROP'.split(' ');
  await client.check(dropAll);
  // Unless conntrack has seen a server's SYN-ACK, it calls the later packets invalid, and they skip SNAT.
  const sockets = new LabSockets();
  await sockets.serve(server, 'TCP', 80);
  // The sender does not know the server's sequence numbers.
  await director.sysctl({ 'net/netfilter/nf_conntrack_tcp_be_liberal': 1 });
  await send('new');
  await sleep(100);
  await server.check(dropAll);
  sockets.close();
  await send('known');
  if (
    method === 'sourceNAT' &&
    !(await director.check(['cat', '/proc/net/nf_conntrack'])).includes('ESTABLISHED')
  )
    throw new Error('conntrack knows no established connection');
  return send;
}

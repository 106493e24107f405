/** What a packet costs with the director's table and rules, beside the same table made by ipvsadm alone. */
import { createInterface } from 'node:readline';
import type { BenchmarkOptions } from '../options.ts';
import { makeNode } from '../real-node.ts';
import type { PartResult } from '../report.ts';
import { summarize } from '../statistics.ts';
import { layOutSite, programByDirector, programByHand, runInSysfs, type Method, type Site } from './site.ts';

/** Batches in a round. Each new connection stays for a minute, and makes the kernel's lookups longer. */
const batches = { known: 40, new: 6 } as const;
type Packets = keyof typeof batches;

export async function measurePacketCost(method: Method, options: BenchmarkOptions): Promise<PartResult> {
  const [plain, ours] = [await layOutSite(options.services), await layOutSite(options.services)];
  for (const { network } of [plain, ours]) await makeNode(network.director, options);
  await programByHand(plain, method);
  await programByDirector(ours, method, options.product);
  const senders = [await startSender(plain, options), await startSender(ours, options)];
  const results: PartResult[] = [];
  for (const packets of ['known', 'new'] as const) {
    const samples = senders.map((): number[] => []);
    for (let round = 0; round < options.rounds; round++) {
      const times = senders.map((): number[] => []);
      for (let batch = 0; batch < batches[packets]; batch++)
        for (const [index, send] of senders.entries()) times[index]?.push(await send(packets));
      for (const [index, some] of times.entries()) samples[index]?.push(summarize(some).median / 1000);
    }
    results.push(describe(`${method}, ${packets} connections`, samples));
  }
  const [expected = 0, received = 0] = await Promise.all(
    [plain, ours].map(async ({ server }) =>
      Number(await runInSysfs(server, 'cat eth0/statistics/rx_packets')),
    ),
  );
  if (expected < 1000 || Math.abs(received - expected) > expected / 100)
    throw new Error(`${method}: the server received ${received} packets, and ${expected} by ipvsadm's table`);
  for (const { network } of [plain, ours]) await network.remove();
  return {
    measurements: results.flatMap(({ measurements }) => measurements),
    comparisons: results.flatMap(({ comparisons }) => comparisons),
  };
}

function describe(what: string, [plain = [], ours = []]: readonly number[][]): PartResult {
  const [of, to] = [`packet ${what}`, `plain packet ${what}`];
  return {
    measurements: [
      { id: to, title: `packet, ${what}: ipvsadm alone`, unit: 'µs', samples: plain },
      { id: of, title: `packet, ${what}: director`, unit: 'µs', samples: ours },
    ],
    comparisons: [
      { title: `packet, ${what}: director / ipvsadm`, of, to, aim: { statistic: 'median', atMost: 1.2 } },
    ],
  };
}

/** @returns a function that sends a batch, and returns the nanoseconds for a packet */
async function startSender(
  { network, server, vips }: Site,
  { senderProgram }: BenchmarkOptions,
): Promise<(packets: Packets) => Promise<number>> {
  await server.check('iptables -t raw -A PREROUTING -j DROP'.split(' '));
  const child = network.client.spawn([process.execPath, senderProgram, network.client.ip4, ...vips]);
  if (child.stdout === null) throw new Error('the sender has no output');
  child.stderr?.pipe(process.stderr);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const send = async (packets: Packets): Promise<number> => {
    child.stdin?.write(`${packets}\n`);
    const line = await lines.next();
    if (line.done === true) throw new Error('the sender has ended');
    return Number(line.value);
  };
  // This opens the known connections, and fills the neighbour caches.
  await send('new');
  return send;
}

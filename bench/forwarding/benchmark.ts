/** What forwarding costs the director's kernel. */
import type { BenchmarkOptions } from '../options.ts';
import { joinResults, type PartResult } from '../report.ts';
import { takeTurns } from '../turns.ts';
import { measureByteCost } from './byte-cost.ts';
import { measurePacketCost } from './packet-cost.ts';

export async function benchmarkForwarding(
  options: BenchmarkOptions,
  _folder: string,
  progress: (line: string) => void,
): Promise<PartResult> {
  progress('forwarding: the default path');
  const results = [await measurePacketCost('sourceNAT', options, true)];
  if (process.env['LVS_BENCH_ONLY'] === 'default') return joinResults(results);
  for (const method of ['NAT', 'sourceNAT', 'DR', 'TUN'] as const) {
    progress(`forwarding: packets with ${method}`);
    const result = await measurePacketCost(method, options);
    for (const { title, samples } of result.measurements)
      progress(`${title}: ${samples.map((sample) => sample.toFixed(1)).join(' ')} µs`);
    results.push(result);
  }
  progress('forwarding: responses of 100 kB');
  results.push(await takeTurns(options, 1, ({ product }) => measureByteCost({ ...options, product })));
  return joinResults(results);
}

/** What a director's rules add to a packet on the machine's own kernel. The lab only records them. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { bootLab, describeLabResult } from '../../test/lab/kernel.ts';
import { buildProduct } from '../../tools/build.ts';
import { UsageError } from '../options.ts';
import { joinResults, type PartResult } from '../report.ts';
import type { Contender, Times } from './program.ts';
import { recordingsFile, type Recording } from './recording.ts';
import { plainRules, withoutIpvs } from './stand-in.ts';

/** The bundles to measure, by name. The aims apply to the first. */
type Products = readonly (readonly [name: string, file: string])[];

const aims = { node: { known: 1.25, new: 1.4 }, bare: { known: 1.25, new: 1.25 } } as const;

export async function benchmarkPackets(products: Products, isQuick: boolean): Promise<PartResult> {
  if (process.getuid?.() !== 0)
    throw new UsageError('"packets" needs root, because a user namespace cannot load so many rules at once.');
  const sizes = isQuick ? [10] : [1000, 10];
  const recorded: (Recording & { readonly name: string })[] = [];
  for (const [name, file] of products) {
    console.error(`packets: recording the rules of ${name} in the lab`);
    recorded.push(...(await record(file, sizes)).map((recording) => ({ ...recording, name })));
  }
  const results = (['node', 'bare'] as const).flatMap((host) =>
    sizes.flatMap((services) => {
      const isNode = host === 'node';
      const builds = recorded.filter((one) => one.isNode === isNode && one.services === services);
      const rules = [plainRules(isNode), ...builds.map(withoutIpvs)];
      const times = measure(
        rules.map((one) => ({ ...one, services })),
        isQuick ? 5 : 41,
      );
      return (['known', 'new'] as const).map((kind) =>
        describe(
          `${isNode ? 'Kubernetes node' : 'bare host'}, ${services} services, ${kind}`,
          ['plain NAT', ...builds.map(({ name }) => name)].map((name, at) => [name, times[at]?.[kind] ?? []]),
          aims[host][kind],
        ),
      );
    }),
  );
  return joinResults(results);
}

async function record(product: string, sizes: readonly number[]): Promise<readonly Recording[]> {
  const { file } = await buildProduct({
    entry: 'bench/packets/record-program.ts',
    outfile: 'build/bench/record.mjs',
  });
  let text = '[]';
  const ended = await bootLab(
    { argv: [process.execPath, file, product, ...sizes.map(String)] },
    {
      hasOwnTime: true,
      longestSilenceMs: 20 * 60_000,
      onScratch: (folder) => (text = readFileSync(path.join(folder, recordingsFile), 'utf8')),
    },
  );
  if (ended.outcome !== 'exited' || ended.code !== 0)
    throw new Error(`The recording ${describeLabResult(ended)}.`);
  return JSON.parse(text) as Recording[];
}

function measure(contenders: readonly Contender[], rounds: number): readonly Times[] {
  const program = [process.execPath, path.join(import.meta.dirname, 'program.ts'), String(rounds)];
  const input = JSON.stringify(contenders);
  return JSON.parse(
    execFileSync('unshare', ['--net', '--mount', ...program], { input, encoding: 'utf8' }),
  ) as Times[];
}

/** @param series the first is the plain path */
function describe(
  what: string,
  series: readonly (readonly [name: string, samples: readonly number[]])[],
  atMost: number,
): PartResult {
  const measurements = series.map(([name, samples]) => {
    const title = `${what}: ${name}`;
    return { id: title, title, unit: 'µs', samples } as const;
  });
  const [plain, ...builds] = measurements;
  return {
    measurements,
    comparisons: builds.map(({ id }, at) => ({
      title: `${id} / plain NAT`,
      of: id,
      to: plain?.id ?? '',
      ...(at === 0 && { aim: { statistic: 'median', atMost } }),
    })),
  };
}

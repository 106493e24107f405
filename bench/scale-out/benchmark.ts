import { provideFrr } from '../../test/lab/example-servers.ts';
import { bootLab, describeLabResult } from '../../test/lab/kernel.ts';
import { fastStarts, prepareFastStarts } from '../../test/runner/fast-starts.ts';
import { buildProduct } from '../../tools/build.ts';

/** Boots a lab for each number of directors, and prints its tables. @param sizes such as `2,4,8` */
export async function benchmarkScaleOut(sizes: string, senderProgram: string): Promise<void> {
  if (!/^[2-9](,[2-9])*$/.test(sizes))
    throw new Error('--directors takes numbers from 2 to 9, separated by commas.');
  await provideFrr(console.error);
  await prepareFastStarts(await buildProduct());
  const { file } = await buildProduct({
    entry: 'bench/scale-out/program.ts',
    outfile: 'build/bench/scale-out.mjs',
  });
  for (const size of sizes.split(',')) {
    const ended = await bootLab(
      {
        argv: [process.execPath, file, size, senderProgram],
        env: { ...fastStarts.lab },
      },
      {
        memoryMiB: 1024 + 256 * Number(size),
        hasOwnTime: true,
        prefaults: true,
        longestSilenceMs: 15 * 60_000,
        onStdout: (text) => process.stdout.write(text),
      },
    );
    if (ended.outcome !== 'exited' || ended.code !== 0)
      throw new Error(`${size} directors: the program ${describeLabResult(ended)}.`);
  }
}

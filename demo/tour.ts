import { bootLab, type LabOptions, type LabResult } from '../test/lab/kernel.ts';
import { bundleForLab } from '../test/runner/bundle.ts';
import { fastStarts, prepareFastStarts } from '../test/runner/fast-starts.ts';
import { buildProduct } from '../tools/build.ts';

/** Builds the product, boots a lab and plays inside.ts there. An interactive lab ends with a shell. */
export async function playTour(options: LabOptions): Promise<LabResult> {
  await prepareFastStarts(await buildProduct());
  const story = await bundleForLab('demo/inside.ts');
  const hasColor = process.stdout.isTTY && process.env['NO_COLOR'] === undefined;
  return bootLab(
    {
      argv: [process.execPath, story, ...(options.interactive === true ? ['--shell'] : [])],
      env: { ...fastStarts.lab, DEMO_COLOR: hasColor ? '1' : '' },
    },
    { memoryMiB: 1536, prefaults: true, ...options },
  );
}

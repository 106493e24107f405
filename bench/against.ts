/** Builds the release that `--against` names. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { buildRelease, findRelease } from '../test/upgrade/releases.ts';
import { UsageError, type Build } from './options.ts';

const scaleEntry = 'bench/director-scale-program.ts';

/** @param name a version, or any commit */
export function buildRival(name: string): Build {
  const { folder, program } = buildRelease(findRelease(name) ?? resolveCommit(name));
  if (!existsSync(path.join(folder, scaleEntry)))
    throw new UsageError(`${name} is too old to compare with. Choose 0.2.0 or later.`);
  // The program imports the director's parts, so each release has its own.
  const options = { entry: scaleEntry, outfile: path.join(folder, 'build/bench/director-scale.mjs') };
  const script = `await (await import('./tools/build.ts')).buildProduct(${JSON.stringify(options)})`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', script], { cwd: folder });
  return { product: program, scaleProgram: options.outfile };
}

function resolveCommit(name: string): string {
  try {
    const words = ['rev-parse', '--quiet', '--verify', '--short=7', '--end-of-options', `${name}^{commit}`];
    return execFileSync('git', words, { encoding: 'utf8' }).trim();
  } catch {
    throw new UsageError(
      `--against takes a released version, such as 0.4.0, or a commit. "${name}" is neither.`,
    );
  }
}

/** Most of a lab test's time goes into starts of Node.js. What can be done for them beforehand is done once, on the host. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import type { BuiltProduct } from '../../tools/build.ts';
import { buildAtomically } from './bundle.ts';
import type { Environment, Place } from './layers/layer.ts';
import { repository } from './native.ts';

const programs = path.join(repository, 'build/lab-programs');
const compileCache = path.join(repository, 'build/lab-compile-cache');

/** With these, tests find what `prepareFastStarts` has made. V8 rejects a code cache from another processor model. */
export const fastStarts: Readonly<Partial<Record<Place, Environment>>> = {
  lab: { LAB_PROGRAMS: programs, NODE_COMPILE_CACHE: compileCache },
  namespaces: { LAB_PROGRAMS: programs, NODE_COMPILE_CACHE: compileCache },
  'virtual machine': { LAB_PROGRAMS: programs },
};

export async function prepareFastStarts(product: BuiltProduct): Promise<void> {
  // Stripping types and importing node:http as an ES module would triple the cost of each start.
  await buildAtomically({
    entryPoints: ['client', 'load-client', 'server', 'worker'].map((name) => `test/lab/traffic/${name}.ts`),
    outdir: programs,
    outExtension: { '.js': '.cjs' },
    bundle: true,
    platform: 'node',
    format: 'cjs',
  });
  // The image has such a cache too. The director ends at the wrong log level, when all of its code is loaded.
  if (product.isFresh) rmSync(compileCache, { recursive: true, force: true });
  const env = { NODE_COMPILE_CACHE: compileCache };
  for (const command of [
    ['director', '--manifests', '.', '--state-dir', compileCache, '--log-level', 'none'],
    ...['controller', 'switch', 'status', 'drain', 'cleanup', 'plan'].map((name) => [name, '--help']),
  ])
    spawnSync(process.execPath, [product.file, ...command], { env, stdio: 'ignore' });
  // The name of a cache ends with its user, who is root in the lab.
  for (const name of readdirSync(compileCache)) {
    const ofRoot = path.join(compileCache, name.replace(/-\d+$/, '-0'));
    if (!existsSync(ofRoot)) symlinkSync(name, ofRoot);
  }
}

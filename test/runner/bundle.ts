import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { repository } from './native.ts';

/** As deep below the repository as test/kernel is, so that paths relative to a module stay true in its bundle. */
const bundleFolder = path.join(repository, 'build/kernel-tests');

let clientNode: Promise<string> | undefined;

/** @kubernetes/client-node has 17 MB of source, which would take most of the time of each bundle. So they share one. */
const sharedClientNode: Plugin = {
  name: 'shared-client-node',
  setup: (bundling) =>
    bundling.onResolve({ filter: /^\.\/client-node\.ts$/ }, async () => ({
      path: `./${path.basename(await (clientNode ??= bundleForLab('src/lib/kube/client-node.ts')))}`,
      external: true,
    })),
};

/** Bundles one module for the lab, where loading a tree of TypeScript files takes five seconds. Returns its path. */
export async function bundleForLab(file: string): Promise<string> {
  const name = path
    .relative(repository, path.resolve(repository, file))
    .replaceAll('/', '-')
    .replace(/\.ts$/, '.mjs');
  const outfile = path.join(bundleFolder, name);
  await buildAtomically({
    entryPoints: [file],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    external: ['koffi', 'esbuild'],
    plugins: [sharedClientNode],
    // CommonJS dependencies call require() for Node's own modules, which an ES module does not have.
    banner: {
      js: "import { createRequire as createRequireForBundle } from 'node:module'; const require = createRequireForBundle(import.meta.url);",
    },
    sourcemap: 'linked',
    sourcesContent: false,
    legalComments: 'none',
  });
  return outfile;
}

/** Another runner may be reading the same files. */
export async function buildAtomically(options: BuildOptions): Promise<void> {
  const { outputFiles } = await build({
    ...options,
    absWorkingDir: repository,
    logLevel: 'silent',
    write: false,
  });
  for (const { path: file, contents } of outputFiles) {
    // A lab cannot read a file that is replaced under it, even by an equal one.
    if (existsSync(file) && readFileSync(file).equals(contents)) continue;
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(`${file}.${process.pid}`, contents);
    renameSync(`${file}.${process.pid}`, file);
  }
}

/**
 * `npm run build`: bundles src/cli/main.ts into what the image, the lab, the demo and the benchmarks run: one file to start,
 * and parts that it loads when a command needs them.
 *
 * A bundle starts many times faster than the sources do and needs half of their memory. koffi stays outside: it carries a
 * native library that is found beside its own files.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { glob, mkdir, open, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { build, type OutputFile, type Plugin } from 'esbuild';

const root = path.resolve(import.meta.dirname, '..');

/** Before anything else runs: an older Node.js would fail somewhere in a dependency, with a trace that helps nobody. */
const refuseOldNode = [
  'if (parseInt(process.versions.node, 10) < 26) {',
  '  console.error("lvs-operator needs Node.js 26 or newer; this is " + process.versions.node + ". The Debian package and the tarball contain their own.");',
  '  process.exit(1);',
  '}',
].join('\n');

/**
 * Node's own modules by require. An ES import of one reads each of its exports, wanted or not: those of node:http and
 * node:crypto include fetch, WebSocket and WebCrypto, which are loaded by being read and cost every process 13 MB.
 *
 * For our own sources a module is loaded when one of its names is first used. esbuild keeps the prototype of what it imports, so
 * the names come from there.
 */
const builtinsByRequire: Plugin = {
  name: 'builtins-by-require',
  setup: (bundling) => {
    bundling.onResolve({ filter: /^[a-z0-9_:/]+$/ }, ({ path: name, kind, importer }) => {
      if (kind !== 'import-statement' || !isBuiltin(name)) return undefined;
      return { path: name, namespace: importer.startsWith(path.join(root, 'src/')) ? 'lazy' : 'builtin' };
    });
    bundling.onLoad({ filter: /.*/, namespace: 'builtin' }, ({ path: name }) => ({
      contents: `module.exports = require(${JSON.stringify(name)});`,
    }));
    bundling.onLoad({ filter: /.*/, namespace: 'lazy' }, ({ path: name }) => ({
      contents: `let loaded;
        const get = (_, key) => (loaded ??= require(${JSON.stringify(name)}))[key];
        module.exports = Object.create(new Proxy({}, { get }));`,
    }));
  },
};

/**
 * What a source loads by `createRequire` at its first use becomes a file of its own beside the bundle, which is read at that
 * use.
 * @param found gets the names of these packages
 */
function packagesByRequire(bundle: string, found: Set<string>): Plugin {
  return {
    name: 'packages-by-require',
    setup: (bundling) =>
      bundling.onLoad(
        { filter: /\/(?:linear-pattern|pod-exec|proxy-tunnel)\.ts$/ },
        async ({ path: file }) => ({
          contents: (await readFile(file, 'utf8')).replace(
            /(createRequire\(import\.meta\.url\)\()'(\w+)'/,
            (_, call: string, name: string) => {
              found.add(name);
              return `${call}'./${bundle}-${name}.cjs'`;
            },
          ),
          loader: 'ts',
        }),
      ),
  };
}

const commonOptions = {
  absWorkingDir: root,
  bundle: true,
  write: false,
  sourcesContent: false,
  legalComments: 'external',
  // Not minified: a crash prints the line it happened on, and a bug report can be read without the map.
  logLevel: 'silent',
} as const;

/** An entry of its own, so that the thread of the prober loads nothing else. */
const proberEntry = 'src/balancing/health/index.ts';

/** The script and the styles of `lvs-operator ui`. They run in the browser, so no process of ours loads them as code. */
async function buildPage(outdir: string, name: string): Promise<OutputFile[]> {
  const { outputFiles } = await build({
    ...commonOptions,
    outdir,
    entryPoints: ['main.ts', 'style.css'].map((file) => ({
      in: `src/admin/ui/page/${file}`,
      out: `${name}-page`,
    })),
    outExtension: { '.js': '.mjs' },
    format: 'esm',
    platform: 'browser',
    target: 'es2023',
    // The map only names the packages for the list of licences; no browser gets it.
    sourcemap: 'external',
  });
  return outputFiles;
}

export interface BuildOptions {
  /** The module to start from. @default src/cli/main.ts */
  readonly entry?: string;
  /** The file to start. Its parts and the source maps land beside it. @default dist/lvs-operator.mjs */
  readonly outfile?: string;
  /** Build even when nothing changed. @default false */
  readonly force?: boolean;
}

export interface BuiltProduct {
  /** Absolute path of the bundle. */
  readonly file: string;
  /** False when the bundle on disk was already made from these very sources. */
  readonly isFresh: boolean;
  readonly bytes: number;
}

/**
 * Makes the bundle unless the one on disk comes from the same sources: the second line of a bundle names a digest of
 * everything that went in. Safe to call from several processes at once: files appear whole, by rename.
 * @throws Error with esbuild's report where a source cannot be bundled.
 */
export async function buildProduct(options: BuildOptions = {}): Promise<BuiltProduct> {
  const entry = path.resolve(root, options.entry ?? 'src/cli/main.ts');
  const outfile = path.resolve(root, options.outfile ?? 'dist/lvs-operator.mjs');
  if (!existsSync(entry))
    throw new Error(`There is nothing to build: ${path.relative(root, entry)} does not exist.`);

  const stamp = `// sources sha256:${await digestSources(entry)}`;
  if (options.force !== true && (await readStamp(outfile)) === stamp) {
    return { file: outfile, isFresh: false, bytes: (await readFile(outfile)).length };
  }

  const name = path.basename(outfile, '.mjs');
  const outdir = path.dirname(outfile);
  const packages = new Set<string>();
  const common = {
    ...commonOptions,
    outdir,
    platform: 'node',
    target: 'node26',
    sourcemap: 'linked',
  } as const;
  const bundle = await build({
    ...common,
    entryPoints: [
      { in: entry, out: name },
      ...(options.entry === undefined ? [{ in: proberEntry, out: `${name}-prober` }] : []),
    ],
    outExtension: { '.js': '.mjs' },
    // Each command reads only the parts that it imports.
    splitting: true,
    chunkNames: `${name}-[hash]`,
    format: 'esm',
    external: ['koffi'],
    plugins: [builtinsByRequire, packagesByRequire(name, packages)],
    // pino is CommonJS and calls require() for Node's own modules, which an ES module does not have.
    banner: {
      js: [
        '#!/usr/bin/env node',
        stamp,
        "import { createRequire as createRequireForBundle } from 'node:module';",
        refuseOldNode,
        'const require = createRequireForBundle(import.meta.url);',
      ].join('\n'),
    },
  });
  const required = await build({
    ...common,
    entryPoints: [...packages].map((each) => ({ in: each, out: `${name}-${each}` })),
    outExtension: { '.js': '.cjs' },
    format: 'cjs',
  });
  const page = options.entry === undefined ? await buildPage(outdir, name) : [];
  return writeBundle(outfile, [...required.outputFiles, ...page, ...bundle.outputFiles]);
}

/** Licences of all parts are in one file. What an earlier build has left is removed. */
async function writeBundle(outfile: string, outputs: readonly OutputFile[]): Promise<BuiltProduct> {
  const folder = path.dirname(outfile);
  await mkdir(folder, { recursive: true });
  const isLicence = ({ path: file }: OutputFile): boolean => file.endsWith('.LEGAL.txt');
  const licences = new Set(outputs.filter(isLicence).map(({ text }) => text));
  // esbuild returns the parts in any order, and a release must be reproducible.
  await writeWhole(`${outfile}.LEGAL.txt`, [...licences].toSorted().join('\n'), 0o644);
  // The file that is started goes last: its stamp vouches for the others.
  const ordered = outputs
    .filter((output) => !isLicence(output))
    .toSorted((a, b) => Number(a.path === outfile) - Number(b.path === outfile));
  let bytes = 0;
  for (const { path: file, text, contents } of ordered) {
    if (!file.endsWith('.map')) bytes += contents.length;
    // esbuild gives every part the banner, but only one is a program.
    const own = file === outfile ? text : text.replace(/^#!.*/, '');
    // What runs is read faster as Latin-1.
    await writeWhole(file, /\.[cm]js$/.test(file) ? plain(own) : own, file === outfile ? 0o755 : 0o644);
  }
  const written = new Set(ordered.map(({ path: file }) => file));
  for (const old of listParts(outfile).filter((file) => !written.has(file))) await rm(old, { force: true });
  return { file: outfile, isFresh: true, bytes };
}

/** What a bundle loads beside its first file. */
export function listParts(outfile: string): string[] {
  const [folder, start] = [path.dirname(outfile), `${path.basename(outfile, '.mjs')}-`];
  return readdirSync(folder)
    .filter((name) => name.startsWith(start) && /\.(?:[cm]js|css)(?:\.map)?$/.test(name))
    .map((name) => path.join(folder, name));
}

/** Our sources by content, the dependencies by their lock file. Where the checkout lies makes no difference. */
async function digestSources(entry: string): Promise<string> {
  const hash = createHash('sha256');
  const folders = new Set([path.join(root, 'src'), path.dirname(entry)]);
  const files = [path.join(root, 'package.json'), path.join(root, 'package-lock.json'), import.meta.filename];
  for (const folder of folders) {
    for await (const name of glob('**/*.{ts,mjs,js,json,css}', { cwd: folder }))
      files.push(path.join(folder, name));
  }
  for (const file of files.toSorted())
    hash.update(`${path.relative(root, file)}\0`).update(await readFile(file));
  return hash.digest('hex');
}

async function readStamp(outfile: string): Promise<string | undefined> {
  let handle;
  try {
    handle = await open(outfile);
  } catch {
    return undefined;
  }
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(256), 0, 256, 0);
    return buffer.toString('latin1', 0, bytesRead).split('\n')[1];
  } finally {
    await handle.close();
  }
}

/**
 * A single character beyond ASCII makes V8 keep the whole text with two bytes for each letter: 5 MB in every process. esbuild
 * escapes those in strings; what is left stands in comments and regular expressions, where an escape means the same. The
 * source map is off by some columns behind it, on that line.
 */
export function plain(text: string): string {
  return text.replaceAll(
    /[\u0080-\uffff]/g,
    (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

async function writeWhole(file: string, content: string, mode: number): Promise<void> {
  // A lab that runs meanwhile cannot read a file that is replaced under it, even by an equal one.
  if ((await readFile(file, 'utf8').catch(() => undefined)) === content) return;
  const temporary = `${file}.${process.pid}`;
  await writeFile(temporary, content, { mode });
  await rename(temporary, file);
}

if (import.meta.main) {
  const start = performance.now();
  try {
    const product = await buildProduct({ force: process.argv.includes('--force') });
    const seconds = ((performance.now() - start) / 1000).toFixed(2);
    const what = `${path.relative(root, product.file)} (${(product.bytes / 1024).toFixed(0)} KiB)`;
    console.log(product.isFresh ? `built ${what} in ${seconds} s` : `${what} is up to date`);
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 1;
  }
}

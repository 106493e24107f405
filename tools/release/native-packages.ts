/** The npm packages that hold machine code: Node.js and koffi. `npm ci` installs only those of its own architecture. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { run } from '../run.ts';
import { architectures, repository, type Architecture } from './project.ts';

type Lock = Readonly<Record<string, { readonly version: string; readonly integrity: string } | undefined>>;

function readLock(name: string): NonNullable<Lock[string]> {
  const text = readFileSync(path.join(repository, 'package-lock.json'), 'utf8');
  const entry = (JSON.parse(text) as { packages: Lock }).packages[`node_modules/${name}`];
  if (entry === undefined) throw new Error(`package-lock.json has no entry for ${name}.`);
  return entry;
}

/** The folder with `bin/node` and `LICENSE`. */
export function provideNode(architecture: Architecture): string {
  const name = `node-linux-${architectures[architecture].npm}`;
  const installed = path.join(repository, 'node_modules/node/node_modules', name);
  return existsSync(installed) ? installed : download(name, readLock('node').version);
}

/** The folder with koffi's native libraries. */
export function provideKoffi(architecture: Architecture): string {
  const name = `@koromix/koffi-linux-${architectures[architecture].npm}`;
  const installed = path.join(repository, 'node_modules', name);
  const { version, integrity } = readLock(name);
  return existsSync(installed) ? installed : download(name, version, integrity);
}

/** @param integrity what the lock file expects. npm itself checks the archive against the registry. */
function download(name: string, version: string, integrity?: string): string {
  const folder = path.join(repository, 'build/native-packages', `${path.basename(name)}-${version}`);
  if (existsSync(folder)) return folder;
  mkdirSync(path.dirname(folder), { recursive: true });
  const own = mkdtempSync(`${folder}-`);
  try {
    // The flags undo what an outer "npm pack" passes down in the environment.
    const flags = ['--json', '--ignore-scripts', '--dry-run=false', '--pack-destination=.'];
    const output = run(['npm', 'pack', ...flags, `${name}@${version}`], own);
    // npm 11 prints an array, and npm 12 an object by package name.
    const [archive] = Object.values(JSON.parse(output) as object) as [
      { filename: string; integrity: string },
    ];
    if (integrity !== undefined && archive.integrity !== integrity)
      throw new Error(
        `${name} has the checksum ${archive.integrity}, but package-lock.json says ${integrity}.`,
      );
    run(['tar', '--extract', '--no-same-owner', '--file', archive.filename], own);
    // Another process may have been faster.
    if (!existsSync(folder)) renameSync(path.join(own, 'package'), folder);
    return folder;
  } finally {
    rmSync(own, { recursive: true, force: true });
  }
}

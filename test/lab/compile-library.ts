import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import path from 'node:path';
import { run } from '../../tools/run.ts';
import { labCommand, labRoot } from './root.ts';

/**
 * Compiles a shared library into `build`, where files may be executed; /tmp does not promise that.
 *
 * @param names C files of this folder
 * @returns its path
 */
export function compileLibrary(names: readonly string[]): string {
  const sources = names.map((name) => path.join(import.meta.dirname, name));
  const digest = hash('sha256', Buffer.concat(sources.map((file) => readFileSync(file)))).slice(0, 8);
  const library = path.join(labRoot, 'preload', `${digest}.so`);
  if (existsSync(library)) return library;
  mkdirSync(path.dirname(library), { recursive: true });
  run([...labCommand('tcc'), '-shared', '-nostdlib', '-o', `${library}.${process.pid}`, ...sources]);
  renameSync(`${library}.${process.pid}`, library);
  return library;
}

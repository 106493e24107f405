import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { buildProduct } from '../../../tools/build.ts';

export interface ProductRun {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

let bundle: Promise<string> | undefined;

/** Path of the bundle, built from these sources. */
export function productFile(): Promise<string> {
  bundle ??= buildProduct().then(({ file }) => file);
  return bundle;
}

/** Runs the bundle to its end, and fails on a stack trace: users must never see one. */
export async function runProduct(
  args: readonly string[],
  options: { cwd?: string; env?: Readonly<Record<string, string>>; input?: string | Uint8Array } = {},
): Promise<ProductRun> {
  const child = spawn(process.execPath, [await productFile(), ...args], {
    cwd: options.cwd,
    env: { ...process.env, ...options.env },
    timeout: 300_000,
  });
  // The program may end before it has read everything.
  child.stdin.on('error', () => {}).end(options.input);
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (stdout += chunk));
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (stderr += chunk));
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  assert.doesNotMatch(stdout + stderr, /^\s+at |node:internal|Node\.js v\d/m);
  return { code, stdout, stderr };
}

/**
 * Calls from the host to a program in the lab. The lab has no network to the host, so each call and each result is a
 * file in the scratch folder.
 */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

type Functions = Readonly<Record<string, (...args: never[]) => unknown>>;

export type Caller<F extends Functions> = <Name extends keyof F>(
  name: Name,
  ...args: Parameters<F[Name]>
) => Promise<Awaited<ReturnType<F[Name]>>>;

/** Inside the lab. It runs until the lab ends. */
export async function serveCalls(folder: string, functions: Functions): Promise<never> {
  for (let number = 0; ; number++) {
    const { name, args } = (await take(path.join(folder, `${number}.call`))) as {
      name: string;
      args: never[];
    };
    const file = path.join(folder, `${number}.result`);
    Promise.try(() => functions[name]?.(...args)).then(
      (value) => put(file, { value }),
      (error: unknown) => put(file, { error: String(error) }),
    );
  }
}

/** On the host. @param signal rejects open calls when the lab has ended */
export function makeCaller<F extends Functions>(folder: string, signal: AbortSignal): Caller<F> {
  let calls = 0;
  return async (name, ...args): Promise<never> => {
    const number = calls++;
    put(path.join(folder, `${number}.call`), { name, args });
    const result = await take(path.join(folder, `${number}.result`), signal);
    const { value, error } = result as { value: never; error?: string };
    if (error !== undefined) throw new Error(`${String(name)} failed in the lab: ${error}`);
    return value;
  };
}

function put(file: string, value: unknown): void {
  writeFileSync(`${file}.tmp`, JSON.stringify(value));
  renameSync(`${file}.tmp`, file);
}

async function take(file: string, signal?: AbortSignal): Promise<unknown> {
  while (!existsSync(file)) await sleep(30, undefined, { signal });
  const text = readFileSync(file, 'utf8');
  rmSync(file);
  return JSON.parse(text);
}

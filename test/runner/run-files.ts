/**
 * `node run-files.ts FILE…` runs test files in this process, one after the other. Each is a suite, so that its hooks are its
 * own and every event tells which file it is of.
 */
import path from 'node:path';
import { before, suite } from 'node:test';
import { pathToFileURL } from 'node:url';
import { formatEvent, nameOfFile } from './events.ts';

const isBundled = !import.meta.url.endsWith('.ts');

/** Makes every run of a commit try the same inputs. The package is resolved here, to keep it out of the lab's bundle. */
async function fixSeed(): Promise<void> {
  const { configureGlobal } = await import(import.meta.resolve('fast-check'));
  configureGlobal({ seed: Number(process.env['LVS_FUZZ_SEED'] ?? 1) });
}

// The files are loaded one by one. Otherwise those that wait for the same module would all join the first one's suite.
let loaded: Promise<unknown> = isBundled ? Promise.resolve() : fixSeed();

for (const [index, file] of process.argv.slice(2).entries())
  suite(nameOfFile(index), async () => {
    // By itself, since the reporter is late: what the file prints must come behind it.
    before(() => void process.stdout.write(formatEvent(index, { kind: 'began' })));
    const [earlier, own] = [loaded, Promise.withResolvers<void>()];
    loaded = own.promise;
    try {
      await earlier;
      await import(pathToFileURL(path.resolve(file)).href);
    } finally {
      own.resolve();
    }
  });

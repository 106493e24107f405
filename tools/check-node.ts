/**
 * `npm run check:node`: fails if the registry has a newer Node.js of the line that the packages contain. It is a step
 * of a release and no test, because its result changes without a commit.
 */
import packageJson from '../package.json' with { type: 'json' };
import { run } from './run.ts';

/** @returns the newest release of the same major version, if it is newer than `shipped` */
export function findNewerVersion(shipped: string, published: readonly string[]): string | undefined {
  const line = new RegExp(`^${Number.parseInt(shipped, 10)}\\.\\d+\\.\\d+$`);
  const newest = [shipped, ...published.filter((version) => line.test(version))]
    .toSorted(new Intl.Collator('en', { numeric: true }).compare)
    .at(-1);
  return newest === shipped ? undefined : newest;
}

if (import.meta.main) {
  const shipped = packageJson.devDependencies.node;
  try {
    const output = run(['npm', 'view', 'node', 'versions', '--json', '--prefer-online']);
    const published = (JSON.parse(output) as (string | string[])[]).flat();
    if (!published.includes(shipped)) throw new Error(`The registry does not list Node.js ${shipped}.`);
    const newer = findNewerVersion(shipped, published);
    if (newer !== undefined)
      throw new Error(
        `The packages would contain Node.js ${shipped}, but ${newer} is out and may have security fixes. ` +
          'Put that version into package.json, and run "npm install".',
      );
    console.log(`Node.js ${shipped} is the newest of its line.`);
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 1;
  }
}

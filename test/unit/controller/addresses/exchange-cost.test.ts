/** It counts the blocks of code that V8 executes, so it runs alone in its process. */
import assert from 'node:assert/strict';
import { Session } from 'node:inspector/promises';
import { after, it } from 'node:test';
import { setFlagsFromString } from 'node:v8';

// Optimized code does not count every call.
setFlagsFromString('--max-optimized-bytecode-size=0');
setFlagsFromString('--no-maglev');
const session = new Session();
session.connect();
after(() => session.disconnect());
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
// Only code that is compiled from now on has counters.
const { History } = await import('../history.ts');

/** Returns how often the busiest block of each source file has run since the last call. */
async function takeCounts(): Promise<ReadonlyMap<string, number>> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const sources = new URL('../../../../src/', import.meta.url).href;
  return new Map(
    result
      .filter(({ url }) => url.startsWith(sources))
      .map(({ url, functions }) => [
        url.slice(sources.length),
        Math.max(...functions.flatMap(({ ranges }) => ranges.map(({ count }) => count))),
      ]),
  );
}

type Request = (side: number, index: number) => object;

/** Counts the work of one decision, after the services of two full pools have asked for each other's addresses. */
async function countWork(pairs: number, request: Request, more: readonly object[]) {
  const history = new History({ comparesParts: false });
  for (const side of [0, 1])
    history.pool(`side-${side}`, [`10.1.${side}.1-10.1.${side}.${pairs}`], { namespaces: ['*'] });
  history.pool('calm', ['10.9.0.0/24'], { namespaces: ['*'] });
  history.director('n');
  const askAll = (addressesOf: (side: number, index: number) => readonly object[]) => {
    for (let index = 1; index <= pairs; index++)
      for (const side of [0, 1])
        history.service(`s${index}-${side}`, { addresses: addressesOf(side, index) }, 'team');
  };
  askAll((side, index) => [request(side, index)]);
  history.write(history.decide());
  askAll((side, index) => [request(1 - side, index), ...more]);
  history.service('web', { addresses: [{ pool: 'calm' }] }, 'shop');
  await takeCounts();
  const decisions = history.decide();
  const counts = await takeCounts();
  history.write(decisions);
  assert.equal(history.vips('web').length, 1, 'another tenant gets its address');
  return counts;
}

const byPool: Request = (side) => ({ pool: `side-${side}` });
const byAddress: Request = (side, index) => ({ ip: `10.1.${side}.${index}` });

for (const [what, request, more] of [
  ['one large circle', byPool, []],
  ['many small circles', byAddress, []],
  ['many circles that cannot exchange', byAddress, [{ pool: 'side-0' }]],
] as const)
  it(`the work of a decision grows linearly with ${what}`, async () => {
    // Maps of up to 32 entries are native, and their work is not counted. Both sizes are above that.
    const [few, many] = [await countWork(17, request, more), await countWork(68, request, more)];
    assert.ok(many.get('controller/addresses/address-swaps.ts') >= 64, 'the search has run');
    // Four times the services take 4 times the work, and about 6 times to sort. A quadratic search takes 16 times.
    const steep = [...many].filter(([file, count]) => count > 9 * (few.get(file) ?? 1));
    assert.deepEqual(
      steep.map(([file, count]) => `${file}: ${few.get(file)} steps became ${count}`),
      [],
    );
  });

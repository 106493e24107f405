/** Feeds parsers with mutations of real samples. `LVS_FUZZ_RUNS=100000 LVS_FUZZ_SEED=7` searches further. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import { isLvsError } from '#base';

const seed = Number(process.env['LVS_FUZZ_SEED'] ?? 1);
const runs = Number(process.env['LVS_FUZZ_RUNS'] ?? 200);
assert.ok(Number.isInteger(seed) && runs >= 1, 'LVS_FUZZ_SEED and LVS_FUZZ_RUNS must be whole numbers.');

/** A batch takes well under a second, so only a parser that hangs reaches this. */
const hangMs = 120_000;
const batchRuns = 100;

/** Returns a whole number from 0 to `limit - 1`. */
export type Random = (limit: number) => number;

export function randomOf(run: number): Random {
  let state = Math.imul(seed, 0x2545f491) ^ Math.imul(run + 1, 0x632be5ab);
  return (limit) => {
    state = (state + 0x9e3779b9) | 0;
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return ((mixed ^ (mixed >>> 15)) >>> 0) % Math.max(limit, 1);
  };
}

export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random(items.length)] as Item;
}

export interface Target<Input> {
  readonly samples: readonly Input[];
  readonly mutate: (input: Input, random: Random) => Input;
  /** May throw an LvsError for a mutation, but not for a sample. */
  readonly parse: (input: Input, random: Random) => unknown;
}

function mutation<Input>({ samples, mutate }: Target<Input>, random: Random): Input {
  let input = pick(random, samples);
  for (let left = 1 + random(3); left > 0; left--) input = mutate(input, random);
  return input;
}

/** Fails if the parser hangs, throws anything but an LvsError, or returns a number that is none. */
export function fuzz<Input>(target: Target<Input>): void {
  assert.ok(target.samples.length > 0, 'there are no samples');
  for (const sample of target.samples) assertNumbers(target.parse(sample, randomOf(0)));
  let run = 0;
  let input: Input | undefined;
  const batch = (): void => {
    for (const end = Math.min(run + batchRuns, runs); run < end; run++) {
      const random = randomOf(run);
      input = mutation(target, random);
      try {
        assertNumbers(target.parse(input, random));
      } catch (error) {
        if (!isLvsError(error)) throw error;
      }
    }
  };
  try {
    // A timer cannot interrupt an endless loop or a regular expression, but the timeout of a script can.
    for (let first = 0; first < runs; first += batchRuns)
      runInNewContext('batch()', { batch }, { timeout: hangMs });
  } catch (cause) {
    throw failure(run, input, cause);
  }
}

/** Like `fuzz`, for a parser that reads from a socket. A hang meets the timeout of the test runner. */
export async function fuzzAsync<Input>(target: Target<Input>): Promise<void> {
  for (const sample of target.samples) assertNumbers(await target.parse(sample, randomOf(0)));
  for (let run = 0; run < runs; run++) {
    const random = randomOf(run);
    const input = mutation(target, random);
    try {
      assertNumbers(await target.parse(input, random));
    } catch (error) {
      if (!isLvsError(error)) throw failure(run, input, error);
    }
  }
}

function failure(run: number, input: unknown, cause: unknown): Error {
  const shown = inspect(input, { maxStringLength: 4000 });
  return new Error(`Run ${run} of seed ${seed} failed with the input ${shown}`, { cause });
}

/** NaN would spread into counters and weights, and JSON stores it as null. */
function assertNumbers(value: unknown, path = 'the result'): void {
  if (typeof value === 'number' && !Number.isFinite(value)) assert.fail(`${path} is ${value}`);
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
  const entries = value instanceof Map || value instanceof Set ? [...value].entries() : Object.entries(value);
  for (const [key, item] of entries) assertNumbers(item, `${path}.${key}`);
}

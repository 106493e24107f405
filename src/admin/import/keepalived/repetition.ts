import { sourceError, type SourceLocation } from '../notes.ts';

/**
 * keepalived reads a line that begins with `~SEQ` or `~LST` several times, like a loop. A round is one iteration, with
 * the name and value of each loop variable.
 */
type Round = readonly (readonly [name: string, value: string])[];

interface Repetition {
  readonly rounds: Iterable<Round>;
  /** The text to read in each round. */
  readonly rest: string;
}

/** Reads the `~SEQ(…)`, `~SEQx(…)` or `~LST(…)` that a line begins with. @throws LvsError LVS_IMPORT_INVALID */
export function readRepetition({
  at,
  text,
}: {
  readonly at: SourceLocation;
  readonly text: string;
}): Repetition {
  const [, kind, list = '', rest = ''] = /^~(SEQx?|LST)\s*\(([^)]*)\)(.*)$/s.exec(text) ?? [];
  const rounds = kind === 'LST' ? readList(list) : readSequence(list, kind === 'SEQx' ? 16 : 10);
  if (rounds === undefined)
    throw sourceError(at, 'write ~SEQ(NAME, START, STEP, END) or ~LST(NAME, VALUE, …)');
  return { rounds, rest };
}

function split(list: string): readonly string[] {
  return list.split(',').map((part) => part.trim());
}

function readList(list: string): readonly Round[] | undefined {
  const [names = [], ...rounds] = list.trim().startsWith('{')
    ? Array.from(list.matchAll(/\{([^}]*)\}/g), ([, group = '']) => split(group))
    : split(list).map((value) => [value]);
  if (rounds.length === 0 || rounds.some((values) => values.length > names.length)) return undefined;
  return rounds.map((values) => names.map((name, index) => [name, values[index] ?? ''] as const));
}

function readSequence(list: string, radix: number): Iterable<Round> | undefined {
  const [name = '', ...words] = split(list);
  const numbers = words.map((word) => (word.startsWith('-') ? -Number(word.slice(1)) : Number(word)));
  const end = numbers.pop();
  if (end === undefined || numbers.length > 2 || ![...numbers, end].every(Number.isSafeInteger))
    return undefined;
  const [start = end < 0 ? -1 : 1, step = end < start ? -1 : 1] = numbers;
  if (step === 0 || (end - start) * step < 0) return undefined;
  return (function* (): Generator<Round> {
    for (let value = start; (end - value) * step >= 0; value += step) yield [[name, value.toString(radix)]];
  })();
}

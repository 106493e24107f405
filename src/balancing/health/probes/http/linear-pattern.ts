import { createRequire } from 'node:module';
import type * as Re2 from 're2js';
import { assert } from '#base';
import type { StreamSearch } from '../byte-search.ts';
import { WeakValueCache } from '../shared-values.ts';
import { ProgramSearch, linkProgram, type PatternProgram } from './pattern-program.ts';

/**
 * Regular expressions in RE2 syntax, with a bounded cost per character of a response.
 *
 * re2js parses the pattern and builds an automaton (DFA) lazily, one state at a time. With a small automaton, a
 * character costs one step. With a large one, such as that of `db.{1,15}up`, each character can require a new state,
 * which takes 0.4 s of CPU for 64 KiB. For such a pattern, its compiled program (NFA) is simulated instead, in time
 * slices. A pattern is rejected if both its automaton and its program are large.
 */

/** The part of re2js's automaton that we use. re2js declares it as `any`. */
interface Automaton {
  /** The first character of each character class that the pattern distinguishes, except for the first class. */
  readonly classBounds: Iterable<number>;
  readonly numClasses: number;
  runeClass(character: number): number;
  start(input: { readonly context: () => number }, position: number): State | null;
  step(state: State, characterClass: number, character: number, anchor: number): State | null;
}

interface State {
  /** Whether the pattern matched before the last character. */
  readonly isMatch: boolean;
  /** The instructions of the pattern that are active in this state. */
  readonly nfaStates: readonly number[];
}

/** The limit of instruction visits for building the whole automaton. It corresponds to about 50 ms. */
const maxVisits = 250_000;
/** The lower limit of visits for a pattern that can also run as a program. It corresponds to one time slice. */
const preferredMaxVisits = 10_000;
/** The size limit of a program. Repetition counts are expanded, so `.{0,80}` has 160 steps. */
const maxSteps = 512;
/** Sets all empty-width flags, so that both a line and the text begin here. */
const beginOfText = { context: () => ~0 };
const endOfText = -1;
const unanchored = 0;

/** Loaded for the first pattern, because most checks have none. */
function loadRe2(): typeof Re2 {
  return createRequire(import.meta.url)('re2js') as typeof Re2;
}

const problems = new WeakValueCache<{ readonly problem: string | undefined }>();
const searches = new WeakValueCache<() => StreamSearch>();

/** Explains why a pattern cannot be used, or returns undefined if it is valid or absent. */
export function patternProblem(pattern: string | undefined): string | undefined {
  if (pattern === undefined) return undefined;
  return problems.get(pattern, () => ({ problem: validatePattern(pattern) })).problem;
}

function validatePattern(pattern: string): string | undefined {
  try {
    const { program, automaton } = compile(pattern);
    if (program.steps.length <= maxSteps || isSmall(automaton, maxVisits)) return undefined;
    return 'is too large: replace counts such as {0,500} by * or +';
  } catch (error) {
    if (!(error instanceof loadRe2().RE2JSException)) throw error;
    return `is not in the syntax of RE2: ${error.message.replace('error parsing regexp: ', '')}`;
  }
}

function compile(pattern: string): { readonly program: PatternProgram; readonly automaton: Automaton } {
  const compiled = loadRe2().RE2JS.compile(toStrictSyntax(pattern)).re2();
  return { program: linkProgram(compiled.prog), automaton: compiled.dfa };
}

const namedClass = String.raw`\[:\^?(?:alnum|alpha|ascii|blank|cntrl|digit|graph|lower|print|punct|space|upper|word|xdigit):\]`;
const escape = String.raw`\\x\{\w*\}|\\.`;
const classMember = new RegExp(String.raw`${escape}|${namedClass}|\[`, 'gsu');
const patternToken = new RegExp(
  String.raw`\\Q.*?(?:\\E|$)|${escape}|\[\^?\]?(?:\\.|${namedClass}|[^\]])*\]?|\{\d+,?\d*\}`,
  'gsu',
);

/**
 * Rewrites three forms that stored health checks may have, but that RE2 rejects or reads differently: a backslash
 * before a character beyond ASCII, a count with leading zeros, and `[:` in a class where it begins no named class.
 */
function toStrictSyntax(pattern: string): string {
  return pattern.replace(patternToken, (token) => {
    if (token.startsWith('{')) return token.replace(/\d+/g, (count) => `${Number(count)}`);
    if (token.startsWith('['))
      return `[${token.slice(1).replace(classMember, (member) => (member === '[' ? '\\[' : member))}`;
    return token.replace(/^\\(?=\P{ASCII})/u, '');
  });
}

/** Builds the whole automaton, and returns whether that takes at most `limit` instruction visits. */
function isSmall(automaton: Automaton, limit: number): boolean {
  const characters = [0, ...automaton.classBounds, endOfText];
  const states = new Set([begin(automaton)]);
  let visits = 0;
  for (const state of states) {
    // A search stops at a matching state.
    if (state.isMatch) continue;
    visits += characters.length * state.nfaStates.length;
    if (visits > limit) return false;
    for (const character of characters) states.add(step(automaton, state, character));
  }
  return true;
}

function begin(automaton: Automaton): State {
  const state = automaton.start(beginOfText, 0);
  assert(state !== null, 'the automaton of a pattern has no room for its first state');
  return state;
}

function step(automaton: Automaton, state: State, character: number): State {
  const characterClass = character === endOfText ? automaton.numClasses : automaton.runeClass(character);
  const next = automaton.step(state, characterClass, character, unanchored);
  assert(next !== null, 'the automaton of a pattern outgrew its memory, and the pattern was not refused');
  return next;
}

/**
 * Prepares the search for a valid pattern.
 * @returns a function that starts a new search
 */
export function preparePattern(pattern: string): () => StreamSearch {
  return searches.get(pattern, () => {
    const { program, automaton } = compile(pattern);
    return program.steps.length > maxSteps || isSmall(automaton, preferredMaxVisits)
      ? searchByAutomaton(automaton)
      : searchByProgram(program);
  });
}

// These are separate functions, so that each closure retains only its own form of the pattern.
const searchByAutomaton = (automaton: Automaton) => (): StreamSearch => new AutomatonSearch(automaton);
const searchByProgram = (program: PatternProgram) => (): StreamSearch => new ProgramSearch(program);

/** Looks for a pattern anywhere in a text that arrives in pieces. */
class AutomatonSearch implements StreamSearch {
  readonly #automaton: Automaton;
  readonly #decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  #state: State;

  constructor(automaton: Automaton) {
    this.#automaton = automaton;
    this.#state = begin(automaton);
  }

  /** Returns true once the pattern has matched and one more character has arrived. */
  push(bytes: Uint8Array): boolean {
    return this.#read(this.#decoder.decode(bytes, { stream: true }));
  }

  /** The text is complete: `$` matches now. */
  end(): boolean {
    return this.#read(this.#decoder.decode()) || step(this.#automaton, this.#state, endOfText).isMatch;
  }

  #read(text: string): boolean {
    for (const character of text) {
      this.#state = step(this.#automaton, this.#state, character.codePointAt(0) ?? 0);
      if (this.#state.isMatch) return true;
    }
    return false;
  }
}

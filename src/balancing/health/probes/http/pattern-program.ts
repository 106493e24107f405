import { assert } from '#base';
import type { StreamSearch } from '../byte-search.ts';

/**
 * Runs the program that re2js compiles from a pattern, at all of its possible positions at once (Thompson's
 * simulation). It needs no automaton, and a character costs at most one step for each instruction. re2js has such a
 * matcher too, but it needs the whole text and cannot be interrupted.
 */

/** The part of re2js's program that we use. re2js declares it as `any`. */
export interface CompiledPattern {
  readonly start: number;
  readonly inst: readonly Instruction[];
}

interface Instruction {
  readonly op: number;
  readonly out: number;
  /** The second branch of `alt`, or the `emptyWidthFlags` that `emptyWidth` needs. */
  readonly arg: number;
  matchRune(character: number): boolean;
}

/** `Inst` of re2js. Every higher code consumes a character. */
const op = { alt: 1, altMatch: 2, capture: 3, emptyWidth: 4, fail: 5, match: 6, nop: 7 } as const;
/** `Utils.EMPTY_…` of re2js: the empty-width assertions that can hold between two characters. */
const emptyWidthFlags = {
  lineBegins: 1,
  lineEnds: 2,
  textBegins: 4,
  textEnds: 8,
  boundary: 16,
  noBoundary: 32,
};
const noCharacter = -1;
/** The steps in one time slice, which takes one to three milliseconds and covers 64 KiB of most responses. */
const stepsPerSlice = 200_000;

export interface PatternProgram {
  /** The program starts at the first step. */
  readonly steps: readonly Step[];
}

interface Step {
  readonly instruction: Instruction;
  readonly op: number;
  readonly next: number;
  /** The second branch, or the `emptyWidthFlags`. */
  readonly argument: number;
}

/**
 * Converts re2js's program into numbered steps. It omits the capture instructions, because submatches are never needed.
 */
export function linkProgram({ start, inst }: CompiledPattern): PatternProgram {
  const numbers = new Map<Instruction, number>();
  const numberOf = (at: number): number => {
    let instruction = inst[at];
    while (instruction?.op === op.capture || instruction?.op === op.nop) instruction = inst[instruction.out];
    assert(instruction !== undefined, `a pattern jumps to ${at}`);
    if (!numbers.has(instruction)) numbers.set(instruction, numbers.size);
    return numbers.get(instruction) ?? 0;
  };
  numberOf(start);
  const steps: Step[] = [];
  for (const instruction of numbers.keys()) {
    const isBranch = instruction.op === op.alt || instruction.op === op.altMatch;
    const isLast = instruction.op === op.match || instruction.op === op.fail;
    steps.push({
      instruction,
      op: isBranch ? op.alt : instruction.op,
      next: isLast ? 0 : numberOf(instruction.out),
      argument: isBranch ? numberOf(instruction.arg) : instruction.arg,
    });
  }
  return { steps };
}

/** Looks for a pattern anywhere in a text that arrives in pieces. After one time slice, it waits for `resume`. */
export class ProgramSearch implements StreamSearch {
  readonly #steps: readonly Step[];
  readonly #decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  /** For each step, the position in the text at which it was reached last. */
  readonly #reachedAt: Int32Array;
  /** The steps to run for the current character, and those to run for the next. */
  #currentSteps: number[] = [];
  #nextSteps: number[] = [];
  #unread = '';
  #position = 0;
  #previous = noCharacter;
  #stepsLeft = stepsPerSlice;
  #isComplete = false;
  #isFound = false;

  constructor({ steps }: PatternProgram) {
    this.#steps = steps;
    this.#reachedAt = new Int32Array(steps.length);
  }

  get hasUnsearchedBytes(): boolean {
    return !this.#isFound && this.#unread !== '';
  }

  push(bytes: Uint8Array): boolean {
    this.#unread += this.#decoder.decode(bytes, { stream: true });
    return this.#read();
  }

  end(): boolean {
    this.#unread += this.#decoder.decode();
    this.#isComplete = true;
    return this.#read();
  }

  resume(): boolean {
    this.#stepsLeft = stepsPerSlice;
    return this.#read();
  }

  #read(): boolean {
    const text = this.#unread;
    let at = 0;
    while (at < text.length && this.#stepsLeft > 0 && !this.#isFound) {
      const character = text.codePointAt(at) ?? 0;
      at += character > 0xff_ff ? 2 : 1;
      this.#advance(character);
    }
    this.#unread = text.slice(at);
    if (this.#isComplete && this.#unread === '') {
      this.#isComplete = false;
      this.#advance(noCharacter);
    }
    return this.#isFound;
  }

  #advance(character: number): void {
    const waiting = this.#currentSteps;
    const advanced = this.#nextSteps;
    const position = ++this.#position;
    const flags = emptyWidthFlagsBetween(this.#previous, character);
    // A match may begin anywhere.
    for (let at: number | undefined = 0; at !== undefined; at = waiting.pop()) {
      const step = this.#steps[at];
      if (step === undefined || this.#reachedAt[at] === position) continue;
      this.#reachedAt[at] = position;
      this.#stepsLeft--;
      if (step.op > op.nop) {
        if (step.instruction.matchRune(character)) advanced.push(step.next);
      } else if (step.op === op.alt) waiting.push(step.next, step.argument);
      else if (step.op === op.match) this.#isFound = true;
      else if (step.op === op.emptyWidth && (step.argument & ~flags) === 0) waiting.push(step.next);
    }
    this.#currentSteps = advanced;
    this.#nextSteps = waiting;
    this.#previous = character;
  }
}

function emptyWidthFlagsBetween(before: number, after: number): number {
  let flags = isWord(before) === isWord(after) ? emptyWidthFlags.noBoundary : emptyWidthFlags.boundary;
  if (before === noCharacter) flags |= emptyWidthFlags.textBegins | emptyWidthFlags.lineBegins;
  if (after === noCharacter) flags |= emptyWidthFlags.textEnds | emptyWidthFlags.lineEnds;
  if (before === 0x0a) flags |= emptyWidthFlags.lineBegins;
  if (after === 0x0a) flags |= emptyWidthFlags.lineEnds;
  return flags;
}

/** `\w`: letters and digits of ASCII, and `_`. */
function isWord(character: number): boolean {
  const lower = character | 0x20;
  return (lower >= 0x61 && lower <= 0x7a) || (character >= 0x30 && character <= 0x39) || character === 0x5f;
}

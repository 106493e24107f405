import { isLittleEndianHost } from '#netlink';

/**
 * A small assembler for classic BPF (include/uapi/linux/bpf_common.h and filter.h). A is the accumulator, X the index
 * register, k the operand, and M the scratch memory.
 */
const opcodes = {
  'A=k': 0x00,
  'A=metadata': 0x20,
  'A=u32[X+k]': 0x40,
  'A=u16[X+k]': 0x48,
  'A=u8[X+k]': 0x50,
  'A=M[k]': 0x60,
  'X=k': 0x01,
  'X=M[k]': 0x61,
  'M[k]=A': 0x02,
  'M[k]=X': 0x03,
  'A+=k': 0x04,
  'A+=X': 0x0c,
  'A*=k': 0x24,
  'A&=k': 0x54,
  'A<<=k': 0x64,
  'A>>=k': 0x74,
  'X=A': 0x07,
  'A=X': 0x87,
  return: 0x06,
  goto: 0x05,
  'A==k': 0x15,
  'A>=k': 0x35,
  'A>X': 0x2d,
  'A&k': 0x45,
} as const;

type Test = 'A==k' | 'A>=k' | 'A>X' | 'A&k';
/** A symbol is the label of the next instruction. */
type Line =
  | symbol
  | readonly [operation: Exclude<keyof typeof opcodes, Test | 'goto'>, k?: number]
  | readonly [operation: 'goto', target: symbol]
  | readonly [test: Test, k: number, ifTrue: symbol | undefined, ifFalse?: symbol];
export type Code = readonly Line[];

/** From `first` to `last`, both included. */
export type Span = readonly [first: number, last: number];

const exit = Symbol();
/**
 * Drops the packet. It jumps to the final return, because the kernel's check of memory cells assumes that a program
 * continues after a return.
 */
export const drop: Code = [['goto', exit]];

export function ifElse(test: Test, k: number, then: Code, otherwise: Code = []): Code {
  const [other, end] = [Symbol(), Symbol()];
  const skip: Code = otherwise.length === 0 ? [] : [['goto', end]];
  return [[test, k, undefined, other], ...then, ...skip, other, ...otherwise, end];
}

/** A `switch` on the accumulator: runs the code of the case that equals A, or else `otherwise`. */
export function switchOnA(cases: readonly (readonly [number, Code])[], otherwise: Code): Code {
  const end = Symbol();
  return [...cases.flatMap(([k, code]) => ifElse('A==k', k, [...code, ['goto', end]])), ...otherwise, end];
}

/**
 * With `inside`, drops the packet if A is in one of the spans. With `outside`, drops it if A is in none.
 * @param spans sorted and disjoint
 */
export function dropIf(where: 'inside' | 'outside', spans: readonly Span[]): Code {
  const [dropped, kept] = [Symbol(), Symbol()];
  const bounds = spans.flatMap(([first, last]) => (last === 0xffff_ffff ? [first] : [first, last + 1]));
  // A binary search counts the bounds up to A. An odd count is inside.
  const search = (from: number, to: number): { label: symbol; code: Code } => {
    if (from === to) return { label: (from % 2 === 1) === (where === 'inside') ? dropped : kept, code: [] };
    const middle = (from + to) >> 1;
    const [label, low, high] = [Symbol(), search(from, middle), search(middle + 1, to)];
    return {
      label,
      code: [label, ['A>=k', bounds[middle] ?? 0, high.label, low.label], ...low.code, ...high.code],
    };
  };
  const { label, code } = search(0, bounds.length);
  return label === kept ? [] : [...code, dropped, ...drop, kept];
}

/** Covers spans with at most `maxSpans` sorted and disjoint ones, by closing the smallest gaps. */
export function coverSpans(spans: readonly Span[], maxSpans: number): readonly Span[] {
  const sorted = spans.toSorted(([a], [b]) => a - b);
  if (sorted[0] === undefined) return [];
  let [first, last] = sorted[0];
  const gaps: Span[] = [];
  for (const [from, to] of sorted) {
    if (from > last + 1) gaps.push([last, from]);
    last = Math.max(last, to);
  }
  const widest = gaps.toSorted((a, b) => b[1] - b[0] - (a[1] - a[0])).slice(0, maxSpans - 1);
  const cover: Span[] = [];
  for (const [before, after] of widest.toSorted(([a], [b]) => a - b)) {
    cover.push([first, before]);
    first = after;
  }
  return [...cover, [first, last]];
}

/** @returns an array of struct sock_filter @throws RangeError if a test skips more than 255 instructions */
export function assemble(code: Code): Uint8Array {
  const labelPositions = new Map<symbol | undefined, number>();
  const instructions: Exclude<Line, symbol>[] = [];
  for (const line of [...code, exit, ['return', 0] as const]) {
    if (typeof line === 'symbol') labelPositions.set(line, instructions.length);
    else instructions.push(line);
  }
  const program = Buffer.alloc(8 * instructions.length);
  const view = new DataView(program.buffer, program.byteOffset);
  for (const [at, [operation, k = 0, ifTrue, ifFalse]] of instructions.entries()) {
    const distanceTo = (label: symbol | undefined): number => (labelPositions.get(label) ?? at + 1) - at - 1;
    view.setUint16(8 * at, opcodes[operation], isLittleEndianHost);
    program.writeUInt8(distanceTo(ifTrue), 8 * at + 2);
    program.writeUInt8(distanceTo(ifFalse), 8 * at + 3);
    view.setUint32(8 * at + 4, typeof k === 'symbol' ? distanceTo(k) : k, isLittleEndianHost);
  }
  return program;
}

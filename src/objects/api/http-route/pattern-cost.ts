/**
 * Proves that a pattern costs a backtracking matcher a bounded number of steps for each byte of any value.
 *
 * At worst, such a matcher tries every path through the pattern. So we follow all paths at once, without merging those
 * that meet, for every sequence of bytes. In a linear pattern, the same sets of paths soon recur. In a quadratic or
 * exponential one, such as `.*a.*b`, they grow until they exceed the limit.
 *
 * A route needs this proof, because HAProxy's PCRE2 backtracks and all tenants share its threads.
 */
import { anyByte, PatternError, type ByteSet, type PatternNode } from './pattern-syntax.ts';

/**
 * A state of the automaton for a pattern. It consumes one byte of its set, or, without a set, chooses among its
 * successors.
 */
interface AutomatonState {
  readonly id: number;
  readonly set: ByteSet | undefined;
  readonly next: AutomatonState[];
}

const maxStepsPerByte = 64;
/**
 * The limit for the size of a pattern with its repeat counts, such as `{3}`, expanded. It keeps the pattern within
 * PCRE2's limits on code and stack.
 */
const maxStates = 1100;
/** Bounds the proof itself, because the controller runs it for every tenant. */
const maxVisits = 5000;

/**
 * Returns the most steps that one byte of a value can cost.
 * @throws PatternError
 */
export function measureBacktrackingCost(pattern: PatternNode): number {
  let totalVisits = 0;
  let maxCost = 0;
  const pathSets = new Map<string, readonly AutomatonState[]>();
  // Follows all choices from the given states up to those that consume a byte, and records these as one set of paths.
  // Each visited state costs the matcher one step.
  const recordPathSet = (pendingStates: AutomatonState[]): void => {
    const paths: AutomatonState[] = [];
    // The loop also visits the states that it appends.
    for (const state of pendingStates) {
      if (state.set === undefined) pendingStates.push(...state.next);
      else paths.push(state);
      if (pendingStates.length > maxStepsPerByte)
        throw new PatternError(
          `can take over ${maxStepsPerByte} steps for each byte; use fewer alternatives, or replace ".*" by a class that excludes what follows it, such as [^/]*`,
        );
    }
    maxCost = Math.max(maxCost, pendingStates.length);
    totalVisits += pendingStates.length;
    if (totalVisits > maxVisits)
      throw new PatternError(
        'is too complex; replace ".*" by a class that excludes what follows it, or split it',
      );
    pathSets.set(
      paths
        .map(({ id }) => id)
        .sort((a, b) => a - b)
        .join(),
      paths,
    );
  };
  recordPathSet([buildAutomaton(pattern)]);
  for (const paths of pathSets.values())
    for (const bytes of partition(paths))
      recordPathSet(paths.flatMap(({ set = 0n, next }) => ((set & bytes) === 0n ? [] : next)));
  return maxCost;
}

/** Divides all bytes into sets that the paths cannot tell apart. */
function partition(paths: readonly AutomatonState[]): readonly ByteSet[] {
  let parts = [anyByte];
  for (const set of new Set(paths.map((state) => state.set ?? 0n)))
    parts = parts.flatMap((part) => [part & set, part & ~set]).filter((part) => part !== 0n);
  return parts;
}

/** Builds the graph of states for a pattern, and returns its first state. */
function buildAutomaton(pattern: PatternNode): AutomatonState {
  let count = 0;
  const add = (next: AutomatonState[], set?: ByteSet): AutomatonState => {
    if (++count > maxStates) throw new PatternError('is too large; use smaller counts, or "*" and "+"');
    return { id: count, set, next };
  };
  const accept = add([]);
  const link = (node: PatternNode, next: AutomatonState): AutomatonState => {
    switch (node.kind) {
      case 'byte':
        return add([next], node.set);
      case 'start':
        return add([next]);
      case 'end':
        return next === accept ? accept : add([next]);
      case 'group':
        return add(
          node.alternatives.map((nodes) => nodes.reduceRight((rest, child) => link(child, rest), next)),
        );
      case 'repeat': {
        const { item, min, max } = node;
        let rest = max === Infinity ? loop(item, next) : next;
        for (let round = min; round < max && max < Infinity; round++) rest = add([link(item, rest), next]);
        for (let round = 0; round < min; round++) rest = link(item, rest);
        return rest;
      }
    }
  };
  const loop = (item: PatternNode, next: AutomatonState): AutomatonState => {
    // A final `.*` always matches, so the first path that reaches it ends the search.
    if (next === accept && item.kind === 'byte' && item.set === anyByte) return add([]);
    const choice = add([next]);
    choice.next.push(link(item, choice));
    return choice;
  };
  return link(pattern, accept);
}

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
interface Step {
  readonly id: number;
  readonly set: ByteSet | undefined;
  readonly next: Step[];
}

const maxStepsPerByte = 64;
/**
 * The size of a pattern with its repeat counts, such as `{3}`, expanded. It keeps the pattern within PCRE2's limits on
 * code and stack.
 */
const maxSteps = 1100;
/** Bounds the proof itself, because the controller runs it for every tenant. */
const maxVisits = 5000;

/**
 * Returns the most steps that one byte of a value can cost.
 * @throws PatternError
 */
export function measurePattern(pattern: PatternNode): number {
  let totalVisits = 0;
  let maxCost = 0;
  const pathSets = new Map<string, readonly Step[]>();
  // Follows all choices from the given steps up to those that consume a byte, and records these as one set of paths.
  const recordPathSet = (pendingSteps: Step[]): void => {
    const paths: Step[] = [];
    // The loop also visits the steps that it appends.
    for (const step of pendingSteps) {
      if (step.set === undefined) pendingSteps.push(...step.next);
      else paths.push(step);
      if (pendingSteps.length > maxStepsPerByte)
        throw new PatternError(
          `can take over ${maxStepsPerByte} steps for each byte; use fewer alternatives, or replace ".*" by a class that excludes what follows it, such as [^/]*`,
        );
    }
    maxCost = Math.max(maxCost, pendingSteps.length);
    totalVisits += pendingSteps.length;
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
  recordPathSet([linkSteps(pattern)]);
  for (const paths of pathSets.values())
    for (const bytes of partition(paths))
      recordPathSet(paths.flatMap(({ set = 0n, next }) => ((set & bytes) === 0n ? [] : next)));
  return maxCost;
}

/** Divides all bytes into sets that the paths cannot tell apart. */
function partition(paths: readonly Step[]): readonly ByteSet[] {
  let parts = [anyByte];
  for (const set of new Set(paths.map((step) => step.set ?? 0n)))
    parts = parts.flatMap((part) => [part & set, part & ~set]).filter((part) => part !== 0n);
  return parts;
}

/** Builds the graph of steps for a pattern, and returns its first step. */
function linkSteps(pattern: PatternNode): Step {
  let count = 0;
  const add = (next: Step[], set?: ByteSet): Step => {
    if (++count > maxSteps) throw new PatternError('is too large; use smaller counts, or "*" and "+"');
    return { id: count, set, next };
  };
  const accept = add([]);
  const link = (node: PatternNode, next: Step): Step => {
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
  const loop = (item: PatternNode, next: Step): Step => {
    // A final `.*` always matches, so the first path that reaches it ends the search.
    if (next === accept && item.kind === 'byte' && item.set === anyByte) return add([]);
    const choice = add([next]);
    choice.next.push(link(item, choice));
    return choice;
  };
  return link(pattern, accept);
}

import { measureBacktrackingCost } from './pattern-cost.ts';
import { anyByte, parsePattern, PatternError, type ByteSet, type PatternNode } from './pattern-syntax.ts';

/** A regular expression of a route, which must match a whole value. */
export interface RoutePattern {
  /** The pattern for PCRE2 and JavaScript. It is generated, and has no quotes, spaces or other text of a user. */
  readonly source: string;
  /** Like `source`, but without the anchor at the end, so that it matches the beginning of a value. */
  readonly openSource: string;
  /** The highest number of backtracking steps that one byte of a value can cost. */
  readonly cost: number;
  /** The whole path segments with which every match begins, without a trailing slash. */
  readonly pathPrefix: string;
}

const maxLength = 1024;
/** A cache, because the L7 switch needs all patterns whenever it translates the routes, and they seldom change. */
const compiledPatterns = new Map<string, RoutePattern | PatternError>();
const maxCachedPatterns = 20_000;

/** Returns the end of a sentence that says why the pattern is not supported, or undefined if it is. */
export function findPatternProblem(pattern: string): string | undefined {
  const result = tryCompile(pattern);
  return result instanceof PatternError ? `is a regular expression that ${result.message}` : undefined;
}

/** @param pattern a pattern of a parsed route, which is therefore known to be supported */
export function compilePattern(pattern: string): RoutePattern {
  const result = tryCompile(pattern);
  if (result instanceof PatternError) throw result;
  return result;
}

/**
 * Like `findPatternProblem`, for a pattern that is passed to `captureGroup`. It also checks the length, because the
 * result becomes an argument of an HAProxy converter, whose size is limited.
 */
export function findCaptureProblem(pattern: string): string | undefined {
  return (
    findPatternProblem(pattern) ?? (compilePattern(pattern).source.length > 8000 ? 'is too long' : undefined)
  );
}

/**
 * Returns a regular expression that matches any value. Its first group captures what the given group of `pattern`
 * captures, and is empty if `pattern` does not match.
 */
export function captureGroup(pattern: string, group: number): string {
  return String.raw`^(?:${format(parsePattern(pattern), group)}|[\s\S]*)()${endAnchor}`;
}

function tryCompile(pattern: string): RoutePattern | PatternError {
  if (pattern.length > maxLength) return new PatternError(`has more than ${maxLength} characters`);
  const cached = compiledPatterns.get(pattern);
  if (cached !== undefined) return cached;
  let result: RoutePattern | PatternError;
  try {
    const node = parsePattern(pattern);
    const [cost, openSource] = [measureBacktrackingCost(node), `^${format(node)}`];
    result = { cost, source: openSource + endAnchor, openSource, pathPrefix: pathPrefixOf(node) };
  } catch (error) {
    if (!(error instanceof PatternError)) throw error;
    result = error;
  }
  if (compiledPatterns.size >= maxCachedPatterns) compiledPatterns.clear();
  compiledPatterns.set(pattern, result);
  return result;
}

/** In PCRE2, `$` would also match before a final line feed, which a decoded query value can have. */
const endAnchor = String.raw`(?![\s\S])`;

/** Writes a parsed pattern as a regular expression. Only the group with the number `capturedGroup` captures. */
function format(node: PatternNode, capturedGroup = 0): string {
  switch (node.kind) {
    case 'byte':
      return formatSet(node.set);
    case 'start':
      return '^';
    case 'end':
      return endAnchor;
    case 'group':
      return `(${node.number === capturedGroup ? '' : '?:'}${node.alternatives.map((nodes) => nodes.map((child) => format(child, capturedGroup)).join('')).join('|')})`;
    case 'repeat':
      return `${format(node.item, capturedGroup)}{${node.min},${node.max === Infinity ? '' : node.max}}${node.isLazy && capturedGroup > 0 ? '?' : ''}`;
  }
}

/**
 * Writes a set of bytes as one character or a character class. The set is a bigint with one bit for each byte value.
 */
function formatSet(set: ByteSet): string {
  if (set === anyByte) return String.raw`[\s\S]`;
  const onlyByte = onlyByteOf(set);
  if (onlyByte !== undefined) return formatByte(onlyByte);
  const bits = set.toString(2).split('').toReversed().join('');
  const ranges = [...bits.matchAll(/1+/g)].map(({ 0: { length }, index }) =>
    length === 1 ? formatByte(index) : `${formatByte(index)}-${formatByte(index + length - 1)}`,
  );
  return `[${ranges.join('')}]`;
}

function formatByte(byte: number): string {
  const character = String.fromCharCode(byte);
  return /[\w/]/.test(character) ? character : `\\x${byte.toString(16).padStart(2, '0')}`;
}

function onlyByteOf(set: ByteSet): number | undefined {
  return (set & (set - 1n)) === 0n ? set.toString(2).length - 1 : undefined;
}

function pathPrefixOf(pattern: PatternNode): string {
  const [nodes = [], ...others] = pattern.kind === 'group' ? pattern.alternatives : [];
  if (others.length > 0) return '';
  const characters = nodes
    .filter(({ kind }) => kind !== 'start')
    .map((node) => String.fromCharCode((node.kind === 'byte' ? onlyByteOf(node.set) : undefined) ?? 0));
  return /^(?:\/[-\w.~]+(?=\/))*/.exec(characters.join(''))?.[0] ?? '';
}

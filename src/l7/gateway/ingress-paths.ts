/**
 * Which request paths a route matches. This file translates one path of an Ingress into such a match, either by the
 * meaning of its `pathType`, or so that it covers all requests that nginx would send to that path.
 */
import { findPatternProblem, isRoutePath, type HttpRouteMatch } from '#api';
import type { IngressPath } from '#cluster';

export type PathMatch = Omit<HttpRouteMatch, 'headers' | 'queryParams'>;

/**
 * The usual endings of a regular expression that only means a prefix, as in `/app(/|$)(.*)`. The value is the number of
 * the capture group that holds the rest of the request's path.
 */
const prefixEndings: Readonly<Record<string, number | undefined>> = {
  '(/|$)(.*)': 2,
  '(?:/|$)(.*)': 1,
  '/?(.*)': 1,
  '/(.*)': 1,
  '/.*': undefined,
  '': undefined,
};

/**
 * Whether the path is that of an ACME HTTP-01 challenge. The ACME server fetches it by plain HTTP, and cannot log in.
 */
export function isAcmeChallenge({ path }: Pick<IngressPath, 'path'>): boolean {
  return /^\/\.well-known\/acme-challenge\/[\w-]{1,900}$/.test(path);
}

/** If the path is not supported, returns the reason as text that continues "The path …". */
export function translatePath(
  { path, pathType }: Omit<IngressPath, 'backend'>,
  usesRegex: boolean,
): PathMatch | string {
  if (path.length > 1024) return 'has more than 1024 characters';
  const isExact = pathType === 'Exact' || isAcmeChallenge({ path });
  const literal = usesRegex && !isExact ? splitPattern(path)?.literal : encodePath(path);
  if (literal === undefined)
    return findPatternProblem(toPattern(path)) ?? matchPattern(toPattern(path), path);
  const value = literal || '/';
  if (isRoutePath(value)) return { path: { type: isExact ? 'Exact' : 'PathPrefix', value } };
  return 'is not the path of a URL; for a regular expression, set the annotation use-regex';
}

/**
 * Splits a regular expression into a literal prefix and one of the `prefixEndings`, or returns undefined if it has
 * another form. HAProxy can look a prefix up in its map, whereas a regular expression needs a condition in its
 * configuration, and thus a reload.
 */
export function splitPattern(
  path: string,
): { readonly literal: string; readonly ending: string; readonly restGroup: number | undefined } | undefined {
  for (const [ending, restGroup] of Object.entries(prefixEndings)) {
    const literal = path.slice(0, path.length - ending.length);
    if (path.endsWith(ending) && /^(?:\/[-\w.~]+)*\/?$/.test(literal)) return { literal, ending, restGroup };
  }
  return undefined;
}

/**
 * Returns a regular expression for the whole path that matches as nginx does: it ignores case, and needs to match only
 * the beginning of a path.
 */
export function toPattern(path: string): string {
  const rest = /(?<!\\)(?:\$|\.\*\)?)$/.test(path) && !path.includes('|') ? '' : '.*';
  return `(?i)(?:${path})${rest}`;
}

/**
 * Returns the match for all requests of the nginx location `~* "^PATH"`, or a wider one if the pattern is not
 * supported.
 */
export function matchRegexLocation(path: string): PathMatch {
  const { literal = '.', ending = '' } = splitPattern(path) ?? {};
  if (!literal.includes('.'))
    return ending.startsWith('(')
      ? { path: { type: 'PathPrefix', value: literal || '/' } }
      : matchPathsStartingWith(/^\/[(.]/.test(ending) ? `${literal}/` : literal);
  // In nginx's `^a|b`, the anchor binds only the first alternative, so the others may match anywhere in the path.
  const pattern = toPattern(allowPercentEncoding(splitAlternatives(encodePath(path)).join('|.*')));
  return matchOrWiden(pattern, path, startOfPattern(path));
}

/** Returns the match for all requests of an nginx location without a pattern. */
export function matchTextLocation(path: string, isExact: boolean): PathMatch {
  const value = encodePath(path);
  if (/^[-\w/.~%]*$/.test(value) && isRoutePath(value))
    return isExact ? { path: { type: 'Exact', value } } : matchPathsStartingWith(value);
  const pattern = allowPercentEncoding(value.replaceAll(/[^\w/]/g, String.raw`\$&`)) + (isExact ? '' : '.*');
  return matchOrWiden(pattern, path, /^\/[-\w/.~]{0,200}/.exec(value)?.[0] ?? '/');
}

/** Returns a match for all paths that begin with the text. Unlike a plain prefix, the text may end within a segment. */
export function matchPathsStartingWith(text: string): PathMatch {
  const start = text.slice(0, 1024) || '/';
  return { path: { type: 'PathPrefix', value: start }, ...(!start.endsWith('/') && { start }) };
}

/** Returns the text with which every path of a pattern begins. */
export function startOfPattern(pattern: string): string {
  // A quantifier may make the last character optional.
  const start = /^\/(?![*?{])(?:(?:[-\w/~]|\\[./-])(?![*?{])){0,200}/.exec(pattern)?.[0] ?? '/';
  return splitAlternatives(pattern).length > 1 ? '/' : start.replaceAll('\\', '');
}

/**
 * Returns the match for a regular expression. For its precedence over other matches, it counts as a path prefix that is
 * as long as the path that the user wrote.
 */
function matchPattern(value: string, writtenPath: string): PathMatch {
  return { path: { type: 'RegularExpression', value }, prefixLength: writtenPath.length };
}

/** If the regular expression is not supported, matches all paths that begin with `start` instead. */
function matchOrWiden(pattern: string, writtenPath: string, start: string): PathMatch {
  return findPatternProblem(pattern) === undefined
    ? { ...matchPattern(pattern, writtenPath), start }
    : matchPathsStartingWith(start);
}

/**
 * Percent-encodes spaces and non-ASCII characters. nginx compares the decoded path, whereas we compare what clients
 * send, and they can send these characters only as escapes.
 */
function encodePath(path: string): string {
  return path.toWellFormed().replaceAll(/[ \u{80}-\u{10FFFF}]/gu, encodeURIComponent);
}

/**
 * Lets each reserved character of a pattern also match its percent-encoded form. The L7 switch does not decode reserved
 * characters, but for nginx `/%40me` is `/@me`.
 */
function allowPercentEncoding(pattern: string): string {
  return pattern.replaceAll(
    /\[(?:\\.|[^\]\\])*\]|\(\?.|\{[\d,]*\}|(\\?[!&',:;=@]|\\[$()*+])|\\./g,
    (all, reserved?: string) =>
      reserved
        ? `(?:${all}|%${all
            .charCodeAt(all.length - 1)
            .toString(16)
            .toUpperCase()})`
        : all,
  );
}

function splitAlternatives(pattern: string): readonly string[] {
  const ends: number[] = [];
  let depth = 0;
  for (const { 0: token, index } of pattern.matchAll(/\\.|\[(?:\\.|[^\]\\])*\]|[()|]/g)) {
    depth += Number(token === '(') - Number(token === ')');
    if (token === '|' && depth === 0) ends.push(index);
  }
  return [-1, ...ends].map((end, nth) => pattern.slice(end + 1, ends[nth]));
}

/**
 * Routes see a normalized path and query. Servers get the original, which is kept in `txn.sent`, because a signature
 * may cover its bytes. Servers also differ in how they interpret a path, so the other interpretations are stored too,
 * and routing checks that none of them bypasses a protected rule (one with a login, for example).
 */
import { normalizePath } from '#gateway/pure';

const badEscape = /%(?![0-9A-Fa-f]{2})/;
const separator = String.raw`(?:[/\x5c]|%2F|%5C)`;
/**
 * Matches a `..` segment or a NUL byte in a normalized path, also if they are percent-encoded. HAProxy's decoder cannot
 * be used instead, because in 3.4 it fails at `%00`.
 */
export const dotDotOrNulPattern = `(?:^|${separator})[.][.](?:${separator}|;|%3B|$)|%00`;
/** Whatever some server would resolve as `/./` in a normalized path. */
const dotSegments = `${separator}(?:[.](?:(?:;|%3B)[^/]*)?(?:${separator}|$))+`;
/** Many servers ignore the parameters of a segment, and read any series of separators as one slash. */
const parameters = '(?:;|%3B)[^/]*';
const ambiguousCharacters = String.raw`//|[;\x5c]|%(?:2F|3B|5C)`;
const slashes = '(?:/|%2F)+';
/** Backslashes and parameters, which nginx leaves in a path although other servers interpret them. */
const keptByNginx = String.raw`[;\x5c]|%3B|%5C`;

/** An escape that normalization keeps, and that hides neither NUL, a separator nor parameters. */
const normalEscape = '%(?:0[1-9A-F]|[189A-F][0-9A-F]|2[0-9A-C]|3[AC-F]|40|5[BDE]|60|7[BCDF])';
const ordinarySegment = String.raw`/(?![./])(?:[^/?%;\x5c\x00-\x20#\x80-\xff]++|${normalEscape})*+`;
/** Matches an ordinary request target: one that `normalizeTarget` would accept without changing its path. */
export const ordinaryTargetPattern = String.raw`^(?:https?://[A-Za-z0-9._:-]++)?(?:${ordinarySegment})++(?:[?][^\x00-\x20#]*+)?\z`;

/** The test for a path that had `.` segments. `txn.dotted` holds it with them. */
export const hadDotSegments = '{ var(txn.dotted) -m found }';

/**
 * The test for a path that lenient servers read as another one: without the parameters of its segments, and with each
 * series of separators as one slash. `txn.lax` holds that path.
 */
export const hasLaxPath = '{ var(txn.lax) -m found }';

/**
 * The test for a path that nginx reads in a third way, because it only merges slashes. `txn.merged` holds that path.
 */
export const hasMergedPath = '{ var(txn.merged) -m found }';

/**
 * Returns the rules that check and normalize the path. The ACL `ordinary` matches requests that need none of this.
 * @param reject returns a rule that rejects a request if it is not ordinary and all tests match
 */
export function normalizeTarget(reject: (...tests: readonly string[]) => string): readonly string[] {
  return [
    reject(String.raw`{ url -m reg '[\x00-\x20#]' }`),
    // Routes spell such bytes as escapes, so the request would miss its rule and reach a wider one.
    reject(String.raw`{ path -m reg '[\x80-\xff]' }`),
    // HAProxy cannot decode such a path, so no path rule would match. Also, `%%36%31` would become `%61`, which servers
    // decode to `a`.
    reject(`{ path -m reg '${badEscape.source}' }`),
    'http-request set-var(txn.sent) pathq if { url -m sub % }',
    // Servers would decode these escapes to a path that belongs to another route. The two rules have no `if`, because
    // with one, HAProxy 2.6 and 3.0 silently merge slashes instead.
    'http-request normalize-uri percent-decode-unreserved',
    'http-request normalize-uri percent-to-uppercase',
    reject(`{ path -m reg '${dotDotOrNulPattern}' }`),
    `http-request set-var(txn.dotted) path if !ordinary { path -m reg '${dotSegments}' }`,
    `http-request set-var(txn.sent,ifnotset) pathq if ${hadDotSegments}`,
    `http-request set-var(txn.resolved) 'path,regsub("${dotSegments}",/,g)' if ${hadDotSegments}`,
    `http-request set-path %[var(txn.resolved)] if ${hadDotSegments}`,
    `http-request set-var(txn.lax) 'path,regsub("${parameters}",,g),regsub("${separator}+",/,g)' if !ordinary { path -m reg '${ambiguousCharacters}' }`,
    `http-request set-var(txn.merged) 'path,regsub("${slashes}",/,g)' if ${hasLaxPath} { path -m reg '//|%2F' } { path -m reg '${keptByNginx}' }`,
  ];
}

/** Restores the path and query that the client has sent. It must follow the routing, and precede the filters. */
export const restoreRequestTarget = 'http-request set-pathq %[var(txn.sent)] if { var(txn.sent) -m found }';

/**
 * If `normalizeTarget` rejects a path, returns the reason as text that continues "the path …". Otherwise returns
 * undefined.
 */
export function findPathProblem(path: string): string | undefined {
  if (badEscape.test(path)) return 'has a "%" without two hexadecimal digits';
  return new RegExp(dotDotOrNulPattern).test(normalizePath(path))
    ? 'has a segment "..", or a NUL byte'
    : undefined;
}

/** Returns what `txn.lax` would hold for a path without `.` segments. */
export function toLaxPath(path: string): string {
  return normalizePath(path)
    .replaceAll(new RegExp(parameters, 'g'), '')
    .replaceAll(new RegExp(`${separator}+`, 'g'), '/');
}

/** Returns what `txn.merged` would hold. */
export function mergeSlashes(path: string): string | undefined {
  const normal = normalizePath(path);
  const merged = normal.replaceAll(new RegExp(slashes, 'g'), '/');
  return merged !== normal && new RegExp(keptByNginx).test(normal) ? merged : undefined;
}

/** Returns the path that routes see, or undefined if it has no `.` segment. */
export function resolveDotSegments(path: string): string | undefined {
  const normal = normalizePath(path);
  const resolved = normal.replaceAll(new RegExp(dotSegments, 'g'), '/');
  return resolved === normal ? undefined : resolved;
}

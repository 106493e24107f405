/**
 * Finds the unprotected paths of a host that lose requests to a protected path (one with a login, for example),
 * although nginx would prefer them. The L7 switch orders paths both by nginx's rank and by length, and a protected path
 * wins if it is first in either order.
 */
import type { IngressPathRecord } from '#cluster';
import { isAcmeChallenge, startOfPattern } from './ingress-paths.ts';
import { prefixOf } from './paths.ts';

interface RankedPath {
  readonly path: IngressPathRecord;
  /** The precedence that nginx would give the path. A higher rank wins. */
  readonly rank: number;
}

interface ComparablePath extends RankedPath {
  /** The length by which the L7 switch orders the path. */
  readonly length: number;
  /** The text with which the path of every matching request begins. */
  readonly requestPrefix: string;
  /** Whether it also matches in other letter cases, only because its host ignores case. */
  readonly matchesOtherCases: boolean;
}

/** The lengths that exact and unsupported paths count as. They exceed the length of any other path. */
const specialLengths = { exact: 2e6, unsupported: 1e6 } as const;

/**
 * @param paths the oldest first
 * @returns for each unprotected (open) path that loses requests, text that continues "The path …"
 */
export function describeOverlaps(
  paths: readonly RankedPath[],
  ignoresCase: boolean,
): ReadonlyMap<IngressPathRecord, string> {
  const longestFirst = paths
    .flatMap((path) => toComparablePath(path, ignoresCase) ?? [])
    .toSorted((a, b) => b.length - a.length);
  const protectedPaths = [...longestFirst.entries()].filter(([, { path }]) => path.isProtected);
  const warnings = new Map<IngressPathRecord, string>();
  for (const [openIndex, openPath] of longestFirst.entries()) {
    if (openPath.path.isProtected) continue;
    const [protectedIndex, protectedPath] =
      protectedPaths.find(
        ([, candidate]) => candidate.rank <= openPath.rank && mayOverlap(candidate, openPath),
      ) ?? [];
    if (protectedIndex === undefined || (protectedIndex > openIndex && !openPath.matchesOtherCases)) continue;
    const lost = protectedIndex < openIndex ? 'the requests' : 'the requests in another letter case';
    warnings.set(
      openPath.path,
      `loses ${lost} that also match the protected path ${protectedPath?.path.path}, unlike in ingress-nginx`,
    );
  }
  return warnings;
}

function toComparablePath({ path, rank }: RankedPath, ignoresCase: boolean): ComparablePath | undefined {
  const { match } = path;
  if (match === undefined || isAcmeChallenge(path)) return undefined;
  const isPattern = match.path.type === 'RegularExpression';
  const start = match.start ?? (isPattern ? startOfPattern(path.path) : `${prefixOf(match)}/`);
  let length = path.pathType === 'Default' ? -1 : (match.prefixLength ?? prefixOf(match).length);
  if (match.path.type === 'Exact') length = specialLengths.exact;
  // `failingPrefix` is set if the path is protected but not supported, so that its requests must fail.
  if (path.failingPrefix !== undefined) length = specialLengths.unsupported;
  const matchesOtherCases = ignoresCase && !isPattern && /[a-z]/i.test(start);
  return { path, rank, length, matchesOtherCases, requestPrefix: ignoresCase ? start.toLowerCase() : start };
}

function mayOverlap(a: ComparablePath, b: ComparablePath): boolean {
  const includes = (outer: ComparablePath, inner: ComparablePath): boolean =>
    outer.length === specialLengths.exact
      ? inner.length === specialLengths.exact &&
        inner.path.path.toLowerCase() === outer.path.path.toLowerCase()
      : inner.requestPrefix.startsWith(outer.requestPrefix);
  return includes(a, b) || includes(b, a);
}

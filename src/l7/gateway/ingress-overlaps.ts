/** Finds the open paths that lose requests to a protected one against the order of nginx. The L7 switch decides that. */
import type { WrittenPath } from '#cluster';
import { isAcmeChallenge, startOfPattern } from './ingress-paths.ts';
import { prefixOf } from './paths.ts';

interface RankedPath {
  readonly path: WrittenPath;
  readonly rank: number;
}

interface Contender extends RankedPath {
  readonly length: number;
  /** The text with which all its requests begin. */
  readonly start: string;
  /** Whether it has spellings that it gets only because its host ignores case. */
  readonly hasCases: boolean;
}

/** These beat the length of any other path. */
const lengths = { exact: 2e6, unsupported: 1e6 } as const;

/**
 * @param paths the oldest first
 * @returns the rest of a sentence about each such path
 */
export function describeOverlaps(
  paths: readonly RankedPath[],
  ignoresCase: boolean,
): ReadonlyMap<WrittenPath, string> {
  const longestFirst = paths
    .flatMap((path) => measure(path, ignoresCase) ?? [])
    .toSorted((a, b) => b.length - a.length);
  const guards = [...longestFirst.entries()].filter(([, { path }]) => path.isProtected);
  const losses = new Map<WrittenPath, string>();
  for (const [place, own] of longestFirst.entries()) {
    if (own.path.isProtected) continue;
    const [other, guard] = guards.find(([, one]) => one.rank <= own.rank && mayOverlap(one, own)) ?? [];
    if (other === undefined || (other > place && !own.hasCases)) continue;
    const lost = other < place ? 'the requests' : 'the requests in another letter case';
    losses.set(
      own.path,
      `loses ${lost} that also match the protected path ${guard?.path.path}, unlike in ingress-nginx`,
    );
  }
  return losses;
}

function measure({ path, rank }: RankedPath, ignoresCase: boolean): Contender | undefined {
  const { match } = path;
  if (match === undefined || isAcmeChallenge(path)) return undefined;
  const isPattern = match.path.type === 'RegularExpression';
  const start = match.start ?? (isPattern ? startOfPattern(path.path) : `${prefixOf(match)}/`);
  let length = path.pathType === 'Default' ? -1 : (match.prefixLength ?? prefixOf(match).length);
  if (match.path.type === 'Exact') length = lengths.exact;
  if (path.closedStart !== undefined) length = lengths.unsupported;
  const hasCases = ignoresCase && !isPattern && /[a-z]/i.test(start);
  return { path, rank, length, hasCases, start: ignoresCase ? start.toLowerCase() : start };
}

function mayOverlap(a: Contender, b: Contender): boolean {
  const includes = (outer: Contender, inner: Contender): boolean =>
    outer.length === lengths.exact
      ? inner.length === lengths.exact && inner.path.path.toLowerCase() === outer.path.path.toLowerCase()
      : inner.start.startsWith(outer.start);
  return includes(a, b) || includes(b, a);
}

/**
 * nginx ranks patterns by their written length, so an open `/shop(/|$)(.*)` would take `/shop/admin` from a protected
 * `/.+/admin`. Here an open pattern that only means a prefix counts against a protected path with that prefix alone.
 */
import type { WrittenPath } from '#cluster';
import { startOfPattern, type PathMatch } from './ingress-paths.ts';
import { prefixOf } from './paths.ts';

export interface RankedPath {
  readonly path: WrittenPath;
  readonly match: PathMatch;
  readonly rank: number;
}

/** A further match of a path, for requests that several paths share. It has to outrank `rank`. */
export interface Overlap extends RankedPath {
  readonly losers: readonly WrittenPath[];
}

interface Contender extends RankedPath {
  readonly length: number;
  /** The text with which all its requests begin. */
  readonly start: string;
  readonly foldedStart: string;
}

/** Lowers the case if the host ignores it. */
type Fold = (path: string) => string;

/** Beyond this, a protected path outranks its rivals as a whole, or the matches of a host could grow quadratically. */
const maxOverlaps = 64;

/**
 * @param paths the oldest first
 * @returns the weakest first
 */
export function findOverlaps(paths: readonly RankedPath[], fold: Fold): readonly Overlap[] {
  const weakestFirst = paths
    .filter(({ path, match }) => match.path.type !== 'Exact' && path.pathType !== 'Default')
    .map((path) => measure(path, fold))
    .toReversed()
    .toSorted((a, b) => a.length - b.length);
  const open: Contender[] = [];
  const beaten = new Set<Contender>();
  return weakestFirst.flatMap((own) => {
    if (!own.path.isProtected) {
      open.push(own);
      return giveBack(own, findRivals(own, [...beaten]));
    }
    const rivals = findRivals(own, open);
    for (const rival of rivals) beaten.add(rival);
    return take(own, rivals);
  });
}

function findRivals(own: Contender, weaker: readonly Contender[]): readonly Contender[] {
  return weaker.filter((other) => other.rank >= own.rank && (isWithin(other, own) || isWithin(own, other)));
}

function take(own: Contender, rivals: readonly Contender[]): readonly Overlap[] {
  if (rivals.length <= maxOverlaps)
    return rivals.map((rival) => ({
      ...own,
      match: narrow(own, rival),
      rank: rival.rank,
      losers: [rival.path],
    }));
  return [
    { ...own, rank: Math.max(...rivals.map(({ rank }) => rank)), losers: rivals.map(({ path }) => path) },
  ];
}

/** A still longer open path exempts its requests from the protection, so they stay where nginx's order has them. */
function giveBack(own: Contender, rivals: readonly Contender[]): readonly Overlap[] {
  return rivals
    .filter(({ match }) => match.path.type === 'PathPrefix')
    .slice(0, maxOverlaps)
    .map((rival) => ({ ...rival, match: narrow(own, rival), losers: [] }));
}

function measure(ranked: RankedPath, fold: Fold): Contender {
  const { path, match } = ranked;
  const isPattern = match.path.type === 'RegularExpression';
  const start = match.start ?? (isPattern ? startOfPattern(path.path) : `${prefixOf(match)}/`);
  return { ...ranked, length: match.prefixLength ?? prefixOf(match).length, start, foldedStart: fold(start) };
}

const isWithin = (inner: Contender, outer: Contender): boolean =>
  inner.foldedStart.startsWith(outer.foldedStart);

/** Limits a match to the requests of its rival, so that other open paths keep theirs. */
function narrow(own: Contender, rival: Contender): PathMatch {
  return { ...own.match, start: isWithin(rival, own) ? rival.start : own.start };
}

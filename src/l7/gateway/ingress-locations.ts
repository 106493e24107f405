/**
 * Models the `location` blocks that ingress-nginx generates for the paths of one host, and which of them nginx chooses
 * for a request. A `IngressPathRecord` is a path as the user wrote it in an Ingress.
 */
import { compilePattern } from '#api';
import { compareText } from '#base';
import type { IngressPathRecord } from '#cluster';
import { matchRegexLocation, matchTextLocation, splitPattern, type PathMatch } from './ingress-paths.ts';

export interface Location {
  /** The path of an Ingress from which the location is generated. */
  readonly ingressPath: IngressPathRecord;
  /** The path or pattern that follows the word `location` in nginx's configuration. */
  readonly text: string;
  /** Our equivalent of the location. It matches all requests of the location, and seldom others. */
  readonly match: PathMatch;
  /** Of the locations that match a request, the one with the highest rank gets it. */
  readonly rank: number;
  readonly isExact: boolean;
}

export class Locations {
  /**
   * If one path of a host is a regular expression, ingress-nginx makes all its paths regular expressions that ignore
   * case, even exact ones.
   */
  readonly areAllRegexes: boolean;
  readonly #byIngressPath: ReadonlyMap<IngressPathRecord, readonly Location[]>;
  /** By the text with which all request paths of a location begin. */
  readonly #byStart: ReadonlyMap<string, readonly Location[]>;

  /** @param paths the oldest first */
  constructor(paths: readonly IngressPathRecord[]) {
    const uniquePaths = [
      ...Map.groupBy(paths, ({ path, pathType }) => `${pathType} ${path}`).values(),
    ].flatMap((duplicates) => duplicates.slice(0, 1));
    const exactPaths = new Set(
      uniquePaths.flatMap(({ path, pathType }) => (pathType === 'Exact' ? [path] : [])),
    );
    const arePatterns = uniquePaths.some(({ isPattern }) => isPattern);
    const all = uniquePaths
      .flatMap((ingressPath) =>
        listTexts(ingressPath, exactPaths).map(([text, isExact]) => ({
          ingressPath,
          text,
          isExact: isExact && !arePatterns,
        })),
      )
      .toReversed()
      .toSorted(
        (a, b) =>
          Number(a.isExact) - Number(b.isExact) ||
          a.text.length - b.text.length ||
          compareText(a.text, b.text),
      )
      .map((location, rank) => ({
        ...location,
        rank,
        match: arePatterns
          ? matchRegexLocation(location.text)
          : matchTextLocation(location.text || '/', location.isExact),
      }));
    this.areAllRegexes = arePatterns;
    this.#byIngressPath = Map.groupBy(all, ({ ingressPath }) => ingressPath);
    this.#byStart = Map.groupBy(all, ({ match }) => this.foldCase(match.start ?? match.path.value));
  }

  /** Returns the locations of a path, or none if the path repeats an older one. */
  of(path: IngressPathRecord): readonly Location[] {
    return this.#byIngressPath.get(path) ?? [];
  }

  foldCase(path: string): string {
    return this.areAllRegexes ? path.toLowerCase() : path;
  }

  /**
   * Returns the location that gets a request, or undefined if nginx would respond itself: with 404, or with a redirect
   * that appends a slash.
   */
  choose(requestPath: string): Location | undefined {
    const path = this.foldCase(requestPath);
    if (!this.areAllRegexes && !this.#byStart.has(path) && this.#byStart.has(`${path}/`)) return undefined;
    return Array.from({ length: path.length }, (_, last) => this.#byStart.get(path.slice(0, last + 1)) ?? [])
      .flat()
      .toSorted((a, b) => b.rank - a.rank)
      .find(
        ({
          match: {
            path: { type, value },
            start,
          },
        }) => {
          if (type === 'RegularExpression') return new RegExp(compilePattern(value).source).test(path);
          if (path.length === value.length) return true;
          // A match with `start` is a plain text prefix, which may end within a path segment.
          return (
            type !== 'Exact' && (start !== undefined || value.endsWith('/') || path[value.length] === '/')
          );
        },
      );
  }

  /** Whether nginx reads a path as a regular expression, and the path has special characters. */
  hasRegexSyntax({ path }: IngressPathRecord): boolean {
    return this.areAllRegexes && splitPattern(path)?.ending !== '';
  }
}

/**
 * Returns the texts of a path's locations. A prefix `/a` becomes the prefix `/a/` and the exact `/a`, so that it
 * matches whole segments.
 */
function listTexts(
  { path, pathType, isPattern }: IngressPathRecord,
  exactPaths: ReadonlySet<string>,
): readonly (readonly [text: string, isExact: boolean])[] {
  // The path type `Default` stands for the default backend of an Ingress.
  if (pathType === 'Default') return [['', false]];
  if (pathType !== 'Prefix' || isPattern || path === '/') return [[path, pathType === 'Exact']];
  const prefixLocation = [path.replace(/\/?$/, '/'), false] as const;
  return exactPaths.has(path) ? [prefixLocation] : [prefixLocation, [path, true]];
}

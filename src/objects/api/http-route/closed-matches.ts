/**
 * Finds the matches of a route rule that cannot be served. They are closed: their requests get an error. Otherwise a
 * wider rule would serve these requests, without the filters of the rejected rule.
 */
import { isRecord } from '#base';
import { parseRouteRule, type RouteKind } from './parse-route-rule.ts';

const ruleFields: ReadonlySet<string> = new Set([
  'name',
  'filters',
  'backendRefs',
  'timeouts',
  'retry',
  'sessionPersistence',
]);

/** Whether a rule, as it was written, has a filter that may authenticate the client. */
export function hasAuthFilter(rule: unknown): boolean {
  return [rule, ...listAt(rule, 'backendRefs')]
    .flatMap((owner) => listAt(owner, 'filters'))
    .filter(isRecord)
    .some(
      (filter) =>
        filter['type'] === 'ExtensionRef' ||
        filter['type'] === 'ExternalAuth' ||
        'extensionRef' in filter ||
        'externalAuth' in filter,
    );
}

/**
 * Returns the matches whose requests must get an error because their rule is unsupported, in the syntax of the route's
 * kind. A match that is itself unsupported is left out. If the rule is protected by an authentication filter or source
 * ranges, such a match is widened instead, because the Gateway API forbids any request to bypass such a filter.
 * @param hasRanges whether the route has source ranges, which protect all of its rules
 */
export function listClosedMatches(kind: RouteKind, rule: unknown, hasRanges = false): readonly unknown[] {
  if (!isRecord(rule)) return [];
  const isProtected = hasRanges || hasAuthFilter(rule);
  const isSupported = (match: unknown) => parseRouteRule(kind, { matches: [match] }).ok;
  const writtenMatches = [rule['matches'] ?? []].flat();
  // A rule without matches covers all requests. But an unknown field may be a misspelt `matches`, and that typo must
  // not close every path.
  const matchesAllRequests = 'matches' in rule || Object.keys(rule).every((field) => ruleFields.has(field));
  // The empty match `{}` covers every request.
  if (writtenMatches.length === 0) return matchesAllRequests || isProtected ? [{}] : [];
  return isProtected
    ? writtenMatches.map((match) => widen(match, isSupported))
    : writtenMatches.filter(isSupported);
}

const regexType = 'RegularExpression';

/**
 * Returns a supported match that covers at least the requests of `match`. It keeps as many conditions as possible,
 * because a more specific match takes precedence over other rules.
 */
function widen(match: unknown, isSupported: (match: unknown) => boolean): unknown {
  const entries = Object.entries(isRecord(match) ? match : {}).flatMap(([field, value]) => {
    const isSupportedValue = (candidate: unknown) => isSupported({ [field]: candidate });
    const candidates = Array.isArray(value)
      ? [
          value
            .filter(isRecord)
            .flatMap(
              (condition) =>
                [condition, { type: regexType, name: condition['name'], value: '.*' }].find((item) =>
                  isSupportedValue([item]),
                ) ?? [],
            ),
        ]
      : [
          value,
          { type: regexType, value: `${literalPrefixOf(value)}.*` },
          { type: regexType, service: '.*' },
        ];
    return candidates
      .filter(isSupportedValue)
      .slice(0, 1)
      .map((candidate) => [field, candidate]);
  });
  return Object.fromEntries(entries);
}

/**
 * Returns a pattern for the literal prefix of an unsupported path match, such as `/api/` for `^/api/(a|b)`. Every path
 * that the match accepts begins with this prefix. Returns an empty string if there is none.
 */
function literalPrefixOf(path: unknown): string {
  const value = isRecord(path) ? path['value'] : path;
  if (typeof value !== 'string') return '';
  const outsideGroups = value.replace(/\\.|\[[^\]]*\]/g, '').replace(/\([^()]*\)/g, '');
  // A quantifier may make the last character optional.
  const start = /^\^?((?:(?:[-\w/~]|\\[./-])(?![*?{])){0,200})/.exec(value)?.[1] ?? '';
  return outsideGroups.includes('|') || !/^\\?\//.test(start) ? '' : start;
}

function listAt(owner: unknown, field: string): readonly unknown[] {
  return isRecord(owner) ? [owner[field] ?? []].flat() : [];
}

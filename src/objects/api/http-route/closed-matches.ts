/** What remains of a rule that cannot be served. Its requests must fail, or a wider rule would serve them unfiltered. */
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
export function isGuarded(rule: unknown): boolean {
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
 * Returns the matches of an unsupported rule, in the syntax of its kind. A match that is itself unsupported is left
 * out. In a guarded rule it is widened instead, because the Gateway API forbids any request to bypass such a filter.
 * @param hasRanges whether the route has an allow-list, which guards all of its rules
 */
export function listClosedMatches(kind: RouteKind, rule: unknown, hasRanges = false): readonly unknown[] {
  if (!isRecord(rule)) return [];
  const hasGuard = hasRanges || isGuarded(rule);
  const isSupported = (match: unknown) => parseRouteRule(kind, { matches: [match] }).ok;
  const written = [rule['matches'] ?? []].flat();
  // An unknown field may be a misspelt `matches`, which must not close every path.
  const isForAll = 'matches' in rule || Object.keys(rule).every((field) => ruleFields.has(field));
  if (written.length === 0) return isForAll || hasGuard ? [{}] : [];
  return hasGuard ? written.map((match) => widen(match, isSupported)) : written.filter(isSupported);
}

const type = 'RegularExpression';

/** Keeps as much of a match as is supported, and of its rank, so that it still wins against the rules around it. */
function widen(match: unknown, isSupported: (match: unknown) => boolean): unknown {
  const entries = Object.entries(isRecord(match) ? match : {}).flatMap(([field, value]) => {
    const fits = (candidate: unknown) => isSupported({ [field]: candidate });
    const candidates = Array.isArray(value)
      ? [
          value
            .filter(isRecord)
            .flatMap(
              (one) => [one, { type, name: one['name'], value: '.*' }].find((item) => fits([item])) ?? [],
            ),
        ]
      : [value, { type, value: `${literalStartOf(value)}.*` }, { type, service: '.*' }];
    return candidates
      .filter(fits)
      .slice(0, 1)
      .map((candidate) => [field, candidate]);
  });
  return Object.fromEntries(entries);
}

/** Returns a pattern for text with which every path of an unsupported path match begins. */
function literalStartOf(path: unknown): string {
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

/**
 * Joins the Ingresses of a host. A protected path gets every request that nginx would give it. An open path keeps the
 * meaning of its `pathType`, and its Ingress is told where nginx differs.
 */
import { compareText, isSameList, memoizeWith, objectKey, type Problem } from '#base';
import { ruleOf, type HttpRouteRuleRecord, type WrittenPath } from '#cluster';
import type { IngressRoute } from './attachment.ts';
import { closedRule } from './closed-routes.ts';
import { compareAge } from './compare-age.ts';
import { closeAliases } from './ingress-aliases.ts';
import { isCanary, joinCanaries } from './ingress-canaries.ts';
import { Locations } from './ingress-locations.ts';
import { describeOverlaps } from './ingress-overlaps.ts';
import { isAcmeChallenge, matchStart, toPattern, type PathMatch } from './ingress-paths.ts';
import { differs, hostConditions } from './ingress-routes.ts';
import { groupByHost, type SharingWorld } from './ingress-sharing.ts';
import { normalizePath, prefixesOf, prefixOf } from './paths.ts';

/** These come before all locations, whose ranks count from 0. */
const ranks = { exact: 1e6, takenExact: 3e6, appRoot: 4e6, closed: 5e6, challenge: 6e6 } as const;
/** Less than the distance between two locations, even if it is added for each path of a host. */
const nudge = 2 ** -20;

/** Unchanged hosts must keep the identity of their routes, because quotas and translations are cached by it. */
const joinOnce = memoizeWith(
  (_oldest: IngressRoute, all: readonly IngressRoute[]) =>
    joinCanaries(joinHost(all.filter((one) => !isCanary(one))), all.filter(isCanary)),
  isSameList,
);

export function joinIngresses(routes: readonly IngressRoute[], world: SharingWorld): readonly IngressRoute[] {
  const named = new Set(routes.flatMap((route) => (isCanary(route) ? [] : route.hostnames)));
  return groupByHost(routes, world).flatMap((unordered) => {
    const before = unordered.toSorted(compareAge);
    const [first] = before;
    if (first === undefined) return [];
    const after = joinOnce(first, before);
    // As in ingress-nginx, a host wins against an alias.
    return after.filter(({ ingress, hostnames }) => ingress.isAlias !== true || !named.has(hostnames.join()));
  });
}

function joinHost(routes: readonly IngressRoute[]): readonly IngressRoute[] {
  const paths = [...new Set(routes.flatMap(({ rules }) => rules.flatMap(({ written }) => written ?? [])))];
  const host = new HostPaths(paths);
  const closers = routes.filter(({ ingress }) => ingress.hostClosure !== undefined);
  const isShared = new Set(routes.map(objectKey)).size > 1;
  const withTls = routes.find(({ ingress }) => ingress.hasTls === true);
  const ranked = routes.map((route) => {
    const { ingress, hostnames } = route;
    const closed = (isShared ? (ingress.hostClosure?.starts ?? []) : []).flatMap((start) =>
      withCases({ ...matchStart(start), rank: ranks.closed }, host.ignoresCase),
    );
    const conditions = { headers: hostConditions(hostnames[0]), queryParams: [] };
    const rules = [
      ...route.rules.map((record) =>
        withMatches(record, record.written ? host.matchesOf(record.written) : appRoot),
      ),
      ...closed.map((match) => closedRule([{ ...match, ...conditions }])),
    ];
    const problems = [
      ...route.rules.flatMap(({ written }) => (written ? host.differencesOf(written) : [])),
      ...closers
        .filter((closer) => objectKey(closer) !== objectKey(route))
        .slice(0, 4)
        .map(describeClosure),
      ...(withTls && ingress.lacksRedirect === true ? [describePlainHttp(withTls)] : []),
    ];
    return { ...route, rules, ingress: { ...ingress, problems } };
  });
  return [...ranked, ...closeAliases(ranked)];
}

const root: PathMatch = { path: { type: 'Exact', value: '/' }, rank: ranks.appRoot };
/** The redirect reaches no server, so it comes first in both orders. */
const appRoot: readonly PathMatch[] = [root, { ...root, prefixLength: Infinity, onlyBy: 'Length' }];

/** Nobody knows which requests an unsupported path means, so only exact paths are exempt from it. */
function closeStart(start: string): PathMatch {
  const value = toPattern(start.replaceAll('.', String.raw`\.`));
  return { path: { type: 'RegularExpression', value }, rank: 0, ignoresCase: true, onlyBy: 'Length' };
}

/** The first match of a rule has the conditions for all. */
function withMatches(record: HttpRouteRuleRecord, paths: readonly PathMatch[]): HttpRouteRuleRecord {
  const [first] = ruleOf(record)?.matches ?? [];
  if (record.kind !== 'supported' || first === undefined) return record;
  const matches = paths.map((path) => ({ ...path, headers: first.headers, queryParams: [] }));
  return { ...record, rule: { ...record.rule, matches } };
}

class HostPaths {
  readonly #locations: Locations;
  /** The first is the path's own match. */
  readonly #matches = new Map<WrittenPath, PathMatch[]>();
  readonly #differences = new Map<WrittenPath, string>();
  readonly #overlaps: ReadonlyMap<WrittenPath, string>;

  /** @param paths the oldest first */
  constructor(paths: readonly WrittenPath[]) {
    this.#locations = new Locations(paths);
    this.#rankOwnMatches(paths);
    for (const path of paths.filter((one) => !isAcmeChallenge(one))) {
      this.#compareReach(path);
      this.#compareRoot(path);
      if (this.#locations.of(path).length === 0)
        this.#differences.set(
          path,
          'gets no requests, because an older rule has it; ingress-nginx would reject that',
        );
    }
    for (const path of paths) this.#noteLostProtection(path, paths);
    this.#overlaps = describeOverlaps(
      paths.map((path) => ({ path, rank: this.#matches.get(path)?.[0]?.rank ?? 0 })),
      this.ignoresCase,
    );
  }

  get ignoresCase(): boolean {
    return this.#locations.arePatterns;
  }

  matchesOf(path: WrittenPath): readonly PathMatch[] {
    const ranked = (this.#matches.get(path) ?? [])
      .flatMap((match) => withCases(match, this.ignoresCase))
      .map((match, index): PathMatch => (index === 0 ? match : { ...match, onlyBy: 'Rank' }));
    return path.closedStart === undefined ? ranked : [...ranked, closeStart(path.closedStart)];
  }

  differencesOf(path: WrittenPath): readonly Problem[] {
    return [this.#differences.get(path), this.#overlaps.get(path)].flatMap((text) =>
      text === undefined ? [] : differs(`The path ${path.path} ${text}.`),
    );
  }

  /** The order is that of nginx, except that an open prefix never hides a longer one, as `/(.*)` would hide `/ui`. */
  #rankOwnMatches(paths: readonly WrittenPath[]): void {
    const locations = this.#locations;
    const ofOpen = new Map<string, number>();
    // Of two paths that differ only in case, the protected one must get its requests.
    const isFavoured = ({ isProtected, path }: WrittenPath) => isProtected && path !== locations.fold(path);
    const ordered = paths
      .flatMap((path) =>
        path.match ? [{ path, match: path.match, prefix: locations.fold(prefixOf(path.match)) }] : [],
      )
      .toReversed()
      .toSorted(
        (a, b) => compareText(a.prefix, b.prefix) || Number(isFavoured(a.path)) - Number(isFavoured(b.path)),
      );
    for (const [index, { path, match, prefix }] of ordered.entries()) {
      let rank = Math.max(-1, ...locations.of(path).flatMap((one) => (one.isExact ? [] : one.rank)));
      if (match.path.type === 'Exact') rank = isAcmeChallenge(path) ? ranks.challenge : ranks.exact + index;
      else if (match.path.type === 'PathPrefix' && path.pathType !== 'Default') {
        rank = Math.max(rank, ...prefixesOf(prefix).map((above) => (ofOpen.get(above) ?? -2) + nudge));
        if (!path.isProtected) ofOpen.set(prefix, rank);
      }
      this.#matches.set(path, [{ ...match, rank }]);
    }
  }

  /** An open path that wins in both orders takes requests from a protected prefix, which its owner must learn. */
  #noteLostProtection(path: WrittenPath, oldestFirst: readonly WrittenPath[]): void {
    const { match } = path;
    if (!path.isProtected || path.pathType === 'Default' || match?.path.type !== 'PathPrefix') return;
    const prefix = prefixOf(match);
    const { owner } = this.#locations.choose(`${prefix}/x`) ?? {};
    if (owner?.match === undefined || owner.isProtected) return;
    const longer =
      (owner.match.prefixLength ?? prefixOf(owner.match).length) - (match.prefixLength ?? prefix.length);
    if (longer < 0 || (longer === 0 && oldestFirst.indexOf(owner) > oldestFirst.indexOf(path))) return;
    if (owner.match.path.type !== 'RegularExpression' && prefixOf(owner.match) !== prefix) return;
    this.#differences.set(
      path,
      `loses requests such as ${prefix}/x to the open path ${owner.path}, so its protection does not apply to them`,
    );
  }

  /** nginx may give a path more than its own match takes, such as `/login.php` to `/login`. */
  #compareReach(path: WrittenPath): void {
    const own = path.match;
    if (own === undefined) return;
    const wider = this.#locations.of(path).filter(({ match }) => !covers(own, match));
    if (path.isProtected)
      this.#matches.get(path)?.push(...wider.map(({ match, rank }) => ({ ...match, rank })));
    else if (wider.length > 0) this.#differences.set(path, this.#describeReach(path));
    if (path.pathType === 'Exact' && /.\/$/.test(path.path) && !this.ignoresCase)
      this.#differences.set(
        path,
        'gets no redirect from the path without its slash, unlike in ingress-nginx',
      );
  }

  #describeReach(path: WrittenPath): string {
    const { type, value } = path.match?.path ?? {};
    if (type === 'RegularExpression' || /[^-\w/.~]/.test(value ?? ''))
      return this.#locations.isExpression(path) && type !== 'RegularExpression'
        ? 'is plain text here, but a pattern in ingress-nginx; set the annotation use-regex'
        : 'matches only from the beginning of a path, and no escaped punctuation; ingress-nginx matches more';
    return `matches only ${type === 'Exact' ? 'itself' : 'whole segments'} here; in ingress-nginx it may also match ${value}x`;
  }

  /** nginx may give the very path of a match to another location, such as `/a` for `/a/(.*)`. */
  #compareRoot(path: WrittenPath): void {
    const { match } = path;
    if (match === undefined || match.path.type === 'RegularExpression' || path.pathType === 'Default') return;
    const roots = (this.#matches.get(path) ?? []).flatMap((one) => {
      if (one.path.type === 'RegularExpression' || one.rank === ranks.takenExact) return [];
      return one.path.type === 'Exact' || one.start
        ? [one.path.value]
        : [`${prefixOf(one)}/`, prefixOf(one) || '/'];
    });
    for (const asked of new Set(roots)) {
      const { owner } = this.#locations.choose(asked) ?? {};
      if (owner === path) continue;
      const exact: PathMatch = {
        path: { type: 'Exact', value: asked },
        prefixLength: prefixOf(match).length,
      };
      if (owner?.isProtected === true) this.#matches.get(owner)?.push({ ...exact, rank: ranks.takenExact });
      if (owner?.match?.path.type === 'Exact' && owner.path === asked && match.path.type !== 'Exact')
        continue;
      this.#differences.set(
        path,
        owner?.isProtected === true
          ? `loses requests for ${asked} to the protected path ${owner.path}, as in ingress-nginx`
          : `matches ${asked} here, which ingress-nginx ${owner ? `gives to the path ${owner.path}` : 'redirects or does not find'}`,
      );
    }
  }
}

function covers(own: PathMatch, other: PathMatch): boolean {
  if (own.path.type === other.path.type && own.path.type !== 'PathPrefix')
    return own.path.value === other.path.value;
  if (own.path.type !== 'PathPrefix') return false;
  return (other.start ?? `${prefixOf(other)}/`).startsWith(own.start ?? `${prefixOf(own)}/`);
}

/** The L7 switch looks a path up as it was sent, and then in lower case. */
function withCases(match: PathMatch, ignoresCase: boolean): readonly PathMatch[] {
  if (!ignoresCase) return [match];
  const { start } = match;
  const isPattern = match.path.type === 'RegularExpression';
  const path = isPattern ? match.path : { ...match.path, value: normalizePath(match.path.value) };
  const own = { ...match, path, ignoresCase };
  if (!/[A-Z]/.test(start ?? (isPattern ? '' : path.value))) return [own];
  const lower = isPattern ? path : { ...path, value: path.value.toLowerCase() };
  return [own, { ...own, path: lower, ...(start !== undefined && { start: start.toLowerCase() }) }];
}

function describeClosure({ namespace, name, hostnames, ingress: { hostClosure } }: IngressRoute): Problem {
  const message =
    `Requests for ${hostnames[0] ?? 'unknown hosts'} that begin with ${hostClosure?.starts.join(' or ')} fail, because ` +
    `ingress-nginx applies the annotation ${hostClosure?.annotation} of Ingress ${namespace}/${name} to the whole host.`;
  return { reason: 'HostClosed', message };
}

function describePlainHttp({ namespace, name, hostnames }: IngressRoute): Problem {
  return differs(
    `It serves ${hostnames.join()} by HTTP too. ingress-nginx would redirect, because Ingress ${namespace}/${name} has a certificate; add the host to tls.`,
  );
}

import type { Canary, HttpRouteRule } from '#api';
import { compareText } from '#base';
import type { GatewayListener } from '#cluster';
import {
  commonHostnames,
  terminatesTls,
  findBackends,
  isIngressRoute,
  takesAllPaths,
  writtenKindOf,
  type Backend,
  type ServedRoute,
} from '#gateway';
import { prefixOf } from '#gateway/pure';
import type { RequestPolicy } from '../configuration/balancing.ts';
import { isUntimed } from '../configuration/timeouts.ts';
import {
  isRedirect,
  weighBackends,
  weighConnections,
  withRule,
  type FoundServers,
  type UnusableBackend,
  type WeighedBackend,
} from './backends.ts';
import { splitForCanary } from './canary-split.ts';
import { anyConnection, type Matches } from './port-layers.ts';
import type { SwitchWorld } from './switch-world.ts';

interface RouteContext {
  readonly listener: GatewayListener;
  readonly policy: RequestPolicy | undefined;
  readonly world: SwitchWorld;
  /** Whether connections come from a director's address instead of the client's. */
  readonly isBehindNat: boolean;
  /** Whether TLS is passed through to the servers. */
  readonly keepsTls: boolean;
  /** @param isAuth whether it authorizes requests. No policy applies then, because a sorry server would allow all. */
  readonly serversOf: (backend: Backend | undefined, isAuth?: boolean) => FoundServers | UnusableBackend;
}

/** The Gateway API limits a rule to this many matches. */
const maxMatches = 64;

/** Returns the matches of a route at one listener. */
export function translateRoute(route: ServedRoute, context: RouteContext): Matches {
  if (!('hostnames' in route)) return [];
  const { listener, policy, world, isBehindNat, serversOf } = context;
  const allowList = route.sourceRanges && { cidrs: route.sourceRanges.cidrs, isBehindNat };
  const { port } = listener;
  const hosts = commonHostnames(listener.hostname, route.hostnames);
  const { kind, namespace, name, createdAt } = route;
  const ingress = isIngressRoute(route) ? route.ingress : undefined;
  const denyList = ingress?.deniedRanges;
  // This sorts after every time, and so a default backend after every rule.
  const creationTimestamp = ingress?.isFallback === true ? `ultimately ${createdAt}` : createdAt;
  const origin = { metadata: { namespace, name, creationTimestamp } };
  const object = { kind: writtenKindOf(route), namespace, name };
  if (route.kind === 'TLSRoute' || context.keepsTls) {
    const backends = findBackends(route, world);
    const shares = weighConnections(route.backendRefs, { policy, allowList, denyList }, (index) =>
      serversOf(backends[index]),
    );
    const outcome = withRule(shares, object, 0);
    return hosts.map((host) => ({ ...anyConnection, host, route: origin, source: route, outcome }));
  }
  const scheme = terminatesTls(listener) ? 'https' : 'http';
  const ofRoute = {
    route: origin,
    source: route,
    hidesWider: takesAllPaths(route),
    ...(ingress && { isForOwnHost: true }),
  };
  return route.rules.flatMap((record, ruleIndex) => {
    const {
      rule,
      backendRefs,
      authRefs = [],
      canary,
    } = record.kind === 'supported'
      ? record
      : { rule: record.closed, backendRefs: [], authRefs: [], canary: undefined };
    if (rule === undefined) return [];
    const backends = findBackends({ kind, namespace, backendRefs }, world);
    const authServers = findBackends({ kind, namespace, backendRefs: authRefs }, world).map((backend) =>
      serversOf(backend, true),
    );
    const users = rule.actions?.basicAuth && world.passwords?.(rule.actions.basicAuth.secret);
    const passwords = typeof users === 'string' ? undefined : users;
    const { isProtected } = record;
    const isGuard = isProtected === true || (backendRefs.length === 0 && !isRedirect(rule));
    const marks = marksOf(rule, canary);
    return rule.matches.flatMap((match, matchIndex) => {
      // The further matches of an Ingress's rule are other spellings of the first.
      const [written = match] = ingress ? rule.matches : [];
      const prefix = written.path.type === 'PathPrefix' ? prefixOf(written) : '';
      const isGrpc = kind === 'GRPCRoute';
      const ofRule = {
        prefix,
        port,
        scheme,
        policy,
        isGrpc,
        allowList,
        denyList,
        authServers,
        passwords,
      } as const;
      const weigh = (weights = rule.backendRefs): readonly WeighedBackend[] => {
        const shares = weighBackends({ ...rule, backendRefs: weights }, ofRule, (index) =>
          serversOf(backends[index]),
        );
        const named = withRule(shares, object, ingress?.rule ?? ruleIndex, isGuard);
        return marks ? named.map((share) => ({ ...share, ...marks })) : named;
      };
      const variants = canary
        ? splitForCanary(canary, serversOf(backends[1]), weigh)
        : [{ outcome: weigh() }];
      const order = ruleIndex * maxMatches + matchIndex;
      // An Ingress has all requests for its paths, whatever the protocol of its servers.
      const own = ingress ? {} : { isGrpc };
      return hosts.flatMap((host) =>
        keepSessions(
          variants.map((one) => ({ ...ofRoute, ...own, ...one, host, match, order, isProtected })),
        ),
      );
    });
  });
}

/** Returns what all shares of a rule have beside their backends, if anything. */
function marksOf(
  { timeouts, actions }: HttpRouteRule,
  canary: Canary | undefined,
): Pick<WeighedBackend, 'isUntimed' | 'details'> | undefined {
  if (isUntimed(timeouts)) return { isUntimed: true };
  return (canary ?? actions?.rateLimit ?? actions?.maxBodyBytes)
    ? { details: { ...actions, canary } }
    : undefined;
}

/**
 * If a match has several backends, a client with the cookie of one stays there. The cookie matches come first, as in
 * ingress-nginx also before the tests of a canary.
 * @param variants those of one match, which is the last
 */
function keepSessions(variants: Matches): Matches {
  const match = variants.at(-1);
  if (!match || match.outcome.filter(({ backend }) => backend.authorizer === undefined).length < 2)
    return variants;
  const sessions = match.outcome.flatMap((share) =>
    share.backend.cookie === undefined
      ? []
      : [
          {
            ...match,
            cookie: share.backend.cookie,
            outcome: hasGone(share) ? match.outcome : [{ ...share, weight: 1 }],
          },
        ],
  );
  // The order must not depend on weights, because a change of the conditions needs a reload.
  return [...sessions.toSorted((a, b) => compareText(a.cookie, b.cookie)), ...variants];
}

/**
 * The sessions of a backend without servers go to the others. Its condition stays, because removing it needs a reload.
 */
function hasGone({ backend, losesSessions = false }: WeighedBackend): boolean {
  return losesSessions || backend.servers.length === 0;
}

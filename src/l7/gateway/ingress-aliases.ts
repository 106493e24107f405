import { ruleOf } from '#cluster';
import type { IngressRoute } from './attachment.ts';
import { closedRule } from './closed-routes.ts';
import { wildcardHostConditions } from './ingress-routes.ts';

/**
 * The L7 switch does not serve the names in the annotation `server-alias`. But ingress-nginx protects an alias like its
 * host, for example by a login. So requests for the protected paths of an alias must fail, or a route for a wildcard
 * host could serve them without protection.
 * @param routes the routes of one host, the oldest first
 * @returns for each alias, routes without backends that match the protected paths
 */
export function closeAliases(routes: readonly IngressRoute[]): readonly IngressRoute[] {
  // ingress-nginx takes the aliases of the oldest Ingress that has any.
  const aliases = routes.find(({ ingress }) => ingress.aliases)?.ingress.aliases ?? [];
  return aliases.flatMap((alias) =>
    routes.flatMap((route): readonly IngressRoute[] => {
      // A route for HTTP listeners alone has a twin for HTTPS. The route that is made from that twin covers both
      // protocols.
      if (route.ingress.protocol === 'HTTP') return [];
      const matches = route.rules
        .flatMap((record) => (record.isProtected === true ? (ruleOf(record)?.matches ?? []) : []))
        .map((match) => ({ ...match, headers: wildcardHostConditions(alias) }));
      if (matches.length === 0) return [];
      const ingress = { rule: route.ingress.rule, sharesHosts: route.ingress.sharesHosts, isAlias: true };
      const rules = [closedRule(matches)];
      return [{ ...route, kind: 'HTTPRoute', hostnames: [alias], rules, backendRefs: [], ingress }];
    }),
  );
}

import { ruleOf } from '#cluster';
import type { IngressRoute } from './attachment.ts';
import { closedRule } from './closed-routes.ts';
import { hostConditions } from './ingress-routes.ts';

/**
 * An alias is not served. But nginx protects it like its host, so no wildcard may get those requests.
 * @param routes the ranked routes of one host
 * @returns routes that close their protected paths for each `server-alias` of the host
 */
export function closeAliases(routes: readonly IngressRoute[]): readonly IngressRoute[] {
  // ingress-nginx takes the aliases of the oldest Ingress that has any.
  const aliases = routes.find(({ ingress }) => ingress.aliases)?.ingress.aliases ?? [];
  return aliases.flatMap((alias) =>
    routes.flatMap((route): readonly IngressRoute[] => {
      if (route.ingress.protocol === 'HTTP') return [];
      const matches = route.rules
        .flatMap((record) => (record.isProtected === true ? (ruleOf(record)?.matches ?? []) : []))
        .map((match) => ({ ...match, headers: hostConditions(alias) }));
      if (matches.length === 0) return [];
      const ingress = { rule: route.ingress.rule, sharesHosts: route.ingress.sharesHosts, isAlias: true };
      const rules = [closedRule(matches)];
      return [{ ...route, kind: 'HTTPRoute', hostnames: [alias], rules, backendRefs: [], ingress }];
    }),
  );
}

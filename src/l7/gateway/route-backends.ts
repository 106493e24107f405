import { hash } from 'node:crypto';
import { maxPasswordBytes, type HttpRouteFilter, type HttpRouteRule, type IngressActions } from '#api';
import { formatCidr, memoize, objectKey, type Cidr } from '#base';
import type { BackendRef, HttpRoute, TlsRoute } from '#cluster';
import { countSegments, prefixOf } from './paths.ts';

/** Estimates, for the quotas, the `backend` sections that HAProxy's configuration needs for a route at one listener. */
export interface RouteBackends {
  readonly sections: readonly Section[];
  /** The size of the filters. Those of a rule count once for each of its sections. */
  readonly bytes: number;
}

interface Section {
  /** Routes share a section with the same key. */
  readonly key: string;
  /**
   * Its memory, in hundredths of a section without filters, which takes 62 kB. Each further HAProxy rule in the section
   * takes about one hundredth.
   */
  readonly cost: number;
  /** A redirect depends on the port and scheme, so listeners do not share it. */
  readonly isPerListener: boolean;
}

export const plainSectionCost = 100;
const costWithoutServers = 25;

/**
 * Measures the backend sections of a route. Their keys must differ exactly where `listWeightedBackends` of the L7 switch
 * creates different backends.
 */
export const measureBackends = memoize(computeBackends);

function computeBackends(route: HttpRoute | TlsRoute): RouteBackends {
  const { kind } = route;
  if (kind === 'TLSRoute' || route.ingress?.passthrough)
    return withClientRanges(route, {
      sections: route.backendRefs.map((ref) => sectionOf('TLSRoute', ref, [])),
      bytes: 0,
    });
  const supported = route.rules.filter((record) => record.kind === 'supported');
  const rules = supported.map(({ rule, backendRefs }) => measureRule(kind, rule, backendRefs));
  const ruleBackends = withClientRanges(route, {
    sections: rules.flatMap(({ sections }) => sections),
    bytes: rules.reduce((sum, { bytes }) => sum + bytes, 0),
  });
  const authRefs = supported.flatMap((record) => record.authRefs ?? []);
  return {
    ...ruleBackends,
    sections: [...ruleBackends.sections, ...authRefs.map((ref) => sectionOf('auth', ref, []))],
  };
}

function withClientRanges(route: HttpRoute | TlsRoute, backends: RouteBackends): RouteBackends {
  const denied = route.kind === 'TLSRoute' ? undefined : route.ingress?.deniedRanges;
  return withCidrList(denied, withCidrList(route.sourceRanges?.cidrs, backends));
}

/** Adds the cost of a list of allowed or denied client networks. Each section has its own copy of the list. */
function withCidrList(cidrs: readonly Cidr[] | undefined, backends: RouteBackends): RouteBackends {
  if (cidrs === undefined) return backends;
  const text = cidrs.map(formatCidr).join();
  const [rangesHash, extraCost] = [hash('sha256', text, 'base64'), 8 + Math.ceil(cidrs.length / 2)];
  return {
    sections: backends.sections.map((section) => ({
      ...section,
      key: `${rangesHash} ${section.key}`,
      cost: section.cost + extraCost,
    })),
    bytes: backends.bytes + backends.sections.length * text.length,
  };
}

function measureRule(kind: string, rule: HttpRouteRule, refs: readonly BackendRef[]): RouteBackends {
  const { filters, timeouts, retry, matches, backendRefs, actions } = rule;
  const actionsSize = measureActions(actions);
  const prefixLengths = new Set(matches.map((match) => countSegments(prefixOf(match))));
  const sections: Section[] = [];
  let bytes = 0;
  for (const index of refs.length === 0 ? [0] : refs.keys()) {
    const backendFilters = backendRefs[index]?.filters ?? [];
    const allFilters = [...filters, ...backendFilters];
    const text = JSON.stringify([kind, timeouts, retry, allFilters, actions]);
    const ruleSettingsKey = allFilters.length === 0 ? text : hash('sha256', text, 'base64');
    // A rewrite of the prefix contains the number of segments that it replaces, so each prefix length needs its own
    // section.
    for (const length of allFilters.some(replacesPrefix) ? prefixLengths : [0]) {
      const section = sectionOf(`${ruleSettingsKey} ${length}`, refs[index], allFilters);
      sections.push({ ...section, cost: section.cost + actionsSize.cost });
      bytes += filterBytes(filters) + filterBytes(backendFilters) + actionsSize.bytes;
    }
  }
  return { sections, bytes };
}

/** In HAProxy's configuration, each capture group that a rewrite uses (`$1`) has its own copy of the pattern. */
function measureActions({
  pattern,
  rewrite,
  redirect,
  basicAuth,
  responseHeaders = [],
  maxBodyBytes,
  rateLimit,
}: IngressActions = {}): Record<'cost' | 'bytes', number> {
  const template = redirect?.location ?? rewrite ?? '';
  const groups = template.match(/\$\d/g)?.length ?? 0;
  const texts = [
    template,
    pattern?.repeat(groups),
    ...responseHeaders.map(({ name, value }) => name + value),
    ...(rateLimit?.exempt.map(formatCidr) ?? []),
  ];
  const limitsCost = (maxBodyBytes ? 5 : 0) + (rateLimit ? 20 + Math.ceil(rateLimit.exempt.length / 2) : 0);
  return {
    cost: responseHeaders.length + 10 * groups + (template === '' ? 0 : 5) + limitsCost,
    bytes: texts.join('').length + (basicAuth ? maxPasswordBytes : 0),
  };
}

function sectionOf(
  settingsKey: string,
  ref: BackendRef | undefined,
  filters: readonly HttpRouteFilter[],
): Section {
  return {
    key: ref === undefined ? settingsKey : `${settingsKey} ${objectKey(ref)}:${ref.port ?? ref.portName}`,
    cost: filters.reduce(
      (sum, filter) => sum + countHaproxyRules(filter),
      ref ? plainSectionCost : costWithoutServers,
    ),
    isPerListener: filters.some(({ type }) => type === 'RequestRedirect'),
  };
}

function replacesPrefix({ urlRewrite, requestRedirect }: HttpRouteFilter): boolean {
  return (urlRewrite ?? requestRedirect)?.path?.type === 'ReplacePrefixMatch';
}

function countHaproxyRules({ requestHeaderModifier, responseHeaderModifier, cors }: HttpRouteFilter): number {
  const headers = requestHeaderModifier ?? responseHeaderModifier;
  if (headers !== undefined) return headers.set.length + headers.add.length + headers.remove.length;
  return cors === undefined ? 4 : 20 + cors.allowOrigins.length;
}

function filterBytes(filters: readonly HttpRouteFilter[]): number {
  return filters.length === 0 ? 0 : Buffer.byteLength(JSON.stringify(filters));
}

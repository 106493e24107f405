import { hash } from 'node:crypto';
import { maxPasswordBytes, type HttpRouteFilter, type HttpRouteRule, type IngressActions } from '#api';
import { formatCidr, memoize, objectKey, type Cidr } from '#base';
import type { BackendRef, HttpRoute, TlsRoute } from '#cluster';
import { countSegments, prefixOf } from './paths.ts';

/** The backend sections that HAProxy needs for a route at one listener. */
export interface RouteBackends {
  readonly sections: readonly Section[];
  /** The size of the filters. Those of a rule count once for each of its sections. */
  readonly bytes: number;
}

interface Section {
  /** Routes share a section with the same key. */
  readonly key: string;
  /** Its memory in hundredths of a plain section, which takes 62 kB. One more rule takes about one hundredth. */
  readonly cost: number;
  /** A redirect depends on the port and scheme, so listeners do not share it. */
  readonly isOfListener: boolean;
}

export const plainCost = 100;
const costWithoutServers = 25;

/** Follows what `weighBackends` of the L7 switch puts into the key of a backend. */
export const measureBackends = memoize(computeBackends);

function computeBackends(route: HttpRoute | TlsRoute): RouteBackends {
  const { kind } = route;
  if (kind === 'TLSRoute' || route.ingress?.passthrough)
    return withRanges(route, {
      sections: route.backendRefs.map((ref) => sectionOf('TLSRoute', ref, [])),
      bytes: 0,
    });
  const supported = route.rules.filter((record) => record.kind === 'supported');
  const rules = supported.map(({ rule, backendRefs }) => measureRule(kind, rule, backendRefs));
  const own = withRanges(route, {
    sections: rules.flatMap(({ sections }) => sections),
    bytes: rules.reduce((sum, { bytes }) => sum + bytes, 0),
  });
  const authRefs = supported.flatMap((record) => record.authRefs ?? []);
  return { ...own, sections: [...own.sections, ...authRefs.map((ref) => sectionOf('auth', ref, []))] };
}

function withRanges(route: HttpRoute | TlsRoute, plain: RouteBackends): RouteBackends {
  const denied = route.kind === 'TLSRoute' ? undefined : route.ingress?.deniedRanges;
  return withList(denied, withList(route.sourceRanges?.cidrs, plain));
}

/** Each section has its own copy of a list of clients. */
function withList(cidrs: readonly Cidr[] | undefined, plain: RouteBackends): RouteBackends {
  if (cidrs === undefined) return plain;
  const text = cidrs.map(formatCidr).join();
  const [ranges, more] = [hash('sha256', text, 'base64'), 8 + Math.ceil(cidrs.length / 2)];
  return {
    sections: plain.sections.map((one) => ({ ...one, key: `${ranges} ${one.key}`, cost: one.cost + more })),
    bytes: plain.bytes + plain.sections.length * text.length,
  };
}

function measureRule(kind: string, rule: HttpRouteRule, refs: readonly BackendRef[]): RouteBackends {
  const { filters, timeouts, retry, matches, backendRefs, actions } = rule;
  const ofActions = measureActions(actions);
  const lengths = new Set(matches.map((match) => countSegments(prefixOf(match))));
  const sections: Section[] = [];
  let bytes = 0;
  for (const index of refs.length === 0 ? [0] : refs.keys()) {
    const own = backendRefs[index]?.filters ?? [];
    const all = [...filters, ...own];
    const text = JSON.stringify([kind, timeouts, retry, all, actions]);
    const settings = all.length === 0 ? text : hash('sha256', text, 'base64');
    // The rewrite contains the number of segments of the matched prefix.
    for (const length of all.some(replacesPrefix) ? lengths : [0]) {
      const section = sectionOf(`${settings} ${length}`, refs[index], all);
      sections.push({ ...section, cost: section.cost + ofActions.cost });
      bytes += sizeOf(filters) + sizeOf(own) + ofActions.bytes;
    }
  }
  return { sections, bytes };
}

/** Each group of a rewrite has its own copy of the pattern. */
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
  const ofLimits = (maxBodyBytes ? 5 : 0) + (rateLimit ? 20 + Math.ceil(rateLimit.exempt.length / 2) : 0);
  return {
    cost: responseHeaders.length + 10 * groups + (template === '' ? 0 : 5) + ofLimits,
    bytes: texts.join('').length + (basicAuth ? maxPasswordBytes : 0),
  };
}

function sectionOf(
  settings: string,
  ref: BackendRef | undefined,
  filters: readonly HttpRouteFilter[],
): Section {
  return {
    key: ref === undefined ? settings : `${settings} ${objectKey(ref)}:${ref.port ?? ref.portName}`,
    cost: filters.reduce((sum, filter) => sum + countRules(filter), ref ? plainCost : costWithoutServers),
    isOfListener: filters.some(({ type }) => type === 'RequestRedirect'),
  };
}

function replacesPrefix({ urlRewrite, requestRedirect }: HttpRouteFilter): boolean {
  return (urlRewrite ?? requestRedirect)?.path?.type === 'ReplacePrefixMatch';
}

function countRules({ requestHeaderModifier, responseHeaderModifier, cors }: HttpRouteFilter): number {
  const headers = requestHeaderModifier ?? responseHeaderModifier;
  if (headers !== undefined) return headers.set.length + headers.add.length + headers.remove.length;
  return cors === undefined ? 4 : 20 + cors.allowOrigins.length;
}

function sizeOf(filters: readonly HttpRouteFilter[]): number {
  return filters.length === 0 ? 0 : Buffer.byteLength(JSON.stringify(filters));
}

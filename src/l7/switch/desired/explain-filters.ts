/** Computes what the directives of `configuration/filters.ts` make of the target of one request, which is its URL. */
import {
  captureGroup,
  parseTemplate,
  type HttpPathChange,
  type HttpRouteFilter,
  type IngressActions,
} from '#api';
import { countSegments, normalizePath } from '#gateway/pure';

/** The rewrites and redirects of a backend. */
export interface TargetChanges {
  readonly filters: readonly HttpRouteFilter[];
  /** How many segments of the path a `ReplacePrefixMatch` replaces. */
  readonly prefixSegmentCount: number;
  readonly actions?: IngressActions;
}

interface Target {
  readonly scheme: 'http' | 'https';
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly query: string;
}

export interface ExplainedTarget {
  /** The host, path and query that the server gets, if a filter changes them. */
  readonly rewrite?: string;
  /** The status and the location, such as `308 https://shop.example.org/`. */
  readonly redirect?: string;
}

/**
 * Returns undefined if no filter changes the target.
 * @param prefix the path prefix that the rule has matched
 */
export function findTargetChanges(
  allFilters: readonly HttpRouteFilter[],
  prefix: string,
  actions: IngressActions = {},
): TargetChanges | undefined {
  const filters = allFilters.filter(({ urlRewrite, requestRedirect }) => urlRewrite ?? requestRedirect);
  const replacesPrefix = filters.some(
    ({ urlRewrite, requestRedirect }) => (urlRewrite ?? requestRedirect)?.path?.type === 'ReplacePrefixMatch',
  );
  if (actions.rewrite ?? actions.redirect) return { filters, prefixSegmentCount: 0, actions };
  return filters.length === 0
    ? undefined
    : { filters, prefixSegmentCount: replacesPrefix ? countSegments(prefix) : 0 };
}

const standardPort = { http: 80, https: 443 } as const;

export function explainTarget(
  { filters, prefixSegmentCount, actions = {} }: TargetChanges,
  target: Target,
): ExplainedTarget {
  let { host, path } = target;
  const query = target.query === '' ? '' : `?${target.query}`;
  for (const { urlRewrite, requestRedirect } of filters) {
    const change = urlRewrite ?? requestRedirect;
    host = change?.hostname ?? host;
    if (change?.path !== undefined) path = changePath(path, change.path, prefixSegmentCount);
    if (requestRedirect === undefined) continue;
    const { statusCode, scheme: requestedScheme } = requestRedirect;
    const scheme = requestedScheme ?? target.scheme;
    const port =
      requestRedirect.port ?? (requestedScheme === undefined ? target.port : standardPort[requestedScheme]);
    const suffix = port === standardPort[scheme] ? '' : `:${port}`;
    return { redirect: `${statusCode} ${scheme}://${host}${suffix}${path}${query}` };
  }
  const { pattern = '', rewrite, redirect } = actions;
  if (redirect) return { redirect: `${redirect.status} ${expand({ ...redirect, pattern }, target)}` };
  if (rewrite === undefined) return { rewrite: `${host}${path}${query}` };
  // As in nginx, a rewrite that ends with `?` drops the query of the request.
  const template = { location: rewrite.replace(/\?$/, ''), keepsQuery: !rewrite.endsWith('?'), pattern };
  return { rewrite: host + expand(template, target).replace(/^\/?/, '/') };
}

/**
 * Fills in the template of an Ingress's rewrite or redirect (`location`) with nginx's variables, and with the groups
 * that `pattern` captures in the path.
 */
function expand(
  {
    location,
    keepsQuery,
    pattern,
  }: { readonly location: string; readonly keepsQuery: boolean; readonly pattern: string },
  { scheme, host, port, path, query }: Target,
): string {
  const values = {
    scheme,
    host,
    http_host: port === standardPort[scheme] ? host : `${host}:${port}`,
    request_uri: query === '' ? path : `${path}?${query}`,
    uri: normalizePath(path),
  };
  const parts = (parseTemplate(location) ?? []).map((part) => {
    if ('group' in part) return new RegExp(captureGroup(pattern, part.group)).exec(values.uri)?.[1];
    return 'text' in part ? part.text : values[part.variable];
  });
  return parts.join('') + (keepsQuery && query !== '' ? (location.includes('?') ? '&' : '?') + query : '');
}

function changePath(path: string, change: HttpPathChange, segments: number): string {
  const absolute = (text: string): string => (text.startsWith('/') ? text : `/${text}`);
  if (change.type === 'ReplaceFullPath') return absolute(change.replaceFullPath);
  const rest = path.split('/').slice(segments + 1);
  return [absolute(normalizePath(change.replacePrefixMatch)).replace(/\/$/, ''), ...rest].join('/') || '/';
}

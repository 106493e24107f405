import {
  fieldOfFilter,
  type HttpFilterSettings,
  type HttpFilterType,
  type HttpPathChange,
  type HttpRouteFilter,
} from '#api';
import { countSegments, normalizePath } from '#gateway/pure';
import { formatCors } from './cors.ts';
import { formatExternalAuth } from './external-auth.ts';
import { toSampleExpression } from './quote.ts';

/** Where the filters of a rule apply. */
export interface FilterContext {
  /** The matched path prefix, without a trailing slash. */
  readonly prefix: string;
  /** The port that clients have connected to. */
  readonly port: number;
  readonly scheme: 'http' | 'https';
  /** The id of the backend that each ExternalAuth filter asks. */
  readonly authorizers?: ReadonlyMap<HttpFilterSettings<'ExternalAuth'>, string>;
}

/** Returns the backend directives that modify requests and responses, or redirect the client. */
export function formatFilters(
  filters: readonly HttpRouteFilter[],
  context: FilterContext,
): readonly string[] {
  // CORS comes first, because browsers follow no redirect of a preflight request, and a filter may remove Origin.
  return filters
    .toSorted((a, b) => Number(b.type === 'CORS') - Number(a.type === 'CORS'))
    .flatMap((filter) => formatFilter(filter, context));
}

/** A request without Host is invalid, so filters do not remove that header. */
export const isHostHeader = (name: string): boolean => name.toLowerCase() === 'host';

/**
 * The formatter of each filter type. The mapped type makes the compiler demand one for every type that the API accepts.
 */
const formatters: {
  readonly [Type in HttpFilterType]: (
    settings: HttpFilterSettings<Type>,
    context: FilterContext,
  ) => readonly string[];
} = {
  RequestHeaderModifier: (settings) =>
    changeHeaders('http-request', {
      ...settings,
      remove: settings.remove.filter((name) => !isHostHeader(name)),
    }),
  ResponseHeaderModifier: (settings) => changeHeaders('http-after-response', settings),
  RequestRedirect: redirect,
  URLRewrite: rewrite,
  CORS: formatCors,
  ExternalAuth: (settings, { authorizers }) =>
    formatExternalAuth(settings, authorizers?.get(settings) ?? 'none'),
};

function formatFilter<Type extends HttpFilterType>(
  filter: HttpRouteFilter & { readonly type: Type },
  context: FilterContext,
): readonly string[] {
  // Validation (the rule FilterMismatch) guarantees that a filter has the field for its type.
  const settings = filter[fieldOfFilter[filter.type]] as HttpFilterSettings<Type>;
  return formatters[filter.type](settings, context);
}

function changeHeaders(
  verb: 'http-request' | 'http-after-response',
  { set, add, remove }: HttpFilterSettings<'RequestHeaderModifier'>,
): readonly string[] {
  return [
    ...set.map(({ name, value }) => `${verb} set-header ${name} %[${toSampleExpression(value)}]`),
    ...add.map(({ name, value }) => `${verb} add-header ${name} %[${toSampleExpression(value)}]`),
    ...remove.map((name) => `${verb} del-header ${name}`),
  ];
}

function rewrite(
  { hostname, path }: HttpFilterSettings<'URLRewrite'>,
  context: FilterContext,
): readonly string[] {
  return [
    ...(hostname === undefined ? [] : [`http-request set-header Host ${hostname}`]),
    ...(path === undefined ? [] : changePath(path, context)),
  ];
}

function changePath(change: HttpPathChange, { prefix }: FilterContext): readonly string[] {
  if (change.type === 'ReplaceFullPath')
    return [`http-request set-path %[${toSampleExpression(toAbsolutePath(change.replaceFullPath))}]`];
  // The client may have escaped characters of the prefix, so only the number of its segments is known.
  const setRestVariable = `http-request set-var(txn.rest) 'path,regsub("^(?:/[^/]*){${countSegments(prefix)}}",)'`;
  const replacement = toAbsolutePath(normalizePath(change.replacePrefixMatch)).replace(/\/$/, '');
  if (replacement !== '')
    return [setRestVariable, `http-request set-path %[${toSampleExpression(replacement)}]%[var(txn.rest)]`];
  // The rest of the path may be empty, which is not a valid path.
  return [
    setRestVariable,
    'http-request set-path %[var(txn.rest)] if { var(txn.rest) -m beg / }',
    'http-request set-path / if !{ var(txn.rest) -m beg / }',
  ];
}

function toAbsolutePath(path: string): string {
  return path.startsWith('/') ? path : `/${path}`;
}

const standardPort = { http: 80, https: 443 } as const;

function redirect(
  { scheme, hostname, path, port, statusCode }: HttpFilterSettings<'RequestRedirect'>,
  context: FilterContext,
): readonly string[] {
  const host = hostname ?? '%[req.fhdr(host),host_only]';
  const suffix = (target: 'http' | 'https', targetPort: number) =>
    targetPort === standardPort[target] ? '' : `:${targetPort}`;
  const redirectTo = (target: 'http' | 'https', portSuffix: string) =>
    `http-request redirect code ${statusCode} location ${target}://${host}${portSuffix}%[pathq]`;
  const pathLines = path === undefined ? [] : changePath(path, context);
  if (scheme !== undefined)
    return [...pathLines, redirectTo(scheme, suffix(scheme, port ?? standardPort[scheme]))];
  return [
    ...pathLines,
    // Behind a trusted proxy, the redirect keeps the scheme and port that the client has used at the proxy.
    // `request-rules.ts` stores them in `txn.scheme` and `txn.port`.
    ...(['http', 'https'] as const).map(
      (forwarded) =>
        `${redirectTo(forwarded, port === undefined ? '%[var(txn.port)]' : suffix(forwarded, port))} if { var(txn.scheme) -m str ${forwarded} }`,
    ),
    redirectTo(context.scheme, suffix(context.scheme, port ?? context.port)),
  ];
}

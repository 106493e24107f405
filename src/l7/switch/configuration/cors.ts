import type { HttpFilterSettings } from '#api';
import { joinedHeaderExpression } from './header-lines.ts';
import { toSampleExpression } from './quote.ts';

/** `txn.origin` is set only if the origin of the request is allowed. */
const isAllowed = '{ var(txn.origin) -m found }';
const isPreflight = '{ var(txn.preflight) -m found }';

/**
 * Returns the backend directives of a CORS filter. The L7 switch responds to preflight requests itself, and replaces
 * the server's CORS headers, so that the server cannot allow more than the route does.
 */
export function formatCors(settings: HttpFilterSettings<'CORS'>): readonly string[] {
  const { allowOrigins, allowCredentials, allowMethods, allowHeaders, exposeHeaders, maxAge } = settings;
  const setHeader = (name: string, value: string, ...tests: readonly string[]) =>
    `http-after-response set-header access-control-${name} ${value} if ${[isAllowed, ...tests].join(' ')}`;
  const setListHeader = (name: string, names: readonly string[], ...tests: readonly string[]) =>
    names.length === 0 ? [] : [setHeader(name, `%[${toSampleExpression(names.join(', '))}]`, ...tests)];
  // For `*`, the response repeats what the preflight request asks for. Browsers take a `*` literally if the request has
  // credentials, whereas the repetition works with and without credentials.
  const setAllowHeader = (name: string, names: readonly string[], requestedVariable: string) =>
    names.includes('*')
      ? [
          setHeader(
            name,
            `%[var(${requestedVariable})]`,
            isPreflight,
            `{ var(${requestedVariable}) -m found }`,
          ),
        ]
      : setListHeader(name, names, isPreflight);
  return [
    ...allowOrigins.map(
      (origin) =>
        `http-request set-var(txn.origin) req.fhdr(origin) if { req.fhdr(origin,-1) -i -m reg '^${patternOf(origin, settings)}$' }`,
    ),
    'http-request set-var(txn.preflight) req.fhdr(access-control-request-method) if { method OPTIONS } { req.fhdr(origin) -m found }',
    `http-request set-var(txn.preflight_headers) req.fhdr(access-control-request-headers) if ${isPreflight}`,
    `http-request set-var(txn.preflight_headers) ${joinedHeaderExpression('access-control-request-headers')} if ${isPreflight} { req.fhdr_cnt(access-control-request-headers) gt 1 }`,
    `http-request return status 204 if ${isPreflight}`,
    'http-after-response del-header access-control- -m beg',
    ...(allowCredentials && exposeHeaders.includes('*')
      ? [setHeader('expose-headers', '%[res.hdr_names]', `!${isPreflight}`)]
      : setListHeader('expose-headers', exposeHeaders)),
    setHeader('allow-origin', '%[var(txn.origin)]'),
    ...(allowCredentials ? [setHeader('allow-credentials', 'true')] : []),
    ...setAllowHeader('allow-methods', allowMethods, 'txn.preflight'),
    ...setAllowHeader('allow-headers', allowHeaders, 'txn.preflight_headers'),
    setHeader('max-age', String(maxAge), isPreflight),
    // A cache must not reuse this response for another origin, nor for a request without an origin.
    'http-after-response add-header vary Origin if !{ res.hdr(vary) -i -m str origin * }',
  ];
}

/**
 * Returns the regular expression for an allowed origin. An origin has only letters, digits and `-.:/*`, so only its
 * dots need escaping.
 */
function patternOf(origin: string, { isWildcardOneLabel = false }: HttpFilterSettings<'CORS'>): string {
  if (origin === 'null') return origin;
  if (origin === '*') return '[!-~]{1,300}';
  const [scheme = '', host = '', writtenPort] = origin.split(/:\/\/|:/);
  const defaultPort = scheme === 'https' ? 443 : 80;
  const port = Number(writtenPort ?? defaultPort);
  const hosts = host
    .replaceAll('.', '[.]')
    .replace('*', isWildcardOneLabel ? '[a-z0-9-]{1,63}' : '[a-z0-9_.-]{1,253}');
  return `${scheme}://${hosts}(:${port})${port === defaultPort ? '?' : ''}`;
}

export interface RequestInput {
  readonly port: number;
  readonly scheme: 'http' | 'https';
  /** Whether the frontend has an ACL `trusted`. */
  readonly trustsProxies: boolean;
}

/**
 * The checks that every request passes before it is routed. By default, HAProxy accepts all that they reject, and each
 * case would let a client mislead a server or bypass the routes.
 *
 * Most requests have nothing that a check would reject or change. One test finds them, and they skip the others. So a
 * new check needs its case in `ordinaryTests`.
 * @param shortcut the rules that may route an ordinary request at once. It has `txn.path` by then.
 */
export function requestRules(input: RequestInput, shortcut: readonly string[]): readonly string[] {
  const { port, scheme, trustsProxies } = input;
  const unusual = (action: string, ...tests: readonly string[]) =>
    ['http-request', action, 'if !ordinary', ...tests].join(' ');
  const reject = (...tests: readonly string[]) => unusual('deny deny_status 400', ...tests);
  const isWebSocket = '{ var(txn.websocket) -m bool }';
  const origin = [`x-forwarded-proto ${scheme}`, `x-forwarded-port ${port}`];
  const identity = ['x-forwarded-for %[src]', ...origin];
  return [
    `http-request set-var(txn.path) path if ${ordinaryTests(trustsProxies).join(' ')}`,
    'acl ordinary var(txn.path) -m found',
    ...(trustsProxies ? [] : [...identity.map((header) => `http-request add-header ${header}`), ...shortcut]),
    // The target host must be unambiguous.
    reject('!{ req.fhdr_cnt(host) 1 }'),
    reject(`!{ req.fhdr(host) -m reg '^${validHost}$' }`),
    unusual('deny deny_status 405', '{ method CONNECT }'),
    // In `a/b`, HAProxy takes `/b` as the path, while servers take all of it.
    reject('!{ url -m beg / } !{ url -i -m beg http:// https:// } !{ url -m str * }'),
    // An older server or proxy would disagree about where this request ends.
    reject('{ req.ver 1.0 } { req.fhdr(transfer-encoding) -m found }'),
    reject(`{ req.hdrs -m reg '\\x00' }`),
    // HAProxy cannot decode such a path, so no path rule would match. Also, `%%36%31` would become `%61`, which servers
    // decode to `a`.
    reject(`{ path -m reg '${badEscape.source}' }`),
    // The query is saved for `restoreQuery`, because HAProxy cannot normalize only the path.
    'http-request set-var(txn.query) query if { query -m sub % }',
    // Servers would resolve these to a path that belongs to another route. These two take no condition: with one,
    // HAProxy 2.6 and 3.0 silently merge slashes instead.
    'http-request normalize-uri percent-decode-unreserved',
    'http-request normalize-uri percent-to-uppercase',
    reject(`{ path,url_dec -m reg '${dotSegment.source}|\\x00' }`),
    // Only WebSocket upgrades are allowed, because traffic after an upgrade bypasses the routes. Connection must not
    // name a header that we set, because the next proxy would drop it.
    unusual('set-var(txn.websocket) bool(true)', '{ req.hdr(upgrade) -i websocket }'),
    ...hopHeaders.map((name) => unusual(`del-header ${name}`)),
    `http-request set-header connection Upgrade if ${isWebSocket}`,
    `http-request set-header upgrade websocket if ${isWebSocket}`,
    ...(trustsProxies
      ? [
          ...keepClient,
          ...noteOrigin(scheme),
          ...origin.map((header) => `http-request set-header ${header}${unlessTold}`),
        ]
      : // Only the L7 switch may identify the client. This also removes what was added above.
        [`del-header '^${aboutClient}$' -m reg`, ...identity.map((header) => `add-header ${header}`)].map(
          (action) => unusual(action),
        )),
    // From here on, every request counts as ordinary.
    unusual('set-var(txn.path) path'),
  ];
}

/**
 * An ordinary request has one valid Host, no NUL and no header that the checks look for. Its path has no escape, no
 * backslash and no segment that begins with a dot. A pattern that exceeds a limit of PCRE2 fails, which is safe.
 */
function ordinaryTests(trustsProxies: boolean): readonly string[] {
  const names = ['host', 'transfer-encoding', ...hopHeaders, ...(trustsProxies ? [] : [aboutClient])];
  const otherLines = String.raw`(?:(?!(?:${names.join('|')}):)[^\n\x00]*+\n)*+`;
  return [
    String.raw`{ req.hdrs -i -m reg '^${otherLines}host: ${validHost}\r\n${otherLines}\z' }`,
    String.raw`{ url -m reg '^(?:https?://[A-Za-z0-9._:-]++)?(?:/(?![.])[^/?%\\\x00]*+)++(?:[?]|\z)' }`,
    '!{ method CONNECT }',
  ];
}

const validHost = String.raw`(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::[0-9]{1,5})?`;
const hopHeaders = ['connection', 'upgrade', 'http2-settings'];
const badEscape = /%(?![0-9A-Fa-f]{2})/;
const dotSegment = /(^|[/\\])\.\.?([/\\;]|$)/;

/** Returns the end of a sentence that says why `requestRules` reject a path, or undefined if they accept it. */
export function refusePath(path: string): string | undefined {
  if (badEscape.test(path)) return 'has a "%" without two hexadecimal digits';
  const decoded = path.replaceAll(/%(..)/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return dotSegment.test(decoded) || decoded.includes('\0')
    ? 'has a segment "." or "..", or a NUL byte'
    : undefined;
}

/** Routes match the normalized query. Afterwards the original is restored, because a signature may cover its bytes. */
export const restoreQuery = 'http-request set-query %[var(txn.query)] if { var(txn.query) -m found }';

/** Headers that identify the client to servers. Some servers treat "_" as "-". */
const aboutClient =
  '(?:x[-_](?:forwarded(?:[-_].*)?|real[-_]ip|original[-_]url|rewrite[-_]url)|forwarded|proxy)';
/** Those of them that a trusted proxy may send. */
const fromProxy = '(x-forwarded-[a-z0-9-]+|x-real-ip)$';

type Headers = readonly (readonly [name: string, value: string])[];

/**
 * Returns the headers that routes see after `requestRules`, except for the address of the client. If there are trusted
 * proxies, the request is taken to come from one.
 */
export function headersForRoutes(sent: Headers, { port, scheme, trustsProxies }: RequestInput): Headers {
  const isAboutClient = new RegExp(`^${aboutClient}$`);
  const isBelieved = new RegExp(`^${fromProxy}`);
  const kept = sent.filter(([name]) => !isAboutClient.test(name) || (trustsProxies && isBelieved.test(name)));
  const listOf = (name: string) =>
    kept.flatMap(([own, value]) => (own === name ? value.toLowerCase().split(/\s*,\s*/) : []));
  const [told = ''] = listOf('x-forwarded-proto');
  const isTold = told === 'http' || told === 'https';
  const isWebSocket = listOf('upgrade').includes('websocket');
  const replaced = new Map([
    ['x-forwarded-proto', isTold ? told : scheme],
    ['x-forwarded-port', isTold ? listOf('x-forwarded-port')[0] : String(port)],
    ['connection', isWebSocket ? 'Upgrade' : undefined],
    ['upgrade', isWebSocket ? 'websocket' : undefined],
    ['http2-settings', undefined],
  ]);
  return [
    ...kept.filter(([name]) => !replaced.has(name)),
    ...[...replaced].flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])),
  ];
}

/**
 * Trusted proxies may identify the client, too. `Forwarded` is not passed on, because it would lack our hop.
 * `txn.client` is the address that the last proxy saw.
 */
const keepClient = [
  `http-request del-header '^${aboutClient}$' -m reg if !trusted`,
  `http-request del-header '^(?!${fromProxy})${aboutClient}$' -m reg if trusted`,
  'http-request set-var(txn.client) src',
  'http-request set-var(txn.client) req.hdr_ip(x-forwarded-for,-1) if trusted { req.hdr_ip(x-forwarded-for,-1) -m found }',
  'http-request add-header x-forwarded-for %[src]',
  // A chain of proxies may make a list, which begins with what the client has used. A scheme has no case.
  ...['x-forwarded-proto', 'x-forwarded-port'].map(
    (name) => `http-request set-header ${name} %[req.hdr(${name},1),lower] if { req.hdr(${name}) -m found }`,
  ),
  'http-request set-var(txn.told) bool(true) if trusted { req.fhdr(x-forwarded-proto) -m str http https }',
];

/**
 * Notes for redirects what the client has asked a trusted proxy for: `txn.scheme`, and `txn.port` such as `:8443` unless
 * it is the standard one. A proxy that names our scheme and no port may just forward the port of the listener.
 */
function noteOrigin(scheme: 'http' | 'https'): readonly string[] {
  const isTold = '{ var(txn.told) -m bool }';
  const hasPort = `{ req.fhdr(x-forwarded-port) -m reg '^[1-9][0-9]{0,4}$' }`;
  const isStandard = (name: string, port: number) =>
    `{ var(txn.scheme) -m str ${name} } { var(txn.port) -m str :${port} }`;
  return [
    `http-request set-var(txn.scheme) req.fhdr(x-forwarded-proto) if ${isTold} ${hasPort} || ${isTold} !{ req.fhdr(x-forwarded-proto) -m str ${scheme} }`,
    `http-request set-var-fmt(txn.port) :%[req.fhdr(x-forwarded-port)] if ${isTold} ${hasPort}`,
    `http-request unset-var(txn.port) if ${isStandard('http', 80)} || ${isStandard('https', 443)}`,
  ];
}

const unlessTold = ' if !{ var(txn.told) -m bool }';

/**
 * What every request passes before it is routed. HAProxy lets all of this through unless it is told otherwise, and each would
 * let a client lie to a server, or reach one past the routes.
 */
export function requestRules({
  port,
  scheme,
  trustsProxies,
}: {
  readonly port: number;
  readonly scheme: 'http' | 'https';
  /** Whether the frontend has an ACL `trusted`. */
  readonly trustsProxies: boolean;
}): readonly string[] {
  return [
    // Whom a request is for must be clear.
    'http-request deny deny_status 400 if !{ req.fhdr_cnt(host) 1 }',
    `http-request deny deny_status 400 if !{ req.fhdr(host) -m reg '^([A-Za-z0-9._-]+|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$' }`,
    'http-request deny deny_status 405 if { method CONNECT }',
    // Of `a/b`, HAProxy takes `/b` for the path, and servers all of it.
    'http-request deny deny_status 400 if !{ url -m beg / } !{ url -i -m beg http:// https:// } !{ url -m str * }',
    // An older server on the way would see another end of this request.
    'http-request deny deny_status 400 if { req.ver 1.0 } { req.fhdr(transfer-encoding) -m found }',
    `http-request deny deny_status 400 if { req.hdrs -m reg '\\x00' }`,
    // HAProxy cannot decode such a path, and then no rule about it holds. And `%%36%31` would become `%61`, an `a` to servers.
    `http-request deny deny_status 400 if { path -m reg '%(?![0-9A-Fa-f]{2})' }`,
    // For `restoreQuery`: HAProxy cannot normalize the path alone.
    'http-request set-var(txn.query) query if { query -m sub % }',
    // Servers would resolve these to a path that belongs to another route.
    'http-request normalize-uri percent-decode-unreserved',
    'http-request normalize-uri percent-to-uppercase',
    `http-request deny deny_status 400 if { path,url_dec -m reg '(^|[/\\\\])\\.\\.?([/\\\\;]|$)|\\x00' }`,
    // Only WebSockets may change the protocol: all that follows an upgrade passes every route. And no header that we set
    // may be named in Connection, because the next proxy would drop it.
    'http-request set-var(txn.websocket) bool(true) if { req.hdr(upgrade) -i websocket }',
    'http-request del-header connection',
    'http-request del-header upgrade',
    'http-request del-header http2-settings',
    'http-request set-header connection Upgrade if { var(txn.websocket) -m bool }',
    'http-request set-header upgrade websocket if { var(txn.websocket) -m bool }',
    ...(trustsProxies ? keepClient : forgetClient),
    `http-request set-header x-forwarded-proto ${scheme}${trustsProxies ? unlessTold : ''}`,
    `http-request set-header x-forwarded-port ${port}${trustsProxies ? unlessTold : ''}`,
  ];
}

/** Routes compare the normalized query. After that it is as the client has sent it, because a signature may cover its bytes. */
export const restoreQuery = 'http-request set-query %[var(txn.query)] if { var(txn.query) -m found }';

/** Headers by which servers learn who the client is. Some servers read "_" as "-". */
const aboutClient = '(x[-_](forwarded([-_].*)?|real[-_]ip|original[-_]url|rewrite[-_]url)|forwarded|proxy)$';

/** The switch alone says who the client is. */
const forgetClient = [
  `http-request del-header '^${aboutClient}' -m reg`,
  'http-request set-header x-forwarded-for %[src]',
];

/** Proxies that are trusted say it, too. `txn.client` is whom the last of them has seen. */
const keepClient = [
  `http-request del-header '^${aboutClient}' -m reg if !trusted`,
  `http-request del-header '^(?!x-forwarded-(for|proto|port)$)${aboutClient}' -m reg if trusted`,
  'http-request set-var(txn.client) src',
  'http-request set-var(txn.client) req.hdr_ip(x-forwarded-for,-1) if trusted { req.hdr_ip(x-forwarded-for,-1) -m found }',
  'http-request add-header x-forwarded-for %[src]',
  'http-request set-var(txn.told) bool(true) if trusted { req.fhdr(x-forwarded-proto) -m str http https }',
];

const unlessTold = ' if !{ var(txn.told) -m bool }';

/**
 * The HAProxy directives that decide which requests may share a connection to a server, and when a request may be
 * repeated. The variable `txn.alone` names a request's pool of server connections. A random name gives the request a
 * connection of its own, and requests without the variable share theirs.
 */
import { streamTimeoutLine } from './timeouts.ts';

/** The headers of a request or response must fit into one buffer. Some applications keep 20 kB in cookies. */
export const maxHeaderBytes = 30_720;

/** The directive of a backend with HTTP/2 servers. */
export const http2Line = 'default-server proto h2';

/** The directive of an HTTP/2 backend whose servers accept WebSockets only by HTTP/1.1. */
export const http1WebSocketsLine = 'default-server ws h1';

/** The directive of a backend that shares server connections for POST requests, too. */
export const alwaysReuse = 'http-reuse always';

const poolVariable = 'LVS_POOL';

/** The directives for the section `global`. */
export const connectionSettings = [
  // An HTTP/2 client may send this much per round trip. The default of 64 kB allows 1.3 MB/s at 50 ms.
  'tune.h2.initial-window-size 1048576',
  '.if version_atleast(3.0)',
  `setenv ${poolVariable} "pool-conn-name var(txn.alone)"`,
  '.else',
  // The variable must not be empty, so it repeats a default.
  `setenv ${poolVariable} no-backup`,
  '.endif',
];

/**
 * The options of each server. They let only requests with the same `txn.alone` share a connection. HAProxy 3.0 ignores
 * `pool-conn-name` in `default-server`.
 */
export const serverOptions = `"\${${poolVariable}[*]}"`;

/** The methods that may be sent twice (RFC 9110, 9.2.2). */
const isIdempotent = '{ method GET HEAD OPTIONS TRACE PUT DELETE }';
const expectsContinue = '{ req.hdr(expect) -i 100-continue }';
const isChunked = '{ req.fhdr(transfer-encoding) -m found }';
const isFromHttp1 = '{ fc_http_major eq 1 }';
const hasConnectionAuth = '{ req.fhdr(authorization) -i -m beg NTLM Negotiate Nego2 }';
/** The signature `NTLMSSP`, which Negotiate may wrap in SPNEGO. */
const hasNtlmToken = '{ \'req.fhdr(authorization),word(2," "),b64dec,hex\' -m sub 4E544C4D53535000 }';
/** Whether the request must stay out of the shared pool of server connections. */
const needsOwnConnection = '{ var(txn.alone) -m found }';
const closeOwnConnection = `http-request add-header connection close if ${needsOwnConnection}`;
/** `sess.login` is a random id for a client connection that has sent an NTLM or Negotiate login. */
const recordLogin = `http-request set-var(sess.login,ifnotset) uuid if ${hasConnectionAuth}`;
const usePoolOfLogin = 'http-request set-var(txn.alone,ifnotset) var(sess.login)';

/** Adds the directives that every backend for requests needs to those of its route. */
export function withConnectionRules(lines: readonly string[], hasServers: boolean): readonly string[] {
  const noRetry = `http-request disable-l7-retry if !${isIdempotent}`;
  // Only a gRPC backend has `streamTimeoutLine`. Its streams are slow by nature, so their bodies are not buffered, and
  // all its calls are POSTs that must share connections.
  if (lines.includes(streamTimeoutLine))
    return [noRetry, ...lines, '.if version_atleast(3.0)', recordLogin, usePoolOfLogin, '.endif'];
  // The connection is chosen after the filters, so that none can remove "Connection: close".
  return [noRetry, ...bufferBody, ...lines, ...(hasServers ? chooseConnection(lines) : [])];
}

/**
 * Buffers the body before a server gets the request, because a body that arrives byte by byte would hold the server for
 * hours. Waiting makes HAProxy respond to `Expect: 100-continue` itself, so it is skipped for such requests, and for
 * those that the frontend has marked with `txn.alone`. Afterwards, a request is complete unless it fills the buffer;
 * one that may be incomplete gets a server connection of its own. Headers count towards that size, because long ones
 * leave room for only a short body.
 */
const bufferBody = [
  `http-request set-var(txn.alone) uuid if ${expectsContinue}`,
  `http-request wait-for-body time 10s if !${needsOwnConnection}`,
  // In a condition, `req.len` causes a warning for each backend.
  'http-request set-var(req.size) req.len',
  `http-request set-var(txn.alone) uuid if { var(req.size) -m int gt ${maxHeaderBytes * 0.75} } || ${isChunked}`,
];

/**
 * A request with the variable `txn.alone` gets a server connection of its own, for three reasons:
 * - HAProxy's HTTP parser, which we relax with `accept-invalid-http-request`, passes on malformed trailers, which no
 *   rule can see. A server might take a part of one for another request.
 * - HAProxy reuses a connection after an HTTP/2 client has aborted its upload, so the next request, from any client,
 *   would become part of that body.
 * - If a reused connection breaks, HAProxy sends no status, which tells the client to repeat the request. Before 3.0 it
 *   does so for all but the first request of an HTTP/1.1 client, so a new connection would not help. No setting up to
 *   3.4 changes this (`abort_keep_alive` in its http_ana.c), so a BalancingPolicy can only accept it
 *   (`reuseConnections: Always`).
 *
 * An NTLM or Negotiate login belongs to the server connection, so that connection must stay open and serve only its
 * client. HAProxy ensures this only after a 401, but a Kerberos client may log in without one. From 3.0, a client with
 * a login therefore gets a pool of its own. With earlier versions, we close the connection instead, except for NTLM,
 * which always includes a 401.
 */
function chooseConnection(lines: readonly string[]): readonly string[] {
  return [
    '.if version_atleast(3.0)',
    ...(lines.includes(alwaysReuse) ? [] : [`http-request set-var(txn.alone) uuid if !${isIdempotent}`]),
    // HTTP/2 has no "Connection: close", so these connections stay idle until HAProxy purges them.
    ...(lines.includes(http2Line) ? ['default-server pool-max-conn 64'] : []),
    recordLogin,
    `http-request allow if !${needsOwnConnection} !{ var(sess.login) -m found }`,
    `http-request unset-var(txn.alone) if { var(sess.login) -m found } ${isFromHttp1}`,
    closeOwnConnection,
    usePoolOfLogin,
    '.else',
    `http-request set-var(txn.alone) uuid if ${hasConnectionAuth} !${hasNtlmToken}`,
    `http-request unset-var(txn.alone) if ${hasConnectionAuth} ${hasNtlmToken} ${isFromHttp1}`,
    closeOwnConnection,
    '.endif',
  ];
}

/**
 * Limits the open requests of each backend, so that a hung server cannot take the connections and file descriptors of
 * the others. HAProxy's own limit counts connections, and one with HTTP/2 carries 100 requests.
 *
 * A backend with few requests is never refused. The others share a pool, and each may have a multiple of what is free
 * there (Choudhury and Hahne's dynamic thresholds). So several hung backends still leave room for one more.
 *
 * A backend may use nearly all of an idle L7 switch, and only busy backends pay for the counting.
 */

/** The variable that turns the limits on. The only backend can harm no other, so its clients queue as they come. */
const sharedVariable = 'proc.shared';

/** Returns the variable with its value, as `set-var` and the command `set var` take them. */
export function formatSharing(backends: readonly { readonly pool?: string | undefined }[]): string {
  const first = backends.find(({ pool }) => pool !== undefined)?.pool;
  return `${sharedVariable} bool(${backends.some(({ pool = first }) => pool !== first)})`;
}

/** A client that leaves a waiting login costs a collection of all Lua objects, so their time is quadratic. */
const mostLogins = 2000;
const tooMany = String.raw`status 503 content-type text/plain string "This backend has too many open requests.\n"`;

export type BackendClass = 'requests' | 'streams' | 'logins';

/** Returns the rules that precede those of each backend of a class. */
export function limitOpenRequests(maxConnections = 8000): Readonly<Record<BackendClass, readonly string[]>> {
  const isOver = (count: number) => `{ be_conn gt ${count} } { var(${sharedVariable}) -m bool }`;
  const track = (pool: string) =>
    `http-request track-sc2 ${pool} table none if ${isOver(Math.max(16, Math.floor(maxConnections / 64)))}`;
  const isTracked = '{ sc2_conn_cur,set-var(txn.open) -m found }';
  const isFull = (size: number, multiple: number) => `be_conn,div(${multiple}),add(txn.open) gt ${size}`;
  const ofLogins = Math.min(Math.ceil(maxConnections / 2), 2 * mostLogins);
  return {
    // Each HTTP version has a pool. With HTTP/1, a request holds one of the connections, and "deny" frees it.
    requests: [
      track('fc_http_major'),
      // Written this way, an untracked request needs only one test.
      'acl full_if_http1 fc_http_major eq 2',
      `acl full_if_http1 ${isFull(maxConnections, 9)}`,
      'acl full_if_http2 fc_http_major eq 1',
      `acl full_if_http2 ${isFull(2 * maxConnections, 1)}`,
      `http-request deny ${tooMany} if ${isTracked} full_if_http1 full_if_http2`,
    ],
    // gRPC calls share their connections to servers, so they take only memory.
    streams: [`http-request deny ${tooMany} if ${isOver(4 * maxConnections)}`],
    // Each of these takes a connection and three file descriptors.
    logins: [
      track('str(login)'),
      `http-request return ${tooMany} if ${isTracked} { ${isFull(ofLogins, 1)} }`,
    ],
  };
}

/**
 * Limits the open requests of each backend, so that a hung server cannot take the connections and file descriptors of
 * other backends. HAProxy's own limit counts connections, and one with HTTP/2 carries 100 requests.
 *
 * A backend with few open requests is never limited, and its requests are not counted, which saves time. The other
 * (busy) backends share a budget, and each may have a multiple of what is still free in it (Choudhury and Hahne's
 * dynamic thresholds). So one backend may use nearly all of an idle L7 switch, and several hung backends still leave
 * room for one more.
 */

/**
 * The HAProxy variable that turns the limits on. It is false if all backends have the same servers: they can then harm
 * no other backend, so their clients just queue.
 */
const limitsVariable = 'proc.shared';

/**
 * Returns the variable with its value, as `set-var` and the command `set var` take them. Backends with the same `pool`
 * have the same servers.
 */
export function formatLimitsVariable(backends: readonly { readonly pool?: string | undefined }[]): string {
  const first = backends.find(({ pool: key }) => key !== undefined)?.pool;
  return `${limitsVariable} bool(${backends.some(({ pool: key = first }) => key !== first)})`;
}

/**
 * Limits the requests that wait for an authorization server. Each client that leaves meanwhile causes a full garbage
 * collection in Lua, so the total time is quadratic in their number.
 */
const maxAuthRequests = 2000;
const tooManyResponse = String.raw`status 503 content-type text/plain string "This backend has too many open requests.\n"`;

/**
 * Is appended to `txn.to` (the chosen backend) when a TCP connection is rejected here. The connection has no status
 * that would tell the log why.
 */
export const backendFullSuffix = '@full';

/**
 * The kinds of backends, by what they carry: HTTP requests, gRPC streams, requests to an authorization server
 * (`logins`), TCP connections, or connections for another frontend of this HAProxy (`handovers`).
 */
export type BackendClass = 'requests' | 'streams' | 'logins' | 'connections' | 'handovers';

/**
 * The stick table keys under which client connections are counted. A direct one takes one connection of HAProxy, and
 * one that another frontend has handed over takes two.
 */
const [directKey, handedOverKey] = ['str(single)', 'str(double)'];
/** `none` is the name of the backend that holds the stick table. */
const count = (key: string): string => `${key},table_conn_cur(none)`;
const track = (key: string): string => `track-sc2 ${key} table none`;
/** `inner` is the name of the socket on which another frontend hands connections over. */
const isHandedOver = '{ so_name -m str inner }';
/**
 * Matches the further requests on an HTTP/2 connection. Its first counted request stands for the connection, so these
 * do not count as connections again. `sess.counted` holds the HTTP version of a connection that is already counted.
 */
const isFurtherHttp2Request = '{ var(sess.counted) -m int eq 2 }';
/** Matches a request that is counted, and stores the count of its key in `txn.open`. */
const isTracked = '{ sc2_conn_cur,set-var(txn.open) -m found }';
/**
 * The dynamic threshold: matches if a backend's open requests exceed `multiple` times what is free of `size`.
 * `txn.open` holds how much of it is in use.
 */
const isFull = (size: number, multiple: number): string =>
  `{ be_conn,div(${multiple}),add(txn.open) gt ${size} }`;

/** Returns the rules that precede those of each backend of a class. */
export function limitOpenRequests(maxConnections = 8000): Readonly<Record<BackendClass, readonly string[]>> {
  const hasMoreOpenThan = (limit: number): string =>
    `{ be_conn gt ${limit} } { var(${limitsVariable}) -m bool }`;
  const isBusy = hasMoreOpenThan(Math.max(16, Math.floor(maxConnections / 64)));
  const readDirectCount = `{ ${count(directKey)},set-var(txn.open) -m found }`;
  // The last sixteenth is for the requests that are not counted.
  const lacksConnections = `${readDirectCount} { ${count(handedOverKey)},mul(2),add(txn.open),set-var(txn.open) -m found } ${isFull(Math.floor((maxConnections * 15) / 16), 24)}`;
  const limitConnections = [
    `http-request ${track(handedOverKey)} if ${isHandedOver} !${isFurtherHttp2Request}`,
    `http-request ${track(directKey)} if ${isBusy} !${isFurtherHttp2Request}`,
    `http-request deny ${tooManyResponse} hdr connection close if ${isBusy} !${isFurtherHttp2Request} ${lacksConnections}`,
    'http-request set-var(sess.counted) fc_http_major if { sc2_tracked }',
  ];
  const authBudget = Math.min(Math.ceil(maxConnections / 2), 2 * maxAuthRequests);
  return {
    requests: [
      // The key `later` counts the further requests on HTTP/2 connections.
      `http-request ${track('str(later)')} if ${isBusy} ${isFurtherHttp2Request}`,
      `http-request deny ${tooManyResponse} if ${isTracked} ${isFull(2 * maxConnections, 1)}`,
      ...limitConnections,
    ],
    // gRPC calls share their connections to servers, so the further calls of a client take only memory.
    streams: [
      `http-request deny ${tooManyResponse} if ${hasMoreOpenThan(4 * maxConnections)}`,
      ...limitConnections,
    ],
    // Each request to an authorization server takes a connection and three file descriptors.
    logins: [
      `http-request ${track('str(login)')} if ${isBusy}`,
      `http-request return ${tooManyResponse} if ${isTracked} ${isFull(authBudget, 1)}`,
    ],
    connections: [
      `tcp-request content ${track(handedOverKey)} if ${isHandedOver}`,
      `tcp-request content ${track(directKey)}`,
      `tcp-request content reject if ${isBusy} ${lacksConnections} { var(txn.to),concat(${backendFullSuffix}),set-var(txn.to) -m found }`,
    ],
    // A handover needs a second connection of HAProxy. Without this limit, a burst could take all connections, and each
    // client would wait for its second one.
    handovers: [
      `tcp-request content reject if ${readDirectCount} { be_conn,mul(2),add(txn.open) gt ${maxConnections} }`,
    ],
  };
}

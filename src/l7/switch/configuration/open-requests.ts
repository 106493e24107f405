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

/** Ends `txn.to` of a connection that is refused here, because it has no status that would tell the log why. */
export const fullMark = '@full';

export type BackendClass = 'requests' | 'streams' | 'logins' | 'connections' | 'handovers';

/** The pools of what holds a client's connection. One that was handed over takes two of HAProxy's. */
const [single, double] = ['str(single)', 'str(double)'];
const count = (pool: string): string => `${pool},table_conn_cur(none)`;
const track = (pool: string): string => `track-sc2 ${pool} table none`;
const isHandedOver = '{ so_name -m str inner }';
/** The first counted request of an HTTP/2 client stands for its connection, and the later ones share that. */
const isLater = '{ var(sess.counted) -m int eq 2 }';
const isTracked = '{ sc2_conn_cur,set-var(txn.open) -m found }';
const isFull = (size: number, multiple: number): string =>
  `{ be_conn,div(${multiple}),add(txn.open) gt ${size} }`;

/** Returns the rules that precede those of each backend of a class. */
export function limitOpenRequests(maxConnections = 8000): Readonly<Record<BackendClass, readonly string[]>> {
  const isOver = (most: number): string => `{ be_conn gt ${most} } { var(${sharedVariable}) -m bool }`;
  const isBusy = isOver(Math.max(16, Math.floor(maxConnections / 64)));
  const noteSingle = `{ ${count(single)},set-var(txn.open) -m found }`;
  // The last sixteenth is for the requests that are not counted.
  const lacksConnections = `${noteSingle} { ${count(double)},mul(2),add(txn.open),set-var(txn.open) -m found } ${isFull(Math.floor((maxConnections * 15) / 16), 24)}`;
  const limitConnections = [
    `http-request ${track(double)} if ${isHandedOver} !${isLater}`,
    `http-request ${track(single)} if ${isBusy} !${isLater}`,
    `http-request deny ${tooMany} hdr connection close if ${isBusy} !${isLater} ${lacksConnections}`,
    'http-request set-var(sess.counted) fc_http_major if { sc2_tracked }',
  ];
  const ofLogins = Math.min(Math.ceil(maxConnections / 2), 2 * mostLogins);
  return {
    requests: [
      `http-request ${track('str(later)')} if ${isBusy} ${isLater}`,
      `http-request deny ${tooMany} if ${isTracked} ${isFull(2 * maxConnections, 1)}`,
      ...limitConnections,
    ],
    // gRPC calls share their connections to servers, so the later ones take only memory.
    streams: [`http-request deny ${tooMany} if ${isOver(4 * maxConnections)}`, ...limitConnections],
    // Each of these takes a connection and three file descriptors.
    logins: [
      `http-request ${track('str(login)')} if ${isBusy}`,
      `http-request return ${tooMany} if ${isTracked} ${isFull(ofLogins, 1)}`,
    ],
    connections: [
      `tcp-request content ${track(double)} if ${isHandedOver}`,
      `tcp-request content ${track(single)}`,
      `tcp-request content reject if ${isBusy} ${lacksConnections} { var(txn.to),concat(${fullMark}),set-var(txn.to) -m found }`,
    ],
    // A burst could otherwise take all connections, and each of them would wait for its second one.
    handovers: [
      `tcp-request content reject if ${noteSingle} { be_conn,mul(2),add(txn.open) gt ${maxConnections} }`,
    ],
  };
}

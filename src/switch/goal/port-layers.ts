import { createHash } from 'node:crypto';
import type { ServedCertificate } from '../configuration/certificate-list.ts';
import { forConnections } from '../configuration/configuration.ts';
import { socketFolderVariable } from '../configuration/listener.ts';
import type { RouteMatch } from '../routes/route-match.ts';
import type { WeighedBackend } from './backends.ts';
import type { RoutedPort } from './routed-port.ts';
import type { Way } from './way.ts';

type Matches = readonly RouteMatch<readonly WeighedBackend[]>[];

/** The hosts of a port that belong to one listener of a Gateway, with what becomes of their clients. */
export interface PortListener {
  /** `*` is all. */
  readonly hostname: string;
  readonly way: Way;
  /** Of a listener that ends TLS. Without any, it has its hosts and no clients, so that no other one answers for it. */
  readonly certificates: readonly ServedCertificate[];
  readonly matches: Matches;
}

type OpenPort = Pick<RoutedPort, 'name' | 'port' | 'binds' | 'maxConnections' | 'trustedProxies' | 'drainMs'>;

/**
 * Makes of a port what HAProxy needs for it. If its listeners serve clients in several ways, a first one reads the name that a
 * client asks for in TLS. It hands connections over that end here, with the address of the client.
 * @returns none: no client can be served
 */
export function layOutPort(port: OpenPort, listeners: readonly PortListener[]): readonly RoutedPort[] {
  const serving = listeners.filter((listener) => isServing(listener));
  const ways = [...new Set(serving.map(({ way }) => way))].toSorted();
  const [only, ...others] = ways;
  if (only === undefined) return [];
  if (others.length === 0) return [{ ...port, ...serveBy(only, listeners), socket: undefined }];
  const ending = ways.filter((way) => way !== 'Passthrough');
  const sockets = new Map<Way, string>(ending.map((way) => [way, socketOf(port, way)]));
  const first = new Map(
    listeners.map((listener): readonly [string, Matches] => {
      const { hostname, way, matches } = listener;
      const socket = sockets.get(way);
      if (!isServing(listener)) return [hostname, []];
      return [hostname, socket === undefined ? matches : [handOver(hostname, socket)]];
    }),
  );
  return [
    { ...port, matches: first, certificates: undefined, by: 'Name', socket: undefined },
    ...[...sockets].map(([way, socket]) => ({
      ...port,
      name: `${port.name} ${way}`,
      binds: [],
      maxConnections: undefined,
      ...serveBy(way, listeners),
      socket,
    })),
  ];
}

function isServing({ way, certificates }: PortListener): boolean {
  return way === 'HTTP' || way === 'Passthrough' || certificates.length > 0;
}

/** Listeners that are served in other ways keep their hosts here, too, without routes. */
function serveBy(
  way: Way,
  listeners: readonly PortListener[],
): Pick<RoutedPort, 'matches' | 'certificates' | 'by'> {
  const isOwn = (listener: PortListener) => listener.way === way && isServing(listener);
  return {
    matches: new Map(listeners.map((one) => [one.hostname, isOwn(one) ? one.matches : []])),
    certificates:
      way === 'HTTPS' || way === 'Terminate'
        ? new Map(listeners.map((one) => [one.hostname, isOwn(one) ? one.certificates : []]))
        : undefined,
    by: way === 'HTTP' || way === 'HTTPS' ? 'Request' : 'Name',
  };
}

/**
 * No other HAProxy of this host has the same name, because it cannot have the same port. The socket has a file: a worker cannot
 * pause an abstract one, and ends instead of serving on when a reload fails.
 */
function socketOf({ name, binds }: OpenPort, way: Way): string {
  const text = `${binds[0] ?? name} ${way}`;
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 12);
  return `"unix@\${${socketFolderVariable}}/${hash}.sock"`;
}

function handOver(host: string, socket: string): Matches[number] {
  const lines = [forConnections, `server own ${socket} send-proxy-v2 proxy-v2-options unique-id`];
  return {
    ...anyConnection,
    route: { metadata: { namespace: '', name: '' } },
    host,
    outcome: [{ backend: { key: lines.join('\n'), name: '', lines, servers: [] }, weight: 1 }],
  };
}

/** A match without conditions: connections have neither paths nor headers. */
export const anyConnection: Pick<Matches[number], 'match' | 'order'> = {
  match: { path: { type: 'PathPrefix', value: '/' }, headers: [], queryParams: [] },
  order: 0,
};

import { createHash } from 'node:crypto';
import type { Cidr } from '#base';
import type { ServedCertificate } from '../configuration/certificate-list.ts';
import { tcpModeLine } from '../configuration/configuration.ts';
import { socketFolderVariable, type ClientCheck, type Listener } from '../configuration/listener.ts';
import type { RouteMatch } from '../routes/route-match.ts';
import type { WeightedBackend } from './backends.ts';

export type Matches = readonly RouteMatch<readonly WeightedBackend[]>[];

/** `Terminate` and `Passthrough` are the modes of a TLS listener, which forwards connections instead of requests. */
export type ListenerMode = 'HTTP' | 'HTTPS' | 'Terminate' | 'Passthrough';

/**
 * An HAProxy frontend for the requests or connections of a port. `routesBy` says whether it routes each HTTP `Request`,
 * or each TLS connection by its SNI (`Name`). `socket` is where another frontend hands connections over to it.
 * `formerSocket` is the socket that it would have if the port also had listeners of another mode. HAProxy workers from
 * before a reload may still use that socket.
 */
export interface RoutedPort extends Pick<
  Listener,
  'routesBy' | 'socket' | 'formerSocket' | 'keepsClientAddress' | 'proxySenders'
> {
  /** The display name. */
  readonly name: string;
  readonly port: number;
  readonly binds: readonly string[];
  /**
   * For the hostname of each listener of the port, the matches that hand its connections over to another frontend. The
   * list is empty if there is no handover. `*` means all hosts.
   */
  readonly handOvers: ReadonlyMap<string, Matches>;
  /**
   * The listeners whose routes this frontend serves. The port's other listeners only reserve their hosts here, so that
   * no wider listener responds for them.
   */
  readonly served: readonly PortListener[];
  /** The certificates by listener hostname, or undefined if the port does not terminate TLS. */
  readonly certificates: ReadonlyMap<string, readonly ServedCertificate[]> | undefined;
  readonly clientCheck?: ClientCheck | undefined;
  /** Undefined if there is no limit. */
  readonly maxConnections: number | undefined;
  readonly trustedProxies: readonly Cidr[];
  /** The drain timeout of servers that leave. */
  readonly drainMs: number;
}

/** The hosts of a port that belong to one Gateway listener. */
export interface PortListener {
  /** `*` means all hosts. */
  readonly hostname: string;
  readonly mode: ListenerMode;
  /**
   * The certificates of a listener that terminates TLS. Without any, it serves no clients but still reserves its hosts,
   * so that no other listener responds for them.
   */
  readonly certificates: readonly ServedCertificate[];
  /** Set if it serves no clients and only reserves its hosts, whatever its mode and certificates. */
  readonly isClosed?: true;
  /** How client certificates are verified. It is the same for all HTTPS listeners of a port. */
  readonly clientCheck?: ClientCheck | undefined;
}

type OpenPort = Pick<
  RoutedPort,
  | 'name'
  | 'port'
  | 'binds'
  | 'keepsClientAddress'
  | 'proxySenders'
  | 'maxConnections'
  | 'trustedProxies'
  | 'drainMs'
>;

/**
 * Lays out the HAProxy frontends of a port. If its listeners use several modes, a first frontend reads the SNI, and
 * hands over the connections that are terminated here, together with the client address.
 * @returns an empty list if no client can be served
 */
export function layOutPort(port: OpenPort, listeners: readonly PortListener[]): readonly RoutedPort[] {
  const serving = listeners.filter((listener) => isServing(listener));
  const modes = [...new Set(serving.map(({ mode }) => mode))].toSorted();
  const [firstMode, ...others] = modes;
  if (firstMode === undefined) return [];
  if (others.length === 0)
    return [
      {
        ...port,
        ...frontendForMode(firstMode, listeners),
        socket: undefined,
        formerSocket: socketOf(port, firstMode),
      },
    ];
  const terminatingModes = modes.filter((mode) => mode !== 'Passthrough');
  const sockets = new Map<ListenerMode, string>(terminatingModes.map((mode) => [mode, socketOf(port, mode)]));
  const handOvers = new Map(
    listeners.map((listener): readonly [string, Matches] => {
      const { hostname, mode } = listener;
      const socket = sockets.get(mode);
      return [
        hostname,
        socket === undefined || !isServing(listener) ? [] : [handOverMatch(hostname, socket)],
      ];
    }),
  );
  const served = serving.filter(({ mode }) => mode === 'Passthrough');
  return [
    { ...port, handOvers, served, certificates: undefined, routesBy: 'Name', socket: undefined },
    ...[...sockets].map(([mode, socket]) => ({
      ...port,
      name: `${port.name} ${mode}`,
      binds: [],
      maxConnections: undefined,
      ...frontendForMode(mode, listeners),
      socket,
    })),
  ];
}

function isServing({ mode, certificates, isClosed }: PortListener): boolean {
  return isClosed !== true && (mode === 'HTTP' || mode === 'Passthrough' || certificates.length > 0);
}

/**
 * Returns the part of a frontend that serves the listeners of one mode. Listeners of other modes only reserve their
 * hosts in it.
 */
function frontendForMode(
  mode: ListenerMode,
  listeners: readonly PortListener[],
): Pick<RoutedPort, 'handOvers' | 'served' | 'certificates' | 'clientCheck' | 'routesBy'> {
  const isServedHere = (listener: PortListener) => listener.mode === mode && isServing(listener);
  return {
    handOvers: new Map(listeners.map(({ hostname }) => [hostname, []])),
    served: listeners.filter(isServedHere),
    clientCheck: listeners.find(isServedHere)?.clientCheck,
    certificates:
      mode === 'HTTPS' || mode === 'Terminate'
        ? new Map(
            listeners.map((listener) => [
              listener.hostname,
              isServedHere(listener) ? listener.certificates : [],
            ]),
          )
        : undefined,
    routesBy: mode === 'HTTP' || mode === 'HTTPS' ? 'Request' : 'Name',
  };
}

/**
 * Returns the Unix socket for handovers to a frontend. Its name is unique on this host, because no other HAProxy can
 * have the same port. It is a file, because a worker cannot pause an abstract socket, and would exit instead of
 * continuing to serve when a reload fails.
 */
function socketOf({ name, binds }: OpenPort, mode: ListenerMode): string {
  const text = `${binds[0] ?? name} ${mode}`;
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 12);
  return `"unix@\${${socketFolderVariable}}/${hash}.sock"`;
}

function handOverMatch(host: string, socket: string): Matches[number] {
  const lines = [tcpModeLine, `server own ${socket} send-proxy-v2 proxy-v2-options unique-id`];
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

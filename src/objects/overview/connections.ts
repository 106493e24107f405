import type { ObjectRef } from '#api';
import { LvsError, objectKey, tryParseIpAddress } from '#base';
import { findService, keyOfRef } from './objects.ts';
import type { MissingData, Overview } from './overview.ts';
import { ipOf } from './with-stats.ts';

/** An entry of the connection table of IPVS. */
export interface Connection {
  readonly director: string;
  /** The client's address and port. A persistence entry has only an address or a network. */
  readonly client: string;
  /** What the client has connected to, such as `TCP 192.0.2.10:80`. */
  readonly destination: string;
  /** `namespace/name`. Absent if the service belongs to another program. */
  readonly virtualService?: string | undefined;
  readonly server: string;
  readonly podName?: string | undefined;
  /**
   * The state in the kernel, or `STICKY` for a persistence entry, which chooses the server of the client's next
   * connections.
   */
  readonly state: string;
  readonly expiresSeconds: number;
}

export interface ConnectionList {
  readonly schemaVersion: 1;
  /** Persistence entries come first, then established connections. */
  readonly connections: readonly Connection[];
  /** The number of entries that match the search, including those beyond the limit. */
  readonly matched: number;
  /** What could not be searched. Empty if the result is complete. */
  readonly gaps: readonly MissingData[];
}

interface SearchParameters {
  /** A CIDR. */
  readonly client?: string | undefined;
  readonly namespace?: string | undefined;
  /** `limit` (of entries) and `seconds` (of searching) apply to each director separately. */
  readonly limit: number;
  readonly seconds: number;
}

/** What a user asks for. */
export interface ConnectionFilter extends SearchParameters {
  readonly service?: ObjectRef | undefined;
  /** An address, with or without a port, or the name of a pod. */
  readonly server?: string | undefined;
}

/** A `ConnectionFilter` with its names resolved to VirtualServices and addresses, as a director needs it. */
export interface ConnectionQuery extends SearchParameters {
  readonly virtualServices?: readonly string[] | undefined;
  readonly servers?: readonly string[] | undefined;
}

export const searchLimits = {
  limit: { defaultValue: 100, max: 10_000 },
  seconds: { defaultValue: 3, max: 120 },
} as const;

/**
 * Resolves the names of services and pods in a filter by looking them up in the overview.
 * @throws LvsError LVS_CONFIG_INVALID for a name that the overview lacks
 */
export function resolveFilter(
  { service, server, ...search }: ConnectionFilter,
  overview: Overview,
): ConnectionQuery {
  const notFoundError = (subject: string, hint: string): LvsError =>
    new LvsError('LVS_CONFIG_INVALID', `There is no ${subject}.`, { hint });
  const serviceOverview =
    service &&
    (findService(overview, service) ?? findService(overview, { ...service, kind: 'VirtualService' }));
  if (service !== undefined && serviceOverview === undefined)
    throw notFoundError(keyOfRef(service), '"lvs-operator status" lists the services.');
  const virtualServices = serviceOverview?.virtualServices.map((name) =>
    objectKey({ ...serviceOverview.object, name }),
  );
  if (server === undefined) return { ...search, virtualServices };
  const isAddress = server.includes(':') || tryParseIpAddress(server) !== undefined;
  const servers = isAddress
    ? [server]
    : listPods(overview).flatMap(({ ip, podName }) => (podName === server ? ip : []));
  if (servers.length === 0)
    throw notFoundError(`pod ${server} among the real servers`, 'Name the server by its address.');
  return { ...search, virtualServices, servers: [...new Set(servers)] };
}

/**
 * Joins the responses of directors, and adds the names of pods. For a director that could not be searched, `lists` has
 * the reason instead.
 */
export function joinConnections(
  lists: readonly (ConnectionList | MissingData)[],
  overview: Overview,
): ConnectionList {
  const responses = lists.filter((list) => 'connections' in list);
  const gaps = lists.flatMap((list) => ('connections' in list ? list.gaps : list));
  const pods = new Map(
    listPods(overview).map(({ virtualService, ip, podName }) => [`${virtualService} ${ip}`, podName]),
  );
  return {
    schemaVersion: 1,
    connections: responses
      .flatMap(({ connections }) => connections)
      .map((connection) => ({
        ...connection,
        podName: pods.get(`${connection.virtualService} ${ipOf({ address: connection.server })}`),
      })),
    matched: responses.reduce((sum, { matched }) => sum + matched, 0),
    // A missing permission gives the same message for all directors, so it is listed once.
    gaps: [...new Map(gaps.map((gap) => [gap.message, gap])).values()],
  };
}

function listPods({ services }: Overview) {
  return services.flatMap(({ object, virtualServices, realServers = [] }) =>
    virtualServices.flatMap((name) =>
      realServers.map(({ address, podName }) => ({
        virtualService: objectKey({ ...object, name }),
        ip: ipOf({ address }),
        podName,
      })),
    ),
  );
}

/** @returns undefined if the line is not a document of this version */
export function parseConnectionList(line: string): ConnectionList | undefined {
  try {
    const value = JSON.parse(line) as ConnectionList;
    return value.schemaVersion === 1 && [value.connections, value.gaps].every((list) => Array.isArray(list))
      ? value
      : undefined;
  } catch {
    return undefined;
  }
}

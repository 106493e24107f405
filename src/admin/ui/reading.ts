/**
 * An overview that is indexed once to serve many requests of the page. This file also converts it to samples of the
 * `History`, and back.
 */
import type { ObjectRef } from '#api';
import {
  groupProblems,
  isMeantToServe,
  sumRealServers,
  sumTraffic,
  type Overview,
  type ProblemGroup,
  type RealServerOverview,
  type ServiceOverview,
  type SummedRealServer,
  type Traffic,
} from '#overview';
import type { History, Sample, Samples } from './history.ts';
import type { ServerHistory, ServerState, TrafficHistory } from './view.ts';

export interface IndexedOverview {
  readonly overview: Overview;
  /** The problems, grouped as `status` shows them. */
  readonly causes: readonly ProblemGroup[];
  /** By id. The order does not depend on their states, so that nothing moves while the user reads. */
  readonly services: ReadonlyMap<string, ServiceEntry>;
  readonly traffic: Traffic | undefined;
}

export interface ServiceEntry {
  readonly id: string;
  readonly service: Omit<ServiceOverview, 'realServers'>;
  /** The real servers, each summed over all directors, by `serverKey`. */
  readonly servers: ReadonlyMap<string, RealServerOverview>;
}

const serverStates: readonly ServerState[] = ['Serving', 'Failing', 'Draining', 'Idle'];

/**
 * The names of two groups in the history. They cannot clash with the other groups, which are ids of services and
 * contain slashes.
 */
export const directorGroup = 'directors';
export const totalGroup = 'total';
/** The name in the history of a group's total. The keys of real servers contain a line break, so none is empty. */
export const totalKey = '';

export const compareNames = new Intl.Collator('en', { numeric: true }).compare;

export function idOf({ kind, namespace = '', name }: ObjectRef): string {
  return `${kind}/${namespace}/${name}`;
}

type ServerIdentity = Pick<RealServerOverview, 'ipvsService' | 'backend' | 'address'>;

function serverKey({ ipvsService = '', backend = '', address }: ServerIdentity): string {
  return `${backend}\n${ipvsService}\n${address}`;
}

export function parseServerKey(key: string): ServerIdentity {
  const [backend, ipvsService, address = ''] = key.split('\n');
  return { backend: backend || undefined, ipvsService: ipvsService || undefined, address };
}

export function indexOverview(overview: Overview): IndexedOverview {
  const entries = overview.services
    .map(({ realServers = [], ...service }) => ({
      id: idOf(service.object),
      service,
      servers: new Map(
        sumRealServers(realServers).map((server) => [serverKey(server), mergeDirectorRows(server)]),
      ),
    }))
    .toSorted(
      ({ service: a }, { service: b }) =>
        Number(isMeantToServe(b)) - Number(isMeantToServe(a)) ||
        compareNames(a.object.namespace ?? '', b.object.namespace ?? '') ||
        compareNames(a.object.name, b.object.name),
    );
  return {
    overview: { ...overview, services: [] },
    causes: groupProblems(overview),
    services: new Map(entries.map((entry) => [entry.id, entry])),
    traffic: sumTraffic(overview.services.map(({ traffic }) => traffic)),
  };
}

/**
 * Drops the separate figures of each director (`rows`). The server's state is the worst of their states, so if they
 * disagree, the message names the directors that have that state.
 */
function mergeDirectorRows({ rows, ...server }: SummedRealServer): RealServerOverview {
  const directorsInState = rows.filter(({ state }) => state === server.state).map(({ director }) => director);
  if (directorsInState.length === rows.length) return server;
  return {
    ...server,
    message: `${server.message ?? server.reason} (only on ${directorsInState.join(', ')})`,
  };
}

export function takeSamples({ overview, services, traffic }: IndexedOverview): Samples {
  const samples = new Map([
    [totalGroup, new Map([[totalKey, sampleTraffic(traffic)]])],
    [
      directorGroup,
      new Map(overview.directors.map((director) => [director.name, sampleTraffic(director.traffic)])),
    ],
  ]);
  for (const { id, service, servers } of services.values()) {
    const samplesByName = new Map([[totalKey, sampleTraffic(service.traffic)]]);
    for (const [key, { traffic: serverTraffic, weight, state }] of servers)
      samplesByName.set(key, [
        serverTraffic?.connectionsPerSecond,
        serverTraffic?.activeConnections,
        weight,
        serverStates.indexOf(state),
      ]);
    samples.set(id, samplesByName);
  }
  return samples;
}

function sampleTraffic(traffic: Traffic | undefined): Sample {
  return [
    traffic?.connectionsPerSecond,
    traffic?.activeConnections,
    traffic?.bytesInPerSecond,
    traffic?.bytesOutPerSecond,
  ];
}

export function readTrafficHistory(history: History, group: string, name = totalKey): TrafficHistory {
  const [rate, active, bytesIn, bytesOut] = history.read(group, name);
  return { rate, active, bytesIn, bytesOut };
}

export function readServerHistory(history: History, id: string, key: string): ServerHistory {
  const [rate, active, weight, state] = history.read(id, key);
  return { rate, active, weight, state: state.map((index) => serverStates[index ?? -1] ?? null) };
}

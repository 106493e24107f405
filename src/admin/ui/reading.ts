/** One overview, prepared for many requests, and its way into the history and back. */
import type { ObjectRef } from '#api';
import {
  isMeantToServe,
  sumRealServers,
  sumTraffic,
  type Overview,
  type RealServerOverview,
  type ServiceOverview,
  type SummedRealServer,
  type Traffic,
} from '#overview';
import type { History, Sample, Samples } from './history.ts';
import type { ServerHistory, ServerState, TrafficHistory } from './view.ts';

export interface Reading {
  readonly overview: Overview;
  /** By id. The order does not depend on their states, so that nothing moves while the user reads. */
  readonly services: ReadonlyMap<string, ServiceEntry>;
  readonly traffic: Traffic | undefined;
}

export interface ServiceEntry {
  readonly id: string;
  readonly service: Omit<ServiceOverview, 'realServers'>;
  /** Summed over all directors, by `serverKey`. */
  readonly servers: ReadonlyMap<string, RealServerOverview>;
}

const serverStates: readonly ServerState[] = ['Serving', 'Failing', 'Draining', 'Idle'];

/** Names in the history. Ids of services have slashes, and keys of real servers a line break. */
export const directorGroup = 'directors';
export const totalGroup = 'total';
export const whole = '';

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

export function prepareReading(overview: Overview): Reading {
  const entries = overview.services
    .map(({ realServers = [], ...service }) => ({
      id: idOf(service.object),
      service,
      servers: new Map(sumRealServers(realServers).map((server) => [serverKey(server), dropRows(server)])),
    }))
    .toSorted(
      ({ service: a }, { service: b }) =>
        Number(isMeantToServe(b)) - Number(isMeantToServe(a)) ||
        compareNames(a.object.namespace ?? '', b.object.namespace ?? '') ||
        compareNames(a.object.name, b.object.name),
    );
  return {
    overview: { ...overview, services: [] },
    services: new Map(entries.map((entry) => [entry.id, entry])),
    traffic: sumTraffic(overview.services.map(({ traffic }) => traffic)),
  };
}

/** The state is the worst of all directors, so the message says where, if they disagree. */
function dropRows({ rows, ...server }: SummedRealServer): RealServerOverview {
  const alike = rows.filter(({ state }) => state === server.state).map(({ director }) => director);
  if (alike.length === rows.length) return server;
  return { ...server, message: `${server.message ?? server.reason} (only on ${alike.join(', ')})` };
}

export function takeSamples({ overview, services, traffic }: Reading): Samples {
  const samples = new Map([
    [totalGroup, new Map([[whole, sampleTraffic(traffic)]])],
    [directorGroup, new Map(overview.directors.map((each) => [each.name, sampleTraffic(each.traffic)]))],
  ]);
  for (const { id, service, servers } of services.values()) {
    const named = new Map([[whole, sampleTraffic(service.traffic)]]);
    for (const [key, { traffic: own, weight, state }] of servers)
      named.set(key, [
        own?.connectionsPerSecond,
        own?.activeConnections,
        weight,
        serverStates.indexOf(state),
      ]);
    samples.set(id, named);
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

export function readTrafficHistory(history: History, group: string, name = whole): TrafficHistory {
  const [rate, active, bytesIn, bytesOut] = history.read(group, name);
  return { rate, active, bytesIn, bytesOut };
}

export function readServerHistory(history: History, id: string, key: string): ServerHistory {
  const [rate, active, weight, state] = history.read(id, key);
  return { rate, active, weight, state: state.map((index) => serverStates[index ?? -1] ?? null) };
}

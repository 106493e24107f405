import { formatTime, objectKey } from '#base';
import {
  directorType,
  endpointSliceType,
  gatewayController,
  livePods,
  parseEndpointSlice,
  podParser,
  podType,
  realServerSliceType,
  realServerType,
  virtualServiceType,
  fieldsOf,
  type ClusterConnection,
} from '#cluster';
import { compareVersions, virtualServiceNameOf } from '#controller';
import type { KubeObject, ResourceType } from '#kube';
import { defaultDrainSettings } from '#plan';
import { gatewaysOf } from './describe-routes.ts';
import {
  describeConnections,
  findAffected,
  findBypasses,
  findUnserved,
  isMeant,
  isResolved,
  isTruncated,
  isUndrained,
  servicesOf,
  virtualServiceOf,
  type Drained,
  type DrainWorld,
} from './drain-effects.ts';
import { conditionOf } from './findings.ts';
import { listRoutes } from './list-routes.ts';
import { isForbidden, readEvents, readGatewayApi } from './read-cluster.ts';
import {
  readDirector,
  readRealServer,
  readVirtualService,
  type RealServerRecord,
  type RouteRecord,
} from './records.ts';
import { errorOf, Watches } from './watches.ts';

export interface DrainProgress {
  readonly kind: 'draining' | 'drained' | 'failed';
  readonly message: string;
}

/** The resource versions that contain the drain. */
type Versions = readonly (readonly [kind: 'realServers' | 'realServerSlices', version: string])[];

/** How long after its timeout a drain may still be in a kernel or in HAProxy. */
const graceMs = 3000;

/** Follows the drain of a RealServer, pod or node with a user's rights. Create it after the object was changed. */
export class DrainWatch {
  readonly #connection: ClusterConnection;
  readonly #drained: Drained;
  readonly #watches: Watches;
  readonly #parsePod = podParser();
  /** An address stays here when its pod goes, because directors may still have its connections. */
  readonly #ips = new Set<string>();
  #versions: Versions | undefined;
  #beganMs: number | undefined;

  constructor(connection: ClusterConnection, drained: Drained) {
    this.#connection = connection;
    this.#drained = drained;
    this.#watches = new Watches(connection);
  }

  close(): Promise<void> {
    return this.#watches.close();
  }

  /** Whatever the user may not read gives no finding. */
  async readEffects(): Promise<Record<'unserved' | 'bypasses', readonly string[]>> {
    const { world, switched } = await this.#read();
    return {
      unserved: findUnserved(this.#drained, world),
      bypasses: findBypasses(this.#drained, world, switched.services),
    };
  }

  /**
   * Directors report the connections of a drain. Where they cannot, or may not be read, the drain timeout is the only
   * proof that none is left.
   * @throws LvsError if the user may not read the objects of the namespace
   */
  async readProgress(): Promise<DrainProgress> {
    const drained = this.#drained;
    const { world, switched, needed, areDirectorsKnown } = await this.#read();
    const forbidden = needed.find(isForbidden);
    if (forbidden !== undefined) throw errorOf(forbidden);
    const waiting = (message: string): DrainProgress => ({ kind: 'draining', message });
    if (needed.some(({ failure }) => failure !== undefined))
      return waiting('The API server does not respond. Retrying.');
    if (isUndrained(drained, world)) return { kind: 'failed', message: 'Another user ended the drain.' };
    if (findBypasses(drained, world, switched.services).length > 0)
      return { kind: 'failed', message: 'The drain cannot end while the pod gets new clients.' };
    const affected = findAffected(drained, world);
    this.#noteAddresses(affected, world);
    if (!affected.every((one) => isResolved(drained, one))) return waiting('Waiting for the controller.');
    const services = affected.flatMap((one) => virtualServiceOf(one, world) ?? []);
    const isBehind = areDirectorsKnown
      ? await this.#isBehind(affected, world)
      : services.some(({ status }) =>
          ['DirectorsPending', 'DirectorAbsent'].includes(
            conditionOf(status.conditions, 'Programmed')?.reason ?? '',
          ),
        );
    if (isBehind)
      return waiting('Waiting for all directors to begin. If this lasts, see "lvs-operator status".');
    const nowMs = this.#connection.clock.wallMs();
    this.#beganMs ??= nowMs;
    const connections = describeConnections(this.#ips, world);
    if (connections !== undefined) return waiting(connections);
    const isCounted =
      areDirectorsKnown &&
      world.directors.every(({ status }) => (status.counts?.drains ?? 0) <= status.drains.length) &&
      (drained.kind === 'Pod' || !affected.some(isTruncated));
    const uncounted = services.filter(({ spec }) => !isCounted || spec.forwarding.deliverTo === 'Node');
    const timeoutsMs = [
      ...switched.timeoutsMs,
      ...uncounted.map(({ spec }) => spec.drain.timeoutSeconds * 1000),
    ];
    const endMs = this.#beganMs + Math.max(...timeoutsMs) + graceMs;
    if (nowMs >= endMs) return { kind: 'drained', message: 'The drain has ended.' };
    const why = areDirectorsKnown
      ? 'Directors do not count all its connections'
      : 'You may not list Directors, which count the connections';
    return waiting(`${why}. Waiting for the drain timeout, until ${formatTime(endMs)}.`);
  }

  #noteAddresses(affected: readonly RealServerRecord[], { pods }: DrainWorld): void {
    const drained = this.#drained;
    const servers = affected.flatMap(({ spec, status }) => [
      ...status.endpoints,
      ...(spec.addresses ?? []).map((address) => ({ address })),
    ]);
    for (const server of servers) if (isMeant(drained, server)) this.#ips.add(server.address);
    if (drained.kind === 'Pod') for (const ip of pods.get(objectKey(drained))?.ips ?? []) this.#ips.add(ip);
  }

  /** Until a director has the drain, it reports no connections of it. */
  async #isBehind(affected: readonly RealServerRecord[], { directors }: DrainWorld): Promise<boolean> {
    this.#versions ??= await this.#readVersions(affected);
    return this.#versions.some(([kind, version]) =>
      directors.some(({ status }) => compareVersions(status.programmedThrough?.[kind] ?? '0', version) < 0),
    );
  }

  /** The slices are first listed here, after the status that the controller writes behind them. */
  async #readVersions(affected: readonly RealServerRecord[]): Promise<Versions> {
    const versions = affected.map(async ({ metadata: { namespace, name }, version }): Promise<Versions> => {
      const slices = await this.#watches.read(realServerSliceType, (slice) => slice, { namespace });
      if (this.#drained.kind === 'RealServer' || !slices.isKnown) return [['realServers', version]];
      return slices.items
        .filter(({ spec }) => fieldsOf(spec)['realServerName'] === name)
        .map(({ metadata }) => ['realServerSlices', metadata.resourceVersion ?? '0']);
    });
    return (await Promise.all(versions)).flat();
  }

  async #read() {
    const watches = this.#watches;
    const { kind, namespace } = this.#drained;
    // A Gateway of any namespace may send clients to a pod.
    const read = async <T>(type: ResourceType, parse: (object: KubeObject) => T) => {
      const all = kind === 'Pod' ? await watches.read(type, parse) : undefined;
      return all === undefined || isForbidden(all) ? watches.read(type, parse, { namespace }) : all;
    };
    const [virtualServices, realServers, directors, pods, endpointSlices] = await Promise.all([
      read(virtualServiceType, readVirtualService),
      read(realServerType, readRealServer),
      watches.read(directorType, readDirector),
      kind === 'Pod' ? watches.read(podType, this.#parsePod, { ...livePods, namespace }) : undefined,
      kind === 'Pod' ? watches.read(endpointSliceType, parseEndpointSlice, { namespace }) : undefined,
    ]);
    const world: DrainWorld = {
      virtualServices: new Map(virtualServices.items.map((one) => [objectKey(one.metadata), one])),
      realServers: realServers.items,
      // These forward nothing, and would never report.
      directors: directors.items.filter(
        ({ status }) =>
          !['Retired', 'NodeNotReady'].includes(conditionOf(status.conditions, 'Ready')?.reason ?? ''),
      ),
      pods: new Map(pods?.items.map((pod) => [objectKey(pod), pod])),
      endpointSlices: endpointSlices?.items ?? [],
    };
    const areDirectorsKnown = !isForbidden(directors);
    const needed = [
      virtualServices,
      realServers,
      pods,
      endpointSlices,
      areDirectorsKnown ? directors : undefined,
    ].filter((one) => one !== undefined);
    return { world, needed, areDirectorsKnown, switched: await this.#readSwitched(world) };
  }

  /** Finds the Services of a pod that are behind L7 switches, and the drain timeouts of their Gateways. */
  async #readSwitched(world: DrainWorld) {
    const own = servicesOf(this.#drained, world);
    if (own.size === 0) return { services: [], timeoutsMs: [] };
    const { namespace } = this.#drained;
    const [gatewayApi, events] = await Promise.all([
      readGatewayApi(this.#watches, namespace, 'Gateway'),
      readEvents(this.#watches, namespace, false),
    ]);
    const uses = listRoutes({ gatewayApi, events }, this.#connection.serverClock.wallMs())
      .filter((route) => route.kind !== 'TCPRoute' && route.kind !== 'UDPRoute' && isServed(route))
      .flatMap((route) =>
        [...route.services.values()].map((service) => ({ route, service: objectKey(service) })),
      )
      .filter(({ service }) => own.has(service));
    const timeoutsMs = uses.flatMap(({ route }) => {
      const known = gatewaysOf(route).map((gateway) =>
        world.virtualServices.get(objectKey({ ...gateway, name: virtualServiceNameOf(gateway) })),
      );
      return (known.length === 0 ? [undefined] : known).map((one) =>
        one ? one.spec.drain.timeoutSeconds * 1000 : defaultDrainSettings.timeoutMs,
      );
    });
    // If routes cannot be read, any Service that directors do not serve may be behind one.
    const isBlind = gatewayApi.routes.some(({ isKnown, failure }) => !isKnown && failure?.kind !== 'Absent');
    const direct = new Set(
      world.realServers.map(({ metadata, spec }) =>
        objectKey({ namespace: metadata.namespace, name: '', ...spec.serviceRef }),
      ),
    );
    if (isBlind && [...own].some((service) => !direct.has(service)))
      timeoutsMs.push(defaultDrainSettings.timeoutMs);
    return { services: [...new Set(uses.map(({ service }) => service))], timeoutsMs };
  }
}

/** An Ingress counts unless it is known to be another controller's. */
function isServed({ derived, parents }: RouteRecord): boolean {
  if (derived !== undefined) return !['OtherClass', 'ClassNotFound'].includes(derived.explained.reason);
  return parents.some(({ controllerName }) => controllerName === gatewayController);
}

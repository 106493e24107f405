import { formatTime, objectKey } from '#base';
import {
  directorType,
  endpointSliceType,
  gatewayControllerName,
  livePodSelector,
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
  describeDrainingConnections,
  findAffectedRealServers,
  findDrainBypasses,
  findUnserved,
  isDrainedServer,
  isDrainPropagated,
  hasTruncatedEndpoints,
  isDrainLifted,
  servicesOfDrainedPod,
  virtualServiceOf,
  type DrainTarget,
  type DrainSnapshot,
} from './drain-effects.ts';
import { findCondition } from './findings.ts';
import { listRoutes } from './list-routes.ts';
import { isForbidden, readEvents, readGatewayApi } from './read-cluster.ts';
import {
  readDirector,
  readRealServer,
  readVirtualService,
  type RealServerRecord,
  type RouteRecord,
} from './records.ts';
import { errorOfListing, Watches } from './watches.ts';

export interface DrainProgress {
  readonly kind: 'draining' | 'drained' | 'failed';
  readonly message: string;
}

/**
 * The resource versions of the RealServers or RealServerSlices that first contain the drain. A director has begun the
 * drain once it has programmed these versions.
 */
type Versions = readonly (readonly [kind: 'realServers' | 'realServerSlices', version: string])[];

/** How long after its timeout a drain may still be in a kernel or in HAProxy. */
const graceMs = 3000;

/** Follows the drain of a RealServer, pod or node with a user's rights. Create it after the object was changed. */
export class DrainWatch {
  readonly #connection: ClusterConnection;
  readonly #target: DrainTarget;
  readonly #watches: Watches;
  readonly #parsePod = podParser();
  /**
   * The addresses of the drained servers. An address stays here when its pod is deleted, because directors may still
   * have its connections.
   */
  readonly #ips = new Set<string>();
  #drainVersions: Versions | undefined;
  /** When all directors were first seen to have begun the drain. The drain timeout counts from here. */
  #beganMs: number | undefined;

  constructor(connection: ClusterConnection, drained: DrainTarget) {
    this.#connection = connection;
    this.#target = drained;
    this.#watches = new Watches(connection);
  }

  close(): Promise<void> {
    return this.#watches.close();
  }

  /**
   * Returns the services that the drain leaves without a server (`unserved`), and the ways in which a drained pod still
   * gets clients (`bypasses`). Objects that the user may not read are left out.
   */
  async readEffects(): Promise<Record<'unserved' | 'bypasses', readonly string[]>> {
    const { snapshot, l7Backends } = await this.#read();
    return {
      unserved: findUnserved(this.#target, snapshot),
      bypasses: findDrainBypasses(this.#target, snapshot, l7Backends.services),
    };
  }

  /**
   * Returns how far the drain has got. Directors report the connections of a drain. If they cannot count all of them,
   * or the user may not read Directors, only the end of the drain timeout proves that none is left.
   * @throws LvsError if the user may not read the objects of the namespace
   */
  async readProgress(): Promise<DrainProgress> {
    const drained = this.#target;
    const { snapshot, l7Backends, requiredListings, areDirectorsKnown } = await this.#read();
    const forbidden = requiredListings.find(isForbidden);
    if (forbidden !== undefined) throw errorOfListing(forbidden);
    const waiting = (message: string): DrainProgress => ({ kind: 'draining', message });
    if (requiredListings.some(({ failure }) => failure !== undefined))
      return waiting('The API server does not respond. Retrying.');
    if (isDrainLifted(drained, snapshot)) return { kind: 'failed', message: 'Another user ended the drain.' };
    if (findDrainBypasses(drained, snapshot, l7Backends.services).length > 0)
      return { kind: 'failed', message: 'The drain cannot end while the pod gets new clients.' };
    const affected = findAffectedRealServers(drained, snapshot);
    this.#rememberAddresses(affected, snapshot);
    if (!affected.every((realServer) => isDrainPropagated(drained, realServer)))
      return waiting('Waiting for the controller.');
    const services = affected.flatMap((realServer) => virtualServiceOf(realServer, snapshot) ?? []);
    const isBehind = areDirectorsKnown
      ? await this.#isAnyDirectorBehind(affected, snapshot)
      : services.some(({ status }) =>
          ['DirectorsPending', 'DirectorAbsent'].includes(
            findCondition(status.conditions, 'Programmed')?.reason ?? '',
          ),
        );
    if (isBehind)
      return waiting('Waiting for all directors to begin. If this lasts, see "lvs-operator status".');
    const nowMs = this.#connection.clock.wallMs();
    this.#beganMs ??= nowMs;
    const connections = describeDrainingConnections(this.#ips, snapshot);
    if (connections !== undefined) return waiting(connections);
    // The counts prove nothing if a size limit has cut a list in a status: the drains of a director, or the endpoints
    // of a RealServer (`hasTruncatedEndpoints`).
    const areConnectionsCounted =
      areDirectorsKnown &&
      snapshot.directors.every(({ status }) => (status.counts?.drains ?? 0) <= status.drains.length) &&
      (drained.kind === 'Pod' || !affected.some(hasTruncatedEndpoints));
    const uncountedServices = services.filter(
      ({ spec }) => !areConnectionsCounted || spec.forwarding.deliverTo === 'Node',
    );
    const timeoutsMs = [
      ...l7Backends.timeoutsMs,
      ...uncountedServices.map(({ spec }) => spec.drain.timeoutSeconds * 1000),
    ];
    const endMs = this.#beganMs + Math.max(...timeoutsMs) + graceMs;
    if (nowMs >= endMs) return { kind: 'drained', message: 'The drain has ended.' };
    const why = areDirectorsKnown
      ? 'Directors do not count all its connections'
      : 'You may not list Directors, which count the connections';
    return waiting(`${why}. Waiting for the drain timeout, until ${formatTime(endMs)}.`);
  }

  #rememberAddresses(affected: readonly RealServerRecord[], { pods }: DrainSnapshot): void {
    const drained = this.#target;
    const servers = affected.flatMap(({ spec, status }) => [
      ...status.endpoints,
      ...(spec.addresses ?? []).map((address) => ({ address })),
    ]);
    for (const server of servers) if (isDrainedServer(drained, server)) this.#ips.add(server.address);
    if (drained.kind === 'Pod') for (const ip of pods.get(objectKey(drained))?.ips ?? []) this.#ips.add(ip);
  }

  /**
   * Whether a director has not yet programmed the drain. Such a director reports no draining connections, which must
   * not be taken for the end of the drain.
   */
  async #isAnyDirectorBehind(
    affected: readonly RealServerRecord[],
    { directors }: DrainSnapshot,
  ): Promise<boolean> {
    this.#drainVersions ??= await this.#readVersions(affected);
    return this.#drainVersions.some(([kind, version]) =>
      directors.some(({ status }) => compareVersions(status.programmedThrough?.[kind] ?? '0', version) < 0),
    );
  }

  /**
   * Returns the resource versions that contain the drain. The controller writes the RealServerSlices before the status,
   * so slices that are first listed here, after the status shows the drain, contain it too.
   */
  async #readVersions(affected: readonly RealServerRecord[]): Promise<Versions> {
    const versions = affected.map(async ({ metadata: { namespace, name }, version }): Promise<Versions> => {
      const slices = await this.#watches.read(realServerSliceType, (slice) => slice, { namespace });
      if (this.#target.kind === 'RealServer' || !slices.isListed) return [['realServers', version]];
      return slices.items
        .filter(({ spec }) => fieldsOf(spec)['realServerName'] === name)
        .map(({ metadata }) => ['realServerSlices', metadata.resourceVersion ?? '0']);
    });
    return (await Promise.all(versions)).flat();
  }

  async #read() {
    const watches = this.#watches;
    const { kind, namespace } = this.#target;
    // A Gateway of any namespace may send clients to a pod.
    const read = async <T>(type: ResourceType, parse: (object: KubeObject) => T) => {
      const clusterWide = kind === 'Pod' ? await watches.read(type, parse) : undefined;
      return clusterWide === undefined || isForbidden(clusterWide)
        ? watches.read(type, parse, { namespace })
        : clusterWide;
    };
    const [virtualServices, realServers, directors, pods, endpointSlices] = await Promise.all([
      read(virtualServiceType, readVirtualService),
      read(realServerType, readRealServer),
      watches.read(directorType, readDirector),
      kind === 'Pod' ? watches.read(podType, this.#parsePod, { ...livePodSelector, namespace }) : undefined,
      kind === 'Pod' ? watches.read(endpointSliceType, parseEndpointSlice, { namespace }) : undefined,
    ]);
    const snapshot: DrainSnapshot = {
      virtualServices: new Map(
        virtualServices.items.map((service) => [objectKey(service.metadata), service]),
      ),
      realServers: realServers.items,
      // A retired director, or one whose node is not ready, forwards nothing and would never report.
      directors: directors.items.filter(
        ({ status }) =>
          !['Retired', 'NodeNotReady'].includes(findCondition(status.conditions, 'Ready')?.reason ?? ''),
      ),
      pods: new Map(pods?.items.map((pod) => [objectKey(pod), pod])),
      endpointSlices: endpointSlices?.items ?? [],
    };
    const areDirectorsKnown = !isForbidden(directors);
    const requiredListings = [
      virtualServices,
      realServers,
      pods,
      endpointSlices,
      areDirectorsKnown ? directors : undefined,
    ].filter((listing) => listing !== undefined);
    return {
      snapshot,
      requiredListings,
      areDirectorsKnown,
      l7Backends: await this.#readL7Backends(snapshot),
    };
  }

  /** Finds the Services of a pod that are behind L7 switches, and the drain timeouts of their Gateways. */
  async #readL7Backends(snapshot: DrainSnapshot) {
    const podServices = servicesOfDrainedPod(this.#target, snapshot);
    if (podServices.size === 0) return { services: [], timeoutsMs: [] };
    const { namespace } = this.#target;
    const [gatewayApi, events] = await Promise.all([
      readGatewayApi(this.#watches, namespace, 'Gateway'),
      readEvents(this.#watches, namespace, false),
    ]);
    const routeBackends = listRoutes({ gatewayApi, events }, this.#connection.serverClock.wallMs())
      .filter((route) => route.kind !== 'TCPRoute' && route.kind !== 'UDPRoute' && isOurRoute(route))
      .flatMap((route) =>
        [...route.services.values()].map((service) => ({ route, service: objectKey(service) })),
      )
      .filter(({ service }) => podServices.has(service));
    const timeoutsMs = routeBackends.flatMap(({ route }) => {
      const gatewayServices = gatewaysOf(route).map((gateway) =>
        snapshot.virtualServices.get(objectKey({ ...gateway, name: virtualServiceNameOf(gateway) })),
      );
      return (gatewayServices.length === 0 ? [undefined] : gatewayServices).map((virtualService) =>
        virtualService ? virtualService.spec.drain.timeoutSeconds * 1000 : defaultDrainSettings.timeoutMs,
      );
    });
    // If the routes cannot be read, any Service that no RealServer names may be behind an L7 switch.
    const hasUnreadRoutes = gatewayApi.routes.some(
      ({ isListed, failure }) => !isListed && failure?.kind !== 'Absent',
    );
    const directServices = new Set(
      snapshot.realServers.map(({ metadata, spec }) =>
        objectKey({ namespace: metadata.namespace, name: '', ...spec.serviceRef }),
      ),
    );
    if (hasUnreadRoutes && [...podServices].some((service) => !directServices.has(service)))
      timeoutsMs.push(defaultDrainSettings.timeoutMs);
    return { services: [...new Set(routeBackends.map(({ service }) => service))], timeoutsMs };
  }
}

/**
 * Whether our controller serves a route. Only an Ingress has a `derived` state, which stands in for a route's status.
 * An Ingress is ours unless its class is missing or is known to be another controller's.
 */
function isOurRoute({ derived, parents }: RouteRecord): boolean {
  if (derived !== undefined) return !['OtherClass', 'ClassNotFound'].includes(derived.explainedState.reason);
  return parents.some(({ controllerName }) => controllerName === gatewayControllerName);
}

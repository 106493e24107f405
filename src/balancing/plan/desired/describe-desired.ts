import { objectKey, type IpAddress, type ObjectKey } from '#base';
import { formatObjectRef, type ObjectRef, type VirtualPort, type VirtualServiceResource } from '#api';
import type { DesiredState, DesiredVirtualService, Rejection, VirtualServicePlan } from '../types.ts';

/** The desired state by object, for statuses. Maps are keyed by `namespace/name`. */
export interface DesiredSummary {
  readonly virtualServices: ReadonlyMap<string, VirtualServiceSummary>;
  readonly realServers: ReadonlyMap<string, RealServerSummary>;
}

export interface VirtualServiceSummary {
  /** The version in effect, which is an older one if the newest is rejected; undefined if it is not served. */
  readonly resource: VirtualServiceResource | undefined;
  /** `pool` is undefined if the address is no longer in any pool that admits the namespace. */
  readonly vips: readonly { readonly ip: IpAddress; readonly pool: string | undefined }[];
  readonly ports: readonly VirtualPort[];
  /** Errors and warnings about the object itself. */
  readonly rejections: readonly Rejection[];
  readonly counts: EndpointCounts;
  /** The weights of its servers that are up. */
  readonly weights: ReadonlySet<number>;
}

export interface RealServerSummary {
  /** Endpoints that serve or drain, by address. Rejected ones are in `rejections`. */
  readonly endpoints: ReadonlyMap<IpAddress, EndpointState>;
  readonly rejections: readonly Rejection[];
  readonly counts: EndpointCounts;
  /** The weights of serving endpoints that differ from the configured one. 0 means down on every port. */
  readonly changedWeights: Readonly<Record<string, number>>;
}

/**
 * Whether a server of a RealServer fails its health check.
 * @param server the result of `formatRealServerKey`
 */
export type IsServerDown = (realServer: ObjectKey, server: string) => boolean;

/** `Idle` means in the kernel with a configured weight of 0. A last resort counts as `Serving`. */
export type EndpointState = 'Serving' | 'Draining' | 'Idle';

/** Counts endpoints, not kernel entries: an endpoint that serves three ports counts once. */
export interface EndpointCounts {
  readonly realServers: number;
  readonly serving: number;
  readonly draining: number;
}

/** Summarizes each object of the desired state. */
export function describeDesired(desired: DesiredState, isDown: IsServerDown = () => false): DesiredSummary {
  const rejections = Map.groupBy(desired.rejections, ({ object }) => formatObjectRef(object));
  const rejectionsOf: RejectionsOf = (ref) =>
    (rejections.size === 0 ? undefined : rejections.get(formatObjectRef(ref))) ?? noRejections;
  const { plans, poolNames } = desired.acceptedServices;
  const virtualServices = new Map<string, VirtualServiceSummary>();
  const realServers = new Map<string, RealServerSummary>();
  const byOwner = groupByVirtualService(desired);
  for (const [name, plan] of plans) {
    const services = byOwner.get(name) ?? [];
    const described = summarizeService(
      plan,
      poolNames.get(name) ?? [],
      endpointsByRealServer(services, isDown),
      rejectionsOf,
    );
    virtualServices.set(name, described.virtualService);
    for (const [realServer, summary] of described.realServers) realServers.set(realServer, summary);
  }
  for (const resource of desired.accepted.realServers) {
    const name = objectKey(resource.metadata);
    if (!realServers.has(name)) realServers.set(name, withoutEndpoints);
  }
  for (const list of rejections.values()) {
    const [first] = list;
    if (first === undefined) continue;
    const name = objectKey(first.object);
    if (first.object.kind === 'VirtualService' && !virtualServices.has(name)) {
      virtualServices.set(name, { ...notServed, rejections: list });
    }
    const realServer =
      first.object.kind === 'RealServer' ? (realServers.get(name) ?? withoutEndpoints) : undefined;
    if (realServer?.counts === noEndpoints) realServers.set(name, { ...withoutEndpoints, rejections: list });
  }
  return { virtualServices, realServers };
}

/** The IPVS services for the clients of each VirtualService, by `namespace/name`. */
function groupByVirtualService({
  services,
}: DesiredState): ReadonlyMap<ObjectKey, readonly DesiredVirtualService[]> {
  const forClients = [...services.values()].filter(({ isForProbes }) => isForProbes !== true);
  return Map.groupBy(forClients, ({ owner }) => objectKey(owner));
}

const noRejections: readonly Rejection[] = [];
const noEndpoints: EndpointCounts = { realServers: 0, serving: 0, draining: 0 };
const notServed = {
  resource: undefined,
  vips: [],
  ports: [],
  counts: noEndpoints,
  weights: new Set<number>(),
} as const;
const withoutEndpoints: RealServerSummary = {
  endpoints: new Map(),
  rejections: noRejections,
  counts: noEndpoints,
  changedWeights: {},
};

type RejectionsOf = (object: ObjectRef) => readonly Rejection[];

interface ServiceWithServers {
  readonly virtualService: VirtualServiceSummary;
  readonly realServers: ReadonlyMap<string, RealServerSummary>;
}

interface RealServerEndpoints {
  readonly owner: ObjectRef;
  readonly endpoints: Map<IpAddress, EndpointState>;
  /** For each serving endpoint, the highest weight on any port. */
  readonly weights: Map<IpAddress, { readonly weight: number; readonly configuredWeight: number }>;
}

/** The endpoints that each RealServer has in a VirtualService, by the name of the RealServer. */
function endpointsByRealServer(
  services: readonly DesiredVirtualService[],
  isDown: IsServerDown,
): ReadonlyMap<string, RealServerEndpoints> {
  const states = new Map<string, RealServerEndpoints>();
  for (const { realServers } of services) {
    for (const [id, { key, config, configuredWeight, intent, isSorry, refuses, owner }] of realServers) {
      // Sorry servers and the entries by which the director refuses clients are no endpoints.
      if (isSorry || refuses) continue;
      const realServerName = objectKey(owner);
      let serverEndpoints = states.get(realServerName);
      if (serverEndpoints === undefined)
        states.set(realServerName, (serverEndpoints = { owner, endpoints: new Map(), weights: new Map() }));
      if (config.weight > 0) serverEndpoints.endpoints.set(key.rip, 'Serving');
      else if (!serverEndpoints.endpoints.has(key.rip))
        serverEndpoints.endpoints.set(key.rip, intent === 'Serving' ? 'Idle' : 'Draining');
      const weight = Math.max(
        isDown(realServerName, id) ? 0 : config.weight,
        serverEndpoints.weights.get(key.rip)?.weight ?? 0,
      );
      if (config.weight > 0) serverEndpoints.weights.set(key.rip, { weight, configuredWeight });
    }
  }
  return states;
}

function summarizeService(
  plan: VirtualServicePlan,
  pools: readonly (string | undefined)[],
  realServerEndpoints: ReadonlyMap<string, RealServerEndpoints>,
  rejectionsOf: RejectionsOf,
): ServiceWithServers {
  const realServers = new Map<string, RealServerSummary>();
  const allEndpoints = new Map<IpAddress, EndpointState>();
  const allWeights = new Set<number>();
  for (const [name, { owner, endpoints, weights }] of realServerEndpoints) {
    const changedWeights: Record<string, number> = {};
    for (const [ip, { weight, configuredWeight }] of weights) {
      if (weight > 0) allWeights.add(weight);
      if (weight !== configuredWeight) changedWeights[ip] = weight;
    }
    realServers.set(name, {
      endpoints,
      rejections: rejectionsOf(owner),
      counts: countEndpoints(endpoints),
      changedWeights,
    });
    for (const [ip, state] of endpoints)
      if (state === 'Serving' || !allEndpoints.has(ip)) allEndpoints.set(ip, state);
  }
  return {
    virtualService: {
      resource: plan.resource,
      vips: plan.vips.map((ip, index) => ({ ip, pool: pools[index] })),
      ports: plan.resource.spec.ports,
      rejections: rejectionsOf(plan.owner),
      counts: countEndpoints(allEndpoints),
      weights: allWeights,
    },
    realServers,
  };
}

function countEndpoints(endpoints: ReadonlyMap<IpAddress, EndpointState>): EndpointCounts {
  let serving = 0;
  let draining = 0;
  for (const state of endpoints.values()) {
    if (state === 'Serving') serving++;
    else if (state === 'Draining') draining++;
  }
  return { realServers: endpoints.size, serving, draining };
}

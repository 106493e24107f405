/**
 * Bridges half-written edits. One change often takes several writes, such as a VirtualService, its RealServer, and the
 * slices that the controller then rewrites. In between, the objects do not fit together. Servers that a port loses only
 * for that reason keep serving, with their health checks, until the change is complete.
 */
import {
  drainsAddress,
  virtualServiceKeyOf,
  phaseOf,
  type RealServerResource,
  type RealServerSliceResource,
} from '#api';
import { cacheSlot, emptyMap, listEdits, objectKey, withEdits, type Caches, type Reason } from '#base';
import { doPortsOverlap } from '../addresses/claims.ts';
import { namedAddresses } from '../addresses/served-addresses.ts';
import { isGatewayServer } from '../real-servers/generated-server.ts';
import { serviceOfSlice } from '../real-servers/group-real-servers.ts';
import { matchServerPorts } from '../real-servers/port-join.ts';
import type {
  DesiredRealServer,
  DesiredState,
  DesiredVirtualService,
  KeyedResources,
  VirtualServicePlan,
} from '../types.ts';
import type { HealthMemory } from './health-types.ts';
import { isSettling } from './settling.ts';

/** A change that is not complete after this long is a mistake, and takes effect as it is. */
export const maxEditMs = 5000;

export interface BridgeInput {
  /** The desired state as the objects describe it. */
  readonly declared: DesiredState;
  /** The objects from which `declared` was planned. */
  readonly objects: KeyedResources;
  /** The health of the last reconcile. */
  readonly health: HealthMemory | undefined;
  /** Monotonic. */
  readonly nowMs: number;
}

/** What keeps old servers serving through a change: the service as it was before, with the servers that it has lost. */
interface Bridge {
  readonly service: DesiredVirtualService;
  readonly plan: VirtualServicePlan;
  readonly untilMs: number;
}

interface BridgeMemory extends BridgeInput {
  readonly bridges: ReadonlyMap<string, Bridge>;
  /** When each RealServer was written, for the recent ones. */
  readonly writtenMs: ReadonlyMap<string, number>;
}

interface Context extends Omit<BridgeMemory, 'bridges'> {
  readonly caches: Caches;
}

const lastMemory = cacheSlot<BridgeMemory>();

/** Returns `declared` itself unless a change is under way. If one is, call it again soon. */
export function bridgeEdits(input: BridgeInput, caches: Caches): DesiredState {
  const { declared, objects, nowMs } = input;
  const slot = caches.slot(lastMemory);
  const last = slot.last ?? { ...input, bridges: emptyMap, writtenMs: emptyMap };
  const writtenMs = new Map([...last.writtenMs].filter(([, atMs]) => nowMs - atMs < maxEditMs));
  for (const { key, newValue } of listEdits(last.objects.realServers, objects.realServers))
    if (newValue !== undefined) writtenMs.set(key, nowMs);
  const bridges = new Map<string, Bridge>();
  const services = new Map<string, DesiredVirtualService>();
  for (const [key, bridge] of listCandidates(last, input)) {
    const kept = listKeptServers(key, bridge, { ...input, writtenMs, caches });
    if (kept.length === 0) continue;
    bridges.set(key, { ...bridge, service: { ...bridge.service, realServers: new Map(kept) } });
    const current = declared.services.get(key);
    const realServers = new Map([...kept, ...(current?.realServers ?? [])]);
    services.set(key, {
      ...(current ?? bridge.service),
      realServers,
      bridged: current ? 'Servers' : 'Whole',
    });
  }
  slot.last = { ...input, bridges, writtenMs };
  return services.size === 0 ? declared : { ...declared, services: withEdits(declared.services, services) };
}

/** Returns the bridges that have not expired, and a possible one for each service that has just changed. */
function listCandidates(last: BridgeMemory, { declared, nowMs }: BridgeInput): ReadonlyMap<string, Bridge> {
  const bridges = new Map([...last.bridges].filter(([, { untilMs }]) => nowMs < untilMs));
  for (const { key, oldValue } of listEdits(last.declared.services, declared.services)) {
    const plan = oldValue && last.declared.acceptedServices.plans.get(objectKey(oldValue.owner));
    if (oldValue === undefined || plan === undefined || oldValue.isForProbes) continue;
    const existingBridge = bridges.get(key);
    const realServers = existingBridge
      ? new Map([...existingBridge.service.realServers, ...oldValue.realServers])
      : oldValue.realServers;
    bridges.set(key, {
      plan,
      untilMs: nowMs + maxEditMs,
      ...existingBridge,
      service: { ...oldValue, realServers },
    });
  }
  return bridges;
}

/**
 * Returns those of a service's lost servers that keep serving for now, with their keys. An empty list ends the bridge.
 */
function listKeptServers(
  key: string,
  { service, plan }: Bridge,
  context: Context,
): readonly (readonly [string, DesiredRealServer])[] {
  const { declared, objects, health } = context;
  const current = declared.services.get(key);
  if (current !== undefined && current.owner.namespace !== service.owner.namespace) return [];
  const lostServers = [...service.realServers].filter(
    ([name, { owner }]) =>
      current === undefined || (owner.kind === 'RealServer' && !current.realServers.has(name)),
  );
  if (lostServers.length === 0) return [];
  // Old servers also stay while the new ones await their first probe or their start delay.
  const isAwaiting = current !== undefined && isSettling(current, health?.services.get(key)?.servers);
  return [...Map.groupBy(lostServers, ([, { owner }]) => objectKey(owner))].flatMap(([owner, servers]) => {
    const realServer = objects.realServers.get(owner);
    return isAwaiting || isEditUnderWay(realServer, plan, current, context)
      ? servers.filter(([, server]) => !isTakenOut(server, realServer, context))
      : [];
  });
}

/**
 * Whether there is a sign that more of a change is coming.
 * @param realServer the present version of the RealServer that had the lost servers
 * @param plan the VirtualService before the change
 * @param current the kernel service as it is declared now
 */
function isEditUnderWay(
  realServer: RealServerResource | undefined,
  plan: VirtualServicePlan,
  current: DesiredVirtualService | undefined,
  context: Context,
): boolean {
  if (current === undefined) return hasSuccessor(plan, context);
  const name = objectKey(current.owner);
  if (name !== objectKey(plan.owner))
    return (
      [...current.realServers.values()].every(({ isSorry }) => isSorry) || awaitsEndpoints(name, context)
    );
  const currentServiceName = realServer && virtualServiceKeyOf(realServer);
  if (realServer !== undefined && currentServiceName === name)
    return (
      hasMismatchedPorts(realServer, context) ||
      (lacksEndpoints(realServer, context) && hasSuccessor(plan, context))
    );
  // The RealServer now names a VirtualService that has not arrived yet.
  const awaitsItsService =
    currentServiceName !== undefined && !context.objects.virtualServices.has(currentServiceName);
  return awaitsItsService || hasSuccessor(plan, context) || awaitsEndpoints(name, context);
}

const portReasons: ReadonlySet<Reason> = new Set([
  'PortNotFound',
  'PortMissing',
  'PortMismatch',
  'PortRemapImpossible',
] as const);

/** Whether the ports of a RealServer no longer match those of its VirtualService. */
function hasMismatchedPorts(realServer: RealServerResource, context: Context): boolean {
  const { rejections, acceptedServices } = context.declared;
  const name = objectKey(realServer.metadata);
  if (!isGatewayServer(realServer))
    return rejections.some(
      ({ object, reason }) =>
        portReasons.has(reason) && object.kind === 'RealServer' && objectKey(object) === name,
    );
  // The plan reports no port error for a RealServer that the controller generates for a Gateway, so its ports are
  // compared here.
  const { ports = [] } =
    acceptedServices.plans.get(virtualServiceKeyOf(realServer) ?? '')?.resource.spec ?? {};
  return (
    realServer.spec.virtualServiceRef?.port === undefined &&
    listSlices(realServer, context).some(
      ({ spec }) => matchServerPorts(spec.ports, ports, 'NAT').kind === 'refused',
    )
  );
}

/** Whether another VirtualService of the namespace waits for the VIP and a port of this one. */
function hasSuccessor(
  { owner, vips, resource }: VirtualServicePlan,
  { objects, declared }: Context,
): boolean {
  const conflicted = declared.rejections.flatMap(({ object, reason }) =>
    reason === 'Conflicted' && object.kind === 'VirtualService'
      ? (objects.virtualServices.get(objectKey(object)) ?? [])
      : [],
  );
  // A successor waits in one of three ways: the controller has not accepted it yet (`pendingVirtualServices`), has not
  // accepted its newest ports (`awaitingPorts`), or the plan has rejected it as `Conflicted`.
  return [
    ...objects.pendingVirtualServices.values(),
    ...(objects.awaitingPorts?.values() ?? []),
    ...conflicted,
  ].some(
    (successor) =>
      successor.metadata.namespace === owner.namespace &&
      successor.metadata.name !== owner.name &&
      namedAddresses(successor).some((ip) => vips.includes(ip)) &&
      successor.spec.ports.some((port) => resource.spec.ports.some((held) => doPortsOverlap(held, port))),
  );
}

/** Whether the controller has yet to resolve a RealServer of this VirtualService that has just been written. */
function awaitsEndpoints(virtualService: string, context: Context): boolean {
  return [...context.writtenMs.keys()]
    .flatMap((name) => context.objects.realServers.get(name) ?? [])
    .some(
      (realServer) =>
        virtualServiceKeyOf(realServer) === virtualService && lacksEndpoints(realServer, context),
    );
}

function lacksEndpoints(realServer: RealServerResource, context: Context): boolean {
  const isResolvedByController =
    context.objects.realServerSlices !== undefined && realServer.spec.refuse === undefined;
  return (
    isResolvedByController && listSlices(realServer, context).every(({ spec }) => spec.endpoints.length === 0)
  );
}

/** Whether a server was taken out on purpose, by weight 0 or a drain. That does not wait for the rest of a change. */
function isTakenOut(
  { key: { rip }, config }: DesiredRealServer,
  realServer: RealServerResource | undefined,
  context: Context,
): boolean {
  if (realServer === undefined) return false;
  return (
    (realServer.spec.weight === 0 && config.weight > 0) ||
    drainsAddress(realServer.spec, rip) ||
    listSlices(realServer, context).some(({ spec }) =>
      spec.endpoints.some(
        // A draining endpoint with `lastResort` is still ready, and may serve while no other endpoint does.
        (endpoint) =>
          endpoint.address === rip && phaseOf(endpoint) === 'Draining' && endpoint.lastResort !== true,
      ),
    )
  );
}

function listSlices(
  realServer: RealServerResource,
  { objects, caches }: Context,
): readonly RealServerSliceResource[] {
  const ofService = caches
    .group(serviceOfSlice, objects.realServerSlices ?? emptyMap)
    .get(virtualServiceKeyOf(realServer) ?? '');
  return ofService?.filter(({ spec }) => spec.realServerName === realServer.metadata.name) ?? [];
}

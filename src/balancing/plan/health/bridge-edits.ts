/**
 * One change often takes several writes, and the controller adds its own. In between, the objects do not fit together.
 * The servers that a port loses only for that reason keep serving, with their health checks, until the change is whole.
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
import { isGenerated } from '../real-servers/generated-server.ts';
import { serviceOfSlice } from '../real-servers/group-real-servers.ts';
import { joinPorts } from '../real-servers/port-join.ts';
import type {
  DesiredRealServer,
  DesiredState,
  DesiredVirtualService,
  KeyedResources,
  VirtualServiceDraft,
} from '../types.ts';
import type { HealthMemory } from './health-types.ts';
import { isSettling } from './settling.ts';

/** A change that is not whole after this long is a mistake, and takes effect as it is. */
export const longestEditMs = 5000;

export interface BridgeInput {
  readonly declared: DesiredState;
  /** The objects from which `declared` was planned. */
  readonly objects: KeyedResources;
  /** The health of the last reconcile. */
  readonly health: HealthMemory | undefined;
  /** Monotonic. */
  readonly nowMs: number;
}

/** A service as it was before the change, with the servers that it has lost. */
interface Bridge {
  readonly service: DesiredVirtualService;
  readonly draft: VirtualServiceDraft;
  readonly untilMs: number;
}

interface Memory extends BridgeInput {
  readonly bridges: ReadonlyMap<string, Bridge>;
  /** When each RealServer was written, for the recent ones. */
  readonly writtenMs: ReadonlyMap<string, number>;
}

interface Context extends Omit<Memory, 'bridges'> {
  readonly caches: Caches;
}

const lastMemory = cacheSlot<Memory>();

/** Returns `declared` itself unless a change is under way. If one is, call it again soon. */
export function bridgeEdits(input: BridgeInput, caches: Caches): DesiredState {
  const { declared, objects, nowMs } = input;
  const slot = caches.slot(lastMemory);
  const last = slot.last ?? { ...input, bridges: emptyMap, writtenMs: emptyMap };
  const writtenMs = new Map([...last.writtenMs].filter(([, atMs]) => nowMs - atMs < longestEditMs));
  for (const { key, is } of listEdits(last.objects.realServers, objects.realServers))
    if (is !== undefined) writtenMs.set(key, nowMs);
  const bridges = new Map<string, Bridge>();
  const services = new Map<string, DesiredVirtualService>();
  for (const [key, bridge] of listCandidates(last, input)) {
    const kept = listKept(key, bridge, { ...input, writtenMs, caches });
    if (kept.length === 0) continue;
    bridges.set(key, { ...bridge, service: { ...bridge.service, realServers: new Map(kept) } });
    const now = declared.services.get(key);
    const realServers = new Map([...kept, ...(now?.realServers ?? [])]);
    services.set(key, { ...(now ?? bridge.service), realServers, bridged: now ? 'Servers' : 'Whole' });
  }
  slot.last = { ...input, bridges, writtenMs };
  return services.size === 0 ? declared : { ...declared, services: withEdits(declared.services, services) };
}

function listCandidates(last: Memory, { declared, nowMs }: BridgeInput): ReadonlyMap<string, Bridge> {
  const bridges = new Map([...last.bridges].filter(([, { untilMs }]) => nowMs < untilMs));
  for (const { key, was } of listEdits(last.declared.services, declared.services)) {
    const draft = was && last.declared.acceptedServices.drafts.get(objectKey(was.owner));
    if (was === undefined || draft === undefined || was.isForProbes) continue;
    const begun = bridges.get(key);
    const realServers = begun ? new Map([...begun.service.realServers, ...was.realServers]) : was.realServers;
    bridges.set(key, { draft, untilMs: nowMs + longestEditMs, ...begun, service: { ...was, realServers } });
  }
  return bridges;
}

function listKept(
  key: string,
  { service, draft }: Bridge,
  context: Context,
): readonly (readonly [string, DesiredRealServer])[] {
  const { declared, objects, health } = context;
  const now = declared.services.get(key);
  if (now !== undefined && now.owner.namespace !== service.owner.namespace) return [];
  const lost = [...service.realServers].filter(
    ([name, { owner }]) => now === undefined || (owner.kind === 'RealServer' && !now.realServers.has(name)),
  );
  if (lost.length === 0) return [];
  const isAwaiting = now !== undefined && isSettling(now, health?.services.get(key)?.servers);
  return [...Map.groupBy(lost, ([, { owner }]) => objectKey(owner))].flatMap(([owner, servers]) => {
    const realServer = objects.realServers.get(owner);
    return isAwaiting || isUnderWay(realServer, draft, now, context)
      ? servers.filter(([, server]) => !isTakenOut(server, realServer, context))
      : [];
  });
}

/** Whether there is a sign that more of a change is coming. `realServer` and `draft` had the lost servers. */
function isUnderWay(
  realServer: RealServerResource | undefined,
  draft: VirtualServiceDraft,
  now: DesiredVirtualService | undefined,
  context: Context,
): boolean {
  if (now === undefined) return hasHeir(draft, context);
  const name = objectKey(now.owner);
  if (name !== objectKey(draft.owner))
    return [...now.realServers.values()].every(({ isSorry }) => isSorry) || awaitsEndpoints(name, context);
  const target = realServer && virtualServiceKeyOf(realServer);
  if (realServer !== undefined && target === name)
    return (
      havePortsParted(realServer, context) || (lacksEndpoints(realServer, context) && hasHeir(draft, context))
    );
  const hasMovedAhead = target !== undefined && !context.objects.virtualServices.has(target);
  return hasMovedAhead || hasHeir(draft, context) || awaitsEndpoints(name, context);
}

const portReasons: ReadonlySet<Reason> = new Set([
  'PortNotFound',
  'PortMissing',
  'PortMismatch',
  'PortRemapImpossible',
] as const);

function havePortsParted(realServer: RealServerResource, context: Context): boolean {
  const { refusals, acceptedServices } = context.declared;
  const name = objectKey(realServer.metadata);
  if (!isGenerated(realServer))
    return refusals.some(
      ({ object, reason }) =>
        portReasons.has(reason) && object.kind === 'RealServer' && objectKey(object) === name,
    );
  // The plan does not report this for the objects of a Service.
  const { ports = [] } =
    acceptedServices.drafts.get(virtualServiceKeyOf(realServer) ?? '')?.resource.spec ?? {};
  return (
    realServer.spec.virtualServiceRef?.port === undefined &&
    listSlices(realServer, context).some(({ spec }) => joinPorts(spec.ports, ports, 'NAT').kind === 'refused')
  );
}

/** Whether another VirtualService of the namespace waits for the VIP and a port of this one. */
function hasHeir({ owner, vips, resource }: VirtualServiceDraft, { objects, declared }: Context): boolean {
  const conflicted = declared.refusals.flatMap(({ object, reason }) =>
    reason === 'Conflicted' && object.kind === 'VirtualService'
      ? (objects.virtualServices.get(objectKey(object)) ?? [])
      : [],
  );
  return [
    ...objects.pendingVirtualServices.values(),
    ...(objects.awaitingPorts?.values() ?? []),
    ...conflicted,
  ].some(
    (heir) =>
      heir.metadata.namespace === owner.namespace &&
      heir.metadata.name !== owner.name &&
      namedAddresses(heir).some((ip) => vips.includes(ip)) &&
      heir.spec.ports.some((port) => resource.spec.ports.some((held) => doPortsOverlap(held, port))),
  );
}

/** Whether the controller has yet to resolve a RealServer of this VirtualService that has just been written. */
function awaitsEndpoints(virtualService: string, context: Context): boolean {
  return [...context.writtenMs.keys()]
    .flatMap((name) => context.objects.realServers.get(name) ?? [])
    .some((one) => virtualServiceKeyOf(one) === virtualService && lacksEndpoints(one, context));
}

function lacksEndpoints(realServer: RealServerResource, context: Context): boolean {
  const isResolved = context.objects.realServerSlices !== undefined && realServer.spec.refuse === undefined;
  return isResolved && listSlices(realServer, context).every(({ spec }) => spec.endpoints.length === 0);
}

/** A drain does not wait for the rest of a change. */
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
        (one) => one.address === rip && phaseOf(one) === 'Draining' && one.lastResort !== true,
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

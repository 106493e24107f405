import {
  objectRefOf,
  virtualServiceKeyOf,
  type RealServerResource,
  type RealServerSliceResource,
  type VirtualServiceResource,
} from '#api';
import { emptyMap, isSameList, objectKey, type Caches } from '#base';
import type { RealServerGroup } from './enter-real-servers.ts';
import type { ObjectProblem, PlanInput, Rejection, VirtualServicePlan } from '../types.ts';
import { isGatewayServer } from './generated-server.ts';

/** An accepted VirtualService with its RealServers. */
export interface ServiceGroup extends RealServerGroup {
  readonly plan: VirtualServicePlan;
}

/** By `namespace/name` of the VirtualService. */
export interface RealServerGroups {
  readonly groups: ReadonlyMap<string, ServiceGroup>;
  /** The errors of RealServers that have no VirtualService. */
  readonly orphanRejections: ReadonlyMap<string, readonly Rejection[]>;
}

/**
 * Groups RealServers with their slices by VirtualService. A slice without its RealServer or VirtualService is ignored:
 * each kind has its own watch, so the missing object may arrive later.
 */
export function groupRealServers(
  plans: ReadonlyMap<string, VirtualServicePlan>,
  input: PlanInput,
  caches: Caches,
): RealServerGroups {
  const {
    virtualServices,
    pendingVirtualServices,
    unreadableVirtualServices: unreadableServices = [],
  } = input;
  const servers = caches.map(sortServers, caches.group(virtualServiceKeyOf, input.realServers), {
    order: input.serverOrder,
  });
  const slices = caches.group(serviceOfSlice, input.realServerSlices ?? emptyMap);
  // RealServers without a served VirtualService are orphans, unless that VirtualService still awaits the controller.
  const orphans = caches.join(unlessPending, [
    caches.join(unlessServed, [servers, plans]),
    pendingVirtualServices,
  ]);
  return {
    groups: caches.join(withPlan, [plans, caches.join(withSlices, [servers, slices])]),
    orphanRejections: caches.join(rejectOrphans, [orphans, virtualServices], {
      unreadable: unreadableServices,
    }),
  };
}

type Servers = readonly RealServerResource[] | undefined;

/**
 * Sorts the RealServers of a VirtualService by their position in the list of objects, because some schedulers depend on
 * that order. Returns the `last` result if it is the same.
 */
function sortServers(
  servers: readonly RealServerResource[],
  _name: string,
  { order }: { readonly order: PlanInput['serverOrder'] },
  last: Servers,
): Servers {
  const positionOf = ({ metadata }: RealServerResource): number => order?.get(objectKey(metadata)) ?? 0;
  const sorted = servers.length === 1 ? servers : servers.toSorted((a, b) => positionOf(a) - positionOf(b));
  return isSameList(last, sorted) ? last : sorted;
}

/**
 * Returns the VirtualService that a slice names. After a RealServer has moved to another, its slices name the old one
 * until the controller rewrites them.
 */
export function serviceOfSlice({ metadata: { namespace }, spec }: RealServerSliceResource): string {
  return objectKey({ namespace, name: spec.virtualServiceName });
}

function withSlices(
  realServers: Servers,
  slices: readonly RealServerSliceResource[] = [],
): RealServerGroup | undefined {
  const names = new Set(realServers?.map(({ metadata }) => metadata.name));
  return realServers && { realServers, slices: slices.filter(({ spec }) => names.has(spec.realServerName)) };
}

function withPlan(
  plan: VirtualServicePlan | undefined,
  group: RealServerGroup | undefined,
): ServiceGroup | undefined {
  return plan && { plan, realServers: group?.realServers ?? [], slices: group?.slices ?? [] };
}

const unlessServed = (servers: Servers, plan: unknown): Servers => (plan === undefined ? servers : undefined);
const unlessPending = (servers: Servers, pending: unknown): Servers =>
  pending === undefined ? servers : undefined;

/** Reports why RealServers have no VirtualService. Those that the controller generates for a Gateway are skipped. */
function rejectOrphans(
  servers: Servers,
  service: VirtualServiceResource | undefined,
  { unreadable }: { readonly unreadable: readonly string[] },
): readonly Rejection[] | undefined {
  return servers
    ?.filter((resource) => !isGatewayServer(resource))
    .map((resource) => {
      const exists = service !== undefined || unreadable.includes(virtualServiceKeyOf(resource) ?? '');
      const name = resource.spec.virtualServiceRef?.name ?? '';
      return { ...missingVirtualService(resource, name, exists), severity: 'error' };
    });
}

function missingVirtualService(resource: RealServerResource, name: string, exists: boolean): ObjectProblem {
  return {
    object: objectRefOf(resource),
    path: ['spec', 'virtualServiceRef', 'name'],
    reason: exists ? 'VirtualServiceNotAccepted' : 'VirtualServiceNotFound',
    message: exists
      ? `VirtualService ${name} is not served, so its real servers are not either; see its own message.`
      : `There is no VirtualService ${name} in namespace ${resource.metadata.namespace}; create it, ` +
        'or correct the name.',
  };
}

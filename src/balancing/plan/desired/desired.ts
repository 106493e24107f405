import {
  Caches,
  emptyMap,
  flatten,
  isEqualJson,
  isSameInputs,
  isSameMap,
  keepIfEqual,
  listEdits,
  objectKey,
  runAtOnce,
  withEdits,
  type IpAddress,
  type Sliced,
} from '#base';
import type { VirtualServiceResource } from '#api';
import { computeSysctlProfile, type SysctlProfile } from '#host-network/pure';
import { collectRuleSources, joinRuleSources } from '../host/desired-rules.ts';
import { computeNodePaths } from '../host/node-paths.ts';
import { joinSysctlNeeds, listNeeds, type AllNeeds } from '../host/sysctl-needs.ts';
import { limitServerEntries } from '../real-servers/entry-limit.ts';
import {
  groupRealServers,
  type RealServerGroups,
  type ServiceGroup,
} from '../real-servers/group-real-servers.ts';
import { isDeliveredToNodes } from '../real-servers/node-delivery.ts';
import { RejectionList } from '../rejections.ts';
import type {
  AcceptedServices,
  AcceptedVersions,
  DesiredState,
  DesiredStateInput,
  PlanInput,
  VirtualServiceDraft,
} from '../types.ts';
import { acceptServices } from './acceptance.ts';
import { findAffected, listMentions } from './host-changes.ts';
import { hostRulesOf, type HostRules } from './host-rules.ts';
import { keyResources, listLazily } from './keyed-resources.ts';
import { keepLastAccepted } from './last-accepted.ts';
import { serveVirtualService, type ServedVirtualService } from './serve-service.ts';

/**
 * Computes the desired state of the kernel from the user's objects. Never throws because of an object: `refusals` lists
 * what cannot be served, and one invalid object does not affect the others. The same input gives the same result, in
 * any order of the resources.
 */
export function computeDesiredState(input: DesiredStateInput, caches = new Caches()): DesiredState {
  const lastAccepted = input.lastAccepted && keyResources(input.lastAccepted, new Caches());
  return runAtOnce(planServices({ ...input, ...keyResources(input, caches), lastAccepted }, caches));
}

/**
 * `computeDesiredState` for objects by key. With the caches of the last call, it plans only the VirtualServices that a
 * change touches. Unchanged parts of the result keep their identity, and new ones come last.
 */
export function* planServices(input: PlanInput, caches: Caches): Sliced<DesiredState> {
  return caches.keep(planServices, yield* keepLastAccepted(input, planVersions, caches));
}

/** Plans these versions of the objects, without falling back to older ones. */
function* planVersions(input: PlanInput, caches: Caches): Sliced<DesiredState> {
  const { facts, addressPools, resync = [] } = input;
  const rules = hostRulesOf(input, caches);
  const accepted = yield* acceptServices(input, rules, caches);
  const { drafts, vips, floating, bindings } = accepted;
  const { groups: wanted, unmatched } = groupRealServers(drafts, input, caches);
  const excess = new RejectionList();
  const hasSlices = input.realServerSlices !== undefined;
  const groups = limitServerEntries(
    wanted,
    { hasSlices, entriesBefore: facts.entriesBefore ?? 0 },
    excess,
    caches,
  );
  const served = yield* serveChanged({ groups, rules, hasSlices, vips, floating, resync }, caches);

  const nodePaths = caches.sum(isToNodes, drafts) > 0 ? rules.nodePaths : undefined;
  const needs = caches.tally(needsOf, served);
  const ofRules = {
    needs,
    parts: caches.map(rulesOf, served),
    facts,
    pools: rules.placement,
    hasNodePaths: nodePaths !== undefined,
  };
  const ruleSources = collectRuleSources(accepted, ofRules, caches);
  const sysctls = caches.memo(computeSysctls, needs, { bindings, facts });
  const rejections = [
    ...accepted.refusals,
    ...flatten(unmatched),
    ...excess.list,
    ...flatten(caches.map(rejectionsOf, served)),
  ];
  const versions = caches.keep(listAccepted, {
    virtualServices: caches.map(resourceOf, drafts),
    realServers: caches.flatMap(realServersOf, served),
  });
  return {
    acceptedServices: accepted,
    services: caches.flatMap(servicesOf, served),
    vips: bindings,
    ruleSources,
    packetRules: caches.memo(joinRuleSources, ruleSources, {}),
    sysctls: caches.keep(computeSysctls, sysctls, isSameMap),
    nodePaths: nodePaths && caches.keep(computeNodePaths, nodePaths, isEqualJson),
    refusals: caches.keep(RejectionList, rejections, isEqualJson),
    allocations: accepted.allocations,
    accepted: caches.memo(listAccepted, versions, { addressPools }),
    acceptedVersions: versions,
  };
}

interface ServeInput extends Pick<AcceptedServices, 'vips' | 'floating'>, Pick<RealServerGroups, 'groups'> {
  readonly rules: HostRules;
  readonly hasSlices: boolean;
  readonly resync: readonly string[];
}

type Served = ReadonlyMap<string, ServedVirtualService>;

function* serveChanged(input: ServeInput, caches: Caches): Sliced<Served> {
  const { groups, hasSlices, vips, floating } = input;
  const slot = caches.slot<{ input: ServeInput; served: Served }>(serveChanged);
  const { input: before, served = emptyMap } = slot.last ?? {};
  const has = (ip: IpAddress): boolean => vips.has(ip) || floating.has(ip);
  const rules = { ...input.rules, vips: { has }, caches, hasSlices, uplinks: input.rules.facts.uplinks };
  const edits = new Map<string, ServedVirtualService | undefined>();
  for (const name of before === undefined ? groups.keys() : listChanged(before, input, caches)) {
    const group = groups.get(name);
    edits.set(name, group && keepEqualParts(served.get(name), serveVirtualService(group, rules)));
    caches.visits.count++;
    yield;
  }
  return (slot.last = { input, served: withEdits(served, edits) }).served;
}

function listChanged(was: ServeInput, is: ServeInput, caches: Caches): ReadonlySet<string> {
  const index = caches.index(mentionsOf, is.groups);
  const affected = was.hasSlices === is.hasSlices ? findAffected(was.rules, is.rules, index) : undefined;
  // No server may have the address of a VIP.
  const vips = [...listEdits(was.vips, is.vips), ...listEdits(was.floating, is.floating)];
  return new Set([
    ...listEdits(was.groups, is.groups).map(({ key }) => key),
    ...vips.flatMap(({ key }) => index.get(key) ?? []),
    ...(affected ?? is.groups.keys()),
    ...is.resync,
  ]);
}

function mentionsOf({ draft, realServers, slices }: ServiceGroup): readonly string[] {
  const endpoints = slices.flatMap(({ spec }) => spec.endpoints);
  const listed = realServers.flatMap(({ spec }) => spec.addresses ?? []);
  const nodes = isToNodes(draft) ? endpoints.flatMap(({ nodeName }) => nodeName ?? []) : [];
  return listMentions(
    draft.resource,
    [...draft.vips, ...listed, ...endpoints.map(({ address }) => address)],
    nodes,
  );
}

/** Most edits of real servers change no iptables rule, for example. Later steps then find nothing to do. */
function keepEqualParts(
  was: ServedVirtualService | undefined,
  is: ServedVirtualService,
): ServedVirtualService {
  if (was === undefined) return is;
  const services = is.services.map((entry, index) => {
    const old = was.services[index];
    // `isEqualJson` does not look into maps.
    const isEqual =
      isEqualJson(old, entry) && isEqualJson([...(old?.[1].realServers ?? [])], [...entry[1].realServers]);
    return (isEqual ? old : undefined) ?? entry;
  });
  const kept = {
    services,
    served: is.served,
    rejections: keepIfEqual(was.rejections, is.rejections),
    packetRules: keepIfEqual(was.packetRules, is.packetRules),
    needs: keepIfEqual(was.needs, is.needs),
  };
  return isSameInputs(was, kept) ? was : kept;
}

const isToNodes = ({ resource }: VirtualServiceDraft) => isDeliveredToNodes(resource.spec);
const resourceOf = ({ resource }: VirtualServiceDraft) => resource;
const servicesOf = ({ services }: ServedVirtualService) => services;
const rulesOf = ({ packetRules }: ServedVirtualService) => packetRules;
const needsOf = ({ needs }: ServedVirtualService) => listNeeds(needs);
const rejectionsOf = ({ rejections }: ServedVirtualService) =>
  rejections.length === 0 ? undefined : rejections;
const realServersOf = ({ served }: ServedVirtualService) =>
  served.map((one) => [objectKey(one.metadata), one] as const);

function computeSysctls(
  needs: AllNeeds,
  { bindings, facts }: Pick<AcceptedServices, 'bindings'> & Pick<PlanInput, 'facts'>,
): SysctlProfile {
  return computeSysctlProfile(joinSysctlNeeds(needs, bindings, facts));
}

function listAccepted(
  versions: AcceptedVersions,
  { addressPools }: Pick<PlanInput, 'addressPools'>,
  caches: Caches,
): DesiredState['accepted'] {
  const services = caches.memo(listLazily<VirtualServiceResource>, versions.virtualServices, {});
  const servers = listLazily(versions.realServers);
  return {
    get virtualServices() {
      return services();
    },
    get realServers() {
      return servers();
    },
    addressPools,
  };
}

import { isIntercepting, objectRefOf, type VirtualServiceResource } from '#api';
import { emptyMap, objectKey, type IpAddress } from '#base';
import {
  findOriginalPort,
  ownerName,
  recordAccepted,
  recordLastPools,
  type AcceptedAddresses,
} from '../addresses/address-records.ts';
import { resolveClaims } from '../addresses/claims.ts';
import { warnOfFailoverAddresses } from '../addresses/failover-addresses.ts';
import { findLastPool } from '../addresses/kept-addresses.ts';
import { MarkAllocator, type MarkCandidate } from '../addresses/mark-allocation.ts';
import { findMissingOnHost, rejectOnNode } from '../addresses/node-addresses.ts';
import type { Pools } from '../addresses/pools.ts';
import { allocateVips } from '../addresses/vip-allocation.ts';
import { compareByAge } from '../age.ts';
import { hasCluster, weightsNeedCluster, weightsNeedPrometheus } from '../needs-cluster.ts';
import { rejectSorryServer } from '../real-servers/sorry-server.ts';
import { RejectionList } from '../rejections.ts';
import { draftServices, listPortRanges } from '../services/service-draft.ts';
import { limitServices } from '../services/service-limit.ts';
import {
  rejectManagedElsewhere,
  rejectSourceRanges,
  rejectVirtualService,
  warnOfVirtualService,
} from '../services/virtual-service-rules.ts';
import type {
  AcceptedServices,
  DesiredStateInput,
  DirectorFacts,
  ObjectProblem,
  PlanInput,
  VirtualServiceDraft,
} from '../types.ts';
import type { HostRules } from './host-rules.ts';
import { rejectInterceptingService } from '../real-servers/intercept-servers.ts';
import { admitInterceptions, networksOf } from '../services/intercept-admission.ts';

/** VirtualServices that are decided together, with the records of their addresses. */
export interface AcceptInput extends Pick<
  DesiredStateInput,
  | 'facts'
  | 'virtualServices'
  | 'allocations'
  | 'addressRecords'
  | 'releases'
  | 'addressClaims'
  | 'otherAddresses'
> {
  /** The addresses of servers, which matter only while a pool assigns an address. */
  readonly serverAddresses: () => readonly IpAddress[];
}

/** Decides which of these VirtualServices are served, and on which addresses, ports and marks. */
export function accept(
  rules: HostRules,
  input: AcceptInput,
): Pick<AcceptedServices, 'drafts' | 'poolNames' | 'refusals' | 'allocations'> {
  const { facts, allocations, releases } = input;
  const { pools } = rules;
  const refusals = new RejectionList();
  const assigned = assignAddresses(input, rules, refusals);
  warnOf(
    assigned.flatMap((one) => describeAdditional(one, rules.additional)),
    refusals,
  );
  for (const one of assigned) warnOf(warnOfFailoverAddresses(one, facts, pools), refusals);

  let candidates: readonly MarkCandidate[] | undefined;
  const marks = new MarkAllocator(allocations.marks, () => (candidates ??= assigned.map(toMarkCandidate)));
  const drafts = new Map<string, VirtualServiceDraft>();
  const poolNames = new Map<string, readonly (string | undefined)[]>();
  for (const { resource, addresses } of assigned) {
    const vips = addresses.map(({ ip }) => ip);
    const draft = draftServices(resource, vips, marks, refusals, pools.nodeAddresses);
    if (draft === undefined) continue;
    const name = ownerName(resource);
    const holder = vips
      .flatMap((vip) => (input.addressRecords?.[vip] ?? allocations.addresses[vip])?.holders ?? [])
      .find((one) => objectKey(one) === name);
    drafts.set(name, { ...draft, ...findOriginalPort(holder, resource) });
    poolNames.set(
      name,
      vips.map((vip) => pools.holding(vip, resource.metadata.namespace)?.name),
    );
  }
  const resources = [...drafts.values()].map(({ resource }) => resource);
  warnOf(listWarnings(resources, facts), refusals);

  const isController = releases !== undefined;
  const records = recordAccepted(allocations.addresses, assigned, isController);
  const surroundings = { pools, uplinks: isController ? undefined : facts.uplinks };
  const addresses = recordLastPools(records, assigned, (ip) =>
    findLastPool(ip, [input.addressRecords?.[ip], records[ip]], surroundings),
  );
  return { drafts, poolNames, refusals: refusals.list, allocations: { addresses, marks: marks.marks } };
}

function toMarkCandidate({ resource, addresses }: AcceptedAddresses): MarkCandidate {
  return {
    owner: ownerName(resource),
    vips: addresses.map(({ ip }) => ip),
    claims: listPortRanges(resource.spec),
    needsMark: resource.spec.portGrouping !== 'Separate',
  };
}

/** Returns the valid VirtualServices with their VIPs, oldest first, and rejects those that lose a conflict. */
function assignAddresses(
  input: AcceptInput,
  rules: HostRules,
  refusals: RejectionList,
): readonly AcceptedAddresses[] {
  const { facts, releases } = input;
  const { pools, policy } = rules;
  const candidates = input.virtualServices.toSorted(compareByAge).filter((resource) => {
    const rejection = rejectVirtualService(resource, facts);
    if (rejection !== undefined) refusals.reject(rejection);
    return rejection === undefined;
  });
  const records = { ...input.allocations.addresses, ...input.addressRecords };
  const vips = allocateVips({
    virtualServices: candidates.filter(({ spec }) => !isIntercepting(spec)),
    pools,
    policy,
    records,
    releases,
    claims: input.addressClaims,
    otherAddresses: input.otherAddresses,
    appliesLimits: !rules.hasCluster || releases !== undefined,
    avoidsSubnetEnds: rules.hasCluster,
    realServerAddresses: () => new Set(input.serverAddresses()),
    refusals,
  });
  const valid = candidates.flatMap((resource) => claimantOf(resource, vips.get(resource), rules, refusals));
  const claimants = limitServices(valid, { records, hasTenants: rules.hasCluster }, refusals);
  const rejectRest = (resource: VirtualServiceResource): ObjectProblem | undefined =>
    rejectInterceptingService(resource, rules) ??
    rejectSorryServer(
      resource,
      networksOf(resource.spec).map(({ address }) => address),
      rules,
    );
  return [
    ...resolveClaims({ claimants, records, releases, pools, refusals }),
    ...admitInterceptions(candidates, { pools, facts, rejectRest }, refusals),
  ];
}

function listWarnings(
  resources: readonly VirtualServiceResource[],
  facts: DirectorFacts,
): readonly (ObjectProblem | undefined)[] {
  const own = resources.flatMap(warnOfVirtualService);
  if (hasCluster(facts)) return own;
  const ofPrometheus = facts.hasPrometheus === false ? resources.map(weightsNeedPrometheus) : [];
  return [...own, ...resources.map(weightsNeedCluster), ...ofPrometheus];
}

function describeAdditional(
  { resource, addresses }: AcceptedAddresses,
  additional: ReadonlySet<IpAddress>,
): readonly ObjectProblem[] {
  return addresses
    .filter(({ ip }) => additional.has(ip))
    .map(({ ip }) => ({
      object: objectRefOf(resource),
      path: ['spec', 'addresses'],
      reason: 'AddressOfHost',
      message:
        `${ip} is on this host already. The director serves on it, and leaves it to the program that put it there. ` +
        'If that program is to keep it, write "announce: { none: {} }" into its AddressPool. Otherwise remove it ' +
        'from the host: the director adds it then. With failover, list it in failover.adoptAddresses to avoid that gap.',
    }));
}

export function warnOf(findings: readonly (ObjectProblem | undefined)[], refusals: RejectionList): void {
  for (const finding of findings) if (finding !== undefined) refusals.warn(finding);
}

function claimantOf(
  resource: VirtualServiceResource,
  addresses: AcceptedAddresses['addresses'] | undefined,
  rules: HostRules,
  refusals: RejectionList,
): readonly AcceptedAddresses[] {
  if (addresses === undefined) return [];
  const vips = addresses.map(({ ip }) => ip);
  const missing = findMissingOnHost(resource, vips, rules);
  if (missing?.isAll === false) refusals.warn(missing.problem);
  const rejection =
    vips.map((ip) => rejectOnNode(resource, ip, rules)).find(Boolean) ??
    (missing?.isAll ? missing.problem : undefined) ??
    rejectSourceRanges(resource, vips) ??
    rejectManagedElsewhere(
      resource,
      vips.find((vip) => rules.pools.isManagedElsewhere(vip)),
    ) ??
    rejectSorryServer(resource, vips, rules);
  if (rejection !== undefined) {
    refusals.reject(rejection);
    return [];
  }
  return [{ resource, addresses }];
}

/**
 * Addresses of sorry servers and real servers, from files or as the controller resolved them. None may become a VIP.
 * Rejected ones do not count, or any tenant could block the pool of another.
 */
export function listServerAddresses(input: PlanInput, pools: Pools): readonly IpAddress[] {
  const { virtualServices, realServers, realServerSlices = emptyMap, facts } = input;
  // From files, a RealServer also serves routes.
  const isUsed = (namespace: string, name = ''): boolean =>
    !hasCluster(facts) || virtualServices.has(objectKey({ namespace, name }));
  return [
    ...[...realServers.values()]
      .filter(({ metadata, spec }) => isUsed(metadata.namespace, spec.virtualServiceRef?.name))
      .flatMap(({ metadata, spec: { addresses = [] } }) =>
        addresses.filter((ip) => pools.realServerSet(metadata.namespace).has(ip)),
      ),
    ...[...virtualServices.values()].flatMap(({ metadata, spec }) =>
      (spec.sorryServer?.addresses ?? []).filter((ip) => pools.realServerSet(metadata.namespace).has(ip)),
    ),
    ...[...realServerSlices.values()]
      .filter(({ metadata, spec }) => isUsed(metadata.namespace, spec.virtualServiceName))
      .flatMap(({ spec }) => spec.endpoints.map(({ address }) => address)),
  ];
}
